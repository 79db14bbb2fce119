package explain

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/account"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/snapshot"
)

// A Query selects the problems to explain. Fields that are not set select all.
type Query struct {
	Topic, Client, Group, TransactionalID string
	ProducerID                            *int64
	Since                                 time.Time

	named    *account.Named    // see WithNamed
	checkers *history.Checkers // see within

	// Events returns the brokers' events, oldest first, and a sentence for each broker whose events are missing.
	Events func(context.Context) (all []event.Event, missing []string, err error)
}

// selects reports whether q selects the problem of an event.
func (q Query) selects(e *event.Event) bool { return q.matches(e) && !q.omits(e) }

// matches reports whether e has the names and the time of q. The page's own requests count only if q names their client id.
func (q Query) matches(e *event.Event) bool {
	if e.Client == snapshot.ClientID && q.Client == "" {
		return false
	}
	if time.Unix(0, e.At).Before(q.Since) {
		return false
	}
	client := e.Client
	if q.Client != "" && q.Client == history.CheckerOf(e) { // the id stands for all clients of its command, and for their timeouts
		client = q.Client
	}
	for _, name := range [][2]string{{q.Topic, e.Topic}, {q.Client, client}, {q.Group, e.Group}, {q.TransactionalID, e.TransactionalID}} {
		if want, got := name[0], name[1]; want != "" && want != got {
			return false
		}
	}
	return q.ProducerID == nil || *q.ProducerID == e.ProducerID
}

// Problems returns the newest problems since the last clear that q selects, at most limit, and a sentence for each part
// that could not be checked.
func Problems(ctx context.Context, client *kgo.Client, q Query, limit int) (found []Explanation, unknown []string, err error) {
	a, err := Check(ctx, client, q)
	if err != nil {
		return nil, nil, err
	}
	q = q.within(a.history)
	reading, unknown := ReadingProblems(ctx, client, q, a.history, a.covered(q.selects), limit)
	found = a.newest(q.selects, rejections(a.history, q.selects), limit)
	unknown = append(unknown, a.notes()...)
	if omission := q.omission(a.history); omission != "" {
		unknown = append(unknown, omission)
	}
	return reword(a.history, mostUrgent(append(found, reading...), limit)), unknown, nil
}

// Summarize returns all problems since the last clear that q selects, ranked and grouped for a person to read.
func Summarize(ctx context.Context, client *kgo.Client, q Query) (*Summary, error) {
	a, err := checkSettled(ctx, client, q)
	if err != nil {
		return nil, err
	}
	scope := q.scope()
	q = q.within(a.history)
	scope.Omits = q.omitsName
	s := summarize(ctx, client, q, a)
	s.Unknown, s.omission = slices.Concat(s.Unknown, a.notes()), q.omission(a.history)
	if e := a.history.WritesSince(); e != nil {
		s.Since = a.history.SinceClear(time.Unix(0, e.At))
	}
	s.Present = append(s.Present, missingRetryLines(a.history, q)...)
	if e := history.Last(a.history.MissingRetries(), func(e *history.Event) bool { return q.selects(e.Event) }); e != nil {
		s.facts = append(s.facts, e.String())
	}
	x := diagnosis.NewExaminer(client, a.history)
	s.addGroups(ctx, client, x, a.history, q)
	if !s.hasCause() || len(a.history.Down()) > 0 {
		ctx, cancel := step(ctx, statusTime)
		defer cancel()
		s.account = x.Account(ctx, scope, a.partial)
	} else if len(a.history.Aside(event.Registry)) > 0 { // a refusal can be why a consumer is stuck, or repeats its work
		for _, line := range account.Of(account.Sources{History: a.history}, scope).Only(account.AboutRegistry) {
			s.facts = append(s.facts, line.Subject+"  "+line.Text)
		}
	}
	return s, nil
}

// scope returns the part of q that an account can select.
func (q Query) scope() account.Scope {
	scope := account.Scope{Since: q.Since, Group: q.Group, Named: q.named}
	if q.Topic != "" {
		scope.Topics = []string{q.Topic}
	}
	return scope
}
