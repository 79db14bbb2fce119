package bench

import (
	"fmt"
	"slices"
)

// A Check is the result of a run's verification of its own data.
type Check struct {
	OK         bool     `json:"ok"`              // the data is correct
	Written    int64    `json:"written"`         // records that were acknowledged and not aborted
	Stored     int64    `json:"stored"`          // records according to the log's offsets; -1 if not queried
	Read       int64    `json:"read"`            // records that were read; -1 if the run reads none
	Missing    int64    `json:"missing"`         // written, but not found
	Duplicates int64    `json:"duplicates"`      // found more than once
	OutOfOrder int64    `json:"out_of_order"`    // not in the order of their producer
	Damaged    int64    `json:"damaged"`         // read with a changed value
	Aborted    int64    `json:"aborted_visible"` // records of aborted transactions that were read
	Problems   []string `json:"problems"`        // descriptions; empty if the data is correct

	undecided bool // the run was not finished, and found no wrong data until then
}

// summary returns the verdict on the data in one or two words.
func (c *Check) summary() string {
	switch {
	case c.OK:
		return "ok"
	case c.undecided:
		return "not checked"
	}
	return "WRONG"
}

// problemf adds a formatted problem to the check. Only the first ten are kept.
func (c *Check) problemf(format string, args ...any) {
	if len(c.Problems) < 10 {
		c.Problems = append(c.Problems, fmt.Sprintf(format, args...))
	}
}

// A stream tracks the sequence numbers that a reader has seen from one producer in one partition. They should be 0, 1,
// 2, ... in log order.
type stream struct {
	next    int64
	missing []span // gaps below next, in ascending order
}

// A span is a range of sequences, end excluded.
type span struct{ start, end int64 }

// A verdict classifies a record by its sequence number.
type verdict int

const (
	inOrder verdict = iota
	early           // skips ahead; the sequences in between are missing until they arrive
	late            // fills a gap
	duplicate
)

// see records the sequence number of the next record and classifies it as in order, early, late or a duplicate.
func (s *stream) see(sequence int64) verdict {
	switch {
	case sequence == s.next:
		s.next++
		return inOrder
	case sequence > s.next:
		s.missing = append(s.missing, span{s.next, sequence})
		s.next = sequence + 1
		return early
	}
	for i, gap := range s.missing {
		if sequence < gap.start || sequence >= gap.end {
			continue
		}
		rest := slices.DeleteFunc([]span{{gap.start, sequence}, {sequence + 1, gap.end}}, func(s span) bool { return s.start == s.end })
		s.missing = slices.Replace(s.missing, i, i+1, rest...)
		return late
	}
	return duplicate
}

// lacks returns how many of the sequence numbers from 0 to written-1 have not been seen.
func (s *stream) lacks(written int64) int64 {
	lacking := max(0, written-s.next)
	for _, gap := range s.missing {
		lacking += max(0, min(gap.end, written)-gap.start)
	}
	return lacking
}
