package conformance

import (
	"errors"
	"io"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/sleep"
)

// A case compares the records that consumers get with those that the broker has acknowledged. The level SHOULD does not
// excuse a difference there, so the expected records must follow from the broker's own responses: a batch that it has
// rejected is not expected, even if Kafka accepts it.

// isOutcomeUnknown reports whether a broker may return this error code for a write or a commit that has taken effect.
func isOutcomeUnknown(code int16) bool {
	return slices.Contains([]*kerr.Error{
		kerr.RequestTimedOut, kerr.NetworkException, kerr.NotEnoughReplicasAfterAppend, kerr.NotLeaderForPartition,
		kerr.KafkaStorageError, kerr.UnknownServerError,
	}, kerr.TypedErrorForCode(code))
}

// A sentBatch is a batch that the broker has acknowledged, or that it may have stored.
type sentBatch struct {
	values  []string
	unknown bool // its outcome
}

// acknowledged holds the batches that the broker has not rejected, in order.
type acknowledged []sentBatch

// add checks that the Produce of a batch succeeded, and appends its values unless it was rejected.
func (a *acknowledged) add(t *T, what string, code int16, values ...string) {
	if t.code(what, code, codeNone) || isOutcomeUnknown(code) {
		*a = append(*a, sentBatch{values, code != codeNone})
	}
}

// expected returns the values that a log must have, with each batch of unknown outcome that got has in its place.
// The batches must differ.
func (a acknowledged) expected(got []string) (want []string) {
	for _, b := range a {
		if next := slices.Concat(want, b.values); !b.unknown || slices.Equal(next, got[:min(len(got), len(next))]) {
			want = next
		}
	}
	return want
}

// expectedCount returns the allowed number of records that is nearest to got.
func (a acknowledged) expectedCount(got int) int {
	least, most := 0, 0
	for _, b := range a {
		if most += len(b.values); !b.unknown {
			least += len(b.values)
		}
	}
	return max(least, min(got, most))
}

// readBack calls run, which reads acknowledged records or waits for them. If its last check fails, or ends the case,
// that check gets WrongRecords. So that a brief error is not taken for a loss, run retries as a consumer does.
func (t *T) readBack(run func()) {
	first, outer := len(t.checks), t.readingBack
	t.readingBack = true
	defer func() {
		t.readingBack = outer
		if len(t.checks) > first {
			last := &t.checks[len(t.checks)-1]
			last.WrongRecords = !last.OK && !last.Setup
		}
	}()
	run()
}

// retryRead calls attempt once. Within readBack, it repeats the call for up to waitTime while attempt reports a
// retriable failure. The caller checks the last result.
func (t *T) retryRead(attempt func(again bool) (retriable bool)) {
	deadline := time.Now().Add(waitTime)
	for again := false; ; again = true {
		mark := t.wire.Mark()
		if !attempt(again) || !t.readingBack || time.Now().After(deadline) || !sleep.For(t.ctx, 100*time.Millisecond) {
			return
		}
		t.wire.Retried(mark)
	}
}

// readLeader calls attempt, which sends a request to the leader of p and returns the error code. Within readBack, it
// follows the leader and retries after a retriable code.
func (t *T) readLeader(p partition, attempt func() int16) {
	t.retryRead(func(again bool) bool {
		if again {
			t.updateLeader(p)
		}
		return kerr.IsRetriable(kerr.ErrorForCode(attempt()))
	})
}

// updateLeader sets the leader of p to the one that Metadata names, if there is one.
func (t *T) updateLeader(p partition) {
	for _, listed := range t.metadata(t.any(), p.topic.name).Partitions {
		if listed.Partition == p.index && t.cluster.brokers[listed.Leader] != "" {
			p.topic.leaders[p.index] = listed.Leader
		}
	}
}

// onNode calls attempt with the connection to a broker, and returns its error. Within readBack, it connects again and
// retries if the connection has ended.
func (t *T) onNode(node int32, attempt func(*conn) error) (err error) {
	t.retryRead(func(again bool) bool {
		if again {
			t.conns[node].close()
			delete(t.conns, node)
		}
		err = attempt(t.node(node))
		return hasEnded(err)
	})
	return err
}

// hasEnded reports whether err comes from a connection, and not from a malformed response.
func hasEnded(err error) bool {
	_, ofSocket := errors.AsType[*net.OpError](err)
	return ofSocket || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed)
}

// delivers checks that a read_committed consumer gets exactly these values from p.
func (t *T) delivers(what string, p partition, want []string) {
	t.readBack(func() { t.equal(what, t.committed(p), want) })
}

// deliversCount checks that a read_committed consumer gets n records from p, and returns their values.
func (t *T) deliversCount(what string, p partition, n int) (values []string) {
	t.readBack(func() {
		values = t.committed(p)
		t.equal(what, len(values), n)
	})
	return values
}

// commitsNext checks that p can commit one record to log, and that consumers then get the earlier values and that one.
func (t *T) commitsNext(p *producer, log partition, earlier []string) {
	want := slices.Concat(earlier, p.batch(p.next[log], 1).values)
	p.transact(log, 1, true)
	if got := t.deliversCount("records committed after the next transaction", log, len(want)); len(got) == len(want) {
		t.readBack(func() { t.quietly(func() { t.equal("values committed after the next transaction", got, want) }) })
	}
}

// stores checks that the batches of p, which may be compressed, have as many records as acked, and returns them.
func (t *T) stores(p partition, acked acknowledged) (all []stored) {
	t.readBack(func() {
		all = t.log(p)
		records := 0
		for _, b := range all {
			records += int(b.NumRecords)
		}
		t.equal("records stored", records, acked.expectedCount(records))
	})
	return all
}

// awaitCommit waits until no open transaction hides the records of an acknowledged commit in p.
func (t *T) awaitCommit(p partition) { t.readBack(func() { t.stable(p) }) }

func hasWrongRecords(checks []Check) bool {
	return slices.ContainsFunc(checks, func(c Check) bool { return c.WrongRecords })
}
