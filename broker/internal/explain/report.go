package explain

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/await"
	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
)

// A Query selects the problems to explain. Fields that are not set select all.
type Query struct {
	Topic, Client, Group, TransactionalID string
	ProducerID                            *int64

	// Events returns the brokers' events, oldest first, and a sentence for each broker whose events are missing.
	Events func(context.Context) (all []event.Event, missing []string, err error)
}

// selects reports whether q selects the problem of an event. The page's own requests count only if q names their client id.
func (q Query) selects(e *event.Event) bool {
	if e.Client == console.ClientID && q.Client == "" {
		return false
	}
	for _, name := range [][2]string{{q.Topic, e.Topic}, {q.Client, e.Client}, {q.Group, e.Group}, {q.TransactionalID, e.TransactionalID}} {
		if want, got := name[0], name[1]; want != "" && want != got {
			return false
		}
	}
	return q.ProducerID == nil || *q.ProducerID == e.ProducerID
}

// Problems returns the newest problems that q selects, at most limit, and a sentence for each part that could not be checked.
func Problems(ctx context.Context, client *kgo.Client, q Query, limit int) (found []Explanation, unknown []string, err error) {
	a, err := Check(ctx, client, q)
	if err != nil {
		return nil, nil, err
	}
	reading, unknown := ReadingProblems(ctx, client, q.Topic, a.history, q.selects, limit)
	found = a.newest(q.selects, rejections(a.history, q.selects), limit)
	return mostUrgent(append(found, reading...), limit), append(unknown, a.notes()...), nil
}

// Summarize returns all problems that q selects, ranked and grouped for a person to read.
func Summarize(ctx context.Context, client *kgo.Client, q Query) (*Summary, error) {
	a, err := Check(ctx, client, q)
	if err != nil {
		return nil, err
	}
	s := summarize(ctx, client, q.Topic, a, q.selects)
	s.Unknown = slices.Concat(s.Unknown, a.notes())
	if e := a.history.WritesSince(); e != nil {
		s.Since = time.Unix(0, e.At)
	}
	if aboutClient := q.Client != "" || q.TransactionalID != "" || q.ProducerID != nil; q.Group != "" || !aboutClient {
		s.addPresent(ctx, client, q)
	}
	return s, nil
}

// statusTime is the timeout for the status of all groups. A broker that is down must not delay the rest of the output for long.
const statusTime = 5 * time.Second

// addPresent adds a line for each group that q selects and that is not at the end. With all groups, it also names the oldest
// open transaction, which stops consumers without a group too.
func (s *Summary) addPresent(ctx context.Context, client *kgo.Client, q Query) {
	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	failed := func(what string, err error) {
		s.Unknown = append(s.Unknown, fmt.Sprintf("The progress of %s is not known: %v.", what, err))
	}
	groups := []string{q.Group}
	if q.Group == "" {
		listed, err := kadm.NewClient(client).ListGroups(ctx)
		if err != nil {
			failed("some groups", err)
		}
		groups = listed.Groups()
	}
	for i, group := range groups {
		if ctx.Err() != nil {
			failed(protocol.Count(len(groups)-i, "other group"), fmt.Errorf("the limit of %v was reached", statusTime))
			break
		}
		if text, lags, err := (&await.Cluster{Client: client}).GroupStatus(ctx, group, q.Topic); err != nil {
			failed("group "+group, err)
		} else if lags {
			s.Present = append(s.Present, text)
		}
	}
	if q.Group != "" {
		return
	}
	if text, err := OldestOpen(ctx, kadm.NewClient(client), q.Topic); err != nil {
		failed("open transactions", err)
	} else if text != "" {
		s.Present = append(s.Present, text)
	}
}
