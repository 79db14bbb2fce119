package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// This file has the rule for a rejected commit. Its records are aborted, and the program must write them again. Some programs
// cannot, such as an engine whose checkpoint is already past their input. So they count as a possible loss until equal records
// are committed.

// maxAborted is how many of the newest such transactions are compared with later records.
const maxAborted = 50

// compareAborted sets a.repeated.
func (a *Audit) compareAborted(load loader) {
	a.repeated = map[*history.Transaction]fate{}
	oldest := map[string]*history.Event{} // by topic
	for _, r := range slices.Backward(a.history.Rejections) {
		if r.Aborted == nil || len(a.repeated) == maxAborted {
			continue
		}
		a.repeated[r.Aborted] = fateUnknown
		for _, b := range r.Aborted.Batches {
			if oldest[b.Topic] == nil || r.Aborted.Begin.Before(oldest[b.Topic]) {
				oldest[b.Topic] = r.Aborted.Begin
			}
		}
	}
	for topic, begin := range oldest {
		unread := slices.DeleteFunc(slices.Clone(a.writes[topic]), func(w *write) bool { return w.Before(begin) || w.replaced || w.isRead() })
		if err := loadSuspects(unread, load); err != nil {
			a.Unchecked[topic] = cmp.Or(a.Unchecked[topic], err.Error())
		}
	}
	for t := range a.repeated {
		a.repeated[t] = a.fateOf(t)
	}
}

// fateOf returns whether each record of the aborted transaction t, in the audited topics, has an equal one that was committed later.
func (a *Audit) fateOf(t *history.Transaction) fate {
	fates := map[string]fate{}
	for _, b := range t.Batches {
		if _, done := fates[b.Topic]; !done && a.writes[b.Topic] != nil {
			fates[b.Topic] = fateIn(a.writes[b.Topic], t)
		}
	}
	all := slices.Collect(maps.Values(fates))
	if len(all) == 0 || !a.history.CoversWritesSince(t.Begin) {
		all = append(all, fateUnknown)
	}
	return slices.Max(all)
}

// fateIn is like fateOf for the writes of one topic.
func fateIn(writes []*write, t *history.Transaction) fate {
	unequal, missing := map[uint64]int{}, map[uint64]int{} // by the digests with and without headers
	for _, w := range writes {
		count := -1
		switch visible := w.Transaction == nil || w.Transaction.Committed; {
		case w.Transaction == t:
			count = 1
		case w.replaced || !visible || w.Before(t.Begin):
			continue
		}
		if !w.isRead() {
			return fateUnknown
		}
		for _, r := range w.records {
			unequal[r.digest] += count
			missing[r.bare] += count
		}
	}
	switch isPositive := func(count int) bool { return count > 0 }; {
	case slices.ContainsFunc(slices.Collect(maps.Values(missing)), isPositive):
		return fateMissing
	case slices.ContainsFunc(slices.Collect(maps.Values(unequal)), isPositive):
		return fateOtherHeaders
	}
	return fateStored
}

// nameAborted adds the records of the aborted transaction t to the explanation of a rejection.
func (a *Audit) nameAborted(x *Explanation, t *history.Transaction) {
	names := batchNames(t)
	if len(names) == 0 { // the events of writes are discarded first
		for _, p := range t.Outputs {
			names = append(names, fmt.Sprintf("records of %s-%d", p.Topic, p.Partition))
		}
	}
	if len(names) == 0 {
		return
	}
	text := "aborted: " + someOf(names) + ". "
	switch a.repeated[t] {
	case fateStored:
		text += "Equal records were committed later"
	case fateOtherHeaders:
		text += "Records with the same keys and values were committed later" + onlyHeadersDiffer
	case fateMissing:
		text += "Equal records have not been committed for all of them, so they are lost unless the program repeats the work"
	default:
		text += "It is not known whether equal records were committed later"
	}
	x.mayBeLoss = x.mayBeLoss || a.repeated[t] != fateStored
	x.Records = cmp.Or(x.Records, text)
	if x.Cause == TimedOut && a.repeated[t] != fateStored {
		x.Do += ". If the program cannot repeat it, as after a checkpoint, the timeout must be longer than any outage of the program"
	}
}

// batchNames returns the offsets and partitions of the records of t. It joins adjacent batches.
func batchNames(t *history.Transaction) (names []string) {
	var spans []*event.Event
	newest := map[history.PartitionID]*event.Event{}
	for _, b := range t.Batches {
		if last := newest[b.PartitionID()]; last != nil && last.LastOffset+1 == b.Offset {
			last.LastOffset = b.LastOffset
			continue
		}
		span := *b.Event.Event
		newest[b.PartitionID()], spans = &span, append(spans, &span)
	}
	for _, e := range spans {
		names = append(names, event.Offsets(e.Offset, e.LastOffset)+" of "+e.Place())
	}
	return names
}

// wantsWith reports whether wanted selects e, or would if e named an output or a group of its transaction t, which may be nil.
func wantsWith(wanted func(*event.Event) bool, e *history.Event, t *history.Transaction) bool {
	if wanted(e.Event) {
		return true
	}
	if t == nil {
		return false
	}
	named := *e.Event
	if len(t.Offsets) > 0 {
		named.Group = t.Offsets[0].Group
	}
	return wanted(&named) || slices.ContainsFunc(t.Outputs, func(p history.PartitionID) bool {
		named.Topic, named.Partition = p.Topic, p.Partition
		return wanted(&named)
	})
}
