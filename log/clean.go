package log

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/oncelog/oncelog/protocol/record"
)

// writeCleaned compacts the input segments of p into new, synced segments in the plan's directory, and returns them. It
// may shorten p.dirty if there are too many keys.
func (l *Log) writeCleaned(ctx context.Context, p *plan) ([]*segment, error) {
	stale, err := l.findStale(ctx, p)
	if err != nil {
		return nil, err
	}
	input := p.input()
	aborted, err := l.Aborted(input[0].base, p.upTo(), nil)
	if err != nil {
		return nil, err
	}
	c := &compaction{log: l, plan: *p, stale: stale, txns: newTxnTrace(aborted), lastOf: l.lastRecords(), begin: input[0].base}
	if err := l.fs.MkdirAll(p.dir(l), dirPerm); err != nil {
		return nil, err
	}
	for _, s := range input {
		if err := l.scanSegment(ctx, s, c.addBatch); err != nil {
			return nil, errors.Join(err, c.abort())
		}
	}
	if err := c.finish(); err != nil {
		return nil, errors.Join(err, c.abort())
	}
	if err := l.fs.SyncDir(p.dir(l)); err != nil {
		return nil, err
	}
	return c.output, l.fs.SyncDir(l.dir)
}

// scanSegment calls fn for every complete batch of a segment, until ctx is done or the log stops. The batch is valid
// only during the call.
func (l *Log) scanSegment(ctx context.Context, s *segment, fn func(record.Batch) error) error {
	return l.eachBatch(l.view.Load(), s, s.base, func(b record.Batch) (more bool, err error) {
		if err := errors.Join(ctx.Err(), l.checkUsable()); err != nil {
			return false, err
		}
		if l.closing.Load() {
			return false, ErrClosed
		}
		return true, fn(b)
	})
}

// lastRecord identifies the record of a live producer that compaction must keep: the last record of its newest batch
// or, if it has no batch, the marker of its epoch.
type lastRecord struct {
	offset int64 // of the producer's last record; noOffset if there is none
	epoch  int16
}

func (l *Log) lastRecords() map[int64]lastRecord {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := make(map[int64]lastRecord, len(l.state.producers.byID))
	for id, p := range l.state.producers.byID {
		last := lastRecord{noOffset, p.epoch}
		if p.count > 0 {
			last.offset = p.window[p.count-1].lastOffset
		}
		list[id] = last
	}
	return list
}

// A txnTrace tracks transactions while batches are scanned in offset order. Source:
// org.apache.kafka.storage.internals.log.CleanedTransactionMetadata.
type txnTrace struct {
	pending   []AbortedTxn // not reached yet, sorted by first offset
	aborted   map[int64]*tracedTxn
	committed map[int64]bool // producers with data since their last marker
}

type tracedTxn struct {
	txn  AbortedTxn
	data bool // at least one batch of the transaction remains
}

func newTxnTrace(aborted []AbortedTxn) *txnTrace {
	pending := slices.Clone(aborted)
	slices.SortFunc(pending, func(a, b AbortedTxn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return &txnTrace{pending: pending, aborted: map[int64]*tracedTxn{}, committed: map[int64]bool{}}
}

// addBatch updates the transaction tracking of a compaction with the next batch, and reports whether it is a data batch
// of an aborted transaction.
func (x *txnTrace) addBatch(b record.Batch) (discardable bool) {
	for len(x.pending) > 0 && x.pending[0].FirstOffset <= b.LastOffset() {
		x.aborted[x.pending[0].ProducerID] = &tracedTxn{txn: x.pending[0]}
		x.pending = x.pending[1:]
	}
	pid := b.ProducerID()
	switch txn := x.aborted[pid]; {
	case !b.IsTransactional() || b.IsControl():
		return false
	case txn != nil:
		txn.data = true
		return true
	}
	x.committed[pid] = true
	return false
}

// addMarker updates the transaction tracking of a compaction with a control batch, after addBatch has seen it. The
// marker is discardable if its transaction has no data left. If it aborts a transaction that still has data, ended is
// that transaction, which must stay in the transaction index.
func (x *txnTrace) addMarker(b record.Batch) (discardable bool, ended *AbortedTxn, err error) {
	control, isMarker, err := b.Control()
	if err != nil || !isMarker {
		return err == nil && b.Count() == 0, nil, err
	}
	pid := b.ProducerID()
	if control.Commit {
		data := x.committed[pid]
		delete(x.committed, pid)
		return !data, nil, nil
	}
	txn := x.aborted[pid]
	delete(x.aborted, pid)
	if txn == nil || !txn.data {
		return true, nil, nil
	}
	return false, &txn.txn, nil
}

// addBatchOrMarker updates the transaction tracking of a compaction with the next data or control batch. It reports
// whether compaction can ignore the keys of the batch, because it is a control batch or was aborted.
func (x *txnTrace) addBatchOrMarker(b record.Batch) (discardable bool, err error) {
	if discardable = x.addBatch(b); b.IsControl() {
		_, _, err = x.addMarker(b)
		return true, err
	}
	return discardable, nil
}

// A compaction holds the state and the output of a compaction in progress.
type compaction struct {
	log    *Log
	plan   plan
	stale  stale
	seen   int64 // number of input records before this batch
	txns   *txnTrace
	lastOf map[int64]lastRecord
	buf    record.Buffers
	begin  int64 // base offset of the next output segment
	out    *cleanOutput
	output []*segment
}

// cleanOutput is the segment being written.
type cleanOutput struct {
	segment
	file      *handle
	pend      []byte // buffered bytes, starting at position size-len(pend)
	headFile  *handle
	headsPend []byte // buffered bytes of the .heads file
}

// addBatch compacts one input batch: it copies the batch to the output, rewrites it with only the retained records, or drops it.
func (c *compaction) addBatch(b record.Batch) error {
	discardable := c.txns.addBatch(b)
	var ended *AbortedTxn
	if b.IsControl() {
		var err error
		if discardable, ended, err = c.txns.addMarker(b); err != nil {
			return err
		}
	}
	now := c.plan.now.UnixMilli()
	// A marker without data is kept until its delete horizon, so that slow readers see it.
	drop := discardable && (!b.IsControl() || b.HasDeleteHorizon() && b.DeleteHorizon() <= now)
	at := c.seen
	c.seen += int64(b.Count())
	next := at
	keep := func(r record.Record) bool {
		next++
		return !drop && c.keepsRecord(b, r, next-1, now)
	}
	kept, tombstones := int32(0), false
	for r, err := range b.Records(&c.buf) {
		if err != nil {
			return err
		}
		if keep(r) {
			kept++
			tombstones = tombstones || r.Value == nil
		}
	}
	if kept == 0 && !c.keepsHeader(b) {
		return nil
	}
	horizon := int64(0)
	if kept > 0 && !b.HasDeleteHorizon() && (tombstones && !b.IsControl() || discardable && b.IsControl()) {
		horizon = now + c.plan.cfg.DeleteRetention.Milliseconds()
	}
	if kept != b.Count() || horizon > 0 {
		var err error
		next = at
		if b, err = b.Retain(keep, horizon, &c.buf); err != nil {
			return err
		}
	}
	return c.writeBatch(b, ended)
}

// keepsRecord reports whether compaction retains r: it is a control record, or it is the newest record of its key and
// not a tombstone past its delete horizon. at is the index of r among all input records. Source:
// Cleaner.shouldRetainRecord.
func (c *compaction) keepsRecord(b record.Batch, r record.Record, at, now int64) bool {
	if b.IsControl() {
		return true
	}
	if r.Key == nil || r.Value == nil && b.HasDeleteHorizon() && b.DeleteHorizon() <= now {
		return false
	}
	return !c.stale.has(r, at)
}

// keepsHeader reports whether a batch with no remaining records is kept as an empty batch. That applies to the last
// batch of a live producer, which determines its next sequence number, and to the last batch of this compaction.
func (c *compaction) keepsHeader(b record.Batch) bool {
	if b.NextOffset() == c.plan.upTo() {
		return true
	}
	last, live := c.lastOf[b.ProducerID()]
	if !live || b.ProducerID() < 0 {
		return false
	}
	if last.offset != noOffset {
		return b.LastOffset() == last.offset
	}
	return b.IsControl() && b.ProducerEpoch() == last.epoch
}

// outputChunk is the number of bytes that compaction buffers before it writes them.
const outputChunk = 1 << 20

// writeBatch appends a batch to the output, starting a new segment if necessary. If ended is not nil, it is added to
// the segment's transaction index.
func (c *compaction) writeBatch(b record.Batch, ended *AbortedTxn) error {
	if c.out != nil && (c.out.size+int64(len(b)) > int64(c.plan.cfg.SegmentBytes) || b.LastOffset()-c.out.base > math.MaxInt32) {
		if err := c.closeOutput(b.BaseOffset()); err != nil {
			return err
		}
	}
	if c.out == nil {
		if b.LastOffset()-c.begin > math.MaxInt32 { // more offsets were removed before the first batch than an index can span
			c.begin = b.BaseOffset()
		}
		if err := c.openOutput(); err != nil {
			return err
		}
	}
	row := Row{
		Position:     c.out.size,
		Size:         int32(len(b)),
		BaseOffset:   b.BaseOffset(),
		Count:        b.LastOffsetDelta() + 1,
		MaxTimestamp: b.MaxTimestamp(),
	}
	c.out.add(c.out.base, row, c.plan.cfg.IndexIntervalBytes)
	c.out.headsPend = headOf(c.out.base, c.out.size, b).append(c.out.headsPend)
	c.out.headCount++
	c.out.size += int64(len(b))
	c.out.pend = append(c.out.pend, b...)
	if ended != nil {
		c.out.aborted = append(c.out.aborted, *ended)
	}
	if len(c.out.pend) < outputChunk {
		return nil
	}
	return c.flushOutput()
}

func (c *compaction) flushOutput() error {
	_, err := c.out.file.WriteAt(c.out.pend, c.out.size-int64(len(c.out.pend)))
	c.out.pend = c.out.pend[:0]
	if err != nil {
		return err
	}
	_, err = c.out.headFile.WriteAt(c.out.headsPend, c.out.headCount*headSize-int64(len(c.out.headsPend)))
	c.out.headsPend = c.out.headsPend[:0]
	return err
}

func (c *compaction) openOutput() error {
	s := emptySegment(c.plan.dir(c.log), c.begin)
	s.clean = true
	file, err := c.log.handles.create(s.files.log)
	if err != nil {
		return err
	}
	heads, err := c.log.handles.create(s.files.heads)
	if err != nil {
		c.log.handles.releaseWritten(file)
		return err
	}
	c.out = &cleanOutput{headFile: heads, segment: s, file: file}
	return nil
}

// closeOutput writes the indexes of the current output segment, syncs its files and adds it to c.output. next is the
// base offset of the following segment.
func (c *compaction) closeOutput(next int64) error {
	s := c.out.segment
	s.next = next
	if err := c.flushOutput(); err != nil {
		return err
	}
	if err := errors.Join(c.out.file.Sync(), c.out.headFile.Sync()); err != nil {
		return err
	}
	if err := c.log.writeIndexes(&s, nil); err != nil {
		return err
	}
	for _, name := range []string{s.files.index, s.files.time, s.files.seal} {
		if err := c.log.syncFile(name); err != nil {
			return err
		}
	}
	if len(s.aborted) > 0 {
		if err := c.log.syncFile(s.files.txn); err != nil {
			return err
		}
	}
	s.index = nil
	s.times = nil
	s.aborted = nil
	c.output, c.begin = append(c.output, &s), next
	c.log.handles.releaseWritten(c.out.file)
	c.log.handles.releaseWritten(c.out.headFile)
	c.out = nil
	return nil
}

func (c *compaction) finish() error {
	if c.out == nil {
		return nil
	}
	return c.closeOutput(c.plan.upTo())
}

// abort releases and removes the output files written so far. The caller removes their directory.
func (c *compaction) abort() error {
	if c.out != nil {
		c.log.handles.releaseWritten(c.out.file)
		c.log.handles.releaseWritten(c.out.headFile)
		c.output = append(c.output, &c.out.segment)
	}
	var errs []error
	for _, s := range c.output {
		for _, name := range s.files.all() {
			errs = append(errs, c.log.handles.discard(name))
		}
	}
	return errors.Join(errs...)
}
