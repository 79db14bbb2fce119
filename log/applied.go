package log

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"path/filepath"
)

// The applied file records up to which entry the log was committed and applied, so that the next start need not replay
// the earlier entries. It holds a Boundary and is written without a sync: a stale or missing file only makes the start
// read more. docs/internals/format/log.md describes the layout.

const (
	appliedFile  = "applied"
	appliedMagic = "olap"
	appliedSize  = 44 // size in bytes without the configuration
)

func encodeApplied(a Boundary) []byte {
	be := binary.BigEndian
	b := be.AppendUint64([]byte(appliedMagic), a.Index)
	b = be.AppendUint64(b, a.Term)
	b = be.AppendUint64(b, uint64(a.NextOffset))
	b = be.AppendUint64(b, a.ConfigurationIndex)
	b = be.AppendUint32(b, uint32(len(a.Configuration)))
	b = append(b, a.Configuration...)
	return be.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decodeApplied parses the file that records the last applied Raft entry; ok is false if it is invalid. Trailing bytes,
// which an earlier and longer version may have left, are ignored.
func decodeApplied(b []byte) (a Boundary, ok bool) {
	if len(b) < appliedSize || string(b[:4]) != appliedMagic {
		return a, false
	}
	d := newDecoder(b[4:])
	a = Boundary{Index: d.uint64(), Term: d.uint64(), NextOffset: d.Int64(), ConfigurationIndex: d.uint64()}
	a.Configuration = d.bytes()
	end := len(b) - len(d.Src)
	if sum := d.Uint32(); !d.Ok() || sum != checksum(b[:end]) {
		return Boundary{}, false
	}
	return a, len(a.Configuration) > 0
}

// Applied returns the newest Raft entry that NoteApplied has recorded as applied, or the boundary (the entry just
// before the stored Raft log) if that is newer. All entries up to it are committed. The Configuration of the result is
// the newest one up to that entry.
func (l *Log) Applied() Boundary {
	b := l.Boundary()
	if a := l.applied.Load(); a != nil && a.Index > b.Index {
		return *a
	}
	return b
}

// NoteApplied records in the applied file that all entries up to index are committed and applied, including those that
// raise the log start. It does nothing if index is already covered or is not in the log.
//
// Errors: ErrFailed, ErrClosed, ErrCorrupt, file system errors. They do not stop the log.
func (l *Log) NoteApplied(index uint64) error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	next := l.Applied()
	if index <= next.Index || index > l.LastIndex() {
		return nil
	}
	l.mu.Lock()
	configured := l.state.configured
	l.mu.Unlock()
	if configured > next.Index {
		if err := l.newestConfiguration(&next, index); err != nil {
			return err
		}
	}
	row, err := l.Row(index)
	if err != nil || len(next.Configuration) == 0 {
		return err
	}
	next.Index = row.Index
	next.Term = row.Term
	next.NextOffset = row.NextOffset()
	if err := l.writeAdvisoryFile(filepath.Join(l.dir, appliedFile), encodeApplied(next), false); err != nil {
		return fmt.Errorf("note what is applied: %w", err)
	}
	l.applied.Store(&next)
	return nil
}

// newestConfiguration updates the Raft configuration in b, which is current as of b.Index, to the newest one at or
// below the index upTo.
func (l *Log) newestConfiguration(b *Boundary, upTo uint64) error {
	v := l.view.Load()
	var newest Row
	for _, s := range append(v.sealed[:len(v.sealed):len(v.sealed)], &v.active) {
		if s.lastIndex() <= b.Index || s.firstIndex > upTo {
			continue
		}
		part := *s
		part.rows = int(min(s.lastIndex(), upTo) - s.firstIndex + 1)
		if err := l.eachRow(&part, max(s.firstIndex, b.Index+1), func(row Row) error {
			if row.Kind == KindConfiguration {
				newest = row
			}
			return nil
		}); err != nil {
			return err
		}
	}
	if newest.Kind != KindConfiguration {
		return nil
	}
	payload, err := l.Payload(newest, nil)
	if err == nil {
		b.Configuration, b.ConfigurationIndex = payload, newest.Index
	}
	return err
}

// ForgetApplied removes the applied index that NoteApplied stored, so the next start replays all stored Raft entries.
// Call it before truncating a log below the applied index.
func (l *Log) ForgetApplied() error {
	l.writer.Lock()
	defer l.writer.Unlock()
	return l.forgetApplied()
}

func (l *Log) forgetApplied() error {
	l.applied.Store(nil)
	return l.handles.discard(filepath.Join(l.dir, appliedFile))
}

// readApplied loads the file that records the last applied Raft entry, if it matches this log, that is, if the log has
// an entry with the same index and term, which identify an entry permanently. A power failure may have removed that
// entry, and others may have been stored in its place. An unreadable entry is not reported here, but when
// it is next read.
//
// A file that points beyond the log end is removed. A sole voter that lost entries may reuse their term, and the file
// would then match a different entry, preceded by a different configuration.
func (l *Log) readApplied() error {
	b, _, err := readFile(l.fs, filepath.Join(l.dir, appliedFile))
	if err != nil {
		return err
	}
	a, ok := decodeApplied(b)
	if !ok || a.Index <= l.Boundary().Index {
		return nil
	}
	if a.Index > l.LastIndex() {
		return l.forgetApplied()
	}
	if row, err := l.Row(a.Index); err == nil && row.Term == a.Term && row.NextOffset() == a.NextOffset {
		l.applied.Store(&a)
	}
	return nil
}
