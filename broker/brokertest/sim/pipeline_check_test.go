//go:build synctests

package sim_test

import (
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/conformance/verify"
)

// A producerHistory is what one producer of a pipeliner has sent, and what it was told.
type producerHistory struct {
	name          string // the key of its records, and its transactional id
	transactional bool
	attempts      []*attempt
	connections   int

	commitRequested, committed bool
}

// An attempt is one Produce request.
type attempt struct {
	sequence   int
	connection int
	wasBehind  bool       // an earlier batch was not acknowledged when it was sent
	follows    []*attempt // those of earlier batches that were in flight when it was sent
	responded  bool
	code       int16
}

func (h *producerHistory) send(sequence, connection int) *attempt {
	a := &attempt{sequence: sequence, connection: connection}
	for _, earlier := range h.attempts {
		if !earlier.responded && earlier.sequence < sequence {
			a.follows = append(a.follows, earlier)
		}
	}
	h.attempts = append(h.attempts, a)
	return a
}

func (h *producerHistory) respond(a *attempt, code int16) { a.responded, a.code = true, code }

// isOutage reports whether an error code is retriable. No batch of a pipeliner is corrupt, so only an outage can cause it.
func isOutage(code int16) bool {
	return code == kerr.ConcurrentTransactions.Code || kerr.IsRetriable(kerr.ErrorForCode(code))
}

// followsOutage reports whether a was in flight behind a batch on its connection that an outage has failed.
func (a *attempt) followsOutage() bool {
	return slices.ContainsFunc(a.follows, func(f *attempt) bool { return f.connection == a.connection && isOutage(f.code) })
}

// overtookElsewhere reports whether the producer has sent this batch on a connection that had none of the earlier batches, while
// the first one was in flight on another. No broker can know of those, so guarantee 6 excludes this case. Its other exception,
// a fault rule, does not occur in the simulator.
func (h *producerHistory) overtookElsewhere(sequence int) bool {
	return slices.ContainsFunc(h.attempts, func(a *attempt) bool {
		mayBeStored := !a.responded || a.code == 0 || isOutage(a.code)
		isAlone := !slices.ContainsFunc(a.follows, func(f *attempt) bool { return f.connection == a.connection })
		followsFirst := slices.ContainsFunc(a.follows, func(f *attempt) bool { return f.sequence == 0 })
		return a.sequence == sequence && mayBeStored && isAlone && followsFirst
	})
}

// sequencesOf returns the sequence numbers in the values of the records, in the order of their offsets, by key.
func sequencesOf(records map[int64]*kgo.Record) map[string][]int {
	all := map[string][]int{}
	for _, offset := range slices.Sorted(maps.Keys(records)) {
		sequence, err := strconv.Atoi(string(records[offset].Value))
		if err != nil {
			sequence = -1 // which is out of order anywhere
		}
		all[string(records[offset].Key)] = append(all[string(records[offset].Key)], sequence)
	}
	return all
}

// check returns the anomalies of the producer. stored has its sequence numbers in the log, and visible those that a
// read_committed consumer gets. It adds to counted what the producer has met.
func (h *producerHistory) check(stored, visible []int, counted counts) (found []verify.Anomaly) {
	first := 0
	if len(stored) > 0 && h.overtookElsewhere(stored[0]) {
		first = stored[0]
		counted[overtakenElsewhere]++
	}
	for i, sequence := range stored {
		if sequence != first+i {
			found = append(found, anomaly("batch-overtaken", "the log has the batches %v of %s", stored, h.name))
			break
		}
	}
	counted[pipelinedBatches] += len(stored)
	for _, a := range h.attempts {
		if a.followsOutage() && a.follows[0].sequence == 0 {
			counted[behindFailedFirst]++
		}
		if a.followsOutage() && a.code == kerr.OutOfOrderSequenceNumber.Code {
			found = append(found, anomaly("out-of-order-by-outage", "batch %d of %s was in flight behind a retriable error", a.sequence, h.name))
		}
		if a.responded && a.code == 0 && !slices.Contains(stored, a.sequence) {
			found = append(found, anomaly("lost-write", "batch %d of %s was acknowledged, and the log has %v", a.sequence, h.name, stored))
		}
	}
	return append(found, h.checkVisible(stored, visible)...)
}

// checkVisible returns an anomaly unless a read_committed consumer gets all stored batches or none, as the transaction has ended.
func (h *producerHistory) checkVisible(stored, visible []int) []verify.Anomaly {
	mustBeVisible := !h.transactional || h.committed
	switch {
	case h.transactional && !h.commitRequested && len(visible) > 0:
		return []verify.Anomaly{anomaly("G1a-aborted-read", "%s has not committed, and its batches %v are visible", h.name, visible)}
	case (mustBeVisible || len(visible) > 0) && !slices.Equal(visible, stored):
		return []verify.Anomaly{anomaly("lost-write", "of the batches %v of %s, %v are visible", stored, h.name, visible)}
	}
	return nil
}

func TestPipelinerFindsGapsAndErrorsOfOrder(t *testing.T) {
	outage, outOfOrder := kerr.NotEnoughReplicas.Code, kerr.OutOfOrderSequenceNumber.Code
	for name, c := range map[string]struct {
		h               producerHistory
		connections     [3]int // of three batches that are in flight together
		codes           [3]int16
		stored, visible []int
		want            string
	}{
		"all stored":          {stored: []int{0, 1, 2}, visible: []int{0, 1, 2}},
		"all failed":          {codes: [3]int16{outage, outage, outage}},
		"the first overtaken": {codes: [3]int16{outage}, stored: []int{1, 2}, visible: []int{1, 2}, want: "batch-overtaken"},
		"overtaken elsewhere": {connections: [3]int{0, 1, 1}, codes: [3]int16{outage}, stored: []int{1, 2}, visible: []int{1, 2}},
		"and then here": {
			connections: [3]int{0, 1, 1}, codes: [3]int16{outage, outage}, stored: []int{2}, visible: []int{2}, want: "batch-overtaken",
		},
		"a later gap": {
			connections: [3]int{0, 0, 1}, codes: [3]int16{0, outage}, stored: []int{0, 2}, visible: []int{0, 2}, want: "batch-overtaken",
		},
		"a duplicate": {stored: []int{0, 1, 1, 2}, visible: []int{0, 1, 1, 2}, want: "batch-overtaken"},
		"out of order": {
			codes: [3]int16{0, outage, outOfOrder}, stored: []int{0}, visible: []int{0}, want: "out-of-order-by-outage",
		},
		"out of order there":    {connections: [3]int{0, 0, 1}, codes: [3]int16{0, outage, outOfOrder}, stored: []int{0}, visible: []int{0}},
		"acknowledged and lost": {stored: []int{0, 1}, visible: []int{0, 1}, want: "lost-write"},
		"open":                  {h: producerHistory{transactional: true}, stored: []int{0, 1, 2}},
		"aborted and visible": {
			h: producerHistory{transactional: true}, stored: []int{0, 1, 2}, visible: []int{0}, want: "G1a-aborted-read",
		},
		"committed and hidden": {
			h: producerHistory{transactional: true, commitRequested: true, committed: true}, stored: []int{0, 1, 2}, want: "lost-write",
		},
		"torn": {
			h: producerHistory{transactional: true, commitRequested: true}, stored: []int{0, 1, 2}, visible: []int{2}, want: "lost-write",
		},
	} {
		for sequence, connection := range c.connections {
			c.h.send(sequence, connection)
		}
		for i, a := range c.h.attempts {
			c.h.respond(a, c.codes[i])
		}
		if got := namesOf(c.h.check(c.stored, c.visible, counts{})); got != c.want {
			t.Errorf("%s: found %q, want %q", name, got, c.want)
		}
	}
}
