package log

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
)

// writerState holds the writer's state for the active segment that is not part of the view.
type writerState struct {
	log, rows        *handle
	payloadSize      int64
	reserved         int64     // .log needs no further preallocation up to this position
	created          time.Time // when the segment was created
	jitter           float64   // the fraction of segment.jitter.ms subtracted from this segment's maximum age
	firstTimestamp   int64     // when its first batch was written, in ms; -1 if there is none yet
	rowBuf, batchBuf []byte    // scratch
	prepared         []Row     // scratch
}

const (
	minReserve   = 64 << 10 // minimum number of bytes of .log to preallocate
	maxReserve   = 16 << 20 // maximum number of bytes of .log to preallocate
	maxCoalesced = 1 << 20  // the batches of a run are written with one pwrite up to this total size
)

// Append stores entries at the end of the log, either all of them or none. It does not check sequence numbers: entries
// that Raft has ordered are always stored, and TentativeProducers checks batches beforehand.
//
// Void, configuration and log-start entries are synced before Append returns, because recovery could not rebuild their
// rows in the Raft index. Batches, a no-op that begins a term and the very first entry are not; call Sync for those. An
// entry that changes the members or the log start is written only after all earlier entries are synced, so it survives
// a power failure.
//
// Errors: ErrMismatch, ErrCorrupt, ErrFailed, ErrClosed, file system errors.
func (l *Log) Append(entries []Entry) error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	rows, err := l.prepareRows(entries)
	if err != nil {
		return err
	}
	first := l.LastIndex() + 1
	for done := 0; done < len(rows); {
		n, err := l.appendRun(entries[done:], rows[done:])
		if err != nil {
			return l.rollBackAppend(first, fmt.Errorf("append index %d: %w", rows[done].Index, err))
		}
		done += n
	}
	return nil
}

// rollBackAppend removes the entries that a failed append stored, starting at index from, and returns failed. If the
// removal fails too, it stops the log and returns both errors.
func (l *Log) rollBackAppend(from uint64, failed error) error {
	undo := l.withSyncLock(func() error {
		if err := l.truncate(from); err != nil {
			return fmt.Errorf("%w, and taking it back failed: %w", failed, err)
		}
		return nil
	})
	return cmp.Or(undo, failed)
}

// prepareRows checks that the Raft entries continue the log, sets their base offsets (and, for a leader's append,
// patches the batch headers), and returns their rows (Raft index records). The rows have no file positions yet.
func (l *Log) prepareRows(entries []Entry) ([]Row, error) {
	v := l.view.Load()
	index := v.lastIndex() + 1
	term := v.lastTerm
	next := v.end()
	rows := l.w.prepared[:0]
	for i := range entries {
		e := &entries[i]
		if e.Index != index || e.Term < term || !e.Kind.valid() {
			return nil, fmt.Errorf("index %d term %d kind %d, expected index %d and term %d or newer: %w",
				e.Index, e.Term, e.Kind, index, term, ErrMismatch)
		}
		row, err := prepareRow(e, next)
		if err != nil {
			return nil, fmt.Errorf("index %d: %w", index, err)
		}
		e.BaseOffset = next
		index++
		term = e.Term
		next = row.NextOffset()
		rows = append(rows, row)
	}
	l.w.prepared = rows
	return rows, nil
}

func prepareRow(e *Entry, next int64) (Row, error) {
	if e.Kind != KindBatch {
		row := Row{
			Index:            e.Index,
			Term:             e.Term,
			Kind:             e.Kind,
			BaseOffset:       next,
			MaxTimestamp:     -1,
			ProducerID:       -1,
			ProducerEpoch:    noEpoch,
			BaseSequence:     -1,
			CoordinatorEpoch: -1,
		}
		if e.Kind != KindVoid {
			row.Size, row.CRC = int32(len(e.Data)), checksum(e.Data)
			if len(e.Data) <= maxInline {
				row.inline = string(e.Data)
			}
		}
		return row, nil
	}
	b, err := record.Peek(e.Data)
	if err != nil || len(b) != len(e.Data) {
		return Row{}, fmt.Errorf("%d bytes are not one batch (%w): %w", len(e.Data), err, ErrMismatch)
	}
	switch {
	case e.LeaderAppend:
		b.SetBaseOffset(next)
		b.SetLeaderEpoch(int32(e.Term))
	case b.BaseOffset() != next || b.LeaderEpoch() != int32(e.Term):
		return Row{}, fmt.Errorf("base offset %d and leader epoch %d, expected %d and %d: %w",
			b.BaseOffset(), b.LeaderEpoch(), next, e.Term, ErrMismatch)
	case b.Checksum() != b.CRC():
		return Row{}, fmt.Errorf("batch checksum is %08x, expected %08x: %w", b.Checksum(), b.CRC(), ErrCorrupt)
	}
	row, err := batchRow(b)
	row.Index, row.Term = e.Index, e.Term
	return row, err
}

// An appendRun is a prefix of the entries of an Append that is stored with one write to each file.
type appendRun struct {
	entries              []Entry
	rows                 []Row
	active               segment // the active segment after the run is stored
	from, end            int64   // range of the batches in .log
	payloadFrom, payload int64   // range of the payloads in .raftdata
	hasNonBatch          bool    // the run contains rows that are not batches
	synced               bool    // the rows must be on disk before a later batch is written
}

// appendRun stores as many leading entries as fit in one write to each file, and returns their number. It first rolls
// the segment or syncs earlier entries if the first row requires it.
func (l *Log) appendRun(entries []Entry, rows []Row) (n int, err error) {
	cfg := l.Config()
	active := &l.view.Load().active
	if rows[0].Kind == KindBatch && l.mustRoll(active, rows[0], cfg) {
		if err := l.roll(); err != nil {
			return 0, err
		}
	}
	if rows[0].needsSyncedPrefix() {
		if err := l.flush(true); err != nil {
			return 0, err
		}
	}
	r := l.nextRun(entries, rows, cfg)
	if err := l.writeAppended(&r); err != nil {
		return 0, err
	}
	l.installAppended(&r, cfg)
	return len(r.rows), nil
}

// nextRun returns the run of leading entries that can be written together, and assigns file positions to their rows
// (Raft index records). The run ends before a segment roll, before a row that needs all earlier entries synced, or
// before a batch that follows a row that must be synced first.
//
// A row must be synced if recovery could not infer its place after losing it. That applies to every kind except
// batches, with two exceptions: a no-op that begins a term, which the term of the following batches reveals (see
// recovery.reindex), and the very first row.
func (l *Log) nextRun(entries []Entry, rows []Row, cfg Config) appendRun {
	v := l.view.Load()
	r := appendRun{active: v.active, from: v.active.size, end: v.active.size, payloadFrom: l.w.payloadSize, payload: l.w.payloadSize}
	term, n := v.lastTerm, 0
	for ; n < len(rows); n++ {
		row := &rows[n]
		row.Position, row.PayloadPosition = r.end, int32(r.payload)
		if row.Kind == KindBatch {
			fits := r.end+int64(row.Size) <= int64(cfg.SegmentBytes) && row.NextOffset()-r.active.base <= math.MaxInt32
			if n > 0 && (r.synced || !fits) {
				break
			}
			r.end += int64(row.Size)
		} else {
			if n > 0 && row.needsSyncedPrefix() {
				break
			}
			r.hasNonBatch = true
			r.synced = r.synced || row.Index > 1 && (row.Kind != KindNoop || row.Term == term)
			r.payload += row.payloadBytes()
		}
		term = row.Term
	}
	r.entries, r.rows = entries[:n], rows[:n]
	return r
}

// writeAppended writes the entries of r to the active segment's files: batches, other payloads, then rows (Raft index
// records). If r.synced is set, it syncs the rows, and stops the log if that fails.
func (l *Log) writeAppended(r *appendRun) error {
	if err := l.writeBatches(r); err != nil {
		return err
	}
	if r.payload > r.payloadFrom {
		if err := l.writePayloads(r); err != nil {
			return err
		}
	}
	buf := l.w.rowBuf[:0]
	for _, row := range r.rows {
		buf = appendRow(buf, row)
	}
	l.w.rowBuf = buf
	if _, err := l.w.rows.WriteAt(buf, int64(r.active.rows)*rowSize); err != nil {
		return err
	}
	if r.synced {
		if err := l.syncRows(r); err != nil {
			return l.stopWrites(err)
		}
	}
	l.w.payloadSize = r.payload
	r.active.size = r.end
	r.active.rows += len(r.rows)
	return nil
}

// syncRows syncs the rows (Raft index records) of the active segment, the non-batch payloads that they point to, and
// the directory if it has new files.
func (l *Log) syncRows(r *appendRun) error {
	if r.payload > 0 {
		if err := l.syncFile(r.active.files.payload); err != nil {
			return err
		}
	}
	if err := l.w.rows.Sync(); err != nil {
		return err
	}
	l.mu.Lock()
	directory := l.unsynced.directory
	l.mu.Unlock()
	isNewFile := r.payloadFrom == 0 && r.payload > 0 // a background flush may have cleared the flag and still be running
	if !directory && !isNewFile {
		return nil
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return err
	}
	l.mu.Lock()
	l.unsynced.directory = false // safe: only the writer creates files, and this is the writer
	l.mu.Unlock()
	return nil
}

// writeBatches writes the record batches among r's entries to the active segment's .log file, without syncing. Small
// batches are combined into one write.
func (l *Log) writeBatches(r *appendRun) error {
	if r.from == r.end {
		return nil
	}
	if err := l.reserve(r.from, r.end); err != nil {
		return err
	}
	if len(r.entries) > 1 && r.end-r.from <= maxCoalesced {
		buf := l.w.batchBuf[:0]
		for i, e := range r.entries {
			if r.rows[i].Kind == KindBatch {
				buf = append(buf, e.Data...)
			}
		}
		l.w.batchBuf = buf
		_, err := l.w.log.WriteAt(buf, r.from)
		return err
	}
	for i, e := range r.entries {
		if r.rows[i].Kind != KindBatch {
			continue
		}
		if _, err := l.w.log.WriteAt(e.Data, r.rows[i].Position); err != nil {
			return err
		}
	}
	return nil
}

// reserve preallocates .log, which has the given size, for a write that ends at position end. Unless Config.Preallocate
// is set, the allocation roughly doubles each time, so that a small partition holds little space that it may never use.
//
// If the disk lacks the space, this allocation is left out, because the batches may still fit.
func (l *Log) reserve(size, end int64) error {
	if end <= l.w.reserved {
		return nil
	}
	cfg := l.Config()
	ahead := min(max(end, minReserve), maxReserve)
	if cfg.Preallocate {
		ahead = int64(cfg.SegmentBytes)
	}
	upTo := max(end, min(l.w.reserved+ahead, int64(cfg.SegmentBytes)))
	err := l.w.log.Preallocate(l.w.reserved, upTo-l.w.reserved)
	if vfs.IsFull(err) {
		err = l.w.log.Truncate(size) // ext4 keeps what a failed allocation has got, which leaves nothing for other files
	}
	if err != nil {
		return err
	}
	l.w.reserved = upTo
	return nil
}

// writePayloads writes the payloads of r's non-batch entries to the active segment's payload file, which it creates if
// necessary. It skips those stored inline in their rows (Raft index records).
func (l *Log) writePayloads(r *appendRun) error {
	file, err := l.handles.acquire(r.active.files.payload)
	if errors.Is(err, fs.ErrNotExist) {
		if file, err = l.handles.create(r.active.files.payload); err == nil {
			l.mu.Lock()
			l.unsynced.directory = true
			l.mu.Unlock()
		}
	}
	if err != nil {
		return err
	}
	defer l.handles.release(file)
	for i, e := range r.entries {
		if r.rows[i].payloadBytes() == 0 {
			continue
		}
		if _, err := file.WriteAt(e.Data, int64(r.rows[i].PayloadPosition)); err != nil {
			return err
		}
	}
	return nil
}

// installAppended applies the entries of r, which are already written, to the in-memory state, and makes them visible
// to readers. It cannot fail.
func (l *Log) installAppended(r *appendRun, cfg Config) {
	now := time.Now()
	active := &r.active
	next := *l.view.Load()
	l.mu.Lock()
	for _, row := range r.rows {
		if txn, ok := l.state.add(row, now); ok {
			active.aborted = append(active.aborted, txn)
		}
		if row.Kind == KindBatch {
			active.add(active.base, row, cfg.IndexIntervalBytes)
			active.next = row.NextOffset()
			l.setFirstTimestamp(row, &cfg.Clock)
		}
		next.lastTerm = row.Term
	}
	next.active, next.epochs = *active, l.state.epochs
	l.unsynced.rows = l.unsynced.rows || r.hasNonBatch && !r.synced
	l.view.Store(&next)
	l.mu.Unlock()
}

// setFirstTimestamp records the timestamp of row's batch, adjusted by c, as the start of the active segment's age,
// unless that is already set or the batch has no timestamp.
func (l *Log) setFirstTimestamp(row Row, c *Clock) {
	if l.w.firstTimestamp < 0 && row.MaxTimestamp >= 0 {
		l.w.firstTimestamp = row.written(c)
	}
}

// add applies the row (Raft index record) of one entry to the leader epochs, the cache of recent rows and the producer
// state. If the entry is a marker that aborts a transaction, add returns that transaction and true.
func (s *state) add(row Row, now time.Time) (AbortedTxn, bool) {
	s.epochs = s.epochs.assign(int32(row.Term), row.BaseOffset)
	s.recent = s.recent.add(row)
	if row.Kind == KindConfiguration {
		s.configured = row.Index
	}
	return s.producers.apply(row, now)
}

// mustRoll reports whether the batch that row describes must start a new segment, because the active one would be too
// large or too old, its index is full, or its relative offsets would overflow. Source:
// org.apache.kafka.storage.internals.log.LogSegment.shouldRoll.
func (l *Log) mustRoll(active *segment, row Row, cfg Config) bool {
	if active.size == 0 {
		return false
	}
	age := time.Since(l.w.created)
	if l.w.firstTimestamp >= 0 && row.MaxTimestamp >= 0 {
		age = time.Duration(row.written(&cfg.Clock)-l.w.firstTimestamp) * time.Millisecond
	}
	longest := cfg.SegmentAge
	if cfg.CleanupCompact && cfg.MaxCompactionLag > 0 {
		longest = min(longest, cfg.MaxCompactionLag)
	}
	longest -= time.Duration(l.w.jitter * float64(min(cfg.SegmentJitter, longest)))
	return active.size+int64(row.Size) > int64(cfg.SegmentBytes) ||
		age > longest ||
		active.full(cfg.IndexMaxBytes) ||
		row.NextOffset()-active.base > math.MaxInt32
}
