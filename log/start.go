package log

import (
	"encoding/binary"
	"fmt"
	"path/filepath"
	"slices"
	"time"
)

// LogStartPayload encodes a log start offset as the payload of a KindLogStart entry.
func LogStartPayload(offset int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(offset)) }

// LogStartOffset decodes the log start offset from the payload of a KindLogStart entry.
//
// Errors: ErrCorrupt.
func LogStartOffset(payload []byte) (int64, error) {
	if len(payload) != 8 {
		return 0, fmt.Errorf("log start payload of %d bytes, expected 8: %w", len(payload), ErrCorrupt)
	}
	return int64(binary.BigEndian.Uint64(payload)), nil
}

// ApplyStart applies a committed log-start command: it raises the log start to offset, capped at highWatermark, and
// never lowers it. Segments entirely below the new start are deleted and the Raft snapshot boundary moves past them,
// but not beyond applied, the newest index known to be applied (that of the command). The change is durable when
// ApplyStart returns.
//
// Errors: ErrFailed, ErrClosed, file system errors.
func (l *Log) ApplyStart(offset, highWatermark int64, applied uint64) error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	start := min(offset, highWatermark)
	v := l.view.Load()
	if start < v.start || start == v.start && !v.hasDeletedSegment() {
		return nil
	}
	if start >= v.end() && v.active.size > 0 && v.active.lastIndex() <= applied {
		if err := l.roll(); err != nil {
			return l.stopWrites(err)
		}
		v = l.view.Load()
	}
	if err := l.flush(true); err != nil { // a power failure must not leave the log end below the log start
		return err
	}
	next := *v
	next.start = start
	next.clean = slices.DeleteFunc(slices.Clone(v.clean), func(s *segment) bool { return s.next <= start })
	for len(next.sealed) > 0 && next.sealed[0].next <= start && next.sealed[0].lastIndex() <= applied {
		next.sealed = next.sealed[1:]
	}
	gone := v.sealed[:len(v.sealed)-len(next.sealed)]
	if len(gone) > 0 {
		boundary, err := l.boundaryAfter(*v.boundary, gone)
		if err != nil {
			return err
		}
		next.boundary = &boundary
	}
	m := l.meta
	m.start = start
	m.boundary = *next.boundary
	m.clean = cleanFiles(next.clean)
	if err := l.commitMeta(m, &next, len(gone) > 0); err != nil {
		return l.stopWrites(err)
	}
	for _, s := range v.clean[:len(v.clean)-len(next.clean)] {
		l.discardSegment(s)
	}
	for _, s := range gone {
		l.discardSegment(s)
	}
	return nil
}

// HasDeletedSegment reports whether a segment still takes space although all its records are below the log start.
// ApplyStart leaves such a segment if other entries follow its command, as they do when a full disk has delayed it.
// A new command with the same offset removes the segment.
func (l *Log) HasDeletedSegment() bool { return l.view.Load().hasDeletedSegment() }

func (v *view) hasDeletedSegment() bool {
	if len(v.sealed) > 0 {
		return v.sealed[0].next <= v.start
	}
	return v.active.size > 0 && v.active.next <= v.start
}

// boundaryAfter returns the Raft snapshot boundary b advanced to the last entry of gone, the leading segments that
// leave the Raft log. Its configuration is the newest one in or before them.
func (l *Log) boundaryAfter(b Boundary, gone []*segment) (Boundary, error) {
	for _, s := range gone {
		var newest Row
		var last Row
		if err := l.eachRow(s, s.firstIndex, func(row Row) error {
			if row.Kind == KindConfiguration {
				newest = row
			}
			last = row
			return nil
		}); err != nil {
			return b, err
		}
		if newest.Kind == KindConfiguration {
			payload, err := l.Payload(newest, nil)
			if err != nil {
				return b, err
			}
			b.Configuration, b.ConfigurationIndex = payload, newest.Index
		}
		b.Index = last.Index
		b.Term = last.Term
		b.NextOffset = s.next
	}
	return b, nil
}

// commitMeta durably changes where the log begins. If the Raft snapshot boundary moved, it first syncs the files that
// the new meta file relies on. It then replaces the meta file with m and publishes next as the state that readers see.
func (l *Log) commitMeta(m meta, next *view, boundaryMoved bool) error {
	if boundaryMoved {
		if err := l.flush(false); err != nil {
			return err
		}
		if err := l.syncFile(snapshotPath(l.dir, m.boundary.NextOffset)); err != nil {
			return err
		}
		if err := l.writeEpochs(); err != nil {
			return err
		}
	}
	l.mu.Lock()
	m.epochs = l.state.epochs.truncate(int32(m.boundary.Term)).trim(next.start)
	l.mu.Unlock()
	if err := replaceFile(l.fs, filepath.Join(l.dir, metaFile), m.encode()); err != nil {
		return err
	}
	l.meta = m
	l.mu.Lock()
	l.state.epochs = l.state.epochs.trim(next.start)
	next.epochs = l.state.epochs
	l.view.Store(next)
	l.removals.Add(1)
	l.mu.Unlock()
	return nil
}

// discardSegment deletes the files of a segment that the meta file no longer refers to. Failures are only logged; the
// next Open removes the leftover files.
func (l *Log) discardSegment(s *segment) {
	if s.clean {
		s.markRemoved()
		for _, name := range s.files.all() {
			l.reportError(l.handles.discard(name))
		}
		return
	}
	l.reportError(l.removeSegment(s))
}

func cleanFiles(list []*segment) (files []cleanFile) {
	for _, s := range list {
		files = append(files, cleanFile{s.base, s.next, s.size, s.maxTimestamp, s.maxOffset})
	}
	return files
}

// RetentionStart returns the log start offset that retention by time and size calls for: the end of a segment or the
// offset at which the broker's clock was moved forward, and at most the high watermark. ok is false if there is nothing
// to delete. It changes nothing; the leader proposes the offset as a KindLogStart entry.
func (l *Log) RetentionStart(now time.Time, highWatermark int64) (offset int64, ok bool) {
	cfg, v := l.Config(), l.view.Load()
	if !cfg.CleanupDelete {
		return 0, false
	}
	now = now.Add(cfg.Clock.Ahead)
	segments, surplus := v.all(), int64(-1)
	if cfg.RetentionBytes != Unlimited {
		surplus = l.Size() - cfg.RetentionBytes
	}
	offset = v.start
	for _, s := range segments {
		if s.size == 0 && s.active {
			break
		}
		expired := cfg.Retention != Unlimited && l.age(s, &cfg.Clock, now) > cfg.Retention
		if s.next > highWatermark || !expired && (surplus < s.size || surplus <= 0) {
			offset = max(offset, min(l.expiredWithin(s, &cfg, now), highWatermark))
			break
		}
		surplus -= s.size
		offset = max(offset, s.next)
	}
	return offset, offset > v.start
}

// age returns the age at now of the newest record of a segment, allowing for the forward moves of the clock c. For a
// segment without timestamps, it uses the modification time of the file. Source: LogSegment.largestTimestamp.
func (l *Log) age(s *segment, c *Clock, now time.Time) time.Duration {
	if s.maxTimestamp >= 0 {
		return now.Sub(time.UnixMilli(l.newestWritten(s, c)))
	}
	info, err := l.fs.Stat(s.files.log)
	if err != nil {
		return 0
	}
	at := info.ModTime()
	return now.Sub(at) - c.aheadOf(s.next-1, at.UnixMilli())
}
