package replication

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
)

// If the leadership ends, a queued batch is refused at once, and a checked one instead of being proposed. Raft would drop
// the latter without a notice, and its round would never end.
func TestLeadershipEndsDuringTheCheck(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		resume := pauseAfterCheck(t, lead)
		checked := startAppend(t.Context(), lead, Append{Batch: plainBatch(1), Acks: -1})
		queued := startAppend(t.Context(), lead, Append{Batch: plainBatch(1), Acks: -1})
		c.elect(2)
		wantRefused(t, "the queued batch", resultOf(t, queued))
		resume()
		wantRefused(t, "the checked batch", resultOf(t, checked))
		c.elect(1)
		wantNextOffset(t, lead, 0)
	})
}

// A batch is found to be a duplicate. Then another leader replaces its original, and the first one is elected again. The
// offset is now committed, but with another record.
func TestDuplicateOfAnEarlierLeadershipIsNotAcknowledged(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.isolate(1)
		mustAppend(t, lead, Append{Batch: batchOf(1, 0, 0, 1), Acks: 1})
		resume := pauseAfterCheck(t, lead)
		duplicate := startAppend(t.Context(), lead, Append{Batch: batchOf(1, 0, 0, 1), Acks: -1})
		c.elect(2)
		fill(t, c.partition(2), 0, 3, -1)
		c.heal()
		wantSame(t, c, 1, c.partition(2))
		c.elect(1)
		resume()
		if err := resultOf(t, duplicate); !errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, ErrRefused) {
			t.Errorf("%v, want NOT_LEADER_OR_FOLLOWER without ErrRefused", err)
		}
	})
}

// A batch whose leadership ends during its write does not wait for the commit of its index, which the next leader fills
// with another entry.
func TestLeadershipEndsDuringTheWrite(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.isolate(1)
		afterNextWrite(lead, func() { lead.restartGroup(lead.group.Load(), errNotLeader) })
		written := startAppend(t.Context(), lead, Append{Batch: plainBatch(1), Acks: -1})
		c.elect(2)
		fill(t, c.partition(2), 0, 3, -1)
		c.heal()
		wantSame(t, c, 1, c.partition(2))
		if err := resultOf(t, written); !errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, ErrRefused) {
			t.Errorf("%v, want NOT_LEADER_OR_FOLLOWER without ErrRefused", err)
		}
	})
}

// A batch that waits in Raft's queue when the leadership ends is refused, and the next leadership can start rounds.
func TestLeadershipEndsWhileRaftHasTheBatch(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		g, resumed := lead.group.Load(), make(chan struct{})
		afterNextWrite(lead, func() { <-resumed })
		g.raft.Barrier(0) // keeps Raft's main goroutine busy
		pass(time.Millisecond)
		proposed := startAppend(t.Context(), lead, Append{Batch: plainBatch(1), Acks: -1})
		lead.restartGroup(g, errNotLeader)
		pass(time.Millisecond)
		if len(proposed) == 0 {
			t.Error("the append waits for a Raft instance that is stopping")
		}
		close(resumed)
		wantRefused(t, "the proposed batch", resultOf(t, proposed))
		pass(time.Second)
		c.elect(1)
		wantNextOffset(t, lead, 0)
	})
}

// If the write of a batch fails, its duplicate in the same round fails too.
func TestDuplicateFailsWithItsOriginalInTheSameRound(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		release := holdAppends(t, lead)
		original := startAppend(t.Context(), lead, Append{Batch: batchOf(1, 0, 0, 1), Acks: 1})
		duplicate := startAppend(t.Context(), lead, Append{Batch: batchOf(1, 0, 0, 1), Acks: 1})
		c.disk[1].SetRules(vfs.Rule{Op: vfs.OpWrite, Pattern: "*.log", Error: vfs.EIO})
		release()
		if err := resultOf(t, original); !errors.Is(err, kerr.KafkaStorageError) {
			t.Errorf("the original: %v, want KAFKA_STORAGE_ERROR", err)
		}
		if err := resultOf(t, duplicate); err == nil || errors.Is(err, ErrRefused) {
			t.Errorf("the duplicate: %v, want an error without ErrRefused", err)
		}
	})
}

// roundOf gives the leader p a round of n proposals with acks=1 that Raft does not get, so that the test acts as the store.
func roundOf(p *Partition, n int) *round {
	o := &p.proposer
	o.mu.Lock()
	defer o.mu.Unlock()
	r := &round{term: o.lead.term, firstTicket: o.lastTicket + 1, nextTicket: o.lastTicket + 1, pending: n}
	for range n {
		q := newTestProposal()
		o.lastTicket++
		q.phase, q.ticket, q.acks = proposed, o.lastTicket, 1
		r.entries = append(r.entries, q)
	}
	r.entries[0].startsNextRound = true
	o.round = r
	return r
}

// A command of an earlier round, which Raft stores late, neither takes the place of a current one nor ends its round. A
// current command that Raft stores in a later term does end it.
func TestCommandIsClaimedOnlyInItsRoundAndTerm(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *cluster, lead *Partition) {
		wantNextOffset(t, lead, 0)
		o, r := &lead.proposer, roundOf(lead, 1)
		if o.claimProposal(r.term-1, r.firstTicket-1, r.term) != nil || r.broken {
			t.Error("a command of an earlier round affects this one")
		}
		if o.claimProposal(r.term, r.firstTicket, r.term+1) != nil {
			t.Fatal("a command is stored in a later term than that of its check")
		}
		wantRefused(t, "a command in a later term", r.entries[0].err)
	})
}

// A round that is aborted twice still waits for the batch that the store is writing.
func TestAbortedRoundEndsWithItsLastWrite(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *cluster, lead *Partition) {
		o, r := &lead.proposer, roundOf(lead, 2)
		q := o.claimProposal(r.term, r.firstTicket, r.term)
		o.stepDown(lead.group.Load(), errNotLeader)
		o.stepDown(lead.group.Load(), errNotLeader) // as when a follower becomes a candidate
		if q.roundEnded {
			t.Fatal("the round has ended during its write")
		}
		o.finishStore([]*proposal{q}, nil, nil)
		if !q.roundEnded {
			t.Error("the round has not ended after its write")
		}
	})
}

// An entry without records takes no offset, so its write does not confirm the duplicate of a batch at offset 0.
func TestDuplicateFailsIfOnlyAnEntryWithoutRecordsIsStored(t *testing.T) {
	for _, kind := range []log.Kind{log.KindVoid, log.KindLogStart} {
		inCluster(t, func(t *testing.T, _ *cluster, lead *Partition) {
			o, r := &lead.proposer, roundOf(lead, 2)
			r.entries[0].kind = kind
			retry := newTestProposal()
			retry.outcome = duplicateInRound
			retry.acks = 1
			r.duplicates = []*proposal{retry}

			first := o.claimProposal(r.term, r.firstTicket, r.term)
			o.finishStore([]*proposal{first}, nil, nil)
			o.stepDown(lead.group.Load(), errNotLeader)

			wantRefused(t, "the original", r.entries[1].err)
			if !errors.Is(retry.err, kerr.NotLeaderForPartition) {
				t.Errorf("the duplicate, after an entry of kind %v: %v, want NOT_LEADER_OR_FOLLOWER", kind, retry.err)
			}
		})
	}
}

// The caller that must start the next round does not return before its own round has ended, although it has its result.
func TestFirstCallerStaysUntilItsRoundEnds(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *cluster, lead *Partition) {
		o, r := &lead.proposer, roundOf(lead, 2)
		for i, q := range r.entries {
			o.finishStore([]*proposal{o.claimProposal(r.term, q.ticket, r.term)}, nil, nil)
			if startRound, isDone := o.nextAction(r.entries[0]); startRound != (i == 1) || isDone {
				t.Errorf("after %d of 2 writes: starts a round %v, returns %v", i+1, startRound, isDone)
			}
		}
	})
}

// A new leader accepts nothing until an entry of its own term is committed. It may apply entries of an earlier term first.
func TestElectedReplicaWaitsForItsOwnEntry(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, _ *Partition) {
		c.letPass(func(_, _ int32, request any) bool {
			_, isVote := request.(*raft.RequestVoteRequest)
			return isVote
		})
		c.campaign(2)
		pass(time.Second)
		p := c.partition(2)
		if !p.isElected() {
			t.Fatal("node 2 is not elected")
		}
		earlier := p.proposer.currentWatermark()
		earlier.index++
		p.proposer.applyCommitted(earlier, earlier.index, false)
		_, err := p.Append(within(time.Second), Append{Batch: plainBatch(1), Acks: 1})
		wantRefused(t, "an append", err)
		if err := p.Transfer(within(time.Second), 3); !errors.Is(err, errNotLeader) {
			t.Errorf("a transfer: %v, want NOT_LEADER_OR_FOLLOWER", err)
		}
	})
}

// A closing partition waits for its pending appends, and accepts no more work meanwhile.
func TestClosingLeaderAcceptsNothing(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.isolate(1)
		pending := startAppend(t.Context(), lead, Append{Batch: plainBatch(1), Acks: -1})
		ctx, cancel := context.WithCancel(t.Context())
		closed := inBackground(func() error { return c.node(1).ClosePartition(ctx, lead.id) })
		_, err := lead.Append(within(time.Second), Append{Batch: plainBatch(1), Acks: 1})
		wantRefused(t, "a later append", err)
		if err := lead.Transfer(within(time.Second), 2); !errors.Is(err, errNotLeader) {
			t.Errorf("a transfer: %v, want NOT_LEADER_OR_FOLLOWER", err)
		}
		cancel()
		if err := resultOf(t, closed); err != nil {
			t.Error(err)
		}
		if err := resultOf(t, pending); !errors.Is(err, ErrClosed) {
			t.Errorf("the pending append: %v, want ErrClosed", err)
		}
	})
}

// A transaction that was verified under an earlier leadership must be verified again, because another leader may have
// written its marker. The failure of that old verification does not affect a new one.
func TestVerificationEndsWithItsLeadership(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		old := lead.Guard(1)
		c.elect(2)
		if lead.Guard(1) != nil {
			t.Error("a follower returns a guard")
		}
		c.elect(1)
		if _, err := lead.Append(t.Context(), Append{Batch: txnBatch(1, 0, 0), Acks: -1, Guard: old}); !errors.Is(err, ErrGuardGone) {
			t.Errorf("a batch with the old guard: %v, want ErrGuardGone", err)
		}
		current := lead.Guard(1)
		lead.Withdraw(1, old, 0, 0)
		mustAppend(t, lead, Append{Batch: txnBatch(1, 0, 0), Acks: -1, Guard: current})
	})
}
