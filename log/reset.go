package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"
)

// A Snapshot holds the state that a replica needs to start its log at a boundary. It is exactly the state at the
// boundary's offset, never a later one, because the replica applies the entries that follow. The files of a clean
// prefix are sent separately.
type Snapshot struct {
	Boundary  Boundary
	LogStart  int64  // at most Boundary.NextOffset; later log starts are derived from rows
	Producers []byte // the producer state at Boundary.NextOffset, as in a .snapshot file
	Epochs    []EpochStart

	clean []cleanFile // the segments of the clean prefix
}

// Snapshot returns the state of the log at its boundary, the newest Raft entry that retention or compaction has
// removed. Another replica can start from it with ResetTo.
//
// Errors: ErrCorrupt, file system errors.
func (l *Log) Snapshot() (Snapshot, error) {
	for try := 1; ; try++ {
		v := l.view.Load()
		s, err := l.snapshotOf(v)
		if l.view.Load().boundary == v.boundary || try == readTries {
			return s, err
		}
	}
}

func (l *Log) snapshotOf(v *view) (Snapshot, error) {
	b := *v.boundary
	s := Snapshot{Boundary: b, LogStart: min(v.start, b.NextOffset), clean: cleanFiles(v.clean)}
	p, err := l.producersAt(v, b.NextOffset)
	if err != nil {
		return s, err
	}
	s.Producers = p.encode()
	l.mu.Lock()
	s.Epochs = l.state.epochs.truncate(int32(b.Term))
	l.mu.Unlock()
	for i := range s.Epochs { // a log start beyond the boundary may have raised them
		s.Epochs[i].StartOffset = min(s.Epochs[i].StartOffset, b.NextOffset)
	}
	return s, nil
}

// Encode serializes the snapshot, in the format of the meta file of the log that it creates.
func (s Snapshot) Encode() []byte { return s.meta().encode() }

func (s Snapshot) meta() meta {
	return meta{boundary: s.Boundary, start: s.LogStart, clean: s.clean, install: &pendingInstall{producers: s.Producers, epochs: s.Epochs}}
}

// DecodeSnapshot parses and validates the output of Snapshot.Encode. It does not retain b.
//
// Errors: ErrNewerFormat, ErrCorrupt.
func DecodeSnapshot(b []byte) (Snapshot, error) {
	m, err := decodeMeta(b)
	if err != nil {
		return Snapshot{}, fmt.Errorf("snapshot: %w", err)
	}
	if m.install == nil || m.start > m.boundary.NextOffset || m.boundary.Index == 0 || !inOrder(m.clean, m.boundary.NextOffset) {
		return Snapshot{}, fmt.Errorf("snapshot at index %d, offset %d, log start %d, %d clean segments: %w",
			m.boundary.Index, m.boundary.NextOffset, m.start, len(m.clean), ErrCorrupt)
	}
	if _, err := decodeProducers(m.install.producers, time.Now()); err != nil {
		return Snapshot{}, fmt.Errorf("snapshot: %w", err)
	}
	return Snapshot{Boundary: m.boundary, LogStart: m.start, Producers: m.install.producers, Epochs: m.install.epochs, clean: m.clean}, nil
}

// inOrder reports whether the compacted segments in list are in ascending order, do not overlap, and end at or below
// the offset end.
func inOrder(list []cleanFile, end int64) bool {
	at := int64(0)
	for _, c := range list {
		if c.base < at || c.next < c.base || c.next > end || c.size < 0 {
			return false
		}
		at = c.next
	}
	return true
}

// ResetTo discards the whole log and replaces it with the snapshot s, so that it continues after the snapshot's last
// Raft entry. One rename of the meta file commits the change, so a crash leaves either the old log or the new one.
//
// Errors: ErrCorrupt for an invalid snapshot, ErrFailed, ErrClosed, file system errors (after which the log accepts no
// more changes).
func (l *Log) ResetTo(s Snapshot) error {
	p, err := decodeProducers(s.Producers, time.Now())
	if err != nil {
		return err
	}
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	m := s.meta()
	if len(s.clean) > 0 {
		if l.staged.Index != s.Boundary.Index || l.staged.Term != s.Boundary.Term {
			return fmt.Errorf("install a compacted log up to index %d, but the files up to %d are staged: %w",
				s.Boundary.Index, l.staged.Index, ErrMismatch)
		}
		m.generation = l.meta.generation + 2 // a compaction in progress uses the next generation
	}
	l.tasks.Wait()
	return l.withSyncLock(func() error { return l.resetTo(m, p) })
}

// resetTo commits the meta file m of a snapshot, deletes the old log's files, and reopens the log at the snapshot's
// position with the producer state p. The caller must hold l.writer and l.syncer.
func (l *Log) resetTo(m meta, p *producers) error {
	if err := l.forgetApplied(); err != nil {
		return err
	}
	if err := replaceFile(l.fs, filepath.Join(l.dir, metaFile), m.encode()); err != nil {
		return err
	}
	old := l.view.Load()
	l.publishEmpty(m, p)
	l.releaseWriterState(&l.w)
	for _, s := range old.all() {
		l.discardSegment(s)
	}
	if err := l.handles.discard(l.flushName()); err != nil {
		return err
	}
	m, err := l.finishInstall(m)
	if err != nil {
		return err
	}
	if _, err := l.removeLeftovers(m); err != nil {
		return err
	}
	l.mu.Lock()
	l.unsynced = unsynced{}
	l.mu.Unlock()
	l.f = flushed{}
	l.staged = Boundary{}
	defer l.removals.Add(1)
	return l.recoverFrom(m, nil)
}

// publishEmpty makes readers see an empty log that begins at the snapshot position in m, with the producer state p. It
// is called before the old log's files are removed, so that readers do not look for them.
func (l *Log) publishEmpty(m meta, p *producers) {
	next := &view{boundary: &m.boundary, start: m.start, lastTerm: m.boundary.Term, epochs: m.install.epochs}
	next.installing = len(m.clean) > 0
	next.active = emptySegment(l.dir, m.boundary.NextOffset)
	next.active.firstIndex = m.boundary.Index + 1
	next.active.active = true
	l.mu.Lock()
	l.state = state{producers: p, epochs: m.install.epochs}
	l.view.Store(next)
	l.removals.Add(1)
	l.mu.Unlock()
}

// finishInstall completes a snapshot installation that the meta file m has committed: it deletes the old log's files
// and puts the snapshot's in their place. It writes and returns the meta without the pending installation.
func (l *Log) finishInstall(m meta) (meta, error) {
	entries, err := l.fs.ReadDir(l.dir)
	if err != nil {
		return m, err
	}
	for _, entry := range entries {
		name := entry.Name()
		kept := len(m.clean) > 0 && (name == installDir || name == cleanName(m.generation))
		if name == metaFile || kept {
			continue
		}
		if err := l.fs.RemoveAll(filepath.Join(l.dir, name)); err != nil {
			return m, fmt.Errorf("remove replaced log: %w", err)
		}
	}
	if err := l.adoptStaged(m); err != nil {
		return m, fmt.Errorf("take over the staged files: %w", err)
	}
	if err := writeFile(l.fs, snapshotPath(l.dir, m.boundary.NextOffset), m.install.producers, true); err != nil {
		return m, err
	}
	if err := replaceFile(l.fs, filepath.Join(l.dir, epochFile), m.install.epochs.encode()); err != nil {
		return m, err
	}
	m.epochs, m.install = m.install.epochs, nil
	return m, replaceFile(l.fs, filepath.Join(l.dir, metaFile), m.encode())
}

// adoptStaged moves the compacted segments that were received with a snapshot into place, by renaming the install
// directory to the one that m names. It does nothing if m has no compacted segments or the rename happened before a
// crash.
func (l *Log) adoptStaged(m meta) error {
	if len(m.clean) == 0 {
		return nil
	}
	from, to := filepath.Join(l.dir, installDir), filepath.Join(l.dir, cleanName(m.generation))
	if _, err := l.fs.Stat(from); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := l.fs.RemoveAll(to); err != nil {
		return err
	}
	return l.fs.Rename(from, to)
}
