package replication

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/log"
)

// A command is one entry that the leader proposes, with the term and the ticket under which it was checked. Raft may
// store a command in a later term, after an earlier command was dropped. The store detects that by the term and the
// ticket, and writes a void row instead.
type command struct {
	kind   log.Kind
	term   uint64
	ticket uint64
	data   []byte
}

const (
	replicatedMark = 1  // length of Extensions that hold only the kind
	proposedMark   = 17 // length of Extensions that hold kind, term and ticket
)

// marks holds the Extensions of a stored command, one for each kind. Followers get them in place of the term and ticket.
var marks = func() (m [16][]byte) {
	for k := range m {
		m[k] = []byte{byte(k)}
	}
	return m
}()

// boundaryMark is the Extensions of the boundary's own entry. Raft reads that entry for
// its term only; its content is gone.
var boundaryMark = []byte{0, 0}

func (c command) extensions() []byte {
	ext := make([]byte, proposedMark)
	ext[0] = byte(c.kind)
	binary.BigEndian.PutUint64(ext[1:], c.term)
	binary.BigEndian.PutUint64(ext[9:], c.ticket)
	return ext
}

// A proposalTracker decides which proposals may be stored, and receives their outcomes. The proposer implements it;
// tests wrap it to inject bugs.
type proposalTracker interface {
	// claimProposal returns the proposal of a command if it may be stored, and otherwise nil.
	claimProposal(term, ticket, storeTerm uint64) *proposal
	// finishStore reports the outcome of storing the claimed proposals. If mark is not nil, they are committed.
	finishStore(claimed []*proposal, err error, mark *watermark)
	// lendBatches fills in the batches of entries that are still in memory.
	lendBatches(entries []*raft.Log, c *sendBuffer)
}

// store implements raft.LogStore on the partition's log. It returns entries without their record bytes; the transport
// adds them when it sends.
//
// Writes come from Raft's main goroutine or, without Raft, from the appends (only_member.go); Raft's other goroutines read.
// After the first disk error, the store rejects every write. Raft then gets results that let its goroutines exit
// instead of panicking, and none of their messages leave the node.
type store struct {
	log         *log.Log
	proposals   proposalTracker
	syncAlways  bool // fsync=always
	config      *atomic.Pointer[log.Config]
	self        int32
	onFailure   func(error)
	commitIndex func() uint64 // returns Raft's commit index; set before any request arrives
	failed      atomic.Bool
	onStored    func()                  // called after entries were stored; may be nil
	onTruncated func(end, before int64) // called after the log was truncated; may be nil

	isOnlyVoter  atomic.Bool   // this node is the only voter
	isOnlyMember atomic.Bool   // there are no observers either; see only_member.go
	catchingUp   atomic.Bool   // the members in the log may be outdated; see forgetful.go
	applied      atomic.Uint64 // last index applied; only entries above it may be truncated

	membersIndex atomic.Uint64 // index of the newest change of members stored since Raft started

	writer iomutex.Mutex // held while Raft's main goroutine or an append without Raft writes
	closed bool          // no more writes are accepted; guarded by writer
	synced int64         // log end offset at the last sync for flush.messages

	// unacknowledged is the first index of a write, truncation or installation that failed, or 0. The log may still show
	// entries from there on, but this replica never acknowledged them, or their leader has replaced them.
	unacknowledged atomic.Uint64

	// Scratch space of the current call, reused to avoid allocations.
	entries   []log.Entry
	claimed   []*proposal
	watermark watermark
}

// IsMonotonic implements raft.MonotonicLogStore. It returns true, because the log's indexes have no gaps.
func (s *store) IsMonotonic() bool { return true }

// FirstIndex implements raft.LogStore. It always returns 0, so that Raft removes nothing; the log deletes its own
// segments. With any other result, Raft would also read the oldest entry of each group that it leads every ten seconds,
// for a metric.
func (s *store) FirstIndex() (uint64, error) { return 0, nil }

// LastIndex implements raft.LogStore. It returns the index of the newest entry, or that of the boundary if all rows
// were compacted away.
func (s *store) LastIndex() (uint64, error) { return s.log.LastIndex(), nil }

// GetLog implements raft.LogStore. It fills out with the entry's index, term and type, and with the small payload of
// configurations and log starts, but not with record bytes. The boundary itself is returned as a no-op that is never
// sent. If the entry is deleted during the read, because the log start rose or the log was truncated, it returns
// raft.ErrLogNotFound.
func (s *store) GetLog(index uint64, out *raft.Log) error {
	row, err := s.log.Row(index)
	if err == nil {
		err = s.fillFromRow(row, out)
	}
	if err == nil {
		return nil
	}
	if b := s.log.Boundary(); b.Index == index && index > 0 {
		*out = raft.Log{Index: b.Index, Term: b.Term, Type: raft.LogNoop, Extensions: boundaryMark}
		return nil
	}
	if errors.Is(err, log.ErrNotFound) {
		return raft.ErrLogNotFound
	}
	return s.failRead(index, err, out)
}

func (s *store) fillFromRow(row log.Row, out *raft.Log) error {
	*out = raft.Log{Index: row.Index, Term: row.Term, Type: raft.LogCommand}
	switch row.Kind {
	case log.KindNoop:
		out.Type = raft.LogNoop
		return nil
	case log.KindBarrier:
		out.Type = raft.LogBarrier
		return nil
	case log.KindBatch, log.KindVoid:
		out.Extensions = marks[row.Kind]
		return nil
	case log.KindConfiguration:
		out.Type = raft.LogConfiguration
	default:
		out.Extensions = marks[row.Kind]
	}
	payload, err := s.log.Payload(row, nil)
	if err == nil && row.Kind == log.KindConfiguration {
		payload, err = raftMembers(payload)
	}
	out.Data = payload
	return err
}

// failRead takes the replica offline after a read error, sets out to a no-op and returns nil, because Raft would panic
// on an error here.
func (s *store) failRead(index uint64, err error, out *raft.Log) error {
	s.markFailed(fmt.Errorf("read index %d: %w", index, err))
	*out = raft.Log{Index: index, Type: raft.LogNoop}
	return nil
}

// markFailed stops all writes of the store and passes err to onFailure, which takes the replica offline. Only the first
// call has an effect.
func (s *store) markFailed(err error) {
	if !s.failed.Swap(true) {
		s.onFailure(err)
	}
}

// StoreLog implements raft.LogStore by passing the single entry to StoreLogs.
func (s *store) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore. It writes either all entries or none, and reports the outcome of their proposals
// to the proposer.
func (s *store) StoreLogs(logs []*raft.Log) error {
	s.writer.Lock()
	defer s.writer.Unlock()
	return s.storeEntries(logs)
}

// storeEntries appends logs to the partition's log, syncs if that is due, and reports the outcome to the proposer. A
// write error takes the replica offline. The caller must hold s.writer.
func (s *store) storeEntries(logs []*raft.Log) error {
	s.entries, s.claimed = s.entries[:0], s.claimed[:0]
	defer func() { // so that an idle log does not retain the memory of requests
		clear(s.entries)
		clear(s.claimed)
	}()
	for _, l := range logs {
		s.entries = append(s.entries, s.toLogEntry(l))
	}
	before := s.log.LastIndex()
	if err := s.write(); err != nil {
		s.unacknowledged.CompareAndSwap(0, before+1)
		s.markFailed(err)
		s.proposals.finishStore(s.claimed, storageError(err), nil)
		return err
	}
	if s.onStored != nil {
		s.onStored()
	}
	s.noteStored(logs)
	s.finishStored(logs[len(logs)-1])
	return nil
}

// write appends s.entries to the log, and syncs it if the fsync policy requires that. It fails after an earlier disk error.
func (s *store) write() error {
	if s.failed.Load() {
		return log.ErrFailed
	}
	if err := s.log.Append(s.entries); err != nil {
		return fmt.Errorf("append at index %d: %w", s.entries[0].Index, err)
	}
	if !s.isSyncDue() {
		return nil
	}
	if err := s.log.Sync(); err != nil {
		return fmt.Errorf("sync at index %d: %w", s.entries[0].Index, err)
	}
	return nil
}

// lastAcknowledged returns the highest index that this replica may have acknowledged: the log's last index, or the one
// before a failed write.
func (s *store) lastAcknowledged() uint64 {
	last := s.log.LastIndex()
	if from := s.unacknowledged.Load(); from > 0 {
		last = min(last, from-1)
	}
	return last
}

// toLogEntry converts a Raft entry to a log entry, and marks the local proposal that it carries, if any, as being
// stored. A proposal that may not be stored becomes a void row, an entry without records.
func (s *store) toLogEntry(l *raft.Log) log.Entry {
	e := log.Entry{Index: l.Index, Term: l.Term, Data: l.Data}
	switch {
	case l.Type == raft.LogNoop:
		e.Kind = log.KindNoop
	case l.Type == raft.LogBarrier:
		e.Kind = log.KindBarrier
	case l.Type == raft.LogConfiguration:
		e.Kind, e.Data = log.KindConfiguration, encodeMembers(raft.DecodeConfiguration(l.Data))
	case len(l.Extensions) == proposedMark:
		s.claimEntry(l, &e)
	case len(l.Extensions) == replicatedMark:
		e.Kind = log.Kind(l.Extensions[0])
	default:
		e.Kind, e.Data = log.KindVoid, nil // this package creates no such command
	}
	return e
}

func (s *store) claimEntry(l *raft.Log, e *log.Entry) {
	term, ticket := binary.BigEndian.Uint64(l.Extensions[1:]), binary.BigEndian.Uint64(l.Extensions[9:])
	q := s.proposals.claimProposal(term, ticket, l.Term)
	if q == nil {
		e.Kind, e.Data = log.KindVoid, nil
		l.Data, l.Extensions = nil, marks[log.KindVoid]
		return
	}
	e.Kind = log.Kind(l.Extensions[0])
	e.LeaderAppend = e.Kind == log.KindBatch
	q.index = l.Index
	s.claimed = append(s.claimed, q)
}

// noteStored does the bookkeeping after a successful write of logs: it records the assigned offsets in the proposals,
// drops the entries' references to the callers' bytes, and adopts any new configuration.
func (s *store) noteStored(logs []*raft.Log) {
	n := 0
	for i, l := range logs {
		e := s.entries[i]
		if l.Type == raft.LogConfiguration {
			s.membersIndex.Store(l.Index)
			s.setMembers(raft.DecodeConfiguration(l.Data))
		}
		if len(l.Extensions) != proposedMark {
			continue
		}
		q := s.claimed[n]
		n++
		l.Extensions = marks[e.Kind]
		if e.Kind == log.KindBatch {
			q.base, q.last = e.BaseOffset, e.BaseOffset+int64(q.batch().LastOffsetDelta())
			l.Data = nil
		}
	}
}

// setMembers records whether this node is the only voter, and whether it is the only member, of the configuration c.
// Neither is true while the replica is catching up.
func (s *store) setMembers(c raft.Configuration) {
	only := onlyVoter(c, s.self) && !s.catchingUp.Load()
	s.isOnlyVoter.Store(only)
	s.isOnlyMember.Store(only && len(c.Servers) == 1)
}

// finishStored reports the proposals just written to the proposer as stored. If this node is the only voter, it also
// reports everything up to the entry last as committed.
func (s *store) finishStored(last *raft.Log) {
	if !s.isOnlyVoter.Load() {
		s.proposals.finishStore(s.claimed, nil, nil)
		return
	}
	s.watermark = watermarkAt(s.log, last.Index, last.Term, s.log.EndOffset())
	s.proposals.finishStore(s.claimed, nil, &s.watermark)
}

// coversEntry reports whether the log contains the entry with this index and term, or has already deleted or compacted
// the entries up to that index. For the last entry of a snapshot, either means that the log already has everything that
// the snapshot covers.
func (s *store) coversEntry(index, term uint64) bool {
	if s.log.Boundary().Index >= index {
		return true
	}
	row, err := s.log.Row(index)
	return err == nil && row.Term == term
}

// DeleteRange implements raft.LogStore. It truncates the end of the log from the index first, and fails if that would
// remove committed entries. After a snapshot, Raft also asks to remove the start of the log; that is ignored, because
// the boundary has already moved past it.
func (s *store) DeleteRange(first, last uint64) error {
	if end := s.log.LastIndex(); last < end || first > end || last <= s.log.Boundary().Index {
		return nil
	}
	if s.failed.Load() {
		return log.ErrFailed
	}
	if err := s.checkUncommitted(first); err != nil {
		return err
	}
	before := s.log.EndOffset()
	if err := s.log.TruncateSuffix(first); err != nil {
		err = fmt.Errorf("truncate from index %d: %w", first, err)
		s.unacknowledged.CompareAndSwap(0, first)
		s.markFailed(err)
		return err
	}
	s.synced = min(s.synced, s.log.EndOffset())
	if s.onTruncated != nil {
		s.onTruncated(s.log.EndOffset(), before)
	}
	s.setMembers(raft.Configuration{})
	return nil
}

// checkUncommitted returns errDiverged and takes the replica offline if the entry at index, which its leader wants to
// replace, is committed. The log is kept, because it may be the last one with these records. The applied index is
// recorded, so that the replica also refuses after a restart.
func (s *store) checkUncommitted(index uint64) error {
	applied := s.applied.Load()
	committed := max(applied, s.commitIndex())
	if index > committed {
		return nil
	}
	err := fmt.Errorf("%w: from index %d, but index %d is committed", errDiverged, index, committed)
	s.markFailed(errors.Join(err, s.log.NoteApplied(applied)))
	return err
}

// close waits for a write in progress, and prevents further appends without Raft.
func (s *store) close() {
	s.writer.Lock()
	defer s.writer.Unlock()
	s.closed = true
}

// onlyVoter reports whether node is the only voter of c.
func onlyVoter(c raft.Configuration, node int32) bool {
	voters := votersOf(c)
	return len(voters) == 1 && voters[0] == node
}
