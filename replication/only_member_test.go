package replication

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log/vfs"
)

func runsRaft(p *Partition) bool { return p.group.Load().raft != nil }

// liveBytes returns the size of the heap and the stacks after a collection.
func liveBytes() int64 {
	runtime.GC()
	runtime.GC() // for the pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapInuse + stats.StackInuse)
}

// The files are on a real disk, so that they are not on the heap.
func TestOnlyMembersHaveNoGoroutineAndLittleMemory(t *testing.T) {
	partitions := int32(1000)
	if testing.Short() {
		partitions = 100
	}
	cfg := Config{NodeID: 1, Dir: t.TempDir(), FS: vfs.OS}
	for _, stage := range []string{"first start", "restart"} {
		n, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		goroutines, bytes := runtime.NumGoroutine(), liveBytes()
		var all sync.WaitGroup
		for first := range int32(20) {
			all.Go(func() {
				for i := first; i < partitions; i += 20 {
					p := openOne(t, n, i)
					for range 10 {
						mustAppend(t, p, Append{Batch: plainBatch(10), Acks: -1})
					}
				}
			})
		}
		all.Wait()
		each := (liveBytes() - bytes) / int64(partitions)
		more := runtime.NumGoroutine() - goroutines
		t.Logf("%s: %d bytes for each of %d partitions, and %d more goroutines", stage, each, partitions, more)
		if more > int(partitions)/4 || !testing.Short() && each > 25_000 {
			t.Errorf("%s: want no goroutine and at most 25 kB for each partition", stage)
		}
		closeNode(t, n)
	}
}

// An only member writes the files that Raft would, so each of the two ways continues the other.
func TestAnOnlyMemberStoresWhatRaftWould(t *testing.T) {
	type stored struct {
		vote        hardState
		index, term uint64
	}
	play := func(withRaft bool) (after []stored) {
		synctest.Test(t, func(t *testing.T) {
			disk := vfs.NewMem()
			for range 3 {
				n := openNode(t, disk)
				n.cfg.faultyTracker = func(o *proposer) proposalTracker {
					o.p.keepsRaft.Store(withRaft)
					return o
				}
				p := openOne(t, n, 0)
				mustAppend(t, p, Append{Batch: plainBatch(2), Acks: -1})
				if runsRaft(p) != withRaft {
					t.Fatalf("runs Raft: %v", runsRaft(p))
				}
				after = append(after, stored{n.slots.stateOf(p.id), p.Log().LastIndex(), p.Log().LastTerm()})
				closeNode(t, n)
			}
		})
		return after
	}
	alone, viaRaft := play(false), play(true)
	for i := range alone {
		if alone[i] != viaRaft[i] || alone[i].term != uint64(FirstLeaderEpoch+i) {
			t.Errorf("start %d: %+v without Raft, and %+v with it", i+1, alone[i], viaRaft[i])
		}
	}
}

// When an only member's group is replaced again and again, with Raft and without, each acknowledged batch gets its own offset,
// and the log holds no others.
func TestAppendsWhileRaftComesAndGoes(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		var all sync.WaitGroup
		var mu sync.Mutex
		acked := map[int64]bool{}
		for range 8 {
			all.Go(func() {
				for range 200 {
					done, err := p.Append(t.Context(), Append{Batch: plainBatch(1), Acks: -1})
					if errors.Is(err, kerr.NotLeaderForPartition) {
						if err := p.WaitReady(t.Context()); err != nil {
							t.Error(err)
						}
						continue
					}
					mu.Lock()
					if err != nil || acked[done.BaseOffset] {
						t.Errorf("offset %d twice, or %v", done.BaseOffset, err)
					}
					acked[done.BaseOffset] = true
					mu.Unlock()
				}
			})
		}
		for i := range 20 {
			epoch := p.Leadership().Epoch
			if err := p.keepRaft(t.Context(), i%2 == 0); err != nil || runsRaft(p) != (i%2 == 0) || p.Leadership().Epoch <= epoch {
				t.Errorf("change %d: %v, runs Raft: %v, %+v after epoch %d", i, err, runsRaft(p), p.Leadership(), epoch)
			}
		}
		all.Wait()
		if end := p.EndOffset(); int64(len(acked)) != end || p.HighWatermark() != end {
			t.Errorf("%d batches acknowledged, log end %d, high watermark %d", len(acked), end, p.HighWatermark())
		}
	})
}

// A log start that was stored, but not applied before a kill, is applied at the next start. It also ends a transaction's hold on
// the last stable offset.
func TestAnOnlyMemberAppliesAStoredLogStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		n := openNode(t, disk)
		p := openOne(t, n, 0)
		mustAppend(t, p, Append{Batch: txnBatch(1, 0, 0), Acks: -1, Guard: p.Guard(1)})
		mustAppend(t, p, Append{Batch: plainBatch(9), Acks: -1})
		p.group.Load().store.onStored = func() { disk.CrashAfter(0, 1) }
		if _, err := p.DeleteRecords(t.Context(), 7); err == nil {
			t.Error("the log start was applied after the kill")
		}
		if err := n.Close(t.Context()); err == nil {
			t.Fatal("the node closed its files after it was killed")
		}
		disk.Crash(vfs.Killed, 1)
		n = openNode(t, disk)
		defer closeNode(t, n)
		p = openOne(t, n, 0)
		synctest.Wait()
		if runsRaft(p) || p.StartOffset() != 7 || p.LastStableOffset() < 7 || p.HighWatermark() != 10 {
			t.Errorf("runs Raft: %v, log start %d, lso %d, hw %d", runsRaft(p), p.StartOffset(), p.LastStableOffset(), p.HighWatermark())
		}
	})
}

func TestRaftRunsOnlyWithOtherMembers(t *testing.T) {
	ledBy1(t, false, []int32{1}, func(t *testing.T, c *cluster) {
		p := c.partition(1)
		step := func(name string, err error, wantRaft bool) {
			t.Helper()
			if err != nil || runsRaft(p) != wantRaft {
				t.Fatalf("%s: %v, runs Raft: %v", name, err, runsRaft(p))
			}
			mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
		}
		epoch := p.Leadership().Epoch
		step("no change", errors.Join(p.RemoveMember(t.Context(), 2), p.SetVoters(t.Context(), []int32{1})), false)
		if p.Leadership().Epoch != epoch {
			t.Errorf("without a change, the epoch went from %d to %d", epoch, p.Leadership().Epoch)
		}
		step("an observer", p.AddObserver(t.Context(), 2), true)
		c.reboot(1, vfs.Killed, false)
		p = c.partition(1)
		step("a restart with the observer", p.WaitReady(t.Context()), true)
		step("alone again", p.RemoveMember(t.Context(), 2), false)

		epoch = p.Leadership().Epoch
		vote := &raft.RequestVoteRequest{Term: 100, LastLogTerm: 100}
		_, err := p.node.receiveRequest(p.id, 0, vote)(t.Context())
		if g := p.group.Load(); err == nil || g.campaignIfIdle(g.term()) || g.isDeposedOnlyVoter() || p.Leadership().Epoch != epoch {
			t.Errorf("the request of a former member: %v, %+v", err, p.Leadership())
		}
	})
}

// A copy from the time when a replica was the only member is restored. It must not go on leading beside the real leader.
func TestAnOutdatedOnlyMemberIsDeposed(t *testing.T) {
	for restarts := range 3 { // each raises its term
		ledBy1(t, false, []int32{1}, func(t *testing.T, c *cluster) {
			fill(t, c.partition(1), 0, 1, -1)
			backup := c.mem[1].Clone()
			c.grow(t, 2)
			c.grow(t, 3)
			defer c.stop(2)
			defer c.stop(3)
			c.move(t, []int32{1, 2, 3})
			fill(t, c.partition(1), 1, 2, -1)
			wantSame(t, c, 2, c.partition(1))
			c.isolate(1)
			c.elect(2)
			c.crash(1, vfs.Killed, 1)
			c.mem[1], c.disk[1] = backup, vfs.NewErr(backup)
			if err := c.start(1); err != nil {
				t.Fatal(err)
			}
			for range 2 * restarts {
				synctest.Wait()
				c.reboot(1, vfs.Killed, false)
			}
			c.heal()
			<-time.After(time.Minute)
			c.elect(2)
			<-time.After(time.Minute)
			if _, err := c.partition(1).Append(within(time.Second), Append{Batch: plainBatch(1), Acks: -1}); err == nil {
				t.Errorf("after %d restarts, two leaders acknowledge records", restarts)
			}
		})
	}
}

// Callers that each give up before a new group is ready still get their change, and Raft goes with the end of the move.
func TestAChangeOfMembersOutlastsASlowStart(t *testing.T) {
	ledBy1(t, false, []int32{1}, func(t *testing.T, c *cluster) {
		p := c.partition(1)
		c.disk[1].SetRules(vfs.Rule{Op: vfs.OpSync, Delay: time.Second})
		insist := func(change func(context.Context) error) {
			t.Helper()
			for range 100 {
				ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
				err := change(ctx)
				<-ctx.Done()
				if cancel(); err == nil {
					return
				}
			}
			t.Fatal("the change has not succeeded")
		}
		insist(func(ctx context.Context) error { return p.AddObserver(ctx, 2) })
		insist(func(ctx context.Context) error { return p.SetVoters(ctx, []int32{1}) })
		if runsRaft(p) || len(p.Observers()) > 0 {
			t.Errorf("runs Raft: %v, observers %v", runsRaft(p), p.Observers())
		}
	})
}

// An offline only member keeps its leadership for readers, but cannot change its members.
func TestAnOfflineOnlyMemberRefusesAChange(t *testing.T) {
	ledBy1(t, false, []int32{1}, func(t *testing.T, c *cluster) {
		p := c.partition(1)
		c.disk[1].SetRules(vfs.Rule{Op: vfs.OpWrite, Error: vfs.EIO})
		if _, err := p.Append(t.Context(), Append{Batch: plainBatch(1), Acks: -1}); err == nil {
			t.Fatal("the disk did not fail")
		}
		if err := p.AddObserver(t.Context(), 2); !errors.Is(err, errNotLeader) {
			t.Error(err)
		}
		c.disk[1].SetRules()
	})
}
