package log

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"pgregory.net/rapid"
)

// checkInvariants fails the test if l breaks an invariant that segment.go, view.go or producers.go states. The log must
// not change concurrently.
func checkInvariants(t rapid.TB, l *Log) {
	t.Helper()
	v := l.view.Load()
	err := errors.Join(checkView(v), checkOffsets(l), checkProducers(l.state.producers, v.end()))
	for _, s := range v.all() {
		err = errors.Join(err, checkSegment(l, s))
	}
	if err != nil {
		t.Fatal("broken invariant: ", err)
	}
}

func checkView(v *view) error {
	next := v.at(0).base
	index := v.boundary.Index + 1
	for n, s := range v.all() {
		switch {
		case s.clean != (n < len(v.clean)) || s.active != (s == &v.active):
			return fmt.Errorf("segment %d is in the wrong part of the log", s.base)
		case s.base != next:
			return fmt.Errorf("segment %d follows one that ends at %d", s.base, next)
		case n == len(v.clean) && s.base != v.boundary.NextOffset:
			return fmt.Errorf("the Raft part begins at offset %d, but the boundary is at %d", s.base, v.boundary.NextOffset)
		case !s.clean && s.firstIndex != index:
			return fmt.Errorf("segment %d begins with index %d, want %d", s.base, s.firstIndex, index)
		}
		next = s.next
		index += uint64(s.rows)
	}
	if v.start < v.at(0).base && len(v.clean) == 0 || v.start > v.end() {
		return fmt.Errorf("the log start is %d, but the segments cover %d to %d", v.start, v.at(0).base, v.end())
	}
	return nil
}

func checkSegment(l *Log, s *segment) error {
	switch {
	case s.active != (s.sums == nil):
		return fmt.Errorf("segment %d: active is %t, and its seal is %v", s.base, s.active, s.sums)
	case !s.active && len(s.index)+len(s.times)+len(s.aborted) > 0:
		return fmt.Errorf("segment %d is not active, but has indexes in memory", s.base)
	case s.clean && s.rows != 0:
		return fmt.Errorf("clean segment %d has %d rows", s.base, s.rows)
	case !s.clean && !s.active && s.size == 0:
		return fmt.Errorf("sealed segment %d has no batch", s.base)
	}
	file, err := l.handles.acquire(s.files.log)
	if err != nil {
		return err
	}
	defer l.handles.release(file)
	scan := newScanner(file, s.size)
	defer scan.free()
	next := s.base
	for position := int64(0); position < s.size; {
		b, err := scan.batch(position)
		switch {
		case err != nil:
			return fmt.Errorf("segment %d has no whole batch at position %d: %w", s.base, position, err)
		case b.BaseOffset() < next || b.BaseOffset() > next && !s.clean:
			return fmt.Errorf("segment %d continues at offset %d instead of %d", s.base, b.BaseOffset(), next)
		case b.LastOffset()-s.base > math.MaxInt32:
			return fmt.Errorf("segment %d cannot index offset %d", s.base, b.LastOffset())
		}
		next = b.NextOffset()
		position += int64(b.Size())
	}
	if next > s.next || next < s.next && !s.clean {
		return fmt.Errorf("the batches of segment %d end at offset %d, but the segment ends at %d", s.base, next, s.next)
	}
	return nil
}

// checkOffsets checks the order of the offsets of a View, for high watermarks inside and outside the log.
func checkOffsets(l *Log) error {
	for _, highWatermark := range []int64{0, (l.StartOffset() + l.EndOffset()) / 2, l.EndOffset() + 1} {
		v := l.View(highWatermark)
		offsets := []int64{v.StartOffset(), v.LastStableOffset(), v.HighWatermark(), v.EndOffset()}
		if !slices.IsSorted(offsets) {
			return fmt.Errorf("the start, last stable offset, high watermark and end of a view are %v", offsets)
		}
	}
	return nil
}

// checkProducers leaves out the sequence numbers, because most tests append batches without checking them first.
func checkProducers(s *producers, logEnd int64) error {
	var open []openTxn
	for id, p := range s.byID {
		if p.txnFirstOffset != noOffset {
			open = append(open, openTxn{p.txnFirstOffset, id})
		}
		last := int64(-1)
		for _, b := range p.window[:p.count] {
			if b.firstOffset <= last || b.lastOffset >= logEnd {
				return fmt.Errorf("producer %d has the window %v, and the log ends at %d", id, p.window[:p.count], logEnd)
			}
			last = b.lastOffset
		}
	}
	slices.SortFunc(open, func(a, b openTxn) int { return cmp.Compare(a.firstOffset, b.firstOffset) })
	if !slices.Equal(s.open, open) {
		return fmt.Errorf("the open transactions are %v, but the producers have %v", s.open, open)
	}
	last := int64(-1)
	for _, c := range s.completed {
		if c.markerOffset <= last || c.markerOffset >= logEnd {
			return fmt.Errorf("the completed transactions are %v, and the log ends at %d", s.completed, logEnd)
		}
		last = c.markerOffset
	}
	return nil
}
