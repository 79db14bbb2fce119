package replication

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
)

func txnBatch(producerID int64, epoch int16, sequence int32) record.Batch {
	b := record.NewBuilder(record.BuilderOptions{ProducerID: producerID, ProducerEpoch: epoch, BaseSequence: sequence, Transactional: true})
	b.Append(record.Record{Timestamp: 1, Value: []byte("value")})
	return b.Build()
}

// onOne runs a test in a synctest bubble on one node with one partition.
func onOne(t *testing.T, test func(t *testing.T, p *Partition)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		n := openNode(t, vfs.NewMem())
		defer closeNode(t, n)
		test(t, openOne(t, n, 0))
	})
}

func mark(t *testing.T, p *Partition, m log.Marker) {
	t.Helper()
	if err := p.AppendMarker(t.Context(), m, nil); err != nil {
		t.Fatal(err)
	}
}

// A marker is admitted when its turn comes, not when it is queued. A rejected one leaves the transaction open.
func TestAMarkerIsAdmittedInItsTurn(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		mustAppend(t, p, Append{Batch: txnBatch(1, 0, 0), Acks: -1, Guard: p.Guard(1)})
		errLate := errors.New("a late copy")
		var verdict error
		admit := func(epoch int32) error {
			if want := p.Leadership().Epoch; epoch != want {
				t.Errorf("admitted in epoch %d, want %d", epoch, want)
			}
			return verdict
		}
		release := holdAppends(t, p)
		queued := inBackground(func() error { return p.AppendMarker(t.Context(), log.Marker{ProducerID: 1, Commit: true}, admit) })
		synctest.Wait()
		verdict = errLate
		release()
		if err := resultOf(t, queued); !errors.Is(err, errLate) {
			t.Errorf("%v, want the error of admit", err)
		}
		if p.HighWatermark() != 1 || p.LastStableOffset() != 0 {
			t.Errorf("high watermark %d and last stable offset %d, want 1 and 0", p.HighWatermark(), p.LastStableOffset())
		}
	})
}

func TestTransactionHoldsTheLastStableOffset(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
		mustAppend(t, p, Append{Batch: txnBatch(1, 0, 0), Acks: -1, Guard: p.Guard(1)})
		mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
		if p.HighWatermark() != 3 || p.LastStableOffset() != 1 {
			t.Errorf("open: hw %d lso %d, want 3 and 1", p.HighWatermark(), p.LastStableOffset())
		}
		moved := p.Moved()
		mark(t, p, log.Marker{ProducerID: 1, Commit: true})
		if p.HighWatermark() != 4 || p.LastStableOffset() != 4 {
			t.Errorf("committed: hw %d lso %d, want 4", p.HighWatermark(), p.LastStableOffset())
		}
		select {
		case <-moved:
		default:
			t.Error("nobody was woken")
		}
	})
}

// Append rejects a batch that opens a transaction with ErrGuardGone unless it has its producer's verification guard,
// which no marker or leadership change has invalidated. Later batches of the transaction and duplicates need none.
func TestTransactionGuards(t *testing.T) {
	open := func(p *Partition, sequence int32, g *Guard) error {
		_, err := p.Append(context.Background(), Append{Batch: txnBatch(1, 0, sequence), Acks: -1, Guard: g})
		return err
	}
	t.Run("without a guard no transaction opens", func(t *testing.T) {
		onOne(t, func(t *testing.T, p *Partition) {
			if err := open(p, 0, nil); !errors.Is(err, ErrGuardGone) || !errors.Is(err, kerr.InvalidTxnState) || p.EndOffset() != 0 {
				t.Errorf("%v, log end %d", err, p.EndOffset())
			}
		})
	})
	t.Run("an open transaction needs no guard", func(t *testing.T) {
		onOne(t, func(t *testing.T, p *Partition) {
			if err := errors.Join(open(p, 0, p.Guard(1)), open(p, 1, nil)); err != nil {
				t.Error(err)
			}
		})
	})
	t.Run("the guard of another producer does not help", func(t *testing.T) {
		onOne(t, func(t *testing.T, p *Partition) {
			if err := open(p, 0, p.Guard(2)); !errors.Is(err, ErrGuardGone) {
				t.Error(err)
			}
		})
	})
	t.Run("a marker destroys it", func(t *testing.T) {
		onOne(t, func(t *testing.T, p *Partition) {
			g := p.Guard(1)
			mark(t, p, log.Marker{ProducerID: 1, Commit: false})
			if err := open(p, 0, g); !errors.Is(err, ErrGuardGone) {
				t.Errorf("after the marker: %v", err)
			}
			if p.LastStableOffset() != p.HighWatermark() {
				t.Error("the late batch opened a hanging transaction")
			}
		})
	})
	t.Run("a change of leadership destroys it", func(t *testing.T) {
		onOne(t, func(t *testing.T, p *Partition) {
			g := p.Guard(1)
			p.reelect()
			synctest.Wait()
			if err := p.WaitReady(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := open(p, 0, g); !errors.Is(err, ErrGuardGone) {
				t.Error(err)
			}
		})
	})
	t.Run("it is used up by the batch that opens the transaction", func(t *testing.T) {
		onOne(t, func(t *testing.T, p *Partition) {
			g := p.Guard(1)
			if err := open(p, 0, g); err != nil {
				t.Fatal(err)
			}
			mark(t, p, log.Marker{ProducerID: 1, Commit: true})
			if err := open(p, 1, g); !errors.Is(err, ErrGuardGone) {
				t.Errorf("the next transaction of the same epoch: %v", err)
			}
		})
	})
	t.Run("a duplicate needs none", func(t *testing.T) {
		onOne(t, func(t *testing.T, p *Partition) {
			if err := open(p, 0, p.Guard(1)); err != nil {
				t.Fatal(err)
			}
			mark(t, p, log.Marker{ProducerID: 1, Commit: true})
			if err := open(p, 0, nil); err != nil {
				t.Errorf("a batch sent again after its transaction ended: %v", err)
			}
		})
	})
}

// While two batches of a producer await transaction verification, only the one with the lower sequence may open the
// transaction. The other gets OUT_OF_ORDER_SEQUENCE_NUMBER until then.
func TestLowestSequenceOpensTheTransaction(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		first, second := p.GuardFrom(1, 0, 0), p.GuardFrom(1, 0, 1)
		if first != second {
			t.Error("two guards for one producer")
		}
		_, err := p.Append(t.Context(), Append{Batch: txnBatch(1, 0, 1), Acks: -1, Guard: second})
		if !errors.Is(err, kerr.OutOfOrderSequenceNumber) {
			t.Errorf("the second batch first: %v", err)
		}
		mustAppend(t, p, Append{Batch: txnBatch(1, 0, 0), Acks: -1, Guard: first})
		mustAppend(t, p, Append{Batch: txnBatch(1, 0, 1), Acks: -1, Guard: second})
	})
}

// After Withdraw gives up the verification of a delayed batch from an ended transaction, the batch that opens the next
// transaction is accepted. A verification guard that no batch needs any more is dropped.
func TestWithdrawnBatchBlocksNoOther(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		late, next := p.GuardFrom(1, 0, 0), p.GuardFrom(1, 0, 5)
		p.Withdraw(1, late, 0, 0)
		mustAppend(t, p, Append{Batch: txnBatch(1, 0, 5), Acks: -1, Guard: next})
		only := p.GuardFrom(2, 0, 3)
		p.Withdraw(2, only, 0, 3)
		if again := p.GuardFrom(2, 0, 3); again == only {
			t.Error("a guard stands that nobody asks for")
		}
	})
}

// A fenced producer's pending transaction verification, for a low sequence of its old epoch, does not keep its
// successor from opening a transaction.
func TestFencedProducerBlocksNoOther(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		mustAppend(t, p, Append{Batch: txnBatch(1, 1, 0), Acks: -1, Guard: p.GuardFrom(1, 1, 0)})
		if err := p.AppendMarker(t.Context(), log.Marker{ProducerID: 1, Epoch: 1, Commit: true}, nil); err != nil {
			t.Fatal(err)
		}
		zombie := p.GuardFrom(1, 0, 0)
		mustAppend(t, p, Append{Batch: txnBatch(1, 1, 1), Acks: -1, Guard: p.GuardFrom(1, 1, 1)})
		p.Withdraw(1, zombie, 0, 0)
	})
}

// A delayed batch of an earlier transaction is rejected for its stale epoch and does not affect the open transaction.
func TestLateCopyBesideAnOpenTransaction(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		mustAppend(t, p, Append{Batch: txnBatch(1, 1, 0), Acks: -1, Guard: p.GuardFrom(1, 1, 0)})
		late := p.GuardFrom(1, 0, 0)
		_, err := p.Append(t.Context(), Append{Batch: txnBatch(1, 0, 0), Acks: -1, Guard: late})
		if !errors.Is(err, kerr.InvalidProducerEpoch) {
			t.Errorf("late copy: %v, want INVALID_PRODUCER_EPOCH", err)
		}
		_, err = p.Append(t.Context(), Append{Batch: txnBatch(1, 0, 0), Acks: -1})
		if !errors.Is(err, kerr.InvalidProducerEpoch) {
			t.Errorf("late copy without a guard: %v, want INVALID_PRODUCER_EPOCH", err)
		}
		mustAppend(t, p, Append{Batch: txnBatch(1, 1, 1), Acks: -1})
	})
}

// Four concurrent calls of AppendMarker with the same marker all succeed and append it once. A marker of an older
// coordinator epoch or producer epoch is rejected.
func TestRepeatedMarkerAppendsNothing(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		mustAppend(t, p, Append{Batch: txnBatch(1, 0, 0), Acks: -1, Guard: p.Guard(1)})
		m := log.Marker{ProducerID: 1, Epoch: 1, CoordinatorEpoch: 5, Commit: true, TV2: true}
		results := make(chan error)
		for range 4 {
			go func() { results <- p.AppendMarker(t.Context(), m, nil) }()
		}
		for range 4 {
			if err := <-results; err != nil {
				t.Error(err)
			}
		}
		if p.EndOffset() != 2 || p.LastStableOffset() != 2 {
			t.Errorf("log end %d, lso %d, want one marker", p.EndOffset(), p.LastStableOffset())
		}
		for _, c := range []struct {
			name string
			m    log.Marker
			want error
		}{
			{"older coordinator", log.Marker{ProducerID: 1, Epoch: 2, CoordinatorEpoch: 4, TV2: true}, kerr.TransactionCoordinatorFenced},
			{"older epoch", log.Marker{ProducerID: 1, Epoch: 0, CoordinatorEpoch: 5, TV2: true}, kerr.InvalidProducerEpoch},
		} {
			if err := p.AppendMarker(t.Context(), c.m, nil); !errors.Is(err, c.want) {
				t.Errorf("%s: %v", c.name, err)
			}
		}
	})
}

// AppendMarker succeeds, and the last stable offset advances, only once the marker is committed. On an isolated leader
// it times out, and retries append no second marker.
func TestMarkerIsAnsweredAfterItsCommit(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		mustAppend(t, lead, Append{Batch: txnBatch(1, 0, 0), Acks: -1, Guard: lead.Guard(1)})
		c.isolate(1)
		m := log.Marker{ProducerID: 1, Commit: true}
		for _, attempt := range []string{"first", "repeat"} {
			if err := lead.AppendMarker(within(1e9), m, nil); !errors.Is(err, kerr.RequestTimedOut) {
				t.Errorf("%s without followers: %v, want REQUEST_TIMED_OUT", attempt, err)
			}
		}
		if lead.EndOffset() != 2 || lead.LastStableOffset() != 0 {
			t.Errorf("log end %d lso %d, want 2 and 0", lead.EndOffset(), lead.LastStableOffset())
		}
		c.heal()
		mark(t, lead, m)
		if lead.EndOffset() != 2 || lead.LastStableOffset() != 2 {
			t.Errorf("log end %d lso %d, want 2", lead.EndOffset(), lead.LastStableOffset())
		}
	})
}

// An open transaction replaces the verification only for batches of its own producer epoch.
func TestOpenTransactionVerifiesOnlyItsEpoch(t *testing.T) {
	for _, c := range []struct {
		epoch    int16
		sequence int32
		want     error
	}{{4, 1, kerr.InvalidProducerEpoch}, {5, 1, nil}, {6, 0, ErrGuardGone}} {
		onOne(t, func(t *testing.T, p *Partition) {
			mustAppend(t, p, Append{Batch: txnBatch(1, 5, 0), Acks: -1, Guard: p.Guard(1)})
			if _, err := p.Append(t.Context(), Append{Batch: txnBatch(1, c.epoch, c.sequence), Acks: -1}); !errors.Is(err, c.want) {
				t.Errorf("epoch %d without a guard: %v, want %v", c.epoch, err, c.want)
			}
		})
	}
}

// A batch that was verified before a marker stays rejected while the producer's next transaction is being verified.
func TestNextGuardDoesNotAdmitALateBatch(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		late := p.GuardFrom(1, 0, 0)
		mark(t, p, log.Marker{ProducerID: 1, Commit: false})
		next := p.GuardFrom(1, 0, 0)
		if _, err := p.Append(t.Context(), Append{Batch: txnBatch(1, 0, 0), Acks: -1, Guard: late}); !errors.Is(err, ErrGuardGone) {
			t.Errorf("batch of the aborted transaction: %v, want %v", err, ErrGuardGone)
		}
		mustAppend(t, p, Append{Batch: txnBatch(1, 0, 0), Acks: -1, Guard: next})
	})
}

// A copy of a marker follows the original as an entry without offsets, so it fails if the original is not committed.
func TestCopyOfAMarkerDependsOnTheOriginal(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		mustAppend(t, lead, Append{Batch: txnBatch(1, 0, 0), Acks: -1, Guard: lead.Guard(1)})
		release := holdAppends(t, lead)
		write := func() error { return lead.AppendMarker(t.Context(), log.Marker{ProducerID: 1, Commit: true}, nil) }
		first, second := inBackground(write), inBackground(write)
		synctest.Wait()
		c.disk[1].SetRules(vfs.Rule{Op: vfs.OpWrite, Pattern: "*.log", Error: vfs.EIO})
		release()
		if errFirst, errSecond := resultOf(t, first), resultOf(t, second); errFirst == nil || errSecond == nil {
			t.Errorf("%v and %v, want two errors", errFirst, errSecond)
		}
	})
}

// A replaced leader has no open transaction of a TV1 producer, which has opened its next one at the new leader. It must
// not take that transaction's marker for a copy of the last one.
func TestReplacedLeaderConfirmsNoMarker(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		mustAppend(t, lead, Append{Batch: txnBatch(1, 0, 0), Acks: -1, Guard: lead.Guard(1)})
		mark(t, lead, log.Marker{ProducerID: 1, Commit: true})
		pass(2 * minCheckPause)
		c.isolate(1)
		c.campaign(2)
		pass(time.Second) // much less than the lease of Raft's leader
		next := c.partition(2)
		mustAppend(t, next, Append{Batch: txnBatch(1, 0, 1), Acks: -1, Guard: next.Guard(1)})
		if !lead.Leadership().Ready {
			t.Fatal("the old leader has noticed its replacement")
		}
		if err := lead.AppendMarker(within(time.Second), log.Marker{ProducerID: 1}, nil); err == nil {
			t.Error("the old leader has confirmed the abort, but the transaction is still open")
		}
	})
}
