package log

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/log/vfs"
)

// File names in a partition's directory. Segment files are named as in Kafka: the segment's base offset in 20 digits,
// then a suffix.
const (
	metaFile   = "meta"
	epochFile  = "leader-epoch-checkpoint"
	flushFile  = "flushed"
	tempSuffix = ".tmp"
	cleanDir   = "clean-"  // holds the clean prefix; followed by the generation in 8 digits
	installDir = "install" // holds a clean prefix that is being received from another replica

	logSuffix      = ".log"
	indexSuffix    = ".index"
	timeSuffix     = ".timeindex"
	txnSuffix      = ".txnindex"
	snapshotSuffix = ".snapshot"
	rowSuffix      = ".raft"
	payloadSuffix  = ".raftdata"
	sealSuffix     = ".seal"
	headSuffix     = ".heads" // only in the clean prefix
)

const (
	filePerm fs.FileMode = 0o600
	dirPerm  fs.FileMode = 0o700
)

// segmentFiles holds the paths of one segment. They are computed once, so that reads build no strings.
type segmentFiles struct {
	log, index, time, txn, rows, payload, seal, heads string
}

func filesOf(dir string, base int64) *segmentFiles {
	name := filepath.Join(dir, fmt.Sprintf("%020d", base))
	return &segmentFiles{
		log: name + logSuffix, index: name + indexSuffix, time: name + timeSuffix, txn: name + txnSuffix,
		rows: name + rowSuffix, payload: name + payloadSuffix, seal: name + sealSuffix, heads: name + headSuffix,
	}
}

// all returns the paths of the segment's files. The .log file comes last, because a segment exists only as long as that file does.
func (f *segmentFiles) all() []string {
	return []string{f.seal, f.index, f.time, f.txn, f.rows, f.payload, f.heads, f.log}
}

func snapshotPath(dir string, offset int64) string {
	return filepath.Join(dir, fmt.Sprintf("%020d", offset)+snapshotSuffix)
}

// baseOf parses the base offset from a file name with the given suffix, and reports whether the name has that form.
func baseOf(name, suffix string) (int64, bool) {
	digits, ok := strings.CutSuffix(name, suffix)
	if !ok || len(digits) != 20 {
		return 0, false
	}
	base, err := strconv.ParseInt(digits, 10, 64)
	return base, err == nil && base >= 0
}

// handles shares open files between the writer and readers. A file in use is never closed. A discarded file is closed
// when its last user releases it, so readers of old segments are safe.
//
// The mutex is never held during a disk operation.
type handles struct {
	fs              vfs.FS
	report          func(error) // receives errors from closing or removing unused files
	onSyncFailed    func()      // called when a sync fails
	budget          *idleBudget
	mu              sync.Mutex // guards the fields below
	files           map[string]*handle
	removeOnRelease map[string]*handle // still in use, and to be removed afterwards (Windows)
	idle            int64              // the idle files that are counted in budget
	tick            uint64
	discarding      int    // number of discard calls in progress
	discards        uint64 // number of completed discard calls
	closed          bool
}

type handle struct {
	vfs.File
	onSyncFailed func()
	name         string
	users        int
	used         uint64
	discarded    bool // no longer in files; the last user closes it

	syncing   iomutex.Mutex // serializes syncs and guards syncError
	syncError error         // the error of the first failed sync
}

func newHandles(fs vfs.FS, report func(error), onSyncFailed func()) *handles {
	return &handles{
		fs: fs, report: report, onSyncFailed: onSyncFailed, budget: processIdleFiles,
		files: make(map[string]*handle), removeOnRelease: make(map[string]*handle),
	}
}

// Sync syncs the file to disk. After an error, the written bytes may never reach the disk, even if a later sync
// succeeds, so Sync calls onSyncFailed to mark the log. Linux reports the error only once, but every later Sync of this
// handle returns it again.
func (f *handle) Sync() error {
	f.syncing.Lock()
	defer f.syncing.Unlock()
	if f.syncError != nil {
		return f.syncError
	}
	if f.syncError = f.File.Sync(); f.syncError != nil {
		f.onSyncFailed()
	}
	return f.syncError
}

// acquire returns a shared handle for an existing file, opening it for reading and writing if necessary. The caller
// must call release.
func (h *handles) acquire(name string) (*handle, error) {
	shared, discards, err := h.share(name)
	if shared != nil || err != nil {
		return shared, err
	}
	file, err := h.fs.OpenFile(name, os.O_RDWR, filePerm)
	if err != nil {
		return nil, err
	}
	return h.add(name, file, false, discards), nil
}

// create creates an empty file, replacing any that a crash may have left, and returns an acquired handle. A reader may
// still hold an older file of this name.
func (h *handles) create(name string) (*handle, error) {
	file, err := h.fs.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, filePerm)
	if err != nil {
		return nil, err
	}
	return h.add(name, file, true, 0), nil
}

// share acquires and returns the handle of a file that is already open. If the file is not open, it returns nil and the
// number of completed discards, which the caller passes to add.
func (h *handles) share(name string) (shared *handle, discards uint64, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return nil, 0, ErrClosed
	}
	shared = h.files[name]
	if shared == nil {
		return nil, h.discards, nil
	}
	h.tick++
	shared.users, shared.used = shared.users+1, h.tick
	return shared, 0, nil
}

// add registers a newly opened file and returns an acquired handle. If another goroutine has opened the same file in
// the meantime and replace is false, add closes file and shares the existing handle. A file that may have been removed
// while it was being opened (the count of discards has changed) is not registered: it would keep its disk space, and
// hide a new file of the same name.
func (h *handles) add(name string, file vfs.File, replace bool, discards uint64) *handle {
	h.mu.Lock()
	var surplus []vfs.File
	shared := h.files[name]
	switch {
	case shared != nil && !replace:
		surplus = append(surplus, file)
	case !replace && (h.discarding > 0 || h.discards != discards):
		shared = &handle{File: file, onSyncFailed: h.onSyncFailed, name: name, discarded: true, syncing: iomutex.New()}
	default:
		if shared != nil {
			shared.discarded = true
			if shared.users == 0 {
				surplus = append(surplus, shared.File)
			}
		}
		delete(h.removeOnRelease, name)
		shared = &handle{File: file, onSyncFailed: h.onSyncFailed, name: name, discarded: h.closed, syncing: iomutex.New()}
		if !h.closed {
			h.files[name] = shared
		}
	}
	h.tick++
	shared.users, shared.used = shared.users+1, h.tick
	h.mu.Unlock()
	h.report(closeAll(surplus))
	return shared
}

// release drops one reference to f. After the last one, the file may stay open for the next reader, unless it was
// discarded: then release closes it and completes a deferred removal.
func (h *handles) release(f *handle) { h.unref(f, true) }

// releaseWritten is like release, but always closes the file after the last reference. It is for files that were
// written or synced, most of which no reader needs.
func (h *handles) releaseWritten(f *handle) { h.unref(f, false) }

// unref is release if keepOpen is true, and otherwise releaseWritten.
func (h *handles) unref(f *handle, keepOpen bool) {
	h.mu.Lock()
	f.users--
	if f.users > 0 {
		h.mu.Unlock()
		return
	}
	if !keepOpen && !f.discarded {
		delete(h.files, f.name)
		f.discarded = true
	}
	surplus := h.evictLocked(maxIdlePerLog)
	if f.discarded {
		surplus = append(surplus, f.File)
	}
	remove := h.removeOnRelease[f.name] == f
	if remove {
		delete(h.removeOnRelease, f.name)
	}
	h.mu.Unlock()
	h.report(closeAll(surplus))
	if remove {
		h.report(h.remove(f.name))
	}
}

// discard deletes a file immediately or, on systems that cannot delete an open file, when its last user releases it. A
// missing file is not an error.
func (h *handles) discard(name string) error {
	defer h.endDiscard()
	h.mu.Lock()
	h.discarding++
	f := h.files[name]
	busy := false
	if f != nil {
		delete(h.files, name)
		f.discarded, busy = true, f.users > 0
	}
	surplus := h.evictLocked(maxIdlePerLog)
	h.mu.Unlock()
	if f != nil && !busy {
		surplus = append(surplus, f.File)
	}
	h.report(closeAll(surplus))
	err := h.remove(name)
	if err == nil || !busy {
		return err
	}
	h.mu.Lock()
	late := f.users == 0
	if !late {
		h.removeOnRelease[name] = f
	}
	h.mu.Unlock()
	if late {
		return h.remove(name)
	}
	return nil
}

func (h *handles) endDiscard() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.discarding--
	h.discards++
}

func (h *handles) remove(name string) error { return removeFile(h.fs, name) }

// close closes all unused files; a file in use is closed by its last user.
func (h *handles) close() error {
	h.mu.Lock()
	idle := h.evictLocked(0)
	for _, f := range h.files {
		f.discarded = true
	}
	clear(h.files)
	h.closed = true
	h.mu.Unlock()
	return closeAll(idle)
}

func closeAll(files []vfs.File) error {
	var errs []error
	for _, f := range files {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}
