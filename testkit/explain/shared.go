package explain

import (
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/account"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// This file has what a failed test needs on a cluster that earlier tests have used, or that it has left with a broker down.

// currentGroups returns the groups that were active, and then the others that have members. If the time does not suffice for all,
// those of the test are checked.
func currentGroups(listed kadm.ListedGroups, active *history.Activity) []string {
	var used, others []string
	for _, name := range listed.Groups() {
		if active.HasGroup(name) {
			used = append(used, name)
		} else if listed[name].State != "Empty" {
			others = append(others, name)
		}
	}
	return append(used, others...)
}

// findGapsIn is like findGaps, but leaves out what concerns only the time before active.
func (a *Audit) findGapsIn(active *history.Activity, ends kadm.ListedOffsets, err error) {
	maps.DeleteFunc(a.Unchecked, func(topic, _ string) bool { return !active.HasTopic(topic) })
	if active != nil {
		ends = nil // the events have all writes of that time
	}
	a.findGaps(ends, err)
}

// recentGap returns why fetches of a topic since h.since may be missing, or "".
func (h fetchHistories) recentGap(topic string) string {
	if t := h.topics[topic]; !time.Unix(0, t.Since).Before(h.since) {
		return t.Missing
	}
	return ""
}

// isRecent reports whether r has sent records since h.since.
func (h fetchHistories) isRecent(r *readers.Range) bool {
	last := r.Began.At
	for _, span := range r.Spans {
		last = max(last, span.To)
	}
	return !time.Unix(0, last).Before(h.since)
}

// SummarizeEvents returns the problems and the facts that the events alone show. If they show neither a problem nor a broker that
// is down, it returns unreachable, which is the reason why the brokers cannot be queried. partial says that the events of
// some broker are missing.
func SummarizeEvents(events []event.Event, partial bool, q Query, unreachable error) (*Summary, error) {
	a := audit(history.New(events), func(string) bool { return true }, func([]*write) error { return unreachable })
	a.until = time.Now().UnixNano()
	scope := q.scope()
	q = q.within(a.history)
	scope.Omits = q.omitsName
	s := rank(a, q.selects, nil, []string{fmt.Sprintf("Only the brokers' events were checked: %v.", unreachable)})
	s.account, s.omission = account.Of(account.Sources{History: a.history, Partial: partial}, scope), q.omission(a.history)
	for _, o := range a.history.Outages() {
		if o.End == nil && o.Cause != nil && o.Cause.End == nil {
			s.keptDown = append(s.keptDown, fmt.Sprintf("rule %s keeps broker %d down", phrase.Printable(o.Cause.Rule), o.Node))
		}
	}
	if len(s.Entries) == 0 && !s.account.Has(account.AboutDown) {
		return nil, unreachable
	}
	return s, nil
}
