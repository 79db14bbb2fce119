package conformance

import (
	"fmt"
	"slices"
	"time"
)

// A mismatch is a difference between a broker and the model of a sequence.
type mismatch struct {
	Check
	mayPass bool         // the broker may only be behind
	ifAbort *transaction // the open one whose abort would explain the mismatch, or nil
}

// newMismatch returns a mismatch of some kind in a place, such as a partition.
func newMismatch(kind, place string, want, got any, mayPass bool) *mismatch {
	c := Check{What: kind + ", in " + place, Want: fmt.Sprint(want), Got: fmt.Sprint(got)}
	c.Class = kind + ": " + withoutNumbers(c.Want+", "+c.Got)
	return &mismatch{Check: c, mayPass: mayPass}
}

// check ends the case unless the broker shows what the model has. What must never be shown fails at once, and what is
// missing only after a wait.
func (s *sequence) check() {
	const sentence = "Read the records and the offsets."
	if len(s.story) == 0 || s.story[len(s.story)-1] != sentence {
		s.say(sentence)
	}
	var m *mismatch
	deadline, _ := s.t.ctx.Deadline() // every case has one; it must not hide the mismatch
	began := time.Now()
	s.t.poll(min(s.patience, time.Until(deadline)/2), func() (string, bool) {
		s.t.pause(time.Since(began) / 4) // each attempt adds dozens of requests to the trace
		m = s.compare()
		return "", m == nil || !m.mayPass
	})
	if m == nil {
		return
	}
	for _, w := range s.writers {
		if w != nil && w.tx != nil && w.tx == m.ifAbort && s.wasAborted(w) {
			s.check()
			return
		}
	}
	s.t.checks = append(s.t.checks, m.Check)
	s.t.failNow()
}

// compare returns the first mismatch, or nil. It prefers one that cannot pass.
func (s *sequence) compare() *mismatch {
	var all []*mismatch
	s.t.quietly(func() {
		for _, p := range s.partitions() {
			all = append(all, s.compareLog(p)...)
		}
		for _, key := range s.offsetKeys() {
			all = append(all, s.compareOffset(key, false))
			if s.t.cluster.speaks(keyOffsetFetch, 7) {
				all = append(all, s.compareOffset(key, true))
			}
		}
	})
	all = slices.DeleteFunc(all, func(m *mismatch) bool { return m == nil })
	if len(all) == 0 {
		return nil
	}
	return all[max(0, slices.IndexFunc(all, func(m *mismatch) bool { return !m.mayPass }))]
}

// compareLog reads p from its start and from its middle, with both isolation levels. A nil in the result stands for a match.
func (s *sequence) compareLog(p partition) (all []*mismatch) {
	log := s.logOf(p)
	if start := s.logStart(p); start != log.start {
		return []*mismatch{newMismatch("log start offset", s.nameOf(p), log.start, start, true)}
	}
	starts := []int64{log.start}
	if kept, _ := log.shown(log.start, readUncommitted); len(kept) > 1 {
		starts = append(starts, kept[len(kept)/2].offset)
	}
	for _, from := range starts {
		all = append(all, s.compareRecords(p, from, readUncommitted), s.compareRecords(p, from, readCommitted))
	}
	return append(all, s.compareStable(p))
}

func (s *sequence) logStart(p partition) (start int64) {
	code := s.t.settle("ListOffsets earliest", isRetriable, func() int16 {
		result := s.t.listOffset(p, offsetEarliest, readUncommitted)
		if start = result.Offset; result.ErrorCode != codeNone {
			s.t.updateLeader(p)
		}
		return result.ErrorCode
	})
	s.t.mustRead("ListOffsets earliest", code)
	return start
}

func (s *sequence) compareRecords(p partition, from int64, isolation int8) *mismatch {
	log := s.logOf(p)
	must, may := log.shown(from, isolation)
	got := s.read(p, from, isolation)
	s.checked += len(log.records)
	isPrefix := len(got) <= len(may) && fmt.Sprint(got) == fmt.Sprint(may[:len(got)])
	if isPrefix && len(got) >= len(must) {
		return nil
	}
	kind := "records shown to " + []string{readUncommitted: "read_uncommitted", readCommitted: "read_committed"}[isolation]
	m := newMismatch(kind, fmt.Sprint(s.nameOf(p), " from offset ", from), must, got, isPrefix)
	m.WrongRecords, m.Class = true, kind+map[bool]string{true: ": missing", false: ": wrong"}[isPrefix]
	isShownWrongly := func(r modelRecord) bool { return r.isUncommitted() && slices.Contains(got, r.String()) }
	if first, blocks := log.firstOpen(log.unblockedBelow); blocks && isolation == readCommitted && !slices.ContainsFunc(log.records, isShownWrongly) {
		m.ifAbort = first.tx
	}
	return m
}

// read returns what a consumer gets from an offset on, as value@offset.
func (s *sequence) read(p partition, from int64, isolation int8) (got []string) {
	s.t.readBack(func() {
		s.t.readFrom(p, from, isolation, func(f fetched) {
			for i := range f.batches {
				b := &f.batches[i]
				b.values = nil
				for _, r := range b.records {
					if offset := b.FirstOffset + int64(r.OffsetDelta); offset >= from {
						b.values = append(b.values, modelRecord{value: string(r.Value), offset: offset}.String())
					}
				}
			}
			got = append(got, visible(f)...)
		})
	})
	return got
}

// compareStable compares the last stable offset, which also shows a transaction that no record follows.
func (s *sequence) compareStable(p partition) *mismatch {
	log := s.logOf(p)
	var stable, end int64
	s.t.readBack(func() { stable, end = s.t.lastStable(p), s.t.highWatermark(p) })
	if first, blocks := log.firstOpen(log.unblockedBelow); blocks && stable > max(first.offset, log.start) {
		m := newMismatch("last stable offset with an open transaction", s.nameOf(p), max(first.offset, log.start), stable, false)
		m.ifAbort = first.tx
		return m
	}
	if end < log.end() {
		return newMismatch("high watermark", s.nameOf(p), fmt.Sprint("at least ", log.end()), end, true)
	}
	if _, mayBlock := log.firstOpen(0); !mayBlock && stable != end {
		return newMismatch("last stable offset without an open transaction", s.nameOf(p), end, stable, true)
	}
	return nil
}

func (s *sequence) compareOffset(key offsetKey, stable bool) *mismatch {
	want := s.offset(key, stable)
	got := s.t.fetchOffsetAt(offsetsByName, key.group, partition{&topic{name: key.topic}, key.index}, stable)
	if got.code == codeGroupIDNotFound || got.code == codeUnknownTopicOrPartition {
		got = committedOffset{offset: noOffset}
	}
	s.checked++
	if got.offsetOrError() == want.offsetOrError() {
		return nil
	}
	kind := "committed offset"
	if stable {
		kind += " with require_stable"
	}
	// A topic's offsets are deleted later than the topic, and only require_stable waits for markers.
	isBehind := want.offset == noOffset || !stable && s.mayLagAt(key, got.offset)
	mayPass := want.code == codeNone && (got.code != codeNone || isBehind)
	m := newMismatch(kind, s.describe(key), want.offsetOrError(), got.offsetOrError(), mayPass)
	if want.code != codeNone && got.offset == s.offsets[key] {
		m.ifAbort = s.pending(func(other offsetKey) bool { return other == key })
	}
	return m
}
