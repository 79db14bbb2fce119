package await

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/account"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/idle"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

const (
	// IdleTimeout is the timeout of Idle if its context has no deadline. Kafka Streams commits only every 30 s.
	IdleTimeout = 60 * time.Second
	// surveyPause is the time between two surveys while there is work left. A quiet period follows that work, so the wait ends no later.
	surveyPause = 200 * time.Millisecond
	// longestPause limits the time between two surveys during a quiet period.
	longestPause = time.Second
)

// Tests holds what Idle needs besides a client and the events of all brokers.
type Tests struct {
	broker.IdleSettings
	Journal *Journal    // may be nil
	Events  *event.Ring // that of the brokers; nil if they keep none
	Brokers int         // how many brokers the events can come from, if that may not be all; otherwise 0
	// CatchUp adds the newest events of brokers in other processes to Events. It may be nil.
	CatchUp func(context.Context)
}

// AllEvents returns the events of all brokers, oldest first.
func (t *Tests) AllEvents(ctx context.Context) []event.Event {
	if t.CatchUp != nil {
		t.CatchUp(ctx)
	}
	return t.Events.Kept()
}

func (t *Tests) hasHistory() bool { return t.Journal != nil && t.Events != nil }

var (
	errNoHistory = badRequestf("the wait until idle needs the events of the broker: use oncelog dev or brokertest, " +
		"and do not set oncelog.events. With other brokers, wait for each group and topic by name")
	errOtherBrokers = badRequestf("the wait until idle needs the events of all brokers, but this console has only those of its own: " +
		"use oncelog dev --brokers, or wait for each group and topic by name")
)

// Idle waits until the service under test has done all its work, as package idle decides: some group reads the input, no group
// owes a record, no transaction or faulted request is open, and nothing has happened for the quiet period. It fails early
// if a group has skipped a record.
func (c *Cluster) Idle(ctx context.Context) error {
	if !c.Tests.hasHistory() {
		return errNoHistory
	}
	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, IdleTimeout)
		defer cancel()
	}
	c.noteLateWrite(ctx)
	c.endHit()
	called := time.Now()
	w := &idling{Cluster: c, decide: func(f *idle.Facts) *idle.Obstacle { return idle.Decide(f, called) }}
	if err := w.wait(ctx); err != nil {
		return err
	}
	w.last.remember(called)
	w.last.noteUnconfirmed()
	c.Reads.countWait()
	c.coverInputs(ctx)
	return nil
}

// An idling is a wait until decide finds no obstacle.
type idling struct {
	*Cluster
	decide func(*idle.Facts) *idle.Obstacle
	intro  string // the start of the message of a timeout

	last     *survey // the last complete one, or nil
	obstacle *idle.Obstacle
	next     time.Time // of the next survey
	examiner *diagnosis.Examiner
}

func (w *idling) wait(ctx context.Context) error {
	err := w.until(ctx, w.done, w.missing)
	if err == nil {
		return nil
	}
	if w.obstacle != nil && w.obstacle.Behind != nil {
		g := w.obstacle.Behind
		return w.withGroupAccount(ctx, err, w.examiner, account.Scope{Group: g.Name, Topics: g.Topics})
	}
	return w.withDownBrokers(ctx, err)
}

func (w *idling) done(ctx context.Context) (bool, error) {
	if !sleep.For(ctx, time.Until(w.next)) {
		return false, ctx.Err()
	}
	w.next = time.Now().Add(surveyPause)
	s := w.newSurvey(ctx)
	if err := s.collect(ctx); errors.As(err, new(progress.UnknownTopicError)) {
		return false, nil // it was deleted during the survey
	} else if err != nil {
		return false, err
	}
	obstacle := w.decide(&s.Facts)
	if obstacle == nil { // unless something has happened during the survey
		s.readPast(ctx)
		obstacle = w.decide(&s.Facts)
	}
	switch w.last, w.obstacle = s, obstacle; {
	case obstacle == nil:
		return true, nil
	case obstacle.Final:
		return false, &MissingError{w.missing(ctx)}
	case !obstacle.Until.IsZero():
		w.next = time.Now().Add(min(time.Until(obstacle.Until), longestPause))
	}
	return false, nil
}

// missing returns the message for the last obstacle.
func (w *idling) missing(ctx context.Context) string {
	o := w.obstacle
	if o == nil {
		return w.intro + "the time was over before the broker could be checked"
	}
	sentences := []string{o.Text}
	if g := o.Behind; g != nil {
		stuck := w.last.explainClear(ctx, g) // first, because the rest can use up the time
		sentences = slices.Insert(w.explain(ctx, g, o.Text), 1, stuck...)
	}
	if o.Committer != "" {
		sentences = append(sentences, w.history(ctx).Libraries().OfClient(o.Committer).Reword(idle.TimerAdvice))
	}
	sentences = append(sentences, o.Advice...)
	for i := range len(sentences) - 1 {
		sentences[i] = endSentence(strings.TrimSuffix(sentences[i], "."))
	}
	return w.intro + strings.Join(sentences, " ")
}

// explain returns sentences on why a group is not done. fact is the one that needs no further request.
func (w *idling) explain(ctx context.Context, g *idle.Group, fact string) []string {
	if g.Rebalancing || w.last.readings[g.Name] == nil {
		w.examiner = w.Cluster.examiner(ctx)
		if d, err := w.examiner.Members(ctx, g.Name); err == nil && d.HasFindings() { // the fact is useful without them
			fact += "; " + d.Reasons()
		}
		return []string{fact}
	}
	r := &reading{Reading: w.last.readings[g.Name], cluster: w.Cluster}
	sentences := []string{"group " + r.missing(ctx)}
	w.examiner = r.examiner
	if g.Connected && len(g.Unread) == 1 && w.lacksOnlyLast(ctx, r.Reading, g.Unread[0]) {
		sentences = append(sentences, "If the service skips a bad record without a commit, send a good record after it")
	}
	return sentences
}

// explainClear returns sentences if a consumer of a group has fetched a record that a clear has deleted, and has not committed it.
// It returns none after an error, because the message is useful without them.
func (s *survey) explainClear(ctx context.Context, g *idle.Group) []string {
	const text = "A clear has deleted offset %d of %s, which the group had fetched but not committed, so its consumer may be stuck at " +
		"a record of an earlier test. Stop the service after such a test, then clear the broker, and then start the service again"
	group := &surveyedGroup{Group: *g, survey: s}
	cleared := map[progress.Place]*idle.Partition{}
	for p, end := range s.Past.Cleared {
		if g.Connected && slices.Contains(g.Topics, p.Topic) && group.offsetIn(p) < end {
			cleared[p] = &idle.Partition{Start: end, End: max(end, s.ends[p.Topic][p.Partition].Offset)}
		}
	}
	if addFetches(ctx, s.Cluster, cleared, s.historyOfReaders) != nil {
		return nil
	}
	for _, p := range slices.SortedFunc(maps.Keys(cleared), progress.Place.Compare) {
		offset := cleared[p].HeldFrom(g.Name, group.offsetIn(p), cleared[p].Start)
		if offset >= 0 {
			return []string{fmt.Sprintf(text, offset, p)}
		}
	}
	return nil
}

// lacksOnlyLast reports whether a group has committed all records of p's topic but one, which it was sent.
func (w *idling) lacksOnlyLast(ctx context.Context, r *progress.Reading, p progress.Place) bool {
	if fetches := w.last.partitions[p]; fetches == nil || !fetches.WasSent(r.Group, max(r.At[p], fetches.Start)) {
		return false
	}
	read, all, exact := r.Count(ctx, p.Topic)
	return exact && read == all-1
}

// remember records in the journal that s has ended a wait that was called at the given time.
func (s *survey) remember(called time.Time) {
	step := idleStep{At: s.Now.UnixNano(), N: s.Past.Last.N, ends: map[string]position{}, topics: map[string][]string{}}
	step.quietSince = slices.MaxFunc([]time.Time{called, s.Past.Last.Time()}, time.Time.Compare)
	s.ends.Each(func(end kadm.ListedOffset) {
		if step.ends[end.Topic].at == nil {
			step.ends[end.Topic] = position{s.topics[end.Topic].ID, map[int32]int64{}}
		}
		step.ends[end.Topic].at[end.Partition] = end.Offset
	})
	for _, g := range s.Groups {
		step.topics[g.Name] = g.Topics
	}
	s.Tests.Journal.update(func(steps *steps) { steps.idle = step })
}

// noteUnconfirmed gives the notes of a wait for each group about commits whose client has not learned of their success.
func (s *survey) noteUnconfirmed() {
	if s.Faults == nil {
		return
	}
	for _, g := range s.Groups {
		w := &confirmation{Cluster: s.Cluster, subject: traffic.Subject{Group: g.Name}}
		w.open = slices.DeleteFunc(traffic.Of(s.Faults).Report(w.subject).Commits, func(u traffic.Unconfirmed) bool {
			return u.AnyGroup || u.State == traffic.Waiting || u.Member && !g.Connected || u.Topic != "" && !slices.Contains(g.Topics, u.Topic)
		})
		w.note()
	}
}

// noteLateWrite gives a note if the first thing that has happened since the last Idle is a write that looks like a result.
func (c *Cluster) noteLateWrite(ctx context.Context) {
	if !c.Tests.hasHistory() {
		return
	}
	if last := c.Tests.Journal.read().idle; last.At == 0 || last.checked {
		return
	}
	s := c.newSurvey(ctx)
	last, first := s.steps.idle, &s.Past.First
	if first.IsZero() && !s.Past.Began.After(last.Stamp) {
		return
	}
	c.Tests.Journal.update(func(steps *steps) { steps.idle.checked = steps.idle.checked || steps.idle.Stamp == last.Stamp })
	if topic := first.WrittenTopic(); topic != "" && !last.isConsumed(topic) { // otherwise it may be input of the test's own producer
		silence := first.Time().Sub(last.quietSince)
		c.notef("%s after a silence of %s, when the wait until idle had ended. If that is work of the service, start the broker with --set %s=%d",
			first, diagnosis.Seconds(silence), idle.QuietSetting, (silence.Truncate(time.Second) + 2*time.Second).Milliseconds())
	}
}

// rules returns the active rules of c.Faults.
func (c *Cluster) rules() []fault.Standing {
	if c.Faults == nil {
		return nil
	}
	return c.Faults.List()
}
