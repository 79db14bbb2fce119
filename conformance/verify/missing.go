package verify

import (
	"cmp"
	"fmt"
	"slices"
)

// This file finds the records that a consumer lacks. A history may have as many consumers as records or partitions, so the work
// and the number of anomalies for one consumer depend only on what that consumer has received.

// A recordSet holds the records that a consumer must receive.
type recordSet struct {
	history    History
	positions  map[partition][]int // of their Log or View events, sorted by offset; no list is empty
	partitions []partition         // the keys of positions, sorted
	size       int                 // the number of all positions
}

func (x *index) recordSetOf(positions map[partition][]int) *recordSet {
	s := &recordSet{history: x.history, positions: positions, partitions: partitions(positions)}
	for _, list := range positions {
		s.size += len(list)
	}
	return s
}

// committedByTopic returns a function that returns the records of a topic in the final read_committed read.
func (x *index) committedByTopic() func(topic string) *recordSet {
	topics := map[string]map[partition][]int{}
	for p, list := range x.shown {
		if topics[p.topic] == nil {
			topics[p.topic] = map[partition][]int{}
		}
		topics[p.topic][p] = list
	}
	sets := map[string]*recordSet{}
	return func(topic string) *recordSet {
		if sets[topic] == nil {
			sets[topic] = x.recordSetOf(topics[topic])
		}
		return sets[topic]
	}
}

// received holds the offsets that one consumer has received in each partition that it has begun.
type received map[partition]map[int64]bool

// begin notes that the consumer has begun p, even if it has received nothing there.
func (r received) begin(p partition) {
	if r[p] == nil {
		r[p] = map[int64]bool{}
	}
}

func (r received) add(at place) {
	r.begin(at.partition)
	r[at.partition][at.offset] = true
}

// A shortfall is a number of records that one consumer lacks. Its zero value has none.
type shortfall struct {
	first      int // the position of the first record's event
	records    int
	partitions int
	skipped    bool // the consumer has gone past these records
}

// String returns a remark, with a leading space, on the records beyond the first, or "" if there are none.
func (s shortfall) String() string {
	switch {
	case s.partitions > 1:
		return fmt.Sprintf(" (the first of %d records in %d partitions)", s.records, s.partitions)
	case s.records > 1:
		return fmt.Sprintf(" (the first of %d records)", s.records)
	}
	return ""
}

// add adds the records of more, which are in other partitions than those of s.
func (s *shortfall) add(more shortfall) {
	if s.records == 0 {
		*s = more
		return
	}
	s.records += more.records
	s.partitions += more.partitions
}

// missing returns the records of s that are not in got. Each partition that the consumer has begun has a shortfall for the records
// below its offset in reached, which are skipped, and one for the others. All other partitions share one. Empty ones are left out.
func (s *recordSet) missing(got received, reached map[partition]int64) (all []shortfall) {
	rest := shortfall{records: s.size, partitions: len(s.partitions)}
	for _, p := range partitions(got) {
		list := s.positions[p]
		if len(list) == 0 {
			continue
		}
		rest.records -= len(list)
		rest.partitions--
		passed := 0
		if offset, known := reached[p]; known {
			passed = s.history.countBelow(list, offset)
		}
		skipped := s.missingIn(list[:passed], got[p])
		skipped.skipped = true
		all = append(all, skipped, s.missingIn(list[passed:], got[p]))
	}
	if at := slices.IndexFunc(s.partitions, func(p partition) bool { return got[p] == nil }); at >= 0 {
		rest.first = s.positions[s.partitions[at]][0]
		all = append(all, rest)
	}
	return slices.DeleteFunc(all, func(one shortfall) bool { return one.records == 0 })
}

// missingIn returns those of the records at list, a sorted part of one partition, whose offsets are not in got.
func (s *recordSet) missingIn(list []int, got map[int64]bool) shortfall {
	first := slices.IndexFunc(list, func(i int) bool { return !got[s.history[i].Offset] })
	if first < 0 {
		return shortfall{}
	}
	missing := shortfall{first: list[first], records: len(list), partitions: 1}
	for offset := range got {
		for _, e := range s.history.only(list[s.history.countBelow(list, offset):]) {
			if e.Offset != offset {
				break
			}
			missing.records--
		}
	}
	return missing
}

// countBelow returns how many of the events at positions, which are sorted by offset, have a lower offset than the given one.
func (h History) countBelow(positions []int, offset int64) int {
	n, _ := slices.BinarySearchFunc(positions, offset, func(i int, offset int64) int { return cmp.Compare(h[i].Offset, offset) })
	return n
}
