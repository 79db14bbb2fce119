package explain

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

const (
	// shareTime is the timeout for fetching the offsets of share groups. The events have most of this information too.
	shareTime = 500 * time.Millisecond
	// maxGroups and maxReturns limit how many share groups an answer mentions, and how many reasons for redelivery in one group.
	maxGroups, maxReturns = 3, 3
)

// Advice about records that share groups redeliver, or no longer deliver.
const (
	workFaster = "process a record before its lock expires, or renew the lock meanwhile. " +
		"share.record.lock.duration.ms of the group says how long it lasts"
	workAgain = "make the work safe to repeat: the worker may have done it before its connection ended"
	setAside  = "give the group a dead-letter topic (errors.deadletterqueue.topic.name), which keeps the records that it gives up. " +
		"share.delivery.count.limit of the group says how many deliveries there are"
	beginBefore = "move the group back with oncelog group seek, or set share.auto.offset.reset=earliest before a new group begins"
)

// shareStarts holds the start offsets and lags of share groups, by group. A group is done with all records before its start offset.
type shareStarts map[string]kadm.ShareOffsets

// findShareStarts fetches the offsets of all share groups, with a short timeout. It omits groups whose coordinator does
// not respond; those are explained from the events alone.
func findShareStarts(ctx context.Context, client *kgo.Client) shareStarts {
	ctx, cancel := step(ctx, shareTime)
	defer cancel()
	starts := shareStarts{}
	groups, _ := kadm.NewClient(client).DescribeShareGroupOffsets(ctx)
	for _, g := range groups {
		if g.Err == nil {
			starts[g.Group] = g.Offsets
		}
	}
	return starts
}

// of returns the offsets of one partition, by group, for the share groups that have a start offset there.
func (s shareStarts) of(topic string, partition int32) map[string]kadm.ShareOffset {
	of := map[string]kadm.ShareOffset{}
	for group, offsets := range s {
		if o, known := offsets.Lookup(topic, partition); known && o.Err == nil && o.StartOffset >= 0 {
			of[group] = o
		}
	}
	return of
}

// A sharing is the history of one record in one share group.
type sharing struct {
	group string
	began int64          // the group's initial offset; -1 if unknown
	moves []*event.Event // the record's delivery events since then, oldest first

	letters []*event.Event // events about its dead letter, oldest first
}

// sharings returns the history of the record at offset in each share group that reads the partition, sorted by group.
func (n *recordNarrator) sharings(offset int64) []*sharing {
	found := map[string]*sharing{}
	of := func(group string) *sharing {
		if found[group] == nil {
			found[group] = &sharing{group: group, began: -1}
		}
		return found[group]
	}
	p, starts := n.history.Partition(n.id()), map[string]*history.Event{}
	for _, e := range p.ShareStarts {
		of(e.Group).began, starts[e.Group] = e.Offset, e
	}
	for _, e := range p.Deliveries {
		if e.After(starts[e.Group]) && e.Overlaps(offset, offset) {
			one := *e.Event
			one.Offset, one.LastOffset = offset, offset
			if e.DeadLetterOffset >= 0 {
				one.DeadLetterOffset += offset - e.Offset
			}
			if s := of(e.Group); e.Action == event.DeadLetter {
				s.letters = append(s.letters, &one)
			} else {
				s.moves = append(s.moves, &one)
			}
		}
	}
	for group := range n.shares {
		of(group)
	}
	all := make([]*sharing, 0, len(found))
	for _, group := range slices.Sorted(maps.Keys(found)) {
		all = append(all, found[group])
	}
	return all
}

// shared adds sentences to the answer on what each share group, up to maxGroups, has done or will do with the record at offset.
func (n *recordNarrator) shared(offset int64) {
	all := n.sharings(offset)
	for _, s := range all[:min(maxGroups, len(all))] {
		if len(s.moves) > 0 {
			n.delivered(s)
		} else if len(s.letters) == 0 {
			n.undelivered(s, offset)
		}
		n.deadLetters(s)
	}
	if more := len(all) - maxGroups; more > 0 {
		n.addf("%d more share groups read this partition.", more)
	}
}

// delivered adds a sentence on how often a share group delivered the record, why it was redelivered, and its outcome,
// with advice for the worker.
func (n *recordNarrator) delivered(s *sharing) {
	last := s.moves[len(s.moves)-1]
	sent := n.sent.to(s.group)
	times := sent.Times // the group's own count begins again after a reset, and a new leader may lack its last step
	var returns []string
	for _, e := range s.moves {
		times = max(times, int(e.Deliveries))
		if e.State == "available" && e != last {
			returns = append(returns, e.Return()+" at "+timeOf(e))
		}
	}
	switch {
	case times <= 1 && sent.State != "once":
		n.addf("Share group %s delivered it at least once: %s.", s.group, outcome(last))
	case times <= 1:
		n.addf("Share group %s delivered it once: %s.", s.group, outcome(last))
	case len(returns) == 0:
		n.addf("Share group %s delivered it %d times: %s.", s.group, times, outcome(last))
	default:
		why := strings.Join(returns[max(0, len(returns)-maxReturns):], ", and ")
		n.addf("Share group %s delivered it %d times, because %s. Then %s.", s.group, times, why, outcome(last))
	}
	for _, e := range slices.Backward(s.moves) {
		n.adviseWorker(e)
	}
}

// outcome returns a clause that describes the state of a share-group record after the delivery event e.
func outcome(e *event.Event) string {
	why := e.Return() + " at " + timeOf(e)
	switch {
	case e.State == "acquired":
		until := time.Unix(0, e.At).Add(time.Duration(e.LockMillis) * time.Millisecond)
		return e.Holder() + " has it now, until its lock expires at " + timeAt(until)
	case e.State == "available":
		return why + ", so the next worker that asks gets it"
	case e.Action == event.Gap:
		return e.Holder() + " found no record there"
	case givenUp(e):
		return why + ". That was the last delivery that the group allows, so no worker gets it again"
	}
	return why + ", so no worker gets it again"
}

// givenUp reports whether a delivery event archives records because they reached the delivery limit, and not because of
// a rejection or a gap.
func givenUp(e *event.Event) bool {
	return (e.State == "archived" || e.State == "archiving") && e.Action != event.Reject && e.Action != event.Gap
}

// adviseWorker sets the answer's advice for a share-group delivery event e that shows an expired lock, a disconnected
// worker, or a record archived at the delivery limit. It does nothing for other events.
func (n *narrator) adviseWorker(e *event.Event) {
	switch {
	case givenUp(e) && e.State == "archived": // otherwise the group has a dead-letter topic
		n.advise(setAside)
	case e.Action == event.Expire:
		n.advise(workFaster)
	case e.Action == event.Disconnect:
		n.advise(workAgain)
	}
}

// undelivered adds a sentence on whether a share group will deliver the record at offset, for which it has no delivery event.
func (n *recordNarrator) undelivered(s *sharing, offset int64) {
	o, known := n.shares[s.group]
	switch {
	case s.began > offset:
		n.addf("Share group %s began at offset %d, so it does not deliver it.", s.group, s.began)
		n.advise(beginBefore)
	case known && (offset < o.StartOffset || o.Lag == 0):
		n.addf("Share group %s is done with it, or began after it.", s.group)
	case n.sent.to(s.group).State == "not-yet":
		n.addf("Share group %s has not delivered it yet.", s.group)
	case known:
		n.addf("Share group %s can still deliver it, unless a worker has accepted or rejected it: the broker does not tell.", s.group)
	}
}

// returned adds a sentence and advice to the answer on the consequence of a share-group delivery event: whether the
// records will be redelivered, archived or written to the dead-letter topic.
func (n *narrator) returned(e *event.Event) {
	it := event.Pronoun(e.Offset, e.LastOffset)
	switch {
	case e.Action == event.DeadLetter:
		n.adviseOnLetters(e)
		return
	case e.State == "archiving":
		n.addf("No worker of the group gets %s again. The broker writes %s to the dead-letter topic of the group.", it, it)
	case e.State == "available":
		n.addf("The next worker that asks gets %s.", it)
	case e.State == "archived":
		n.addf("No worker of the group gets %s again. Other groups can still read %s.", it, it)
	}
	n.adviseWorker(e)
}
