package log

import (
	"fmt"
	"path/filepath"
	"slices"
)

// repairStart repairs a log whose start lies above its end. A power failure leaves such a log if
// the log start was synced without the batches below it.
//
// If the newest configuration equals onlyMember, this replica is the only member of its group, and restarts with an
// empty log at the log start, as in Kafka (LogLoader.deleteSegmentsIfLogStartGreaterThanLogEnd). Any other replica must
// keep the offsets of its leader. It lowers the log start to the log end, and raises it again when it has copied the
// lost entries, which include the one that raised it.
func (l *Log) repairStart(onlyMember string) error {
	v := l.view.Load()
	if v.start <= v.end() {
		return nil
	}
	b := *v.boundary
	if err := l.newestConfiguration(&b, v.lastIndex()); err != nil {
		return err
	}
	if onlyMember != "" && string(b.Configuration) == onlyMember {
		l.logger.Warn("the log ends below its start; it begins anew at the log start", "dir", l.dir, "log_start", v.start, "log_end", v.end())
		b.Index, b.Term = v.lastIndex(), v.lastTerm
		b.NextOffset = v.start
		return l.ResetTo(Snapshot{Boundary: b, LogStart: v.start, Producers: newProducers().encode(), Epochs: v.epochs})
	}
	l.logger.Warn("the log ends below its start; lowering the log start", "dir", l.dir, "log_start", v.start, "log_end", v.end())
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.flush(true); err != nil { // otherwise another power failure could undo the repair
		return err
	}
	if err := l.lowerStart(v.end()); err != nil {
		return err
	}
	next := *v
	next.start = l.meta.start
	next.epochs = v.epochs.capped(next.start)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state.epochs = next.epochs
	l.view.Store(&next)
	return nil
}

// lowerStart lowers the log start in the meta file to end, if it is higher. The caller must hold l.writer and publish
// the view. Source: UnifiedLog.truncateTo.
func (l *Log) lowerStart(end int64) error {
	if l.meta.start <= end {
		return nil
	}
	m := l.meta
	m.start = end
	if err := replaceFile(l.fs, filepath.Join(l.dir, metaFile), m.encode()); err != nil {
		return fmt.Errorf("lower the log start to %d: %w", end, err)
	}
	l.meta = m
	return nil
}

// capped returns a copy of the leader epochs e in which start offsets above end are lowered to end. Such offsets occur
// if the list was trimmed to a log start that has since been lowered.
func (e epochs) capped(end int64) epochs {
	list := slices.Clone(e)
	for i := range list {
		list[i].StartOffset = min(list[i].StartOffset, end)
	}
	return list
}
