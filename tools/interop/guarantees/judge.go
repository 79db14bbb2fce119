package main

import (
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
)

// A verdict is the result of an attempt. The functions that return one return an error if they had too little to compare.
type verdict struct {
	harm     string // how the guarantee was broken, or ""
	reported bool   // the library has reported an error
	partial  bool   // it has committed a transaction without a record whose failure it had reported
}

func broken(harm string) (verdict, error) { return verdict{harm: harm}, nil }

// An outcome is how a transaction has ended, as far as its program can tell.
type outcome int

const (
	undecided outcome = iota // it is open, or its commit has returned an error
	committed                // its commit has succeeded
	aborted                  // the program has never tried to commit it
	withdrawn                // its commit has returned an error, and then its abort has succeeded
)

// An inputLog maps the offset of each record to the outcome of its transaction. A record without one counts as committed.
type inputLog map[int64]outcome

// firstMissing returns the first committed offset from start and before end that is not in got.
func (l inputLog) firstMissing(start, end int64, got []int64) (offset int64, found bool) {
	for _, offset := range slices.Sorted(maps.Keys(l)) {
		if start <= offset && offset < end && l[offset] == committed && !slices.Contains(got, offset) {
			return offset, true
		}
	}
	return 0, false
}

// A transaction is one that the library under test has written.
type transaction struct {
	number      int
	values      []string
	inputs      []int64 // the offsets of the records whose result it is
	outcome     outcome
	failed      bool   // the library has reported an error before its end
	incomplete  bool   // the program has ignored that a send failed; values lacks that record
	fenced      bool   // another producer had taken its id before its end
	groupOffset *int64 // the committed offset after its end, if that was fetched
}

// nextOffset returns the offset that the transaction commits, or -1.
func (t *transaction) nextOffset() int64 {
	if len(t.inputs) == 0 {
		return -1
	}
	return slices.Max(t.inputs) + 1
}

// A history holds the transactions of an attempt.
type history struct {
	transactions []*transaction
	input        inputLog // that a pipeline must have processed
	reported     bool
}

// strayValue describes a stored value that was not sent, or is stored twice. It returns "" if there is none.
func strayValue(sent, stored []string) string {
	for i, value := range stored {
		if !slices.Contains(sent, value) {
			return "a record is stored that was never sent"
		}
		if slices.Contains(stored[:i], value) {
			return "a record is stored twice"
		}
	}
	return ""
}

// judgeStream requires that each acknowledged value is in a partition of log, and that no value is there twice.
func judgeStream(sent []string, acked map[string]bool, log [][]string, ordered bool) (verdict, error) {
	stored := slices.Concat(log...)
	for value := range acked {
		if !slices.Contains(stored, value) {
			return broken("an acknowledged record is lost")
		}
	}
	if harm := strayValue(sent, stored); harm != "" {
		return broken(harm)
	}
	for _, values := range log {
		values = slices.DeleteFunc(slices.Clone(values), func(value string) bool { return !acked[value] })
		if ordered && !slices.IsSortedFunc(values, func(a, b string) int { return slices.Index(sent, a) - slices.Index(sent, b) }) {
			return broken("acknowledged records are stored out of order")
		}
	}
	if len(acked) == 0 {
		return verdict{}, errors.New("no record was acknowledged")
	}
	return verdict{reported: len(acked) < len(sent)}, nil
}

// judgeRead requires that got has exactly the committed records from start to its last one, in order. It names each kind of harm.
func judgeRead(log inputLog, start int64, got []int64) (verdict, error) {
	if len(got) == 0 {
		return verdict{}, errors.New("no record was delivered")
	}
	var harms []string
	for i, offset := range got {
		switch how, isRecord := log[offset]; {
		case !isRecord:
			harms = append(harms, "a transaction marker was delivered")
		case how == aborted:
			harms = append(harms, "an aborted record was delivered")
		case how == undecided:
			harms = append(harms, "a record of an open transaction was delivered")
		case offset < start || i > 0 && offset <= got[i-1]:
			harms = append(harms, "a record was delivered again or out of order")
		}
	}
	if _, found := log.firstMissing(start, slices.Max(got), got); found {
		harms = append(harms, "a committed record was skipped")
	}
	slices.Sort(harms)
	return verdict{harm: strings.Join(slices.Compact(harms), "; ")}, nil
}

// judgeDisturbedRead is judgeRead after a fault. A library that has reported an error may stop, or deliver records again.
// A member of a group may also deliver them again without an error, because it has not committed them.
func judgeDisturbedRead(log inputLog, start int64, got []int64, reported, member bool) (verdict, error) {
	if reported || member {
		var first []int64
		for _, offset := range got {
			excused := slices.Contains(first, offset) || reported && offset < start
			if !excused {
				first = append(first, offset)
			}
		}
		got = first
	}
	if reported && len(got) == 0 {
		return verdict{reported: true}, nil
	}
	v, err := judgeRead(log, start, got)
	v.reported = reported && v.harm == ""
	return v, err
}

// judgeCommit requires that the group has the offset that the program has committed, unless the library has reported an error.
func judgeCommit(wanted, groupOffset int64, reported bool) (verdict, error) {
	switch {
	case groupOffset > wanted:
		return broken("the committed offset is past records that were never delivered")
	case groupOffset < wanted && !reported:
		return broken("the commit reported no error, but the offset is not stored")
	}
	return verdict{reported: reported}, nil
}

// requireRejection passes on the verdict of an attempt with a record that is too large, unless that was stored like any other.
func requireRejection(v verdict, err error) (verdict, error) {
	if err == nil && v == (verdict{}) {
		return v, errors.New("the broker has not rejected the record")
	}
	return v, err
}

// judgeShutdown requires that the group's offset is not past a committed record that the program has not received.
func judgeShutdown(log inputLog, got []int64, groupOffset int64) (verdict, error) {
	switch unread, found := log.firstMissing(0, math.MaxInt64, got); {
	case !found:
		return verdict{}, errors.New("the consumer had read everything before it closed")
	case groupOffset <= 0:
		return verdict{}, errors.New("the consumer has committed nothing")
	case groupOffset > unread:
		return broken("the committed offset is past records that were never delivered")
	}
	return verdict{}, nil
}

// judgeTransactions requires that each transaction is atomic and has ended as reported, and that each input has one result.
func judgeTransactions(h history, visible []string) (verdict, error) {
	var sent []string
	var processed []int64
	partial := false
	for _, t := range h.transactions {
		sent = append(sent, t.values...)
		n := len(slices.DeleteFunc(slices.Clone(t.values), func(value string) bool { return !slices.Contains(visible, value) }))
		if harm := t.harm(n); harm != "" {
			return broken(harm)
		}
		partial = partial || t.incomplete && n > 0
		if t.tookEffect(n) {
			processed = append(processed, t.inputs...)
		}
	}
	if harm := strayValue(sent, visible); harm != "" {
		return broken(harm)
	}
	for i, offset := range processed {
		if h.input[offset] != committed {
			return broken("an input that was not committed has a result")
		}
		if slices.Contains(processed[:i], offset) {
			return broken("an input has two committed results")
		}
	}
	if len(visible) == 0 {
		return verdict{}, errors.New("no transaction was committed")
	}
	if _, found := h.input.firstMissing(0, math.MaxInt64, processed); found {
		return broken("an input has no result")
	}
	return verdict{reported: h.reported, partial: partial}, nil
}

func (t *transaction) hasOffsets() bool {
	return t.groupOffset != nil && *t.groupOffset >= t.nextOffset()
}

// tookEffect reports whether the brokers have committed t, if this many of its records are visible.
func (t *transaction) tookEffect(visible int) bool {
	if len(t.values) == 0 {
		return t.hasOffsets()
	}
	return visible > 0
}

// harm returns what is wrong if this many records of t are visible with read_committed, or "".
func (t *transaction) harm(visible int) string {
	switch {
	case t.outcome == committed && visible < len(t.values):
		return "the commit succeeded, but records are missing"
	case t.outcome == aborted && visible > 0:
		return "records are visible that the program never committed"
	case t.outcome == withdrawn && visible > 0:
		return "the abort succeeded, but the transaction is committed"
	case t.outcome == committed && !t.tookEffect(visible):
		return "the commit succeeded, but the offsets are missing"
	case t.fenced && visible > 0:
		return "a fenced producer has committed records"
	case visible > 0 && visible < len(t.values):
		return "only a part of a transaction is visible"
	case t.groupOffset != nil && t.tookEffect(visible) != t.hasOffsets():
		return "the records and the offsets of a transaction have different outcomes"
	}
	return ""
}
