package replication

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/replication/transport"
)

// A leader that is cut off is Fenced (stops serving) before another replica is elected, so two leaders never serve at
// once. The nodes ping at different moments, so the voters' time limit may start up to an interval before the leader's.
// With -short, the test's seed selects one of the schedules.
func TestNeverTwoLeaders(t *testing.T) {
	const schedules = 24
	selected := testseed.Get(t) % schedules
	for seed := range uint64(schedules) {
		if testing.Short() && seed != selected {
			continue
		}
		inFleet(t, 1, func(t *testing.T, f *fleet) {
			rng := rand.New(rand.NewPCG(seed, 24))
			for id := range int32(3) { // give the nodes' pings a different phase in each round
				f.stop(id + 1)
				time.Sleep(time.Duration(rng.IntN(250)) * time.Millisecond)
				f.start(id + 1)
			}
			old := f.write(0)
			time.Sleep(2*time.Second + time.Duration(rng.IntN(500))*time.Millisecond)
			way := rng.IntN(3)
			f.isolate(old.node.cfg.NodeID, way != 0, way != 1)
			began := time.Now()
			var fenced, led time.Duration
			for ; led == 0 && time.Since(began) < 10*time.Second; time.Sleep(time.Millisecond) {
				if fenced == 0 && old.Fenced() {
					fenced = time.Since(began)
				}
				for _, n := range f.nodes {
					if p := n.Partition(f.specs[0].ID); p != old && p.isElected() {
						led = time.Since(began)
					}
				}
			}
			if led == 0 {
				t.Fatalf("seed %d: nobody else leads", seed)
			}
			if fenced == 0 || fenced > led {
				t.Errorf("seed %d: another leads %v after the cut, the leader is fenced after %v", seed, led, fenced)
			}
		})
	}
}

// A leader that reaches most nodes, but none of its partition's other voters, is Fenced and takes no append.
func TestOnlyVotersCountForTheFence(t *testing.T) {
	inFleetOf(t, []int32{1, 2, 3, 4, 5}, [][]int32{{1, 2, 3}}, func(t *testing.T, f *fleet) {
		old := f.write(0)
		leader := old.node.cfg.NodeID
		for _, voter := range []int32{1, 2, 3} {
			if voter != leader {
				f.network.Cut(hostOf(leader), hostOf(voter))
				f.network.Cut(hostOf(voter), hostOf(leader))
			}
		}
		time.Sleep(time.Second)
		for _, other := range []int32{4, 5} {
			if !old.node.Hears(other) {
				t.Fatalf("the leader does not hear node %d", other)
			}
		}
		if !old.Fenced() {
			t.Error("a leader that hears two nodes that have no vote is not fenced")
		}
		if lead := f.write(0); lead == old {
			t.Error("it took an append")
		}
	})
}

// An append with acks=0 or 1 fails with NOT_LEADER_OR_FOLLOWER if the leader loses its majority while it stores the
// batch, because it may have been replaced. Here Raft's goroutine stalls between the first check and the store, as in a
// paused process.
func TestFenceIsCheckedBeforeTheAnswer(t *testing.T) {
	var stall atomic.Int64
	cfg := Config{faultyTracker: func(o *proposer) proposalTracker { return stallingTracker{o, &stall} }}
	inClusterWith(t, cfg, func(t *testing.T, c *cluster, lead *Partition) {
		for _, acks := range []int16{1, 0} {
			stall.Store(0)
			mustAppend(t, lead, Append{Batch: plainBatch(1), Acks: acks})
			stall.Store(int64(2 * time.Second))
			time.AfterFunc(time.Second, func() { c.silence(1, true) })
			_, err := lead.Append(t.Context(), Append{Batch: plainBatch(1), Acks: acks})
			if !errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, ErrRefused) {
				t.Errorf("acks=%d stored by a leader that was fenced meanwhile: %v, want an ambiguous NOT_LEADER_OR_FOLLOWER", acks, err)
			}
			c.silence(1, false)
		}
	})
}

// A stallingTracker stops Raft's goroutine before it stores a proposal.
type stallingTracker struct {
	proposalTracker
	stall *atomic.Int64
}

func (l stallingTracker) claimProposal(term, ticket, storeTerm uint64) *proposal {
	time.Sleep(time.Duration(l.stall.Load()))
	return l.proposalTracker.claimProposal(term, ticket, storeTerm)
}

// After a leader was cut off too briefly for a new election, its appends succeed within confirmTimeout: it checks with
// its voters before it rejects one.
func TestShortSilenceRefusesNothing(t *testing.T) {
	for _, silence := range []time.Duration{300 * time.Millisecond, 700 * time.Millisecond, 900 * time.Millisecond} {
		t.Run(silence.String(), func(t *testing.T) {
			inFleet(t, 1, func(t *testing.T, f *fleet) {
				lead := f.write(0)
				time.Sleep(5 * time.Second)
				f.isolate(lead.node.cfg.NodeID, true, true)
				time.Sleep(silence)
				f.heal(lead.node.cfg.NodeID)
				for _, acks := range []int16{1, -1} {
					began := time.Now()
					if _, err := lead.Append(t.Context(), Append{Batch: plainBatch(1), Acks: acks}); err != nil {
						t.Errorf("acks=%d after a silence of %v: %v", acks, silence, err)
					}
					if took := time.Since(began); took > confirmTimeout {
						t.Errorf("acks=%d after a silence of %v took %v", acks, silence, took)
					}
				}
			})
		})
	}
}

// One voter that has lost contact with the leader, in whichever direction, does not depose
// it: the majority still hears it.
func TestOneVoterWithoutContactDeposesNoLeader(t *testing.T) {
	for _, c := range []struct {
		name     string
		from, to bool
	}{{"nothing from the leader", true, false}, {"nothing to the leader", false, true}, {"neither", true, true}} {
		t.Run(c.name, func(t *testing.T) {
			inFleet(t, 1, func(t *testing.T, f *fleet) {
				lead := f.write(0)
				id, epoch := lead.node.cfg.NodeID, lead.Leadership().Epoch
				deaf := id%3 + 1
				if c.from {
					f.network.Cut(hostOf(id), hostOf(deaf))
				}
				if c.to {
					f.network.Cut(hostOf(deaf), hostOf(id))
				}
				for range 30 {
					time.Sleep(2 * time.Second)
					if p := f.write(0); p != lead || p.Leadership().Epoch != epoch {
						t.Fatalf("node %d leads in epoch %d, want node %d in epoch %d", p.node.cfg.NodeID, p.Leadership().Epoch, id, epoch)
					}
				}
				f.network.Heal(hostOf(id), hostOf(deaf))
				f.network.Heal(hostOf(deaf), hostOf(id))
				time.Sleep(20 * time.Second)
				if p := f.write(0); p != lead || p.Leadership().Epoch != epoch {
					t.Errorf("after the way is mended node %d leads in epoch %d, want node %d in epoch %d",
						p.node.cfg.NodeID, p.Leadership().Epoch, id, epoch)
				}
			})
		})
	}
}

// A replica that starts deposes no healthy leader, even if clients are waiting.
func TestStartingReplicaDeposesNoLeader(t *testing.T) {
	inFleet(t, 1, func(t *testing.T, f *fleet) {
		lead := f.write(0)
		epoch, other := lead.Leadership().Epoch, lead.node.cfg.NodeID%3+1
		for range 5 {
			f.stop(other)
			time.Sleep(3 * time.Second)
			f.start(other)
			f.network.Cut(hostOf(lead.node.cfg.NodeID), hostOf(other))
			time.Sleep(3 * time.Second)
			f.network.Heal(hostOf(lead.node.cfg.NodeID), hostOf(other))
			if p := f.write(0); p != lead || p.Leadership().Epoch != epoch {
				t.Fatalf("node %d leads in epoch %d, want node %d in epoch %d", p.node.cfg.NodeID, p.Leadership().Epoch, lead.node.cfg.NodeID, epoch)
			}
		}
	})
}

// A replica that has lost an election does not delay the next one: when the leader stops, an append is acknowledged
// within 3 s. Raft keeps the loser a candidate, which would ignore the next request to campaign.
func TestLostCandidateCampaignsAgain(t *testing.T) {
	inFleet(t, 1, func(t *testing.T, f *fleet) {
		lead := f.write(0)
		loser := f.nodes[lead.node.cfg.NodeID%3+1].Partition(f.specs[0].ID)
		f.isolate(loser.node.cfg.NodeID, true, true)
		loser.group.Load().campaign() // its requests reach no other node
		time.Sleep(100 * time.Millisecond)
		f.heal(loser.node.cfg.NodeID)
		time.Sleep(5 * time.Second)
		f.stop(f.write(0).node.cfg.NodeID)
		began := time.Now()
		f.write(0)
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("the next append was acked after %v, want at most 3s", took)
		}
	})
}

// strandLeader isolates the leader of the first partition until Raft's lease has ended, and returns that replica and
// the epoch in which it led.
func strandLeader(t *testing.T, f *fleet) (old *Partition, epoch int32) {
	t.Helper()
	old = f.write(0)
	epoch = old.Leadership().Epoch
	f.isolate(old.node.cfg.NodeID, true, true)
	time.Sleep(peerTimeout)
	for l := old.Leadership(); l.Leader == old.node.cfg.NodeID && !l.Stranded; l = old.Leadership() { // Raft checks the lease periodically
		changed := old.Moved()
		if old.Leadership() == l {
			<-changed
		}
	}
	return old, epoch
}

// Two of three replicas die. Clients still see the last leader: it refuses appends with
// NOT_ENOUGH_REPLICAS, before and after Raft's lease ends, and serves what is committed.
// It leads again as soon as one of the others is back.
func TestLeaderWithoutItsMajority(t *testing.T) {
	inFleet(t, 1, func(t *testing.T, f *fleet) {
		old := f.write(0)
		self, epoch := old.node.cfg.NodeID, old.Leadership().Epoch
		first, second := self%3+1, (self+1)%3+1
		f.stop(first)
		f.write(0)
		f.stop(second)
		began, lease := time.Now(), peerTimeout*6/10
		for _, at := range []time.Duration{time.Second, lease / 2, 2 * lease, 10 * time.Minute} {
			time.Sleep(at - time.Since(began))
			l := old.Leadership()
			if l.Leader != self || l.Epoch != epoch || l.Ready == l.Stranded || l.Stranded != (at > lease) {
				t.Errorf("after %v: %+v, want node %d in epoch %d, stranded once the lease of %v is over", at, l, self, epoch, lease)
			}
			for _, acks := range []int16{-1, 1, 0} {
				_, err := old.Append(t.Context(), Append{Batch: plainBatch(1), Acks: acks})
				if !errors.Is(err, kerr.NotEnoughReplicas) || !errors.Is(err, ErrRefused) {
					t.Errorf("acks=%d after %v: %v, want it refused with NOT_ENOUGH_REPLICAS", acks, at, err)
				}
			}
			if old.HighWatermark() != 2 || old.EndOffset() != 2 {
				t.Errorf("after %v: high watermark %d, log end %d, want 2 and 2", at, old.HighWatermark(), old.EndOffset())
			}
		}
		f.start(first)
		began = time.Now()
		if err := old.WaitReady(within(5 * time.Second)); err != nil {
			t.Fatal(err)
		}
		t.Logf("leads %v after a voter is back", time.Since(began))
		if l := old.Leadership(); l.Epoch <= epoch || l.Stranded {
			t.Errorf("%+v, want an epoch above %d", l, epoch)
		}
		mustAppend(t, old, Append{Batch: plainBatch(1), Acks: -1})
	})
}

// A leader without its majority never serves records that were not committed when it lost
// the majority.
func TestStrandedLeaderServesOnlyCommittedRecords(t *testing.T) {
	inFleet(t, 1, func(t *testing.T, f *fleet) {
		old := f.write(0)
		f.isolate(old.node.cfg.NodeID, true, true)
		if _, err := old.Append(t.Context(), Append{Batch: plainBatch(1), Acks: 1}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(peerTimeout)
		if l := old.Leadership(); !l.Stranded || old.HighWatermark() != 1 || old.EndOffset() != 2 {
			t.Errorf("%+v, high watermark %d, log end %d, want it stranded with 1 and 2", l, old.HighWatermark(), old.EndOffset())
		}
	})
}

// A leader whose Raft traffic is cut off stays Fenced and rejects appends with NOT_ENOUGH_REPLICAS, even though its
// pings to the other nodes succeed.
func TestStrandedLeaderIsFencedThoughNodesAnswer(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.isolate(1) // pings still succeed
		time.Sleep(peerTimeout)
		if l := lead.Leadership(); !l.Stranded || !lead.Fenced() {
			t.Errorf("%+v, fenced: %v, want it stranded and fenced", l, lead.Fenced())
		}
		if _, err := lead.Append(t.Context(), Append{Batch: plainBatch(1), Acks: 1}); !errors.Is(err, kerr.NotEnoughReplicas) {
			t.Errorf("append: %v, want NOT_ENOUGH_REPLICAS", err)
		}
	})
}

// Once a stranded leader (one that has lost its majority) learns of a newer term, it rejects appends with
// NOT_LEADER_OR_FOLLOWER instead of NOT_ENOUGH_REPLICAS, even if it is cut off again.
func TestNewerTermEndsStranding(t *testing.T) {
	inFleet(t, 1, func(t *testing.T, f *fleet) {
		old, epoch := strandLeader(t, f)
		if !old.Leadership().Stranded {
			t.Fatalf("%+v, want it stranded", old.Leadership())
		}
		lead := f.write(0)
		f.heal(old.node.cfg.NodeID)
		for began := time.Now(); ; time.Sleep(time.Millisecond) {
			_, err := old.Append(t.Context(), Append{Batch: plainBatch(1), Acks: 1})
			if errors.Is(err, kerr.NotLeaderForPartition) {
				break
			}
			if !errors.Is(err, kerr.NotEnoughReplicas) || time.Since(began) > 5*time.Second {
				t.Fatalf("%v after the cut is mended: %v, want NOT_ENOUGH_REPLICAS until it hears of the new leader and "+
					"NOT_LEADER_OR_FOLLOWER then", time.Since(began), err)
			}
		}
		f.write(0)
		l, want := old.Leadership(), (Leadership{Leader: lead.node.cfg.NodeID, Epoch: lead.Leadership().Epoch})
		if l != want || l.Epoch <= epoch {
			t.Errorf("it knows %+v, want %+v above epoch %d", l, want, epoch)
		}
		f.isolate(old.node.cfg.NodeID, true, true)
		time.Sleep(peerTimeout)
		if _, err := old.Append(t.Context(), Append{Batch: plainBatch(1), Acks: 1}); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("a follower that hears nobody: %v, want NOT_LEADER_OR_FOLLOWER", err)
		}
	})
}

// A stranded leader (one that has lost its majority) reports the leader as unknown once it receives a vote request of a
// newer term, although Raft, a follower already, does not change its state.
func TestCandidateEndsStranding(t *testing.T) {
	inFleet(t, 1, func(t *testing.T, f *fleet) {
		old, epoch := strandLeader(t, f)
		if !old.Leadership().Stranded {
			t.Fatalf("%+v, want it stranded", old.Leadership())
		}
		candidate := old.node.cfg.NodeID%3 + 1
		request := &raft.RequestVoteRequest{
			ProtocolVersion: raft.ProtocolVersionMax,
			ID:              []byte(serverID(candidate)),
			Addr:            transport.CandidateName(candidate),
			Term:            uint64(epoch) + 1, LeadershipTransfer: true, // its log is empty, so it gets no vote
		}
		if _, err := old.group.Load().transport.receive(request)(t.Context()); err != nil {
			t.Fatal(err)
		}
		if l, want := old.Leadership(), (Leadership{Leader: -1, Epoch: epoch}); l != want {
			t.Errorf("%+v, want %+v: node %d asked for its vote in a newer term", l, want, candidate)
		}
	})
}

// A leader that transfers its leadership never reports itself as Stranded (without a majority) on the way.
func TestHandoverStrandsNoLeader(t *testing.T) {
	inFleet(t, 1, func(t *testing.T, f *fleet) {
		old := f.write(0)
		to := old.node.cfg.NodeID%3 + 1
		moved := make(chan error)
		go func() {
			for l := old.Leadership(); l.Leader != to; l = old.Leadership() {
				if l.Stranded {
					moved <- fmt.Errorf("%+v while it hands over", l)
					return
				}
				changed := old.Moved()
				if old.Leadership() == l {
					<-changed
				}
			}
			moved <- nil
		}()
		if err := old.Transfer(context.Background(), to); err != nil {
			t.Fatal(err)
		}
		if err := <-moved; err != nil {
			t.Error(err)
		}
	})
}
