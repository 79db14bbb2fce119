package log

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
)

// sweepEach selects the recoveries that are themselves crashed at each of their writes: one in this many.
const sweepEach = 31

// sweepAll reports whether all crash points are to be tested (ONCELOG_SWEEP=full).
func sweepAll() bool { return os.Getenv("ONCELOG_SWEEP") == "full" }

// contents returns a description of every Raft entry of the log, with its payload, in index order.
func contents(t *testing.T, l *Log) (list []string) {
	t.Helper()
	for _, row := range rowsOf(t, l) {
		payload, err := l.Payload(row, nil)
		if err != nil {
			t.Fatalf("index %d: %v", row.Index, err)
		}
		list = append(list, describeEntry(row, payload))
	}
	return list
}

func describeEntry(row Row, payload []byte) string {
	return fmt.Sprintf("%d %d %s %d %x", row.Index, row.Term, row.Kind, row.BaseOffset, payload)
}

func rowsOf(t *testing.T, l *Log) (rows []Row) {
	t.Helper()
	for i := l.FirstIndex(); i <= l.LastIndex(); i++ {
		row, err := l.Row(i)
		if err != nil {
			t.Fatal(err)
		}
		rows = append(rows, row)
	}
	return rows
}

// After a crash at any disk write of a scripted workload, in any crash mode, the log reopens with all synced entries
// and consistent state, and accepts appends. The test also crashes again at each write of the recovery: always for a
// process that was killed during compaction, and otherwise for a sample, or for all with ONCELOG_SWEEP=full.
func TestCrashAtEveryWrite(t *testing.T) {
	crashes := filmWorkload(t)
	var points, twice atomic.Int64
	t.Run("modes", func(t *testing.T) {
		for _, mode := range sweep.Slice(3, vfs.Modes) {
			t.Run(fmt.Sprint(mode), func(t *testing.T) {
				t.Parallel()
				for n, c := range crashes {
					if testing.Short() && n%5 > 0 {
						continue // the race detector is slow
					}
					c.mode, c.at = mode, n
					for again, disk := range c.run(t) {
						second := c
						second.disk, second.again = disk, vfs.Modes[(n+again)%len(vfs.Modes)]
						second.twice = true
						second.run(t)
						twice.Add(1)
					}
					points.Add(1)
					if t.Failed() {
						return
					}
				}
			})
		}
	})
	t.Logf("%d crashes at %d changes of the disk, and %d during the recovery from one", points.Load(), len(crashes), twice.Load())
}

// A crash is a crash point of the workload, with the states that the reopened log is compared with.
type crash struct {
	disk   *vfs.Mem // at that moment
	at     int      // number of disk changes so far
	step   string
	before picture // after the last completed step
	after  picture // after the interrupted step
	mode   vfs.CrashMode
	twice  bool // disk is a snapshot from the recovery after such a crash
	again  vfs.CrashMode
}

// filmWorkload runs a scripted workload on a log, and returns a crash point for each change of the disk: a snapshot of
// the disk, and the log's content before and after the interrupted operation.
func filmWorkload(t *testing.T) (crashes []crash) {
	t.Helper()
	r := &crashRun{fs: newDisk(), cfg: crashConfig, now: compactionTime}
	step := "open"
	var pictures []picture
	steps := make([]int, 0, 2000)
	r.fs.Film(1, func(shoot func() *vfs.Mem) {
		steps = append(steps, max(len(pictures)-1, 0))
		crashes = append(crashes, crash{disk: shoot(), at: len(crashes), step: step})
	})
	if err := r.open(); err != nil {
		t.Fatal(err)
	}
	pictures = append(pictures, picture{})
	for _, s := range crashWorkload() {
		step = s.name
		if err := s.run(r); err != nil {
			t.Fatalf("%s: %v", step, err)
		}
		r.log.tasks.Wait()
		checkInvariants(t, r.log)
		pictures = append(pictures, r.picture(t, pictures[len(pictures)-1], s))
	}
	r.fs.Film(0, nil)
	if err := r.log.Close(); err != nil {
		t.Fatal(err)
	}
	for i := range crashes {
		crashes[i].before, crashes[i].after = pictures[steps[i]], pictures[steps[i]+1]
		if crashes[i].step == "open" {
			crashes[i].after = pictures[0]
		}
	}
	return crashes
}

// run simulates the crash, reopens the log, and checks its content and that it accepts appends. For a sample of
// crashes, it returns a snapshot of the disk at each write of the recovery.
func (c crash) run(t *testing.T) (recovery []*vfs.Mem) {
	t.Helper()
	defer func() {
		if t.Failed() {
			t.Logf("mode %d, crash at change %d in %q, another in the recovery from it: %v", c.mode, c.at, c.step, c.twice)
		}
	}()
	r := &crashRun{fs: c.disk.Clone(), cfg: crashConfig, now: compactionTime}
	if c.twice {
		r.fs.Crash(c.again, uint64(c.at))
	} else {
		r.fs.Crash(c.mode, uint64(c.at))
	}
	if !c.twice && (sweepAll() || (c.at+int(c.mode))%sweepEach == 0 || c.mode == vfs.Killed && c.step == "compact") {
		r.fs.Film(uint64(c.at), func(shoot func() *vfs.Mem) { recovery = append(recovery, shoot()) })
	}
	if err := r.open(); err != nil {
		t.Fatalf("reopen: %v", err)
	}
	r.log.tasks.Wait()
	r.fs.Film(0, nil)
	c.judge(t, r.log)
	checkUsable(t, r.log)
	if err := r.log.Close(); err != nil {
		t.Error(err)
	}
	return recovery
}

// judge checks the recovered log l against its recorded contents before and after the operation that the crash
// interrupted. The meta file changes atomically, and with it the start of the Raft log, the log start offset and the
// compacted segments. The entries must be a prefix of one of the two recordings. They must include all that were synced
// or, if only the process died, all that were written.
func (c crash) judge(t *testing.T, l *Log) {
	t.Helper()
	checkInvariants(t, l)
	p := c.before
	if b := l.Boundary(); b.Index != p.boundary.Index || l.StartOffset() != p.start || !slices.Equal(cleanOf(t, l), p.clean) {
		p = c.after
	}
	if diff := cmp.Diff(p.boundary, l.Boundary()); diff != "" || l.StartOffset() != p.start {
		t.Fatalf("log start %d, want %d or %d; boundary (-want +got):\n%s", l.StartOffset(), c.before.start, c.after.start, diff)
	}
	if diff := cmp.Diff(p.clean, cleanOf(t, l), cmpopts.EquateEmpty()); diff != "" {
		t.Fatalf("clean prefix (-want +got):\n%s", diff)
	}
	last, left := int(l.LastIndex()), contents(t, l)
	least := min(c.before.synced, c.after.last())
	if c.mode == vfs.Killed && (!c.twice || c.again == vfs.Killed) {
		least = min(c.before.last(), c.after.last())
	}
	longer := c.before
	if c.after.last() > c.before.last() {
		longer = c.after
	}
	if last < max(least, int(p.boundary.Index)) || last > longer.last() {
		t.Fatalf("last index %d, want %d to %d", last, least, longer.last())
	}
	if diff := cmp.Diff(longer.entries[p.boundary.Index:last], left, cmpopts.EquateEmpty()); diff != "" {
		t.Fatalf("entries (-want +got):\n%s", diff)
	}
	judgeState(t, l, longer.rows[:last])
	judgeReads(t, l)
}

// judgeState checks that the producers, last stable offset, leader epochs and aborted transactions of the recovered log
// l match those that replaying rows yields. Producers may have expired, and compaction drops transactions without data.
func judgeState(t *testing.T, l *Log, rows []Row) {
	t.Helper()
	want := state{producers: newProducers()}
	var aborted []AbortedTxn
	for _, row := range rows {
		if txn, ok := want.add(row, time.Time{}); ok {
			aborted = append(aborted, txn)
		}
	}
	for id, got := range l.state.producers.byID {
		want := want.producers.get(id)
		if want.lastAppend = got.lastAppend; want != got {
			t.Fatalf("producer %d: %+v, want %+v", id, got, want)
		}
	}
	for id, p := range want.producers.byID {
		if _, known := l.state.producers.byID[id]; !known && p.txnFirstOffset != noOffset {
			t.Fatalf("producer %d with a transaction open from %d is forgotten", id, p.txnFirstOffset)
		}
	}
	if got, want := l.LastStableOffset(l.EndOffset()), max(l.StartOffset(), want.producers.lastStableOffset(l.EndOffset())); got != want {
		t.Fatalf("last stable offset %d, want %d", got, want)
	}
	wantEpochs := []EpochStart(want.epochs.trim(l.StartOffset()))
	gotEpochs := []EpochStart(l.state.epochs.trim(l.StartOffset()))
	if diff := cmp.Diff(wantEpochs, gotEpochs, cmpopts.EquateEmpty()); diff != "" {
		t.Fatalf("epochs (-want +got):\n%s", diff)
	}
	got, err := l.Aborted(l.StartOffset(), l.EndOffset(), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, txn := range got {
		if !slices.Contains(aborted, txn) {
			t.Fatalf("aborted transaction %+v, which is none of %+v", txn, aborted)
		}
	}
	checkAbortedKept(t, l, aborted)
}

// judgeReads checks that a read from every offset of l succeeds without a damaged or earlier batch, and that
// OffsetForTime finds each record whose timestamp is a new maximum.
func judgeReads(t *testing.T, l *Log) {
	t.Helper()
	if l.StartOffset() == l.EndOffset() {
		return
	}
	largest := int64(-1)
	for _, b := range batchesOf(t, l) {
		for r, err := range b.Records(nil) {
			if err != nil {
				t.Fatal(err)
			}
			if r.Timestamp <= largest || r.Offset < l.StartOffset() {
				continue
			}
			largest = r.Timestamp
			offset, timestamp, _, ok, err := l.OffsetForTime(r.Timestamp, l.EndOffset())
			if offset != r.Offset || timestamp != r.Timestamp || !ok || err != nil {
				t.Fatalf("time %d is at %d with %d (%v), want offset %d", r.Timestamp, offset, timestamp, err, r.Offset)
			}
		}
	}
	for from := l.StartOffset(); from < l.EndOffset(); from++ {
		b, err := l.Read(nil, from, l.EndOffset(), 1, true)
		if err != nil || len(b) > 0 && (record.Batch(b).LastOffset() < from || record.Batch(b).Checksum() != record.Batch(b).CRC()) {
			t.Fatalf("read from %d: %d bytes, %v", from, len(b), err)
		}
	}
}

// checkUsable checks that the log accepts an appended batch and reads it back unchanged.
func checkUsable(t *testing.T, l *Log) {
	t.Helper()
	putKind(t, l, l.LastTerm()+1, KindNoop, nil)
	b := plain(1, 10)
	base := put(t, l, b)
	got, err := l.Read(nil, base, l.EndOffset(), 1000, false)
	if err != nil || !bytes.Equal(got, b) {
		t.Fatalf("read after recovery: %d bytes (%v), want %d", len(got), err, len(b))
	}
}
