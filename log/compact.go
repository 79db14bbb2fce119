package log

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"
)

// CompactLimits bound a compaction from above.
type CompactLimits struct {
	HighWatermark    int64
	LastStableOffset int64
	Applied          uint64    // no row above this index leaves the raft part
	MinMatch         int64     // the lowest log end of the voters seen lately; 0: no voter to wait for
	Now              time.Time // of this node: lags and delete horizons count from it
}

// CompactResult says what a compaction did.
type CompactResult struct {
	Ran                     bool
	UpTo                    int64 // the new end of the clean prefix
	BytesBefore, BytesAfter int64
}

// errOvertaken ends a compaction whose input was deleted meanwhile.
var errOvertaken = errors.New("log: compaction overtaken")

// A plan is what one compaction reads: the clean prefix and the sealed segments
// behind it that may join it.
type plan struct {
	clean, dirty []*segment
	cfg          Config
	now          time.Time // by the moved clock
	generation   uint32
}

func (p plan) input() []*segment { return slices.Concat(p.clean, p.dirty) }
func (p plan) upTo() int64       { return p.dirty[len(p.dirty)-1].next }
func (p plan) dir(l *Log) string { return filepath.Join(l.dir, cleanName(p.generation)) }

// Compact rewrites the clean prefix and the sealed segments below the limits into a new
// clean prefix, if enough of them is dirty. It keeps the newest record of each key, and
// the boundary moves to the end of the new prefix. Each replica compacts on its own.
// Appends and reads go on meanwhile; one compaction runs at a time. After a move of the
// clock, it first runs the compactions that became due during the move, and returns the last result.
//
// Errors: the context's, ErrFailed, ErrClosed, those of the file system. Only an error
// while the result is committed stops the log.
func (l *Log) Compact(ctx context.Context, limits CompactLimits) (CompactResult, error) {
	l.cleaner.Lock()
	defer l.cleaner.Unlock()
	if err := l.checkUsable(); err != nil {
		return CompactResult{}, err
	}
	var last CompactResult
	for _, round := range append(l.takeSkippedRounds(limits), limits) {
		result, err := l.compactOnce(ctx, round)
		if err != nil {
			return CompactResult{}, err
		}
		if result.Ran {
			last = result
		}
	}
	return last, nil
}

// compactOnce is one round of Compact. Its caller has the turn of the cleaner.
func (l *Log) compactOnce(ctx context.Context, limits CompactLimits) (CompactResult, error) {
	p, ok := l.planCompaction(limits)
	if !ok {
		return CompactResult{}, nil
	}
	result := CompactResult{Ran: true, UpTo: p.upTo(), BytesBefore: bytesOf(p.input())}
	output, err := l.writeCleaned(ctx, &p)
	if err == nil {
		result.UpTo, result.BytesAfter = p.upTo(), bytesOf(output)
		err = l.commitCompaction(p, output)
	}
	if err != nil {
		l.reportError(l.fs.RemoveAll(p.dir(l)))
		missing := vanished(err) || errors.Is(err, ErrOutOfRange)
		if errors.Is(err, errOvertaken) || missing && !samePrefix(l.view.Load(), p) {
			return CompactResult{}, nil // retention or a reset was faster; the next round sees what is left
		}
		return CompactResult{}, fmt.Errorf("compact up to offset %d: %w", p.upTo(), err)
	}
	return result, nil
}

func bytesOf(list []*segment) (n int64) {
	for _, s := range list {
		n += s.size
	}
	return n
}

// planCompaction chooses the input; ok is false if a compaction is not worth it. Source:
// org.apache.kafka.storage.internals.log.LogCleanerManager.
func (l *Log) planCompaction(limits CompactLimits) (p plan, ok bool) {
	v := l.view.Load()
	p = plan{clean: v.clean, cfg: l.Config(), generation: l.generation() + 1}
	p.now = limits.Now.Add(p.cfg.Clock.Ahead)
	if !p.cfg.CleanupCompact {
		return p, false
	}
	end := min(limits.HighWatermark, limits.LastStableOffset)
	if limits.MinMatch > 0 {
		end = min(end, limits.MinMatch)
	}
	overdue := false
	for _, s := range v.sealed {
		tooYoung := p.cfg.MinCompactionLag > 0 && l.age(s, &p.cfg.Clock, p.now) < p.cfg.MinCompactionLag
		if s.next > end || s.lastIndex() > limits.Applied || tooYoung {
			break
		}
		overdue = overdue || p.cfg.MaxCompactionLag > 0 && l.firstBatchAge(s, &p.cfg.Clock, p.now) > p.cfg.MaxCompactionLag
		p.dirty = append(p.dirty, s)
	}
	dirty := bytesOf(p.dirty)
	if len(p.dirty) == 0 || dirty == 0 {
		return p, false
	}
	ratio := float64(dirty) / float64(dirty+bytesOf(p.clean))
	return p, overdue || ratio > p.cfg.MinCleanableRatio
}

// firstBatchAge is how long the first batch of a segment has been in it. Source:
// LogCleanerManager.maxCompactionDelay.
func (l *Log) firstBatchAge(s *segment, c *Clock, now time.Time) time.Duration {
	file, err := l.handles.acquire(s.files.log)
	if err != nil {
		return l.age(s, c, now) // retention was faster, or the scan to come will tell
	}
	defer l.handles.release(file)
	scan := newScanner(file, s.size)
	defer scan.free()
	first, err := scan.header(0)
	if err != nil || first.MaxTimestamp() < 0 {
		return l.age(s, c, now)
	}
	return now.Sub(time.UnixMilli(c.written(first.BaseOffset(), first.MaxTimestamp(), first.LogAppendTime())))
}

func (l *Log) generation() uint32 {
	l.writer.Lock()
	defer l.writer.Unlock()
	return l.meta.generation
}

// samePrefix says whether the input of a plan is still what the log begins with.
func samePrefix(v *view, p plan) bool {
	return slices.Equal(v.clean, p.clean) && len(v.sealed) >= len(p.dirty) && slices.Equal(v.sealed[:len(p.dirty)], p.dirty)
}

// commitCompaction makes the output the clean prefix, by one rename of the meta file.
func (l *Log) commitCompaction(p plan, output []*segment) error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	v := l.view.Load()
	if !samePrefix(v, p) {
		return errOvertaken
	}
	boundary, err := l.boundaryBehind(*v.boundary, p.dirty)
	if err != nil {
		return err
	}
	next := *v
	next.clean = output
	next.sealed = v.sealed[len(p.dirty):]
	next.boundary = &boundary
	m := l.meta
	old := m.generation
	m.boundary = boundary
	m.generation = p.generation
	m.clean = cleanFiles(output)
	if err := l.commitMeta(m, &next, true); err != nil {
		return l.stopWrites(err)
	}
	for _, s := range p.input() {
		l.discardSegment(s)
	}
	if old > 0 {
		l.reportError(l.fs.RemoveAll(filepath.Join(l.dir, cleanName(old))))
	}
	return nil
}
