package replication

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A caller that gives up during the write of its batch returns after the write, without waiting for the commit.
func TestCallerGivesUpDuringTheWrite(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.isolate(1)
		ctx, cancel := context.WithCancel(t.Context())
		resumed := make(chan struct{})
		afterNextWrite(lead, func() { <-resumed })
		written := startAppend(ctx, lead, Append{Batch: plainBatch(1), Acks: -1})
		cancel()
		pass(time.Millisecond)
		close(resumed)
		if err := resultOf(t, written); !errors.Is(err, kerr.RequestTimedOut) || errors.Is(err, ErrRefused) {
			t.Errorf("%v, want REQUEST_TIMED_OUT without ErrRefused", err)
		}
	})
}

// A batch whose caller gives up while it is queued is never stored, and the batches behind it are.
func TestCallerGivesUpInTheQueue(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *cluster, lead *Partition) {
		release := holdAppends(t, lead)
		canceled := startAppend(within(time.Millisecond), lead, Append{Batch: plainBatch(5), Acks: -1})
		behind := startAppend(t.Context(), lead, Append{Batch: plainBatch(1), Acks: -1})
		if err := resultOf(t, canceled); !errors.Is(err, kerr.RequestTimedOut) || !errors.Is(err, ErrRefused) {
			t.Errorf("%v, want REQUEST_TIMED_OUT with ErrRefused", err)
		}
		release()
		if err := resultOf(t, behind); err != nil {
			t.Error(err)
		}
		wantNextOffset(t, lead, 1)
	})
}

// The proposer drops a stored batch whose caller has given up, because the caller may reuse its memory.
func TestCallerGivesUpBeforeTheCommit(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.isolate(1)
		if _, err := lead.Append(within(time.Second), Append{Batch: plainBatch(1), Acks: -1}); !errors.Is(err, kerr.RequestTimedOut) {
			t.Errorf("%v, want REQUEST_TIMED_OUT", err)
		}
		closed := inBackground(func() error { return c.node(1).ClosePartition(within(time.Minute), lead.id) })
		if err := resultOf(t, closed); err != nil { // it would wait for the batch
			t.Error(err)
		}
	})
}

// Append.Timeout begins when the batch is stored, however long the write takes.
func TestTimeoutOfAnAppendBeginsAfterItsWrite(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.isolate(1)
		afterNextWrite(lead, func() { <-time.After(2500 * time.Millisecond) })
		began := time.Now()
		_, err := lead.Append(t.Context(), Append{Batch: plainBatch(1), Acks: -1, Timeout: time.Second})
		if took := time.Since(began); !errors.Is(err, kerr.RequestTimedOut) || took != 3500*time.Millisecond {
			t.Errorf("%v after %v, want REQUEST_TIMED_OUT after 3.5s", err, took)
		}
	})
}

// Appends yield to a caller that waits for the append token. They continue once it has stopped waiting.
func TestWaitForTheTokenEnds(t *testing.T) {
	for name, test := range map[string]struct {
		end  func(c *cluster, cancel func())
		want error
	}{
		"the caller gives up": {func(_ *cluster, cancel func()) { cancel() }, context.Canceled},
		"the leadership ends": {func(c *cluster, _ func()) { c.elect(2) }, errNotLeader},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
				release := holdAppends(t, lead)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				transfer := inBackground(func() error { return lead.Transfer(ctx, 2) })
				test.end(c, cancel)
				pass(time.Millisecond)
				release()
				if err := resultOf(t, transfer); !errors.Is(err, test.want) {
					t.Errorf("%v, want %v", err, test.want)
				}
				c.elect(1)
				wantNextOffset(t, lead, 0)
			})
		})
	}
}

// If a caller gives up just when the append token becomes free, it proposes the batches that have yielded to it.
func TestCallerThatGivesUpAFreeTokenStartsTheRound(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *cluster, lead *Partition) {
		o := &lead.proposer
		release := holdAppends(t, lead)
		before := startAppend(t.Context(), lead, Append{Batch: plainBatch(1), Acks: -1})
		o.mu.Lock()
		o.tokenWaiters++ // the first step of acquireToken
		o.mu.Unlock()
		release()
		after := startAppend(t.Context(), lead, Append{Batch: plainBatch(1), Acks: -1})
		if end := lead.EndOffset(); end != 0 {
			t.Errorf("%d batches have overtaken the caller that waits for the token", end)
		}
		o.cancelTokenWait()
		if err := errors.Join(resultOf(t, before), resultOf(t, after)); err != nil {
			t.Error(err)
		}
	})
}

// A closing partition waits only for appends whose callers still wait.
func TestCloseEndsWhenTheLastCallerGivesUp(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.isolate(1)
		pending := startAppend(within(100*time.Millisecond), lead, Append{Batch: plainBatch(1), Acks: -1})
		closed := inBackground(func() error { return c.node(1).ClosePartition(within(10*time.Second), lead.id) })
		if err := resultOf(t, pending); !errors.Is(err, kerr.RequestTimedOut) {
			t.Errorf("%v, want REQUEST_TIMED_OUT", err)
		}
		if err := resultOf(t, closed); err != nil {
			t.Error(err)
		}
	})
}

// A batch that finds the queue full is refused at its deadline.
func TestCallerGivesUpBeforeTheQueue(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *cluster, lead *Partition) {
		if !lead.queue.TryAcquire(maxQueuedBytes) {
			t.Fatal("the queue is not empty")
		}
		waiting := startAppend(t.Context(), lead, Append{Batch: plainBatch(1), Acks: -1, Timeout: time.Millisecond})
		if err := resultOf(t, waiting); !errors.Is(err, kerr.RequestTimedOut) || !errors.Is(err, ErrRefused) {
			t.Errorf("%v, want REQUEST_TIMED_OUT with ErrRefused", err)
		}
		lead.queue.Release(maxQueuedBytes)
		wantNextOffset(t, lead, 0)
	})
}

// A wait for a commit or a leadership ends with its caller or its partition, and reports no uncommitted offset.
func TestWaitsEndWithTheCallerOrThePartition(t *testing.T) {
	for name, end := range map[string]func(c *cluster, cancel func()){
		"the caller gives up":  func(_ *cluster, cancel func()) { cancel() },
		"the partition closes": func(c *cluster, _ func()) { c.stop(1); c.stop(2) },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
				c.isolate(1)
				fill(t, lead, 0, 1, 1)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				var committed int64
				commit := inBackground(func() error {
					committed = lead.CommittedEnd(ctx)
					return nil
				})
				ready := inBackground(func() error { return c.partition(2).WaitReady(ctx) })
				end(c, cancel)
				if err := resultOf(t, commit); err != nil || committed != 0 {
					t.Errorf("committed up to offset %d, want 0", committed)
				}
				if resultOf(t, ready) == nil {
					t.Error("a follower is ready")
				}
			})
		})
	}
}
