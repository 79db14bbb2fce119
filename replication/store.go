package replication

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/iomutex"
)

// A command is one entry that the leader proposes, with the term and the ticket under
// which it was checked. Raft may store a command in a later term, after an earlier command
// was dropped. The store recognises that by the term and the ticket, and writes a void row
// instead.
type command struct {
	kind   log.Kind
	term   uint64
	ticket uint64
	data   []byte
}

const (
	replicatedMark = 1  // bytes of Extensions: the kind
	proposedMark   = 17 // bytes of Extensions: kind, term, ticket
)

// marks are the Extensions of a stored command, one for each kind. Followers get them in
// place of the term and ticket.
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

// A proposalTracker decides which proposals may be stored, and learns what became of them.
// It is the proposer; tests put a faulty one in between.
type proposalTracker interface {
	// claimProposal returns the proposal of a command that may be stored, else nil.
	claimProposal(term, ticket, storeTerm uint64) *proposal
	// finishStore reports what became of the claimed proposals. With a mark they are
	// committed.
	finishStore(claimed []*proposal, err error, mark *watermark)
	// lendBatches fills in the batches of entries that are still in memory.
	lendBatches(entries []*raft.Log, c *sendBuffer)
}

// store is Raft's LogStore over the partition's log. It returns entries without their
// record bytes; the transport adds them when it sends.
//
// Raft's main goroutine writes, or an append without Raft (only_member.go); Raft's other
// goroutines read. After the first disk error the
// store refuses every write. Raft then gets answers that let its goroutines end instead of
// panicking, and nothing they say leaves the node.
type store struct {
	log         *log.Log
	proposals   proposalTracker
	syncAlways  bool // fsync=always
	config      *atomic.Pointer[log.Config]
	self        int32
	onFailure   func(error)
	commitIndex func() uint64 // Raft's; set before any request arrives
	failed      atomic.Bool
	onStored    func()                  // called after entries were stored; may be nil
	onTruncated func(end, before int64) // called after the log was truncated; may be nil

	isOnlyVoter  atomic.Bool   // this node is the only voter
	isOnlyMember atomic.Bool   // there are no observers either: see only_member.go
	catchingUp   atomic.Bool   // the members in the log may be those of long ago: see forgetful.go
	applied      atomic.Uint64 // last index applied; only entries above it may be truncated

	membersIndex atomic.Uint64 // of the newest change of members that was stored since Raft started

	raftBehind atomic.Bool // entries were stored that Raft does not know of

	writer   iomutex.Mutex // held while Raft's main goroutine or an append without Raft writes
	closed   bool          // nothing is written any more; only the writer looks at it
	onBehind func()        // called when Raft does not know the end of the log
	synced   int64         // log end offset at the last sync for flush.messages

	// unacknowledged is the first index of a write, truncation or installation that
	// failed; 0 is none. The log may still show entries from there on, but this replica
	// never acknowledged them, or their leader has replaced them.
	unacknowledged atomic.Uint64

	// Of the call under way, kept so that it allocates nothing.
	entries   []log.Entry
	claimed   []*proposal
	watermark watermark
}

// IsMonotonic tells raft that indexes here have no holes.
func (s *store) IsMonotonic() bool { return true }

// FirstIndex is 0, so Raft removes nothing: the log deletes its own segments. With another
// answer Raft would also read the oldest entry of each group that it leads every ten
// seconds, for a metric.
func (s *store) FirstIndex() (uint64, error) { return 0, nil }

// LastIndex counts the boundary: a log whose rows are all compacted away ends there.
func (s *store) LastIndex() (uint64, error) { return s.log.LastIndex(), nil }

// GetLog fills in index, term and type, and the small payload of configurations and log
// starts. The boundary itself answers as a no-op that is never sent. An entry may be
// deleted while it is read, because the log start rose or the log was truncated; then it
// is not found.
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
	if index < s.log.Boundary().Index && s.raftBehind.Load() {
		// Appends without Raft have moved the boundary while Raft still applies older entries, and it panics if one is
		// missing. There is no follower that could be sent this no-op.
		*out = raft.Log{Index: index, Type: raft.LogNoop}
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

// failRead takes the replica offline and gives Raft a no-op, because Raft panics on an
// error here.
func (s *store) failRead(index uint64, err error, out *raft.Log) error {
	s.markFailed(fmt.Errorf("read index %d: %w", index, err))
	*out = raft.Log{Index: index, Type: raft.LogNoop}
	return nil
}

// markFailed stops all writes after the first disk error.
func (s *store) markFailed(err error) {
	if !s.failed.Swap(true) {
		s.onFailure(err)
	}
}

// StoreLog stores one entry.
func (s *store) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs writes the entries of Raft, all or none, and reports to the proposer what
// became of its proposals.
func (s *store) StoreLogs(logs []*raft.Log) error {
	s.writer.Lock()
	defer s.writer.Unlock()
	if logs[0].Index <= s.log.LastIndex() {
		s.onBehind()
		return errRaftBehind
	}
	return s.storeEntries(logs, nil)
}

// storeEntries is called by the writer. If Raft does not know of the entries, state applies
// them.
func (s *store) storeEntries(logs []*raft.Log, state *stateMachine) error {
	s.entries, s.claimed = s.entries[:0], s.claimed[:0]
	defer func() { // so that an idle log does not keep the memory of requests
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
	if state != nil {
		if err := state.applyStored(logs); err != nil {
			s.markFailed(err)
		}
	}
	s.finishStored(logs[len(logs)-1])
	return nil
}

// write appends the collected entries.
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

// lastAcknowledged is the last index that this replica may have acknowledged.
func (s *store) lastAcknowledged() uint64 {
	last := s.log.LastIndex()
	if from := s.unacknowledged.Load(); from > 0 {
		last = min(last, from-1)
	}
	return last
}

// toLogEntry translates an entry of Raft. A proposal that may not be stored becomes a void
// row.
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
		e.Kind, e.Data = log.KindVoid, nil // no command of ours looks like this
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

// noteStored runs after a successful write. It takes the callers' bytes out of the entries
// and notes the members.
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

// setMembers notes whether this node is alone.
func (s *store) setMembers(c raft.Configuration) {
	only := onlyVoter(c, s.self) && !s.catchingUp.Load()
	s.isOnlyVoter.Store(only)
	s.isOnlyMember.Store(only && len(c.Servers) == 1)
}

// finishStored reports the stored proposals. If this node is the only voter, everything up
// to the last entry is committed.
func (s *store) finishStored(last *raft.Log) {
	if !s.isOnlyVoter.Load() {
		s.proposals.finishStore(s.claimed, nil, nil)
		return
	}
	s.watermark = watermarkAt(s.log, last.Index, last.Term, s.log.EndOffset())
	s.proposals.finishStore(s.claimed, nil, &s.watermark)
}

// coversEntry says whether the log holds an entry, or starts behind it. Either way
// everything up to it is committed and here.
func (s *store) coversEntry(index, term uint64) bool {
	if s.log.Boundary().Index >= index {
		return true
	}
	row, err := s.log.Row(index)
	return err == nil && row.Term == term
}

// DeleteRange truncates the end of the log, never below what is committed. After a snapshot
// Raft also asks to remove the start of the log; that is ignored, because the boundary has
// moved behind it already.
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
	if s.onTruncated != nil {
		s.onTruncated(s.log.EndOffset(), before)
	}
	s.setMembers(raft.Configuration{})
	return nil
}

// checkUncommitted takes the replica offline if the entry that its leader wants to replace is
// committed. This log may be the last one with the records, so it is kept. The applied index
// is noted, so that the replica also refuses after a restart.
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

// close waits for an append under way, and lets no other begin.
func (s *store) close() {
	s.writer.Lock()
	defer s.writer.Unlock()
	s.closed = true
}

// onlyVoter says whether node is the only voter of c.
func onlyVoter(c raft.Configuration, node int32) bool {
	voters := votersOf(c)
	return len(voters) == 1 && voters[0] == node
}
