package replication

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"github.com/oncelog/oncelog/log"
)

// stateMachine is the raft.FSM of one group. It never sees record bytes: it looks an applied index up in the log, and
// raises the high watermark to that entry's end. Only an entry that raises the log start offset changes the log itself.
type stateMachine struct {
	g         *group
	results   []any
	lastNoted atomic.Uint64 // last index that the log has recorded as applied
}

// The applied index is recorded in the log after every defaultNoteAppliedEvery entries, so a process that was killed
// reapplies at most that many when it starts. At a clean shutdown it is recorded if at least noteAppliedAtStop entries
// are new.
const (
	defaultNoteAppliedEvery = 1 << 16
	noteAppliedAtStop       = 256
)

// noteApplied records the applied index in the log's applied file, if it has advanced by at least minEntries since the
// last time. A failure is only logged.
func (m *stateMachine) noteApplied(minEntries uint64) {
	applied, noted := m.g.store.applied.Load(), m.lastNoted.Load()
	if applied < noted+minEntries || m.g.store.failed.Load() || !m.lastNoted.CompareAndSwap(noted, applied) {
		return
	}
	if err := m.g.log.NoteApplied(applied); err != nil {
		m.g.partition.logger.Warn("applied index not noted; the next start goes through more entries", "index", applied, "error", err)
	}
}

// Apply implements raft.FSM by passing the single committed entry to ApplyBatch. It returns nil.
func (m *stateMachine) Apply(l *raft.Log) any {
	m.ApplyBatch([]*raft.Log{l})
	return nil
}

// ApplyBatch implements raft.BatchingFSM. It raises the high watermark to the end of a run of committed entries, and
// applies any log start entries among them. The results are all nil; an error takes the partition offline.
//
// While Raft stops, it may skip a batch and still apply the next. The log would then record the skipped one as applied,
// and a log start in it would never be applied here. So nothing is applied once the group is stopping; the next start
// resumes from the recorded index.
func (m *stateMachine) ApplyBatch(logs []*raft.Log) []any {
	if n := len(logs); cap(m.results) < n {
		m.results = make([]any, n)
	}
	if m.g.stopped.Load() {
		return m.results[:len(logs)]
	}
	if err := m.applyEntries(logs); err != nil {
		m.g.store.markFailed(err)
	}
	return m.results[:len(logs)]
}

func (m *stateMachine) applyEntries(logs []*raft.Log) error {
	last := logs[len(logs)-1]
	raise(&m.g.store.applied, last.Index)
	mark, err := m.watermark(last)
	if err != nil {
		return err
	}
	started, err := m.applyLogStarts(logs, mark.highWatermark)
	if err != nil {
		return err
	}
	if started {
		mark.lastStable = m.g.log.LastStableOffset(mark.highWatermark)
	}
	m.g.partition.proposer.applyCommitted(mark, last.Index, started)
	m.g.transport.setCommitted(last.Index)
	m.g.sendCommitIndex(last.Index)
	m.g.sendCommitsForReaders()
	m.noteApplied(m.g.partition.node.cfg.noteAppliedEvery)
	return nil
}

// applyLogStarts raises the log start offset for each log start entry in logs, and reports whether there was one.
func (m *stateMachine) applyLogStarts(logs []*raft.Log, highWatermark int64) (started bool, err error) {
	for _, l := range logs {
		if len(l.Extensions) != replicatedMark || log.Kind(l.Extensions[0]) != log.KindLogStart {
			continue
		}
		offset, err := log.LogStartOffset(l.Data)
		if err != nil {
			return false, fmt.Errorf("log start at index %d: %w", l.Index, err)
		}
		if err := m.g.log.ApplyStart(offset, highWatermark, l.Index); err != nil {
			return false, fmt.Errorf("apply log start of index %d: %w", l.Index, err)
		}
		started = true
	}
	return started, nil
}

// watermark returns the high watermark and last stable offset that hold once the entry l is committed. For an index at
// or below the log's snapshot boundary, whose entry is gone, it uses the boundary's offset: everything up to there is
// committed.
func (m *stateMachine) watermark(l *raft.Log) (watermark, error) {
	if known := m.g.partition.proposer.currentWatermark(); known.index >= l.Index {
		return known, nil
	}
	row, err := m.g.log.Row(l.Index)
	switch b := m.g.log.Boundary(); {
	case err == nil:
		return watermarkAt(m.g.log, l.Index, l.Term, row.NextOffset()), nil
	case errors.Is(err, log.ErrNotFound) && l.Index <= b.Index:
		return watermarkAt(m.g.log, l.Index, l.Term, b.NextOffset), nil
	default:
		return watermark{}, fmt.Errorf("row of applied index %d: %w", l.Index, err)
	}
}

// Snapshot implements raft.FSM and always returns errNoSnapshot. It is never called, because Raft's own snapshots are
// disabled and the log's boundary, which stands for its deleted and compacted entries, is the only snapshot
// (snapshot.go).
func (m *stateMachine) Snapshot() (raft.FSMSnapshot, error) { return nil, errNoSnapshot }

// Restore implements raft.FSM. It installs the snapshot received from the leader, and sets the applied index and the
// high watermark to the snapshot's last entry. When Raft starts there is no received snapshot, and the state is already
// in the log.
//
// After installing a snapshot, Raft still believes that it has the entries after it, and would request snapshots
// forever. If there were such entries, Raft is therefore restarted.
func (m *stateMachine) Restore(source io.ReadCloser) error {
	received := m.g.snapshots.received.Swap(nil)
	behind := false
	if received != nil {
		behind = m.g.log.LastIndex() >= received.snapshot.Boundary.Index
		if err := m.installSnapshot(received.snapshot); err != nil {
			m.g.store.unacknowledged.CompareAndSwap(0, received.snapshot.Boundary.Index+1)
			m.g.store.markFailed(err)
			return errors.Join(err, source.Close())
		}
	}
	m.adoptSnapshot()
	if behind {
		m.g.partition.restartGroup(m.g, errRenewed)
	}
	return source.Close()
}

// adoptSnapshot sets the applied index and the high watermark to the last entry of the newest snapshot.
func (m *stateMachine) adoptSnapshot() {
	b := m.g.snapshots.newest()
	m.lastNoted.Store(b.Index)
	m.g.store.applied.Store(b.Index)
	m.g.partition.proposer.applyCommitted(watermarkAt(m.g.log, b.Index, b.Term, b.NextOffset), b.Index, false)
}

// installSnapshot resets the log to the snapshot s and adopts its members. It returns errOffline after a disk error,
// because the snapshot's term may then be unsaved, and the next start rejects a log with a newer term than the saved
// one.
func (m *stateMachine) installSnapshot(s log.Snapshot) error {
	if m.g.store.failed.Load() {
		return errOffline
	}
	members, err := decodeMembers(s.Boundary.Configuration)
	if err != nil {
		return fmt.Errorf("install the boundary at index %d: %w", s.Boundary.Index, err)
	}
	before := m.g.log.EndOffset()
	if err := m.g.log.ResetTo(s); err != nil {
		return fmt.Errorf("install the boundary at index %d: %w", s.Boundary.Index, err)
	}
	m.g.store.synced = min(m.g.store.synced, m.g.log.EndOffset())
	m.g.store.setMembers(members)
	m.g.partition.emitTruncateEvent(s.Boundary.NextOffset, before)
	m.g.partition.logger.Info("installed the leader's boundary",
		"log_end_before", before, "log_start", s.LogStart, "next_offset", s.Boundary.NextOffset)
	return nil
}
