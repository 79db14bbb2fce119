package replication

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// slowOperations is how many times the delay of a slow disk may add to a failover (guarantee 29).
//
// There are two writes for each of three appends of the old leader, four operations for the vote,
// three for the new leader's first entries, and two for the record.
const slowOperations = 15

// timeToWrite returns the time until each partition has acknowledged an append, or limit.
func (f *fleet) timeToWrite(limit time.Duration) time.Duration {
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	var all sync.WaitGroup
	for _, spec := range f.specs {
		all.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
				for _, n := range f.nodes {
					if p := n.Partition(spec.ID); p.Leadership().Ready {
						if _, err := p.Append(ctx, Append{Batch: plainBatch(1), Acks: -1}); err == nil {
							return
						}
					}
				}
			}
		})
	}
	all.Wait()
	return time.Since(began)
}

// slowDisks delays each write and sync of the nodes. A delay of 0 ends that.
func (f *fleet) slowDisks(delay time.Duration, nodes ...int32) {
	for _, node := range nodes {
		f.faults[node].SetRules(vfs.Rule{Op: vfs.OpWrite, Delay: delay}, vfs.Rule{Op: vfs.OpSync, Delay: delay})
	}
}

// groupOn returns the Raft group of the first partition on a node.
func (f *fleet) groupOn(node int32) *group {
	return f.nodes[node].Partition(f.specs[0].ID).group.Load()
}

// inSettledFleet runs test on the nodes 1 to n. Node 1 leads the given number of partitions, and all replicas are equal.
func inSettledFleet(t *testing.T, n, partitions int, test func(t *testing.T, f *fleet)) {
	t.Helper()
	members := []int32{1, 2, 3, 4, 5}[:n]
	inFleetOf(t, members, slices.Repeat([][]int32{members}, partitions), func(t *testing.T, f *fleet) {
		defer f.slowDisks(0, members...)
		f.timeToWrite(time.Minute)
		time.Sleep(3 * time.Second)
		test(t, f)
	})
}

// However slow the disks of a bare majority are, its first election is its only one.
func TestOneElectionSufficesBesideSlowDisks(t *testing.T) {
	for _, c := range sweep.Slice(0, []struct {
		nodes         int
		stopped, slow []int32
	}{
		{3, []int32{1}, []int32{2}}, {3, []int32{1}, []int32{3}}, {3, []int32{1}, []int32{2, 3}},
		{5, []int32{5, 1}, []int32{2}}, {5, []int32{5, 1}, []int32{4}}, {5, []int32{5, 1}, []int32{2, 3, 4}},
	}) {
		for _, delay := range sweep.Slice(1, []time.Duration{20 * time.Millisecond, 110 * time.Millisecond, 2500 * time.Millisecond}) {
			t.Run(fmt.Sprintf("%v of %d by %v", c.slow, c.nodes, delay), func(t *testing.T) {
				inSettledFleet(t, c.nodes, 1, func(t *testing.T, f *fleet) {
					before := f.groupOn(2).raft.CurrentTerm()
					f.slowDisks(delay, c.slow...)
					for _, node := range c.stopped {
						f.stop(node)
					}
					bound := 3*time.Second + slowOperations*delay
					if took := f.timeToWrite(2 * bound); took > bound {
						t.Errorf("acknowledged after %v, want at most %v", took, bound)
					}
					if term := f.groupOn(2).raft.CurrentTerm(); term != before+1 {
						t.Errorf("the term went from %d to %d, want one election", before, term)
					}
				})
			})
		}
	}
}

// The survivors tell each other at once that the leader's process has ended, at whatever moment between two pings that happens.
func TestFailoverDoesNotWaitForTheNextPing(t *testing.T) {
	const pingInterval, bound = 250 * time.Millisecond, 100 * time.Millisecond
	for moment := time.Millisecond; moment < pingInterval; moment += pingInterval / 5 {
		inSettledFleet(t, 3, 1, func(t *testing.T, f *fleet) {
			time.Sleep(moment)
			f.stop(1)
			if took := f.timeToWrite(time.Minute); took > bound {
				t.Errorf("stopped at %v: acknowledged after %v, want at most %v", moment, took, bound)
			}
		})
	}
}

// A follower whose writes take 200 ms keeps up with 1,000 batches a second, so it is soon of use when the leader fails.
func TestASlowFollowerKeepsUpWithManySmallBatches(t *testing.T) {
	const delay = 200 * time.Millisecond
	inSettledFleet(t, 3, 1, func(t *testing.T, f *fleet) {
		f.slowDisks(delay, 2)
		for range 3000 {
			f.write(0)
			time.Sleep(time.Millisecond)
		}
		f.stop(1)
		if took, bound := f.timeToWrite(time.Minute), 3*time.Second+slowOperations*delay; took > bound {
			t.Errorf("acknowledged after %v, want at most %v", took, bound)
		}
		wantEqual(t, f.groupOn(2).partition, f.groupOn(3).partition)
	})
}

// If each append is synced, it takes four operations instead of two, so a slow follower adds up to twice as much time.
func TestSlowFailoverWithSyncedAppends(t *testing.T) {
	const delay = time.Second
	inSettledFleet(t, 3, 0, func(t *testing.T, f *fleet) {
		f.specs = []Spec{{ID: PartitionID{TopicID: [16]byte{9}}, Topic: "orders", Voters: f.members, Replicas: f.members, Sync: true}}
		for _, node := range f.members {
			f.openAll(node)
		}
		f.write(0)
		time.Sleep(3 * time.Second)
		f.slowDisks(delay, 2)
		for range 20 {
			f.write(0)
		}
		f.stop(1)
		if took, bound := f.timeToWrite(time.Minute), 3*time.Second+2*slowOperations*delay; took > bound {
			t.Errorf("acknowledged after %v, want at most %v", took, bound)
		}
	})
}

// The partitions of a node store their votes concurrently, so a hundred take no longer than one.
func TestManyPartitionsShareTheDelayOfADisk(t *testing.T) {
	for _, slow := range []int32{2, 3} {
		inSettledFleet(t, 3, 100, func(t *testing.T, f *fleet) {
			f.slowDisks(200*time.Millisecond, slow)
			f.stop(1)
			if took := f.timeToWrite(time.Minute); took > 3*time.Second {
				t.Errorf("beside the slow node %d, all partitions acknowledged after %v, want at most 3s", slow, took)
			}
		})
	}
}

// A majority does not wait for a voter whose disk hangs, whatever the campaigns of all voters have left behind.
func TestAHangingDiskStopsNoElectionThatCanDoWithoutIt(t *testing.T) {
	for _, hangs := range []int32{2, 5} {
		for candidates := range 1 << 4 { // each subset of the nodes 2 to 5
			t.Run(fmt.Sprintf("node %d, candidates %04b", hangs, candidates), func(t *testing.T) {
				inSettledFleet(t, 5, 1, func(t *testing.T, f *fleet) {
					f.slowDisks(time.Hour, hangs)
					f.stop(1)
					for i := range int32(4) {
						if candidates&(1<<i) != 0 {
							f.groupOn(2 + i).campaign()
						}
					}
					if took := f.timeToWrite(time.Minute); took > 3*time.Second {
						t.Errorf("acknowledged after %v, want at most 3s", took)
					}
				})
			})
		}
	}
}

// A candidate and a voter each sync the slot file once, and neither sends anything before that has succeeded.
func TestATermAndItsVoteAreStoredTogether(t *testing.T) {
	for _, node := range []int32{2, 3} {
		inSettledFleet(t, 3, 1, func(t *testing.T, f *fleet) {
			f.faults[node].SetRules(vfs.Rule{Op: vfs.OpSync, Pattern: slotFileName, Delay: 5 * time.Second})
			f.stop(1)
			if took := f.timeToWrite(time.Minute); took < 5*time.Second || took > 6*time.Second {
				t.Errorf("acknowledged after %v, want one sync of node %d, which takes 5s", took, node)
			}
			saved := f.nodes[node].slots.stateOf(f.specs[0].ID)
			if voted, _ := candidateNode([]byte(saved.candidate)); voted != 2 || saved.voteTerm != saved.term {
				t.Errorf("node %d has saved %+v, want its vote for node 2", node, saved)
			}
		})
	}
}

// A voter stores the term of a candidate with a shorter log, but no vote: Raft would repeat that after a restart.
func TestNoVoteIsStoredForAShorterLog(t *testing.T) {
	ledBy1(t, false, []int32{1, 2, 3}, func(t *testing.T, c *cluster) {
		c.letPass(func(_, to int32, _ any) bool { return to != 3 })
		mustAppend(t, c.partition(1), Append{Batch: plainBatch(1), Acks: -1})
		before := c.node(2).slots.stateOf(c.spec.ID)
		if c.wins(3) {
			t.Error("node 3 has won without the last record")
		}
		if after := c.node(2).slots.stateOf(c.spec.ID); after.term != before.term+1 || after.voteTerm != before.voteTerm {
			t.Errorf("node 2 had saved %+v and now has %+v, want a new term and the old vote", before, after)
		}
	})
}

// containing returns the last lines of the log that contain text.
func (l *lastLines) containing(text string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.lines), func(line string) bool { return !strings.Contains(line, text) })
}

// Each remaining node warns once for each outage, in one line for all partitions. An election that ends causes no warning.
func TestALongTimeWithoutALeaderIsLogged(t *testing.T) {
	const message = "this broker has found no leader"
	inSettledFleet(t, 3, 4, func(t *testing.T, f *fleet) {
		f.slowDisks(time.Hour, 3)
		f.stop(1)
		time.Sleep(waitWarningDelay - time.Second)
		if got := f.logged.containing(message); len(got) > 0 {
			t.Errorf("logged early: %q", got)
		}
		time.Sleep(2 * waitWarningDelay)
		want := `partitions=4 first=orders-0 reason="broker 1 does not respond; broker 3 has not finished a vote or a write`
		if got := f.logged.containing(message); len(got) != 2 || len(f.logged.containing(want)) != 2 {
			t.Errorf("logged %q, want a line of each node with %s", got, want)
		}
	})
	inSettledFleet(t, 3, 4, func(t *testing.T, f *fleet) {
		f.slowDisks(time.Second, 3)
		f.stop(1)
		time.Sleep(2 * waitWarningDelay)
		if got := f.logged.containing(message); len(got) > 0 {
			t.Errorf("logged although there are leaders: %q", got)
		}
	})
}

// A follower whose disk has failed for a long time counts for a majority as soon as it has reopened its log.
func TestARepairedDiskHelpsPromptly(t *testing.T) {
	const bound = maxBackoff + catchUpBound
	for _, fault := range []error{vfs.EIO, vfs.ENOSPC} {
		for _, stopped := range []int32{1, 3} { // the leader, or the other follower
			for length := 25 * time.Second; length < 35*time.Second; length += 2300 * time.Millisecond {
				inSettledFleet(t, 3, 1, func(t *testing.T, f *fleet) {
					f.faults[2].SetRules(vfs.Rule{Op: vfs.OpWrite, Error: fault})
					for began := time.Now(); time.Since(began) < length; time.Sleep(500 * time.Millisecond) {
						f.write(0)
					}
					f.faults[2].SetRules()
					f.stop(stopped)
					if took := f.timeToWrite(time.Minute); took > bound {
						t.Errorf("%v for %v, node %d stopped: acknowledged after %v, want at most %v", fault, length, stopped, took, bound)
					}
				})
			}
		}
	}
}
