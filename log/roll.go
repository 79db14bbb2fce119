package log

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// unsynced lists the pending work of the next flush, besides the batches of the active segment.
type unsynced struct {
	segments  []*segment // sealed, oldest first
	directory bool       // files were created
	rows      bool       // the active segment has unsynced non-batch rows
}

// roll seals the active segment and starts a new one at the log end. It writes the sealed segment's indexes, summary
// file and producer snapshot without syncing them, and starts a background flush. On error the log is unchanged.
func (l *Log) roll() (err error) {
	l.permits.rolls.acquire()
	defer l.permits.rolls.release()
	v := l.view.Load()
	old := v.active
	defer func() {
		if err == nil {
			return
		}
		f := old.files // remove these, because the disk may be full
		for _, name := range []string{f.seal, f.index, f.time, f.txn, snapshotPath(l.dir, old.next)} {
			l.reportError(l.handles.discard(name))
		}
	}()
	if err := l.writeIndexes(&old, v.epochs); err != nil {
		return err
	}
	if err := l.writeSnapshot(old.next); err != nil {
		return err
	}
	sealed := old
	sealed.active = false
	sealed.index = nil
	sealed.times = nil
	sealed.aborted = nil
	if err := l.w.log.Truncate(old.size); err != nil { // frees the preallocated space
		return err
	}
	l.w.reserved = old.size
	if err := l.handles.discard(filesOf(l.dir, old.next).payload); err != nil {
		return err
	}
	fresh, files, err := l.newSegment(old.next, old.lastIndex()+1)
	if err != nil {
		return err
	}
	previous := l.w
	l.w = files
	l.w.rowBuf = previous.rowBuf
	l.w.batchBuf = previous.batchBuf
	l.w.prepared = previous.prepared
	l.releaseWriterState(&previous)
	next := *v
	next.sealed = append(v.sealed[:len(v.sealed):len(v.sealed)], &sealed)
	next.active = fresh
	l.mu.Lock()
	l.unsynced.segments = append(l.unsynced.segments, &sealed)
	l.unsynced.directory = true
	l.view.Store(&next)
	l.mu.Unlock()
	l.tasks.Go(l.flushSealedSegments)
	return nil
}

// newSegment creates the .log and .raft files of an empty active segment, and returns the segment and the writer's
// state for it. It creates no payload file.
func (l *Log) newSegment(base int64, firstIndex uint64) (s segment, w writerState, err error) {
	s = emptySegment(l.dir, base)
	s.firstIndex = firstIndex
	s.active = true
	w = writerState{created: time.Now(), jitter: rand.Float64(), firstTimestamp: -1}
	if w.rows, err = l.handles.create(s.files.rows); err != nil {
		return s, w, err
	}
	if w.log, err = l.handles.create(s.files.log); err != nil {
		l.releaseWriterState(&w)
	}
	return s, w, err
}

// releaseWriterState releases the active segment's file handles that w holds.
func (l *Log) releaseWriterState(w *writerState) {
	for _, file := range []*handle{w.log, w.rows} {
		if file != nil {
			l.handles.release(file)
		}
	}
	w.log, w.rows = nil, nil
}

// writeIndexes writes the offset, time and transaction indexes of a segment and its seal, a checksummed summary,
// without syncing them, and stores the seal in s.sums. upTo lists the leader epochs up to the segment's end. It does
// not write the .heads file.
func (l *Log) writeIndexes(s *segment, upTo epochs) error {
	x := s.sparseIndex
	x.times = x.times[:len(x.times):len(x.times)]
	x.addTimeEntry(s.base)
	index := encodeIndex(x.index)
	times := encodeTimes(x.times)
	txns := encodeAborted(s.aborted)
	if err := writeFile(l.fs, s.files.index, index, false); err != nil {
		return fmt.Errorf("write offset index: %w", err)
	}
	if err := writeFile(l.fs, s.files.time, times, false); err != nil {
		return fmt.Errorf("write time index: %w", err)
	}
	if len(txns) == 0 {
		if err := l.handles.discard(s.files.txn); err != nil {
			return err
		}
	} else if err := writeFile(l.fs, s.files.txn, txns, false); err != nil {
		return fmt.Errorf("write transaction index: %w", err)
	}
	sealed := seal{size: s.size, rows: int64(s.rows), next: s.next, maxTimestamp: s.maxTimestamp, maxOffset: s.maxOffset,
		index: sumOf(index), times: sumOf(times), txns: sumOf(txns), epochs: upTo}
	if s.clean {
		sealed.heads.size = s.headCount * headSize
	}
	s.sums = &sums{seal: sealed}
	if err := writeFile(l.fs, s.files.seal, sealed.encode(), false); err != nil {
		return fmt.Errorf("write seal: %w", err)
	}
	return nil
}

// writeSnapshot writes the current producer state to the snapshot file for offset, without syncing it. The state must
// correspond to that offset.
func (l *Log) writeSnapshot(offset int64) error {
	l.mu.Lock()
	b := l.state.producers.encode()
	l.mu.Unlock()
	if err := writeFile(l.fs, snapshotPath(l.dir, offset), b, false); err != nil {
		return fmt.Errorf("write producer snapshot: %w", err)
	}
	return nil
}
