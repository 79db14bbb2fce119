package replication

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/transport"
)

// counting returns the number of Raft snapshot installations in the nodes' captured log output.
func (f *lastLines) counting() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.installs
}

// watched runs test in a three-node cluster and passes it the leader's replica and the nodes' captured log output.
func watched(t *testing.T, test func(t *testing.T, c *cluster, lead *Partition, logged *lastLines)) {
	t.Helper()
	logged := new(lastLines)
	inClusterWith(t, Config{Logger: logged.logger()}, func(t *testing.T, c *cluster, lead *Partition) { test(t, c, lead, logged) })
}

// fill appends to p n one-record batches of one producer, starting at sequence first. It fails the test if an append fails.
func fill(t *testing.T, p *Partition, first, n int32, acks int16) {
	t.Helper()
	for i := range n {
		mustAppend(t, p, Append{Batch: batchOf(5, 0, first+i, 1), Acks: acks})
	}
}

// wantSame waits up to two minutes for the replica on node id to have the last index, high watermark and log start of
// the leader. It fails the test if those, the records, or the producer and epoch state differ.
func wantSame(t *testing.T, c *cluster, id int32, lead *Partition) {
	t.Helper()
	for range 120 {
		synctest.Wait() // let the latest apply finish, including its log output
		p := c.partition(id)
		if p.Log().LastIndex() == lead.Log().LastIndex() && p.HighWatermark() == lead.HighWatermark() && p.StartOffset() == lead.StartOffset() {
			break
		}
		time.Sleep(time.Second)
	}
	p := c.partition(id)
	if p.Log().LastIndex() != lead.Log().LastIndex() || p.HighWatermark() != lead.HighWatermark() || p.StartOffset() != lead.StartOffset() {
		t.Fatalf("node %d has index %d, high watermark %d, log start %d, want %d, %d, %d", id,
			p.Log().LastIndex(), p.HighWatermark(), p.StartOffset(), lead.Log().LastIndex(), lead.HighWatermark(), lead.StartOffset())
	}
	wantEqual(t, p, lead)
}

// wantEqual fails the test unless two replicas have the same bytes in the committed range that both still hold, the
// same producer state and the same end of the latest leader epoch.
func wantEqual(t *testing.T, a, b *Partition) {
	t.Helper()
	from := max(a.Log().Boundary().NextOffset, b.Log().Boundary().NextOffset, a.StartOffset(), b.StartOffset())
	upTo := min(a.HighWatermark(), b.HighWatermark())
	one, err := a.Log().Read(nil, from, upTo, 1<<30, true)
	if err != nil {
		t.Fatal(err)
	}
	other, err := b.Log().Read(nil, from, upTo, 1<<30, true)
	if err != nil {
		t.Fatal(err)
	}
	if string(one) != string(other) {
		t.Errorf("replicas differ from offset %d to %d: %d and %d bytes", from, upTo, len(one), len(other))
	}
	epoch, end := a.Log().EpochEnd(a.Log().LatestEpoch())
	if e, o := b.Log().EpochEnd(b.Log().LatestEpoch()); e != epoch || o != end {
		t.Errorf("epoch %d ends at %d on one replica, %d at %d on the other", epoch, end, e, o)
	}
	known, others := a.Log().Producers(), b.Log().Producers()
	if len(known) != len(others) {
		t.Fatalf("%d producers on one replica, %d on the other", len(known), len(others))
	}
	for i := range known {
		one, other := known[i], others[i]
		one.LastTimestamp, other.LastTimestamp = 0, 0
		if one != other {
			t.Errorf("producer %+v on one replica, %+v on the other", one, other)
		}
	}
}

// A follower that is behind the leader's log start catches up with exactly one snapshot, which includes the producer
// state. To continue after it, the leader reads the entry that precedes its first one; if that were not found, it would
// install the snapshot forever.
func TestSnapshotIsInstalledOnce(t *testing.T) {
	watched(t, func(t *testing.T, c *cluster, lead *Partition, logged *lastLines) {
		fill(t, lead, 0, 5, -1)
		c.isolate(3)
		fill(t, lead, 5, 20, -1)
		if _, err := lead.DeleteRecords(t.Context(), -1); err != nil {
			t.Fatal(err)
		}
		fill(t, lead, 25, 3, -1)
		b := lead.Log().Boundary()
		var entry raft.Log
		err := lead.group.Load().store.GetLog(b.Index, &entry)
		if err != nil || entry.Index != b.Index || entry.Term != b.Term || entry.Type != raft.LogNoop {
			t.Errorf("entry at the boundary %+v: %+v, %v", b, entry, err)
		}
		c.heal()
		wantSame(t, c, 3, lead)
		fill(t, lead, 28, 3, -1)
		wantSame(t, c, 3, lead)
		if n := logged.counting(); n != 1 {
			t.Errorf("%d installs, want 1", n)
		}
		// The follower becomes leader with the producer state from the snapshot.
		c.elect(3)
		p := c.partition(3)
		fill(t, p, 31, 2, -1)
		if again := mustAppend(t, p, Append{Batch: batchOf(5, 0, 30, 1), Acks: -1}); !again.Duplicate {
			t.Errorf("resent batch %+v, want a duplicate", again)
		}
	})
}

// A deposed leader whose divergent log extends beyond its successor's snapshot catches up with one installation, and
// can lead again. The risk is that Raft still remembers the entries that the snapshot replaced.
func TestDivergentLogIsLongerThanTheBoundary(t *testing.T) {
	watched(t, func(t *testing.T, c *cluster, old *Partition, logged *lastLines) {
		fill(t, old, 0, 2, -1)
		c.isolate(1)
		fill(t, old, 2, 100, 1)
		c.elect(2)
		lead := c.partition(2)
		for range 10 {
			mustAppend(t, lead, Append{Batch: plainBatch(3), Acks: -1})
		}
		if _, err := lead.DeleteRecords(t.Context(), -1); err != nil {
			t.Fatal(err)
		}
		fill(t, lead, 2, 3, -1)
		if last, b := old.Log().LastIndex(), lead.Log().Boundary(); last <= b.Index {
			t.Fatalf("the old leader's log ends at %d, the boundary is %d: nothing to be seen", last, b.Index)
		}
		c.heal()
		wantSame(t, c, 1, lead)
		if n := logged.counting(); n != 1 {
			t.Errorf("%d installs, want 1", n)
		}
		fill(t, lead, 5, 3, -1)
		wantSame(t, c, 1, lead)
		c.elect(1)
		fill(t, c.partition(1), 8, 3, -1)
	})
}

// A snapshot that arrives late removes no entry that the follower holds and the leader may
// have counted.
func TestLateSnapshotRemovesNothing(t *testing.T) {
	watched(t, func(t *testing.T, c *cluster, lead *Partition, logged *lastLines) {
		fill(t, lead, 0, 5, -1)
		if _, err := lead.DeleteRecords(t.Context(), -1); err != nil {
			t.Fatal(err)
		}
		snapshot, err := lead.Log().Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		wantSame(t, c, 2, lead)
		fill(t, lead, 5, 10, -1)
		wantSame(t, c, 2, lead)
		wantSame(t, c, 3, lead)
		installs := logged.counting()
		p := c.partition(2)
		g := p.group.Load()
		last, term := p.Log().LastIndex(), g.raft.CurrentTerm()
		held, err := p.Log().Row(last - 2)
		if err != nil {
			t.Fatal(err)
		}
		for _, at := range []struct {
			name        string
			index, term uint64
			leader      uint64 // the sender's term
			want        bool
		}{
			{"at the boundary", snapshot.Boundary.Index, snapshot.Boundary.Term, term, true},
			{"below the boundary", snapshot.Boundary.Index - 1, 1, term, true},
			{"of an entry that is held", held.Index, held.Term, term, true},
			{"of an older term", held.Index, held.Term, term - 1, false},
		} {
			response, err := g.transport.receive(installOf(snapshot, at.index, at.term, at.leader))(t.Context())
			got, ok := response.(*raft.InstallSnapshotResponse)
			if err != nil || !ok || got.Success != at.want {
				t.Errorf("snapshot %s: %+v, %v, want success %v", at.name, response, err, at.want)
			}
		}
		// A snapshot that overtakes an append reaches Raft, which must not accept it either.
		for _, at := range []struct{ index, term uint64 }{{snapshot.Boundary.Index, snapshot.Boundary.Term}, {held.Index, held.Term}} {
			if _, err := g.snapshots.Create(raft.SnapshotVersionMax, at.index, at.term, raft.Configuration{}, 1, nil); !errors.Is(err, errHeld) {
				t.Errorf("create a snapshot of index %d, which is held: %v", at.index, err)
			}
		}
		// The first request from a leader of a newer term only updates the term. Its retry succeeds.
		install := installOf(snapshot, held.Index, held.Term, term+1)
		if response, err := g.transport.receive(install)(t.Context()); err == nil {
			t.Errorf("snapshot of a newer term: %+v, want an error until the term is known", response)
		}
		if response, err := g.transport.receive(install)(t.Context()); err != nil || !response.(*raft.InstallSnapshotResponse).Success {
			t.Errorf("the same again: %+v, %v, want success", response, err)
		}
		if p.Log().LastIndex() < last || p.Log().Boundary().Index > held.Index || logged.counting() != installs {
			t.Errorf("index %d, boundary at %d, %d installs more: want all that there was up to %d",
				p.Log().LastIndex(), p.Log().Boundary().Index, logged.counting()-installs, last)
		}
	})
}

func installOf(s log.Snapshot, index, term, leaderTerm uint64) *transport.Install {
	if travels, err := raftMembers(s.Boundary.Configuration); err == nil {
		s.Boundary.Configuration = travels
	}
	out := &transport.Install{State: s.Encode()}
	out.RPCHeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("1"), Addr: transport.CandidateName(1)}
	out.SnapshotVersion = raft.SnapshotVersionMax
	out.Term = leaderTerm
	out.LastLogIndex = index
	out.LastLogTerm = term
	out.Configuration = s.Boundary.Configuration
	out.ConfigurationIndex = s.Boundary.ConfigurationIndex
	out.Size = int64(len(out.State))
	return out
}

// A follower that lacks only the leader's last deleted entry (the boundary) gets a snapshot, not the placeholder noop
// that gives Raft that entry's term.
func TestEntryAtTheBoundaryIsNotSent(t *testing.T) {
	watched(t, func(t *testing.T, c *cluster, lead *Partition, logged *lastLines) {
		fill(t, lead, 0, 5, -1)
		wantSame(t, c, 3, lead)
		c.isolate(3)
		if _, err := lead.DeleteRecords(t.Context(), -1); err != nil {
			t.Fatal(err)
		}
		if lacks, b := c.partition(3).Log().LastIndex()+1, lead.Log().Boundary().Index; lacks != b {
			t.Fatalf("node 3 lacks index %d, the boundary is at %d", lacks, b)
		}
		synctest.Wait() // a copy that Raft read before the deletion is in flight; let it get lost
		c.heal()
		wantSame(t, c, 3, lead)
		if n := logged.counting(); n != 1 {
			t.Errorf("%d installs, want 1", n)
		}
		fill(t, lead, 5, 3, -1)
		wantSame(t, c, 3, lead)
	})
}

// If the log start passes an entry just before the leader reads it for a follower, the Raft store returns "not found",
// not a disk error.
func TestEntryIsDeletedWhileItIsRead(t *testing.T) {
	watched(t, func(t *testing.T, c *cluster, lead *Partition, logged *lastLines) {
		fill(t, lead, 0, 5, -1)
		if _, err := lead.DeleteRecords(t.Context(), 3); err != nil {
			t.Fatal(err)
		}
		s := lead.group.Load().store
		row, err := s.log.Row(lead.Log().LastIndex()) // the log start
		if err != nil || row.Kind != log.KindLogStart {
			t.Fatalf("last row %+v, %v", row, err)
		}
		fill(t, lead, 5, 20, -1)
		if _, err := lead.DeleteRecords(t.Context(), -1); err != nil {
			t.Fatal(err)
		}
		var out raft.Log
		if err := s.fillFromRow(row, &out); !errors.Is(err, log.ErrNotFound) {
			t.Errorf("entry %d that was deleted: %v, want %v", row.Index, err, log.ErrNotFound)
		}
		if err := s.GetLog(row.Index, &out); !errors.Is(err, raft.ErrLogNotFound) || s.failed.Load() {
			t.Errorf("entry %d: %v, the disk failed: %v", row.Index, err, s.failed.Load())
		}
	})
}

// A follower rejects a Raft snapshot that is corrupt, too large or inconsistent with its request, and keeps its log.
func TestSnapshotThatIsNone(t *testing.T) {
	watched(t, func(t *testing.T, c *cluster, lead *Partition, logged *lastLines) {
		fill(t, lead, 0, 5, -1)
		if _, err := lead.DeleteRecords(t.Context(), -1); err != nil {
			t.Fatal(err)
		}
		snapshot, err := lead.Log().Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		wantSame(t, c, 2, lead)
		installs := logged.counting()
		p := c.partition(2)
		g := p.group.Load()
		damaged := installOf(snapshot, 1000, 9, g.raft.CurrentTerm())
		damaged.State[50] ^= 1
		large := installOf(snapshot, 1000, 9, g.raft.CurrentTerm())
		large.State = make([]byte, maxSnapshot+1)
		large.Size = int64(len(large.State))
		strange := installOf(snapshot, 1000, 9, g.raft.CurrentTerm())
		strange.Configuration = []byte{7}
		broken := snapshot
		broken.Boundary.Configuration = []byte{7}
		inside := installOf(broken, 1000, 9, g.raft.CurrentTerm())
		inside.Configuration = installOf(snapshot, 1000, 9, 1).Configuration
		for want, install := range map[string]*transport.Install{
			"the leader that sends it is of term": installOf(snapshot, 1000, 9, g.raft.CurrentTerm()),
			"cannot be read":                      strange,
			"group cannot be read":                inside,
			"checksum":                            damaged,
			"the limit is":                        large,
			"its content is of index":             installOf(snapshot, 1000, snapshot.Boundary.Term, g.raft.CurrentTerm()),
		} {
			before := p.Log().LastIndex()
			if _, err := g.transport.receive(install)(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("snapshot was answered with %v, want an error with %q", err, want)
			}
			if p.Log().LastIndex() < before || logged.counting() != installs {
				t.Errorf("log ends at %d, want %d at least", p.Log().LastIndex(), before)
			}
		}
	})
}

// A node whose data directory was wiped receives all partitions again, both those with a complete log and those that
// start after a boundary.
func TestWipedNodeIsRebuilt(t *testing.T) {
	inFleet(t, 6, func(t *testing.T, f *fleet) {
		for i := range f.specs {
			var lead *Partition
			for range 10 {
				lead = f.write(i)
			}
			if i%2 == 0 {
				if _, err := lead.DeleteRecords(t.Context(), int64(5+i)); err != nil {
					t.Fatal(err)
				}
			}
			if i%3 == 0 {
				if _, err := lead.DeleteRecords(t.Context(), -1); err != nil {
					t.Fatal(err)
				}
			}
			f.write(i)
		}
		for _, id := range []int32{2, 3, 1} {
			f.stop(id)
			f.disks[id] = vfs.NewMem()
			for i := range f.specs {
				f.write(i)
			}
			f.start(id)
			time.Sleep(15 * time.Second)
			for i, spec := range f.specs {
				lead := f.write(i)
				if lead.node.cfg.NodeID == id {
					t.Errorf("partition %d is led by the node that was emptied", i)
				}
				time.Sleep(3 * time.Second)
				p := f.nodes[id].Partition(spec.ID)
				if p.Log().LastIndex() != lead.Log().LastIndex() || p.HighWatermark() != lead.HighWatermark() || p.StartOffset() != lead.StartOffset() {
					t.Errorf("node %d, partition %d: index %d, high watermark %d, log start %d, want %d, %d, %d", id, i, p.Log().LastIndex(),
						p.HighWatermark(), p.StartOffset(), lead.Log().LastIndex(), lead.HighWatermark(), lead.StartOffset())
				}
				wantEqual(t, p, lead)
			}
		}
	})
}

// contentsOf returns the latest committed value of each key in a replica, omitting deleted keys.
func contentsOf(t *testing.T, p *Partition) map[string]string {
	t.Helper()
	b, err := p.Log().Read(nil, p.StartOffset(), p.HighWatermark(), 1<<30, true)
	if err != nil {
		t.Fatal(err)
	}
	newest := map[string]string{}
	for len(b) > 0 {
		batch, err := record.Peek(b)
		if err != nil {
			t.Fatal(err)
		}
		for r, err := range batch.Records(nil) {
			if err != nil {
				t.Fatal(err)
			}
			delete(newest, string(r.Key))
			if r.Value != nil {
				newest[string(r.Key)] = string(r.Value)
			}
		}
		b = b[batch.Size():]
	}
	return newest
}

// The transfer of a compacted log to a follower succeeds in the end although it is interrupted, its leader is deposed
// and its files are compacted away. The follower's existing log stays intact until the transfer is done.
func TestInterruptedTransfer(t *testing.T) {
	watched(t, func(t *testing.T, c *cluster, lead *Partition, logged *lastLines) {
		for _, id := range c.members {
			c.partition(id).SetConfig(log.Config{CleanupCompact: true, SegmentBytes: 1 << 10, MinCleanableRatio: -1})
		}
		write := func(p *Partition, n int) {
			for i := range n {
				mustAppend(t, p, Append{Batch: keyedBatch(i), Acks: -1})
			}
		}
		write(lead, 50)
		c.isolate(3)
		write(lead, 200)
		time.Sleep(2 * time.Minute)
		behind := c.partition(3)
		before := behind.EndOffset()
		c.delay.Store(300_000)
		for range 5 {
			c.heal()
			asked := lead.piecesReadAt.at.Load()
			for tries := 0; lead.piecesReadAt.at.Load() == asked; tries++ {
				if tries == 60_000 {
					t.Fatal("the follower asks for no piece within ten minutes")
				}
				time.Sleep(10 * time.Millisecond)
			}
			time.Sleep(time.Second)
			c.isolate(3)
			time.Sleep(time.Second)
			write(lead, 20)
			time.Sleep(30 * time.Second) // long enough for a compaction
		}
		if n := logged.counting(); n != 0 || behind.EndOffset() != before {
			t.Errorf("%d installs, log end %d: nothing was cut off", n, behind.EndOffset())
		}
		c.heal()
		c.isolate(1)
		c.delay.Store(1000)
		c.elect(2)
		lead = c.partition(2)
		c.heal()
		write(lead, 20)
		wantSame(t, c, 3, lead)
		if got, want := contentsOf(t, c.partition(3)), contentsOf(t, lead); !maps.Equal(got, want) || len(got) != 17 {
			t.Errorf("%v, want %v", got, want)
		}
	})
}

func keyedBatch(i int) record.Batch {
	b := record.NewBuilder(record.NoProducer())
	b.Append(record.Record{Timestamp: 1, Key: fmt.Append(nil, i%17), Value: fmt.Append(nil, "value ", i)})
	return b.Build()
}

// A follower that was offline during a compaction, or whose disk is empty, receives the compacted log's files and ends
// up with the leader's records.
func TestCompactedLogIsSentToAFollower(t *testing.T) {
	inFleet(t, 3, func(t *testing.T, f *fleet) {
		for i := range f.specs {
			f.specs[i].Log = log.Config{CleanupCompact: true, SegmentBytes: 1 << 10, MinCleanableRatio: -1}
			for _, n := range f.nodes {
				n.Partition(f.specs[i].ID).SetConfig(f.specs[i].Log)
			}
		}
		written := 0
		write := func(i, n int) (lead *Partition) {
			for range n {
				written++
				lead = f.append(i, keyedBatch(written))
			}
			return lead
		}
		for round, empty := range []bool{false, true, true, true} {
			id, before := int32(round%3+1), f.logged.counting()
			for i := range f.specs {
				write(i, 100)
			}
			f.stop(id)
			if empty {
				f.disks[id] = vfs.NewMem()
			}
			for i := range f.specs {
				write(i, 100)
			}
			time.Sleep(2 * time.Minute) // the leaders stop waiting for the node and compact
			f.start(id)
			time.Sleep(30 * time.Second)
			for i, spec := range f.specs {
				lead := write(i, 1)
				time.Sleep(3 * time.Second)
				p := f.nodes[id].Partition(spec.ID)
				if b := p.Log().Boundary(); p.Log().LastIndex() != lead.Log().LastIndex() || p.HighWatermark() != lead.HighWatermark() || b.Index == 0 {
					t.Fatalf("round %d, partition %d: index %d, high watermark %d, boundary %d, want %d, %d, above 0", round, i,
						p.Log().LastIndex(), p.HighWatermark(), b.Index, lead.Log().LastIndex(), lead.HighWatermark())
				}
				wantEqual(t, p, lead)
				if got, want := f.logged.counting(), before+len(f.specs); empty && got < want {
					t.Errorf("round %d: %d installs, want %d at least", round, got, want)
				}
				if got, want := contentsOf(t, p), contentsOf(t, lead); !maps.Equal(got, want) || len(got) != 17 {
					t.Errorf("round %d, partition %d: %v, want %v", round, i, got, want)
				}
			}
		}
	})
}

// A replica whose disk has failed rejects a Raft snapshot with errOffline and keeps its log. The snapshot's term cannot
// be saved, and a log with a newer term than the saved one would never open again.
func TestNothingIsInstalledOnAFailedDisk(t *testing.T) {
	watched(t, func(t *testing.T, c *cluster, lead *Partition, logged *lastLines) {
		fill(t, lead, 0, 5, -1)
		if _, err := lead.DeleteRecords(t.Context(), -1); err != nil {
			t.Fatal(err)
		}
		snapshot, err := lead.Log().Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		wantSame(t, c, 2, lead)
		g := c.partition(2).group.Load()
		before := g.log.LastIndex()
		snapshot.Boundary.Index, snapshot.Boundary.Term = before+1000, g.raft.CurrentTerm()+5
		g.store.failed.Store(true)
		g.snapshots.received.Store(&received{snapshot: snapshot})
		if err := (&stateMachine{g: g}).Restore(io.NopCloser(strings.NewReader(""))); !errors.Is(err, errOffline) || g.log.LastIndex() != before {
			t.Errorf("%v, index %d; want %v, index %d", err, g.log.LastIndex(), errOffline, before)
		}
		g.store.failed.Store(false)
	})
}

// An append waits for a stopped follower while the leader deletes the entries after it. When the follower returns, the
// snapshot follows that append without a pause.
func TestReturningFollowerGetsItsSnapshotAtOnce(t *testing.T) {
	inFleet(t, 1, func(t *testing.T, f *fleet) {
		lead := f.write(0)
		time.Sleep(5 * time.Second)
		f.stop(3)
		if err := lead.Transfer(t.Context(), 2); err != nil { // the new leader's first append waits
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		lead = f.write(0)
		fill(t, lead, 0, 20, -1)
		if _, err := lead.DeleteRecords(t.Context(), -1); err != nil {
			t.Fatal(err)
		}
		f.start(3)
		time.Sleep(900 * time.Millisecond)
		if got := f.nodes[3].Partition(lead.ID()).EndOffset(); got != lead.EndOffset() || f.logged.counting() != 1 {
			t.Errorf("the follower ends at %d after %d snapshots, want %d after 1", got, f.logged.counting(), lead.EndOffset())
		}
	})
}

// The leader has a snapshot for a follower during all of its absence. Failed attempts would raise Raft's backoff to 10 s.
func TestSnapshotWaitsForAnAbsentFollower(t *testing.T) {
	for _, absence := range []time.Duration{60 * time.Second, 63 * time.Second, 66 * time.Second} {
		inFleet(t, 1, func(t *testing.T, f *fleet) {
			lead := f.write(0)
			time.Sleep(5 * time.Second)
			f.isolate(3, true, true) // the appends in flight fail only after their entries are deleted
			fill(t, lead, 0, 20, -1)
			if _, err := lead.DeleteRecords(t.Context(), -1); err != nil {
				t.Fatal(err)
			}
			f.stop(3)
			f.heal(3)
			time.Sleep(absence)
			f.start(3)
			time.Sleep(900 * time.Millisecond)
			if got := f.nodes[3].Partition(lead.ID()).EndOffset(); got != lead.EndOffset() {
				t.Errorf("after an absence of %v, the follower ends at %d, want %d", absence, got, lead.EndOffset())
			}
		})
	}
}

// A disk error outside an append, as in a compaction, stops a follower's log. If that follower then needs a snapshot, no append
// reaches the log, so the snapshot must take the replica offline and have it opened again.
func TestAStoppedLogIsOpenedAgainForASnapshot(t *testing.T) {
	inSettledFleet(t, 3, 1, func(t *testing.T, f *fleet) {
		for _, n := range f.nodes {
			n.Partition(f.specs[0].ID).SetConfig(log.Config{CleanupCompact: true, SegmentBytes: 1 << 10, MinCleanableRatio: -1})
		}
		f.append(0, keyedBatch(0))
		time.Sleep(time.Second)
		follower := f.groupOn(3)
		f.isolate(3, true, true)
		f.faults[3].SetRules(vfs.Rule{Op: vfs.OpSync, Error: vfs.EIO})
		if err := follower.log.Sync(); err == nil {
			t.Fatal("the sync has not failed")
		}
		f.faults[3].SetRules()
		time.Sleep(2 * time.Second) // the connections are closed, so no append is in flight
		for i := range 100 {
			f.append(0, keyedBatch(i))
		}
		time.Sleep(time.Minute) // the leaders stop waiting for the node and compact
		f.stop(1)               // its next append was built before the compaction
		f.heal(3)
		f.append(0, keyedBatch(0))
		if f.logged.counting() == 0 {
			t.Error("no snapshot was installed")
		}
	})
}
