package replication

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kerr"
)

// inCluster runs a test in a synctest bubble with three nodes. Node 1 is the leader.
func inCluster(t *testing.T, test func(t *testing.T, c *cluster, lead *Partition)) {
	t.Helper()
	inClusterWith(t, Config{}, test)
}

func inClusterWith(t *testing.T, cfg Config, test func(t *testing.T, c *cluster, lead *Partition)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, cfg, 1, 2, 3)
		for _, id := range c.members {
			if err := c.start(id); err != nil {
				t.Fatal(err)
			}
		}
		defer func() {
			c.heal()
			for _, id := range c.members {
				c.stop(id)
			}
		}()
		lead := c.partition(1)
		c.elect(1)
		test(t, c, lead)
	})
}

// elect makes node id campaign until it is the ready leader, and lets the others catch up. It fails the test after 20
// attempts. One may not suffice, because a candidate ignores TimeoutNow until its election timer fires.
func (c *cluster) elect(id int32) {
	time.Sleep(2 * minCheckPause) // the first query of a replica that has just opened must not arrive after its election
	for range 20 {
		c.campaign(id)
		time.Sleep(30 * time.Second)
		if c.partition(id).Leadership().Ready {
			return
		}
	}
	c.t.Fatalf("node %d does not become leader", id)
}

// isolate cuts a node off from the others.
func (c *cluster) isolate(id int32) {
	for _, other := range c.members {
		c.setCut(id, other, true)
		c.setCut(other, id, true)
	}
}

func within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	context.AfterFunc(ctx, cancel)
	return ctx
}

func mustAppend(t *testing.T, p *Partition, a Append) Appended {
	t.Helper()
	got, err := p.Append(t.Context(), a)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestFollowersLearnTheLeaderAndTheHighWatermark(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		mustAppend(t, lead, Append{Batch: plainBatch(3), Acks: -1})
		time.Sleep(5 * time.Second)
		for _, id := range c.members[1:] {
			p := c.partition(id)
			if l, want := p.Leadership(), (Leadership{Leader: 1, Epoch: lead.Leadership().Epoch}); l != want {
				t.Errorf("node %d: %+v, want %+v", id, l, want)
			}
			if p.HighWatermark() != 3 {
				t.Errorf("node %d: high watermark %d, want 3", id, p.HighWatermark())
			}
			if _, err := p.Append(t.Context(), Append{Batch: plainBatch(1)}); !errors.Is(err, kerr.NotLeaderForPartition) {
				t.Errorf("append on a follower: %v", err)
			}
		}
	})
}

// A follower rejects an AppendEntries request whose entries have a newer term than the request itself. A deposed leader
// may still send, in its own term, entries that its successor has written to its log.
func TestEntriesNewerThanTheirLeaderAreRefused(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		mustAppend(t, lead, Append{Batch: plainBatch(1), Acks: -1})
		time.Sleep(5 * time.Second)
		p := c.partition(2)
		g := p.group.Load()
		last, term := p.Log().LastIndex(), g.raft.CurrentTerm()
		request := &raft.AppendEntriesRequest{
			ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(serverID(1)), Addr: []byte(serverAddress(1)),
			Term: term, PrevLogEntry: last, PrevLogTerm: p.Log().LastTerm(),
			Entries: []*raft.Log{{Index: last + 1, Term: term + 1, Type: raft.LogNoop}},
		}
		if _, err := g.transport.receive(request)(t.Context()); err == nil || !strings.Contains(err.Error(), "the leader that sends it") {
			t.Errorf("answered with %v, want a refusal", err)
		}
		if p.Log().LastIndex() != last {
			t.Errorf("log ends at index %d, want %d", p.Log().LastIndex(), last)
		}
		mustAppend(t, lead, Append{Batch: plainBatch(1), Acks: -1})
	})
}

// With acks=all, a duplicate of an uncommitted batch waits for the original's commit: it times out on an isolated
// leader, and fails with NOT_LEADER_OR_FOLLOWER once the original is truncated. With acks=1 it succeeds immediately.
func TestDuplicateWaitsForItsOriginal(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.isolate(1)
		first := mustAppend(t, lead, Append{Batch: batchOf(1, 0, 0, 1), Acks: 1})
		again := mustAppend(t, lead, Append{Batch: batchOf(1, 0, 0, 1), Acks: 1})
		if !again.Duplicate || again.BaseOffset != first.BaseOffset {
			t.Errorf("acks=1 duplicate of a stored batch: %+v, want that of %+v", again, first)
		}
		if _, err := lead.Append(within(time.Second), Append{Batch: batchOf(1, 0, 0, 1), Acks: -1}); !errors.Is(err, kerr.RequestTimedOut) {
			t.Errorf("acks=all duplicate of an uncommitted batch: %v, want REQUEST_TIMED_OUT", err)
		}
		answered := make(chan error)
		go func() {
			_, err := lead.Append(context.Background(), Append{Batch: batchOf(1, 0, 0, 1), Acks: -1})
			answered <- err
		}()
		time.Sleep(100 * time.Millisecond)
		c.campaign(2)
		time.Sleep(time.Second)
		c.heal() // the batch is truncated
		if err := <-answered; !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("duplicate of a truncated batch: %v, want NOT_LEADER_OR_FOLLOWER", err)
		}
	})
}

// A leader that is cut off from its followers never acknowledges an append with acks=all. It fails the append with
// NOT_LEADER_OR_FOLLOWER, without claiming that nothing was stored.
func TestDeposedLeaderAcksNothing(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.isolate(1)
		answers := make(chan error)
		for range 3 {
			go func() {
				_, err := lead.Append(context.Background(), Append{Batch: plainBatch(1), Acks: -1})
				answers <- err
			}()
		}
		for range 3 { // the lease ends after 72 s
			err := <-answers
			if !errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, ErrRefused) {
				t.Errorf("append on a cut-off leader: %v, want an ambiguous NOT_LEADER_OR_FOLLOWER", err)
			}
		}
	})
}

// A leader that lost contact with its followers stays Fenced until they confirm its leadership through Raft. Successful
// pings and the passing of time are not enough, because they may have elected another leader meanwhile.
func TestFenceEndsWhenVotersConfirmTheLeader(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		if lead.Fenced() {
			t.Fatal("a leader that is well is fenced")
		}
		c.isolate(1)
		time.Sleep(time.Second)
		c.resume(1)
		if !lead.Fenced() {
			t.Error("nodes answer, and whether they have this leader still is not known")
		}
		time.Sleep(3 * time.Second) // longer than Raft's idle interval
		if !lead.Fenced() {
			t.Error("time alone lifts the fence")
		}
		c.heal()
		lead.Fenced() // this triggers a check with the followers
		time.Sleep(100 * time.Millisecond)
		if lead.Fenced() {
			t.Error("the followers had no other leader, and the fence stays")
		}
		mustAppend(t, lead, Append{Batch: plainBatch(1), Acks: 1})
	})
}

func TestDeposedLeaderStaysFencedWhenNodesAnswerAgain(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.isolate(1)
		c.campaign(2)
		time.Sleep(2 * time.Second)
		if l := c.partition(2).Leadership(); l.Leader != 2 {
			t.Fatalf("leadership %+v, want another leader", l)
		}
		c.resume(1)
		c.heal()
		for range 100 {
			if !lead.Fenced() && lead.Leadership().Ready {
				t.Fatal("a leader that was replaced is not fenced")
			}
			time.Sleep(time.Millisecond)
		}
		_, err := lead.Append(t.Context(), Append{Batch: plainBatch(1), Acks: 1})
		if err == nil {
			t.Error("a leader that was replaced stored a record")
		}
	})
}

// resume records that a node's pings to the other nodes succeed again.
func (c *cluster) resume(id int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, other := range c.members {
		c.resumed[[2]int32{id, other}] = time.Now()
	}
}

// A leader is ready once an entry of its term is
// committed, and its epoch is that term.
func TestLeaderIsReadyOnlyAfterItsOwnEntry(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		epoch := lead.Leadership().Epoch
		c.isolate(1)
		c.campaign(1) // it cannot win, because it reaches no voter
		time.Sleep(time.Second)
		if l := lead.Leadership(); l.Ready || l.Epoch != epoch {
			t.Errorf("a candidate shows %+v, want epoch %d and not ready", l, epoch)
		}
		c.heal()
		c.elect(1)
		if l := lead.Leadership(); l.Epoch <= epoch || l.Epoch != int32(lead.group.Load().raft.CurrentTerm()) {
			t.Errorf("leadership %+v in term %d", l, lead.group.Load().raft.CurrentTerm())
		}
	})
}

// An append that names a leader epoch, as a coordinator's does, is rejected with NOT_LEADER_OR_FOLLOWER and stores
// nothing once the epoch has changed.
func TestAppendIsBoundToItsEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, Config{}, 1)
		if err := c.start(1); err != nil {
			t.Fatal(err)
		}
		defer c.stop(1)
		p := c.partition(1)
		if err := p.WaitReady(t.Context()); err != nil {
			t.Fatal(err)
		}
		epoch := p.Leadership().Epoch
		mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1, Epoch: epoch})
		c.campaign(1)
		synctest.Wait()
		if err := p.WaitReady(t.Context()); err != nil {
			t.Fatal(err)
		}
		_, err := p.Append(t.Context(), Append{Batch: plainBatch(1), Acks: -1, Epoch: epoch})
		if !errors.Is(err, kerr.NotLeaderForPartition) || !errors.Is(err, ErrRefused) || p.EndOffset() != 1 {
			t.Errorf("append of epoch %d in epoch %d: %v, log end %d", epoch, p.Leadership().Epoch, err, p.EndOffset())
		}
	})
}

// A producer that appends and retries throughout a leadership transfer is delayed only briefly, and its batches get
// consecutive offsets.
func TestTransferDelaysAppends(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.delay.Store(500)
		var offsets []int64
		stop, done := make(chan struct{}), make(chan struct{})
		go func() {
			defer close(done)
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				to := c.leader()
				if to == nil {
					time.Sleep(time.Millisecond)
					continue
				}
				got, err := to.Append(t.Context(), Append{Batch: batchOf(1, 0, int32(len(offsets)), 1), Acks: -1})
				if err == nil {
					offsets = append(offsets, got.BaseOffset)
				}
			}
		}()
		time.Sleep(100 * time.Millisecond)
		if err := lead.Transfer(t.Context(), 2); err != nil {
			t.Fatal(err)
		}
		if err := c.partition(2).WaitReady(within(time.Second)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(100 * time.Millisecond)
		close(stop)
		<-done
		for i, at := range offsets {
			if at != int64(i) {
				t.Fatalf("batch %d is at offset %d", i, at)
			}
		}
		if len(offsets) < 50 {
			t.Errorf("only %d batches in 200 ms around a transfer", len(offsets))
		}
	})
}

func TestTransferToALaggingReplicaFails(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.isolate(3)
		for range 2 * transferLag {
			mustAppend(t, lead, Append{Batch: plainBatch(1), Acks: -1})
		}
		if err := lead.Transfer(t.Context(), 3); err == nil {
			t.Error("the leadership went to a replica that lacks entries")
		}
		mustAppend(t, lead, Append{Batch: plainBatch(1), Acks: -1})
	})
}

// If min.insync.replicas is above the majority, an append with acks=all waits for that many voters. It times out while
// one lags on a node that responds, and fails with NOT_ENOUGH_REPLICAS once that voter is out of sync.
func TestMinInSyncAboveTheMajority(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		mustAppend(t, lead, Append{Batch: plainBatch(1), Acks: -1, MinInSync: 7}) // more than the number of replicas
		c.letPass(func(_, to int32, _ any) bool { return to != 3 })
		mustAppend(t, lead, Append{Batch: plainBatch(1), Acks: -1, MinInSync: 2})
		_, err := lead.Append(within(time.Second), Append{Batch: plainBatch(1), Acks: -1, MinInSync: 3})
		if !errors.Is(err, kerr.RequestTimedOut) {
			t.Errorf("one of three missing: %v, want REQUEST_TIMED_OUT", err)
		}
		if lead.HighWatermark() != 3 {
			t.Errorf("high watermark %d, want 3: it is the commit", lead.HighWatermark())
		}
		mustAppend(t, lead, Append{Batch: batchOf(1, 0, 0, 1), Acks: 1})
		_, err = lead.Append(within(time.Second), Append{Batch: batchOf(1, 0, 0, 1), Acks: -1, MinInSync: 3})
		if !errors.Is(err, kerr.RequestTimedOut) {
			t.Errorf("duplicate with one of three missing: %v, want REQUEST_TIMED_OUT", err)
		}
		time.Sleep(time.Minute) // longer than replica.lag.time.max.ms
		if in := lead.InSync(); len(in) != 2 {
			t.Errorf("in sync: %v", in)
		}
		if _, err := lead.Append(t.Context(), Append{Batch: plainBatch(1), Acks: -1, MinInSync: 3}); !errors.Is(err, kerr.NotEnoughReplicas) {
			t.Errorf("out of sync: %v, want NOT_ENOUGH_REPLICAS", err)
		}
	})
}

// An append with acks=all to a partition with one replica succeeds even if min.insync.replicas is 3.
func TestMinInSyncIsBoundedByTheReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, Config{}, 1)
		if err := c.start(1); err != nil {
			t.Fatal(err)
		}
		defer c.stop(1)
		p := c.partition(1)
		if err := p.WaitReady(t.Context()); err != nil {
			t.Fatal(err)
		}
		mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1, MinInSync: 3})
	})
}

func TestCloseAnswersWhatWaits(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.isolate(1)
		answers := make(chan error)
		go func() {
			_, err := lead.Append(context.Background(), Append{Batch: plainBatch(1), Acks: -1})
			answers <- err
		}()
		time.Sleep(10 * time.Millisecond)
		go c.stop(1)
		if err := <-answers; !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("append during close: %v", err)
		}
		select {
		case <-lead.Moved():
		case <-time.After(time.Second):
			t.Error("a closed partition never moves")
		}
	})
}
