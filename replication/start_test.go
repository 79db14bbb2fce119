package replication

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
)

var startID = PartitionID{TopicID: [16]byte{7}}

// A rowCounter counts the bytes read from sidecars, which hold the entry data that Raft reads.
type rowCounter struct {
	vfs.FS
	read *atomic.Int64
}

func (c rowCounter) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	file, err := c.FS.OpenFile(name, flag, perm)
	if err != nil || !strings.HasSuffix(name, ".raft") {
		return file, err
	}
	return countedFile{file, c.read}, nil
}

type countedFile struct {
	vfs.File
	read *atomic.Int64
}

func (f countedFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	f.read.Add(int64(n))
	return n, err
}

// When a node restarts after a clean shutdown, it reads at most 100 of a partition's 20,000 old Raft entries, and
// restores the high watermark.
func TestStartReadsNoOldEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const batches = 20_000
		disk, read := vfs.NewMem(), new(atomic.Int64)
		l, err := log.Open(filepath.Join("data", startID.String()), log.Config{}, log.Options{FS: disk})
		if err != nil {
			t.Fatal(err)
		}
		if err := writeFirstConfiguration(l, []int32{1}); err != nil {
			t.Fatal(err)
		}
		entries := make([]log.Entry, batches)
		for i := range entries {
			entries[i] = log.Entry{Index: uint64(i + 2), Term: 1, Kind: log.KindBatch, Data: plainBatch(1), LeaderAppend: true}
		}
		if err := l.Append(entries); err != nil {
			t.Fatal(err)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		for start := range 3 { // the log has no record of its applied index, so the first start reads everything
			read.Store(0)
			n := openNode(t, rowCounter{disk, read})
			p := openOne(t, n, 0)
			if _, err := p.Append(t.Context(), Append{Batch: plainBatch(1), Acks: -1}); err != nil {
				t.Fatal(err)
			}
			if want := int64(batches + start + 1); p.HighWatermark() != want {
				t.Errorf("start %d: high watermark %d, want %d", start, p.HighWatermark(), want)
			}
			synctest.Wait()
			if rows := read.Load() / 84; start > 0 && rows > 100 {
				t.Errorf("start %d read %d rows of %d", start, rows, batches)
			}
			closeNode(t, n)
		}
	})
}

// A history applies random operations to a replica's log as Raft would, including membership changes.
type history struct {
	*testing.T
	random *rand.Rand
	disk   *vfs.Mem
	log    *log.Log
	term   uint64
}

func (h *history) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h *history) open() {
	var err error
	h.log, err = log.Open(filepath.Join("data", startID.String()), log.Config{SegmentBytes: 500}, log.Options{FS: h.disk})
	h.must(err)
}

// upTo returns a random number from 1 to most.
func (h *history) upTo(most uint64) uint64 { return h.random.Uint64N(most) + 1 }

// append adds random entries, some of which change the members.
func (h *history) append() {
	var entries []log.Entry
	for i := range h.upTo(8) {
		e := log.Entry{Index: h.log.LastIndex() + i + 1, Term: h.term, Kind: log.KindBatch, LeaderAppend: true}
		switch h.random.IntN(8) {
		case 0:
			var c raft.Configuration
			for node := range int32(h.upTo(12)) {
				c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: serverID(node + 2), Address: serverAddress(node + 2)})
			}
			e.Kind, e.Data = log.KindConfiguration, encodeMembers(c)
		case 1:
			e.Kind = log.KindNoop
		default:
			e.Data = plainBatch(1)
		}
		entries = append(entries, e)
	}
	h.must(h.log.Append(entries))
}

// apply marks a random prefix of the log as applied.
func (h *history) apply() { h.must(h.log.NoteApplied(h.upTo(h.log.LastIndex()))) }

// truncate removes a random suffix of the log above the boundary and starts a new term.
func (h *history) truncate() {
	first := max(h.log.FirstIndex(), 2)
	h.must(h.log.TruncateSuffix(first + h.random.Uint64N(h.log.LastIndex()-first+2)))
	h.term++
}

// retain deletes a random number of applied segments.
func (h *history) retain() {
	applied := h.log.Applied()
	h.must(h.log.ApplyStart(h.random.Int64N(applied.NextOffset+1), applied.NextOffset, applied.Index))
}

// kill simulates a killed process and reopens the log.
func (h *history) kill() {
	synctest.Wait()
	h.disk.Crash(vfs.Killed, 0)
	h.open()
}

// start opens the log as a node's partition, and fails the test unless Raft starts with the newest members in the log's
// entries. It then closes the node and reopens the log.
func (h *history) start() {
	want, err := membersIn(h.log)
	h.must(err)
	h.must(h.log.Close())
	n := openNode(h.T, h.disk)
	p, err := n.OpenPartition(h.Context(), Spec{ID: startID, Topic: "orders", Voters: []int32{1}})
	h.must(err)
	got := p.group.Load().members()
	if diff := cmp.Diff(want, got); diff != "" {
		h.Fatalf("members that raft starts with (-by the entries +got):\n%s", diff)
	}
	closeNode(h.T, n)
	h.open()
}

// After any random sequence of appends, truncations, retention and kills, Raft starts with the newest membership
// configuration in the log.
func TestMembersAtStart(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := &history{T: t, random: rand.New(rand.NewPCG(seed, 0)), disk: vfs.NewMem(), term: 1}
				n := openNode(t, h.disk)
				v, err := n.slots.openSlot(startID)
				h.must(err)
				h.must(n.slots.save(v, hardState{term: 1 << 20})) // above every term that the log will hold
				closeNode(t, n)
				h.open()
				h.must(writeFirstConfiguration(h.log, []int32{1, 2, 3}))
				steps := []func(){h.append, h.append, h.append, h.apply, h.apply, h.truncate, h.retain, h.kill, h.start}
				for range 100 {
					steps[h.random.IntN(len(steps))]()
				}
				h.start()
				h.must(h.log.Close())
			})
		})
	}
}

// openReady opens a partition on n, waits until this replica is its ready leader, and returns it.
func openReady(t *testing.T, n *Node, spec Spec) *Partition {
	t.Helper()
	p, err := n.OpenPartition(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	return p
}

// On a node's first start, the first acknowledged record takes exactly three consecutive sync delays: for the file of
// Raft terms, for the vote and for the record. After that, a power cut loses nothing.
func TestFirstStartWaitsSeldomForTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, began := vfs.NewMem(), time.Now()
		slow := vfs.NewErr(disk)
		slow.SetRules(vfs.Rule{Op: vfs.OpSync, Delay: time.Second}, vfs.Rule{Op: vfs.OpSyncDir, Delay: time.Second})
		n := openNode(t, slow)
		spec := Spec{ID: startID, Topic: "t", Voters: []int32{1}, Sync: true}
		p := openReady(t, n, spec)
		if _, err := p.Append(t.Context(), Append{Batch: plainBatch(1), Acks: -1}); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took != 3*time.Second {
			t.Errorf("the first record took %v with syncs of 1s, want 3s", took)
		}
		epoch := p.Leadership().Epoch
		disk.Crash(vfs.Lost, 1)
		if err := n.Close(t.Context()); err == nil {
			t.Error("the power was cut and Close says nothing")
		}
		n = openNode(t, disk)
		defer closeNode(t, n)
		p = openReady(t, n, spec)
		if p.HighWatermark() != 1 || p.Leadership().Epoch <= epoch {
			t.Errorf("after a power cut: high watermark %d, leader epoch %d after %d", p.HighWatermark(), p.Leadership().Epoch, epoch)
		}
	})
}

// An append that fails and cannot be rolled back is committed and visible once the partition is online again, so it
// must be durable by then. Found by the append fuzzer.
func TestNewTermSyncsWhatItCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		faulty := vfs.NewErr(disk)
		n := openNode(t, faulty)
		spec := Spec{ID: startID, Topic: "t", Voters: []int32{1}, Sync: true}
		p := openReady(t, n, spec)
		faulty.SetRules(
			vfs.Rule{Op: vfs.OpWrite, Pattern: "*.raft", Times: 1, Error: vfs.ENOSPC},
			vfs.Rule{Op: vfs.OpTruncate, Pattern: "*.log", Times: 1, Error: vfs.ENOSPC},
		)
		if _, err := p.Append(t.Context(), Append{Batch: plainBatch(1), Acks: -1}); !errors.Is(err, kerr.KafkaStorageError) {
			t.Errorf("append on a full disk: %v", err)
		}
		for moved := p.Moved(); p.HighWatermark() == 0; moved = p.Moved() {
			<-moved
		}
		disk.Crash(vfs.Lost, 0)
		if err := n.Close(t.Context()); err == nil {
			t.Error("the power was cut and Close says nothing")
		}
		n = openNode(t, disk)
		defer closeNode(t, n)
		p = openReady(t, n, spec)
		if p.HighWatermark() != 1 {
			t.Errorf("after a power cut the high watermark is %d; it was 1", p.HighWatermark())
		}
	})
}

// membersIn returns the newest Raft configuration in a log or at its snapshot boundary, or an empty one if there is
// none. It reads every entry, and so checks the shortcuts of a start.
func membersIn(l *log.Log) (raft.Configuration, error) {
	for index := l.LastIndex(); index >= l.FirstIndex() && index > 0; index-- {
		row, err := l.Row(index)
		if err != nil {
			return raft.Configuration{}, err
		}
		if row.Kind != log.KindConfiguration {
			continue
		}
		data, err := l.Payload(row, nil)
		if err != nil {
			return raft.Configuration{}, err
		}
		return decodeMembers(data)
	}
	if c := l.Boundary().Configuration; len(c) > 0 {
		return decodeMembers(c)
	}
	return raft.Configuration{}, nil
}
