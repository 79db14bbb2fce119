package log

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"path/filepath"
)

// The applied file notes how far the log was committed and applied, so that the next
// start need not go through the entries before that once more. It has the form of a
// boundary, and is written without a sync: an older one, or none, only makes the start
// read more. docs/format/log.md has the byte boxes.

const (
	appliedFile  = "applied"
	appliedMagic = "olap"
	appliedSize  = 44 // bytes without the configuration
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

// decodeApplied reads the file, behind whose content a longer one may have left bytes.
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

// Applied is the newest entry that is noted as applied, or the boundary: all up to it is
// committed. Configuration is the newest one up to there.
func (l *Log) Applied() Boundary {
	b := l.Boundary()
	if a := l.applied.Load(); a != nil && a.Index > b.Index {
		return *a
	}
	return b
}

// NoteApplied notes that all entries up to an index are committed and applied, also those that
// raise the log start. An index that is noted already, or not in the log, changes nothing.
//
// Errors: ErrFailed, ErrClosed, ErrCorrupt, those of the file system. They do not stop the log.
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
	if err := l.writeNote(filepath.Join(l.dir, appliedFile), encodeApplied(next)); err != nil {
		return fmt.Errorf("note what is applied: %w", err)
	}
	l.applied.Store(&next)
	return nil
}

// newestConfiguration brings the configuration of b, which is that of its index, up to
// another index.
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

// ForgetApplied takes the note back: the next start goes through all entries behind the
// boundary. It is for a log that must be cut below what was applied.
func (l *Log) ForgetApplied() error {
	l.writer.Lock()
	defer l.writer.Unlock()
	return l.forgetApplied()
}

func (l *Log) forgetApplied() error {
	l.applied.Store(nil)
	return l.handles.discard(filepath.Join(l.dir, appliedFile))
}

// readApplied uses the note if it belongs to this log: an index and a term name one entry for
// ever. A power cut may have removed that entry, and an older program may have stored others
// in its place. A row that cannot be read is reported when it is asked for.
//
// A note beyond the log end is removed. An only voter that lost entries may use their term again,
// and the note would then pass for that of another entry, with other members before it.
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
