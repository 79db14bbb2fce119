package judge

// This file is about programs that work on several records of a partition at a time, so that one can overtake another.

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// uniqueRecords returns the input records by their keys. It omits the keys of several records.
func (e *Observation) uniqueRecords() map[string]*kgo.Record {
	unique, seen := map[string]*kgo.Record{}, map[string]bool{}
	for _, r := range e.Written {
		key := story.Identity(r.Key, r.Value)
		if unique[key] = r; seen[key] {
			delete(unique, key)
		}
		seen[key] = true
	}
	return unique
}

// recordsIn returns those of the records whose results the request l writes.
func recordsIn(l *story.Line, records map[string]*kgo.Record) (found []*kgo.Record) {
	if !l.IsWork() {
		return nil
	}
	keys := []string{l.Record}
	for _, p := range l.Parts {
		keys = append(keys, p.Names()...)
	}
	for _, key := range keys {
		if r := records[key]; r != nil {
			found = append(found, r)
		}
	}
	return found
}

// writesOutOfOrder reports whether, before any failure, the first write of a record followed that of a later record of its partition.
func (e *Observation) writesOutOfOrder() bool {
	records, written := e.uniqueRecords(), map[*kgo.Record]bool{}
	furthest := map[story.TopicPartition]int64{}
	for i := 0; i < len(e.Story) && e.Story[i].Act == "" && e.Story[i].Program <= 1; i++ {
		fresh := slices.DeleteFunc(recordsIn(&e.Story[i], records), func(r *kgo.Record) bool { return written[r] })
		if slices.ContainsFunc(fresh, func(r *kgo.Record) bool { return r.Offset < furthest[story.At(r.Topic, r.Partition)] }) {
			return true
		}
		for _, r := range fresh {
			at := story.At(r.Topic, r.Partition)
			written[r], furthest[at] = true, max(furthest[at], r.Offset)
		}
	}
	return false
}

// HitLastRecords reports whether the hit write had only records that are the last of their partition, although it has earlier
// ones. No commit for another record can pass these, so the next attempt at the run may show more.
func (e *Observation) HitLastRecords() bool {
	hit := e.hit()
	if hit == nil {
		return false
	}
	records := recordsIn(hit, e.uniqueRecords())
	return len(records) > 0 && !slices.ContainsFunc(records, func(r *kgo.Record) bool {
		return r.Offset == 0 || slices.ContainsFunc(e.Written, func(o *kgo.Record) bool { return comesAfter(o, r) })
	})
}

// letsLaterWritesPass reports whether the hit write was left undone, and the writes of later records could go on. Behind a hanging
// write, only a response shows that.
func (x *exposure) letsLaterWritesPass() bool {
	if arrived(x.hit) || x.HitLastRecords() {
		return false
	}
	return !x.hit.Hangs || slices.ContainsFunc(x.writes, func(w *story.Line) bool {
		return w.Program == x.hit.Program && w.Ms > x.hit.Ms && w.OK()
	})
}

// overtakesHangingWrite reports whether the hit write hangs, and the same instance has meanwhile finished a write for a later
// record of its partition.
func (e *Observation) overtakesHangingWrite() bool {
	hit, records := e.hit(), e.uniqueRecords()
	if hit == nil || !hit.Hangs {
		return false
	}
	follows := func(r *kgo.Record) bool {
		return slices.ContainsFunc(recordsIn(hit, records), func(o *kgo.Record) bool { return comesAfter(r, o) })
	}
	return e.has(func(l *story.Line) bool {
		return l.Program == hit.Program && l.OK() && slices.ContainsFunc(recordsIn(l, records), follows)
	})
}

// comesAfter reports whether r has a higher offset than other, in the same partition.
func comesAfter(r, other *kgo.Record) bool {
	return r.Topic == other.Topic && r.Partition == other.Partition && r.Offset > other.Offset
}

// atOvertake recognizes a record that the write and the commit of another had passed when the program was killed for that.
func (l *loss) atOvertake() string {
	overtook := l.beforeCommit(func(o *story.Line) bool { return o.API == "Produce" && o.OK() && slices.Contains(o.Topics(), l.effect) })
	if l.KilledAtOvertake && l.unfinished && !l.CommitsEarly && overtook != nil {
		return "commit-past-unfinished"
	}
	return ""
}

// commitsGoBack reports whether an instance committed a lower offset of a partition after a higher one, without fetching its
// records again. Handlers do that if each commits its own record.
func (e *Observation) commitsGoBack() bool {
	type reader struct {
		instance int
		group    string
		story.TopicPartition
	}
	last := map[reader]int64{}
	for _, l := range e.lines(func(l *story.Line) bool { return l.API == "OffsetCommit" || l.HasRecords() }) {
		if l.HasRecords() {
			clear(last)
			continue
		}
		for _, p := range l.Parts {
			at := reader{l.Program, l.Group, story.At(p.Topic, p.Partition)}
			if p.Offset < last[at] {
				return true
			}
			last[at] = p.Offset
		}
	}
	return false
}
