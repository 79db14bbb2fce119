package replication

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/log/vfs"
)

// Layout of the slot file; see docs/internals/format/slots.md.
const (
	slotFileName        = "raft.slots"
	slotMagic           = "OLSL"
	slotVersion         = 1
	slotHeader          = 256            // bytes before the first slot
	slotCopy            = 128            // bytes of one copy
	slotSize            = 2 * slotCopy   // a slot is two copies, written alternately
	slotGrow            = 256 * slotSize // the file grows by this many zero bytes at a time
	maxCandidate        = 64             // bytes of a candidate's name
	slotChecksum        = slotCopy - 4
	slotCandidate       = 56
	slotUncleanShutdown = 48
	slotCatchingUp      = 49
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errSyncFailedMeanwhile = errors.New("a sync of the slot file failed meanwhile")

// A hardState (etcd's term) is the state that a group must never lose: its term and its vote. It also records the
// generation of the replica's log, and whether the log may be incomplete.
type hardState struct {
	term            uint64
	voteTerm        uint64
	candidate       string
	generation      uint32 // of the replica's log, see Recovery
	uncleanShutdown bool   // the log may lack its end, see forgetful.go
	catchingUp      bool   // the log began empty although the group may be older, and has not caught up yet
}

// slots keeps the hard states of all groups of a node in one preallocated file.
//
// A slot has two copies. A write goes to the copy that does not hold the current state, so a torn write loses only a
// state that was never reported as saved. Writes are in place, so a full disk cannot make them fail. Groups that write
// concurrently share one sync.
type slots struct {
	file vfs.File

	mu   sync.Mutex // guards byID, free and used
	byID map[PartitionID]*slot
	free []*slot
	used int64 // number of slots that are in use or on the free list

	growing iomutex.Mutex // held while the file grows; guards count
	count   int64         // capacity of the file, in slots

	sync           *vfs.SharedSync
	syncFailures   atomic.Int64
	thisRun        runRecord        // of this process
	origin         [originSize]byte // the encoded DiskOrigin when the file was opened
	previousKilled bool             // the last run was killed, and the system has not rebooted since
}

// A slot is the part of the file that holds one group's hard state. Only its owner writes to it.
type slot struct {
	number int64
	seq    uint64 // of the last attempt to write
	copy   int    // which copy holds value; writes go to the other one
	id     PartitionID
	value  hardState
	opened bool // this process has opened the group's log

	unwritable bool // the last save has failed
}

// openSlots opens or creates the slot file in dir, which holds the Raft term and vote of all groups. It detects an
// unclean shutdown and records that this process has started. synced means that this process syncs all data before
// acknowledging it.
func openSlots(fsys vfs.FS, dir string, synced bool) (*slots, error) {
	name := filepath.Join(dir, slotFileName)
	file, err := fsys.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open slot file: %w", err)
	}
	s := &slots{file: file, byID: make(map[PartitionID]*slot), growing: iomutex.New()}
	s.sync = vfs.NewSharedSync(func() error {
		err := s.file.Sync()
		if err != nil {
			s.syncFailures.Add(1)
		}
		return err
	})
	s.thisRun = runRecord{state: running, synced: synced, boot: fsys.Boot()}
	if err := s.load(fsys, dir); err != nil {
		return nil, errors.Join(fmt.Errorf("slot file %s: %w", name, err), s.file.Close())
	}
	return s, nil
}

func (s *slots) load(fsys vfs.FS, dir string) error {
	size, err := s.file.Size()
	if err != nil {
		return err
	}
	if size < slotHeader {
		return s.create(fsys, dir)
	}
	buf := make([]byte, size)
	if _, err := s.file.ReadAt(buf, 0); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if string(buf[:4]) != slotMagic {
		return errors.New("not a slot file")
	}
	if v := binary.BigEndian.Uint32(buf[4:]); v != slotVersion {
		return fmt.Errorf("format version %d, this build knows %d", v, slotVersion)
	}
	s.count = (size - slotHeader) / slotSize
	for n := range s.count {
		pair := buf[slotHeader+n*slotSize:][:slotSize]
		found, ok := newestCopy(pair)
		if !ok {
			continue // never written, or torn before its first save completed
		}
		found.number = n
		s.used = max(s.used, n+1)
		if found.id == (PartitionID{}) {
			s.free = append(s.free, found)
			continue
		}
		s.byID[found.id] = found
	}
	s.reclaim()
	before, ok := decodeRunRecord(buf)
	if s.previousKilled = !ok || before.wasKilled(s.thisRun.boot); s.previousKilled {
		s.thisRun.synced = s.thisRun.synced && before.synced // the killed run may have left unsynced data
		if err := s.dropUnused(); err != nil {
			return err
		}
		if s.count == 0 {
			return s.create(fsys, dir)
		}
		buf = buf[:slotHeader+s.count*slotSize]
	}
	if !ok || before.mayHaveLostWrites(s.thisRun.boot) {
		if err := s.markUncleanShutdown(buf); err != nil {
			return err
		}
	}
	s.thisRun.encode(buf)
	s.loadOrigin(buf)
	return s.rewrite(buf)
}

// markUncleanShutdown records beside every Raft group's term and vote that its log may have lost its end, and writes
// and syncs the slot file from content, its image in memory. This must happen before the file records that this process
// has started.
func (s *slots) markUncleanShutdown(content []byte) error {
	for _, v := range s.byID {
		v.value.uncleanShutdown = true
		v.seq++
		v.copy = 1 - v.copy
		copy(content[v.offsetOf(v.copy):], v.encode())
	}
	if err := s.rewrite(content); err != nil {
		return err
	}
	for _, v := range s.byID {
		copy(content[v.offsetOf(1-v.copy):], v.encode())
	}
	return nil
}

// offsetOf returns the file position of copy 0 or 1 of the slot, which holds one group's Raft term and vote.
func (v *slot) offsetOf(copied int) int64 {
	return slotHeader + v.number*slotSize + int64(copied)*slotCopy
}

// dropUnused truncates the trailing growth increments of the file in which no slot (a group's Raft term and vote) was
// used. The previous process was killed, perhaps just after the sync of such an increment had failed, and its blocks
// might then silently drop later writes. Increments with a used slot were synced before.
func (s *slots) dropUnused() error {
	const step = slotGrow / slotSize
	used := (s.used + step - 1) / step * step
	if used >= s.count {
		return nil
	}
	s.count = used
	if used == 0 {
		return s.file.Truncate(0)
	}
	return s.file.Truncate(slotHeader + used*slotSize)
}

// rewrite writes content, the whole file as it was read, back in place and syncs it, because after a failed sync the
// page cache may hold data that is not on disk.
func (s *slots) rewrite(content []byte) error {
	if _, err := s.file.WriteAt(content, 0); err != nil {
		return err
	}
	return s.file.Sync()
}

// reclaim adds to the free list the slots (places in the file for a group's Raft term and vote) below s.used that hold
// no valid copy.
func (s *slots) reclaim() {
	known := make(map[int64]bool, s.used)
	for _, v := range s.byID {
		known[v.number] = true
	}
	for _, v := range s.free {
		known[v.number] = true
	}
	for n := range s.used {
		if !known[n] {
			s.free = append(s.free, &slot{number: n})
		}
	}
}

func (s *slots) create(fsys vfs.FS, dir string) error {
	head := make([]byte, slotHeader+slotGrow)
	copy(head, slotMagic)
	binary.BigEndian.PutUint32(head[4:], slotVersion)
	s.thisRun.encode(head)
	s.loadOrigin(head)
	s.count = slotGrow / slotSize
	return vfs.SyncTogether(func() error { return s.extend(head, 0) }, func() error { return fsys.SyncDir(dir) })
}

// openSlot returns the slot that holds the Raft term and vote of partition id. For a new partition it allocates one,
// growing the file if necessary. The slot itself is not written before the first save.
func (s *slots) openSlot(id PartitionID) (*slot, error) {
	v := s.allocate(id)
	if err := s.grow(v.number); err != nil {
		s.mu.Lock()
		delete(s.byID, id)
		s.free = append(s.free, v)
		s.mu.Unlock()
		return nil, err
	}
	return v, nil
}

// has reports whether partition id has a slot for its Raft term and vote.
func (s *slots) has(id PartitionID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byID[id] != nil
}

// stateOf returns the saved state of partition id, which must not have a running group. It is zero if there is no slot.
func (s *slots) stateOf(id PartitionID) hardState {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v := s.byID[id]; v != nil {
		return v.value
	}
	return hardState{}
}

// groups returns the ids of all partitions that have a slot for their Raft term and vote.
func (s *slots) groups() []PartitionID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.byID))
}

// unopened returns the partitions that have a slot for their Raft term and vote, but whose logs this process has not opened.
func (s *slots) unopened() (list []PartitionID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, v := range s.byID {
		if !v.opened {
			list = append(list, id)
		}
	}
	return list
}

func (s *slots) allocate(id PartitionID) *slot {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v, ok := s.byID[id]; ok {
		return v
	}
	if n := len(s.free); n > 0 {
		v := s.free[n-1]
		s.free = s.free[:n-1]
		v.id, v.value = id, hardState{}
		s.byID[id] = v
		return v
	}
	v := &slot{number: s.used, id: id}
	s.used++
	s.byID[id] = v
	return v
}

// grow extends the file with zeros until it includes slot n, and syncs them, so that later writes are in place. A block
// whose first write fails may never accept another one, even if later syncs succeed.
func (s *slots) grow(n int64) error {
	s.growing.Lock()
	defer s.growing.Unlock()
	for n >= s.count {
		end := slotHeader + s.count*slotSize
		if err := s.extend(make([]byte, slotGrow), end); err != nil {
			return fmt.Errorf("grow slot file: %w", err)
		}
		s.count += slotGrow / slotSize
	}
	return nil
}

// extend durably appends b to the file, whose current size is end. On error it truncates the file back to end.
func (s *slots) extend(b []byte, end int64) error {
	if err := s.writeAndSync(b, end); err != nil {
		return errors.Join(err, s.file.Truncate(end))
	}
	return nil
}

// writeAndSync writes b at the given position and syncs the file. It also fails if any other sync of the file failed in
// the meantime, because that sync may have marked these bytes as written, and no later sync would write them.
func (s *slots) writeAndSync(b []byte, at int64) error {
	failures := s.syncFailures.Load()
	if _, err := s.file.WriteAt(b, at); err != nil {
		return err
	}
	if err := s.sync.Do(); err != nil {
		return err
	}
	if s.syncFailures.Load() != failures {
		return errSyncFailedMeanwhile
	}
	return nil
}

// save durably writes b, a group's Raft term and vote, to its slot v, which has two copies in the file. Only the owner
// of v may call it, one call at a time. After an error, the copy with the last saved state is still valid, and the next
// call writes the other copy again. A failed attempt uses up its sequence number, so anything that it left in the file
// is never mistaken for a later state.
func (s *slots) save(v *slot, b hardState) (err error) {
	if len(b.candidate) > maxCandidate {
		return fmt.Errorf("candidate name has %d bytes, at most %d fit a slot", len(b.candidate), maxCandidate)
	}
	defer func() { v.unwritable = err != nil }()
	v.seq++
	next := slot{number: v.number, seq: v.seq, copy: 1 - v.copy, id: v.id, value: b}
	if err := s.writeAndSync(next.encode(), next.offsetOf(next.copy)); err != nil {
		return fmt.Errorf("write slot %d: %w", v.number, err)
	}
	v.copy, v.value = next.copy, b
	return s.saveSecondCopy(&next)
}

// saveSecondCopy writes the Raft term and vote just saved in v to the slot's other copy in the file as well, so that
// later damage to one copy does not bring back an older state. It does not sync; until the next sync, only the first
// copy is durable.
func (s *slots) saveSecondCopy(v *slot) error {
	if _, err := s.file.WriteAt(v.encode(), v.offsetOf(1-v.copy)); err != nil {
		return fmt.Errorf("write slot %d again: %w", v.number, err)
	}
	return nil
}

// freeSlot erases the saved Raft term and vote of a deleted partition and makes their slot available for reuse. The
// partition's group must be closed.
func (s *slots) freeSlot(id PartitionID) error {
	s.mu.Lock()
	v, ok := s.byID[id]
	delete(s.byID, id)
	s.mu.Unlock()
	if !ok {
		return nil
	}
	v.id = PartitionID{}
	if v.seq > 0 {
		if err := s.save(v, hardState{}); err != nil {
			return err
		}
	}
	s.mu.Lock()
	s.free = append(s.free, v)
	s.mu.Unlock()
	return nil
}

// close syncs and closes the file of Raft terms and votes. If clean is true, which means that all logs are on disk, it
// first records a clean shutdown.
func (s *slots) close(clean bool) error {
	s.mu.Lock()
	clear(s.byID)
	s.free = slices.Clip(s.free[:0])
	s.mu.Unlock()
	err := s.file.Sync()
	if clean && err == nil {
		s.thisRun.state = stopped
		head := make([]byte, slotHeader)
		s.thisRun.encode(head)
		if _, err = s.file.WriteAt(head[runRecordStart:runRecordEnd], runRecordStart); err == nil {
			err = s.file.Sync()
		}
	}
	return errors.Join(err, s.file.Close())
}
