package broker

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/record"
)

// In each case, the verification of sequence number 0 cannot be completed, and that of sequence number 1 succeeds later.
func TestHowLongAnUnverifiedBatchKeepsItsPlace(t *testing.T) {
	const producerID, maxTimeout = 7, time.Minute
	failure := kerr.NotEnoughReplicas
	type history struct {
		*testing.T
		b           *core
		first, next txnBatch
	}
	for name, c := range map[string]struct {
		before, between func(h *history)
		isKept          bool
	}{
		"nothing happens":      {isKept: true},
		"it fails again":       {between: func(h *history) { h.b.unverified.record(&h.first, failure, maxTimeout) }, isKept: true},
		"a later one is tried": {between: func(h *history) { h.b.unverified.record(&h.next, nil, maxTimeout) }, isKept: true},
		"it is verified":       {between: func(h *history) { h.b.unverified.record(&h.first, nil, maxTimeout) }},
		"it is rejected":       {between: func(h *history) { h.b.unverified.record(&h.first, kerr.InvalidTxnState, maxTimeout) }},
		"its transaction ends": {between: func(*history) { <-time.After(maxTimeout) }},
		"another leader epoch": {between: func(h *history) { h.next.leadership.Epoch++ }},
		"a new producer epoch": {between: func(h *history) { h.next.producerEpoch++ }},
		"another topic":        {between: func(h *history) { h.next.topic = withTopic(h.T, h.b, "other", 1) }},
		"the producer is known": {before: func(h *history) {
			if got := put(h.T, h.b, "t", 0, batchOf(record.BuilderOptions{ProducerID: producerID}, "a"), nil); got.ErrorCode != 0 {
				h.Fatal(kerr.ErrorForCode(got.ErrorCode))
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, _ := open(t, nil)
				h := &history{T: t, b: b, first: txnBatch{producerID: producerID, topic: withTopic(t, b, "t", 1)}}
				h.next = h.first
				h.next.firstSequence++
				if c.before != nil {
					c.before(h)
				}
				b.unverified.record(&h.first, failure, maxTimeout)
				if c.between != nil {
					c.between(h)
				}
				if earlier := b.unverified.record(&h.next, nil, maxTimeout); (earlier.Code != 0) != c.isKept {
					t.Errorf("the next batch is behind %+v; want it to be behind the first: %v", earlier, c.isKept)
				}
			})
		})
	}
}
