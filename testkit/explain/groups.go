package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// Stuck is the problem of a group that is sent a record again and again, and does not get past it. Only a Summary has it.
const Stuck Problem = "stuck"

// statusTime is the shortest timeout for the diagnoses of all groups.
const statusTime = 5 * time.Second

// GroupLines returns a line for each of the groups about which there is more to say than that it is at the end, and for
// those that could not be checked. The lines are not escaped. events may be empty.
func GroupLines(ctx context.Context, client *kgo.Client, events []event.Event, groups []string) (lines []string) {
	found, unknown := diagnose(ctx, diagnosis.NewExaminer(client, history.New(events)), groups, "")
	for _, d := range found {
		if d.Lags || d.HasFindings() {
			lines = append(lines, d.Text())
		}
	}
	return append(lines, unknown...)
}

// diagnose returns the diagnoses of groups, and sentences about those that have none.
func diagnose(ctx context.Context, x *diagnosis.Examiner, groups []string, topic string) (found []*diagnosis.Diagnosis, unknown []string) {
	for i, group := range groups {
		err := withinLimit(ctx, func() error {
			d, err := x.Group(ctx, group, topic)
			if err == nil {
				found = append(found, d)
			}
			return err
		})
		if rest := groups[i:]; errors.Is(err, errTimeLimit) && len(rest) > 1 {
			return found, append(unknown, unknownProgress(fmt.Sprintf("%d of the %d groups", len(rest), len(groups)), err))
		}
		if err != nil {
			unknown = append(unknown, unknownProgress("group "+group, err))
		}
	}
	return found, unknown
}

func unknownProgress(what string, err error) string {
	return fmt.Sprintf("The progress of %s is not known: %v.", what, progress.Plain(err))
}

func answerAboutGroup(ctx context.Context, client *kgo.Client, h *history.History, group string) (Answer, error) {
	d, err := diagnosis.NewExaminer(client, h).Group(ctx, group, "")
	if err != nil {
		return Answer{}, err
	}
	text := phrase.Printable(d.Text())
	if !d.Exists {
		return Answer{}, errors.New(text)
	}
	return Answer{Text: text}, nil
}

// addGroups adds the diagnoses of the groups that q selects. With all groups, it also names the oldest open transaction, which
// stops consumers without a group too.
func (s *Summary) addGroups(ctx context.Context, client *kgo.Client, x *diagnosis.Examiner, h *history.History, q Query) {
	if aboutProducer := q.TransactionalID != "" || q.ProducerID != nil; aboutProducer && q.Group == "" {
		return
	}
	active := h.ActivitySince(q.Since)
	for _, d := range s.diagnoseSelected(ctx, client, x, q, active) {
		if isOfEarlierTest := q.Group == "" && d.HadEndedBy(q.Since) && !active.HasGroup(d.Group); !isOfEarlierTest {
			s.addGroup(d, q)
		}
	}
	if q.Group == "" && q.Client == "" {
		s.addOldestOpen(ctx, client, q, active)
	}
}

// diagnoseSelected returns the diagnoses of the groups that q selects, sorted by their names. It adds the others to s.Unknown.
func (s *Summary) diagnoseSelected(
	ctx context.Context, client *kgo.Client, x *diagnosis.Examiner, q Query, active *history.Activity,
) []*diagnosis.Diagnosis {
	ctx, cancel := step(ctx, statusTime)
	defer cancel()
	groups := []string{q.Group}
	if q.Group == "" {
		var listed kadm.ListedGroups
		err := withinLimit(ctx, func() error {
			gap, err := leaders.List(ctx, client, leaders.Groups, func() (err error) {
				listed, err = x.ListGroups(ctx)
				return err
			})
			return cmp.Or(gap, err)
		})
		if err != nil {
			s.Unknown = append(s.Unknown, unknownProgress("some groups", err))
		}
		groups = slices.DeleteFunc(currentGroups(listed, active), q.omitsName)
	}
	found, unknown := diagnose(ctx, x, groups, q.Topic)
	s.Unknown = append(s.Unknown, unknown...)
	slices.SortFunc(found, func(a, b *diagnosis.Diagnosis) int { return cmp.Compare(a.Group, b.Group) })
	return found
}

// addOldestOpen adds the line of OldestOpen. It has its own time, which many groups cannot use up.
func (s *Summary) addOldestOpen(ctx context.Context, client *kgo.Client, q Query, active *history.Activity) {
	ctx, cancel := step(ctx, answerTime)
	defer cancel()
	var text, do string
	err := withinLimit(ctx, func() (err error) {
		text, do, err = OldestOpen(ctx, kadm.NewClient(client), q, active)
		return err
	})
	if err != nil {
		s.Unknown = append(s.Unknown, unknownProgress("open transactions", err))
	}
	if text != "" {
		s.Present, s.facts = append(s.Present, phrase.Printable(text+"; "+do+".")), append(s.facts, text)
	}
}

// addGroup adds an entry if the group is stuck, and a line if q names the group or something else is worth saying.
func (s *Summary) addGroup(d *diagnosis.Diagnosis, q Query) {
	if !d.Exists && !d.IsHindered() {
		s.Unknown = append(s.Unknown, unknownProgress("group "+d.Group, errors.New(d.Text())))
		return
	}
	isNotable := d.Lags || d.IsHindered() && q.Topic == "" // the hindrance may concern another topic
	if d.Loop != nil && d.Loop.IsStuck {
		if x := explainLoop(d.Group, d.Loop); q.selects(x.event()) {
			s.replaceRedeliveries(x, d.Loop.Places)
			s.retries = slices.DeleteFunc(s.retries, func(r retry) bool { return r.is(d) })
			d, isNotable = d.WithoutAdvice(), false
		}
	}
	if q.Group != "" {
		d = d.WithHints()
	} else if s.showsLateStart(d.Group) {
		d = d.WithoutLateStart()
	}
	if q.Group != "" || isNotable && q.Client == "" {
		s.Present = append(s.Present, phrase.Printable(d.Text()))
		for i, r := range s.retries {
			s.retries[i].isDiagnosed = r.isDiagnosed || r.is(d)
		}
		if text := d.Hindrances(); text != "" {
			s.facts = append(s.facts, text)
		}
	}
}

// showsLateStart reports whether an entry already says that the group began behind the records.
func (s *Summary) showsLateStart(group string) bool {
	return slices.ContainsFunc(s.Entries, func(entry []Explanation) bool {
		return (entry[0].Cause == BeganLater || entry[0].Cause == BeganAgain) && entry[0].Range.Group == group
	})
}

func explainLoop(group string, l *diagnosis.Loop) Explanation {
	e := event.Of(event.Reader)
	e.Topic, e.Partition = l.Topic, l.Partition
	e.Group, e.Client = group, l.Client
	e.At = l.Last.UnixNano()
	r := &Range{Topic: l.Topic, Partition: l.Partition, First: l.Offset, Last: l.Offset, Group: group, Client: l.Client, subject: e}
	r.title = fmt.Sprintf("%s: group %s is stuck at the record at offset %d", l.Place, group, l.Offset)
	if others := len(l.Places) - 1; others > 0 {
		r.title += ", and in " + phrase.Count(others, "other partition")
	}
	r.Text = fmt.Sprintf("it %s since %s, and the group has not committed past it: %s", l.Sent(), timeAt(l.First), l.Text)
	return Explanation{Problem: Stuck, Range: r, Cause: Cause(l.Cause), Because: factsOf(l.Evidence), Do: l.Do}
}

// replaceRedeliveries adds the entry of a stuck group, and removes its ordinary redeliveries in the given partitions.
// Their advice cannot end the loop.
func (s *Summary) replaceRedeliveries(stuck Explanation, places []progress.Place) {
	isReplaced := func(x Explanation) bool {
		if x.Problem != Redelivered || x.Range.Group != stuck.Range.Group {
			return false
		}
		isOrdinary := x.severity() >= redelivery || x.Cause == CommitFailed
		return isOrdinary && slices.Contains(places, progress.Place{Topic: x.Range.Topic, Partition: x.Range.Partition})
	}
	s.habitual = slices.DeleteFunc(s.habitual, isReplaced)
	var entries [][]Explanation
	for _, entry := range s.Entries {
		if entry = slices.DeleteFunc(entry, isReplaced); len(entry) > 0 {
			entries = append(entries, entry)
		}
	}
	s.Entries = append(entries, []Explanation{stuck})
	slices.SortStableFunc(s.Entries, func(a, b []Explanation) int { return a[0].severity() - b[0].severity() })
}
