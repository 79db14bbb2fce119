package replication

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Raft stores each entry in its main goroutine and applies it in another. If this node is the only member of a group,
// no other node votes or follows, and these goroutine switches are most of the cost of an append. So the holder of the
// append token then writes its round to the log itself, with the next indexes and the leader's term. The files are the
// same as if Raft had stored the entries.
//
// Raft does not learn of these entries, and believes that the log ends before them. So it is restarted before the
// members change, and then reads the real log end. If it ever tries to store an entry of its own over them, the store
// rejects the entry and restarts Raft.

// errRaftBehind ends a leadership whose next entry would have overwritten entries that were stored without Raft.
var errRaftBehind = fmt.Errorf("raft starts again at the end of the log: %w", kerr.NotLeaderForPartition)

// bypassesRaft reports whether appends may be written to the log directly, without Raft, because this node is the
// group's only member and no change of members is in progress.
func (g *group) bypassesRaft() bool {
	return g.store.isOnlyMember.Load() && g.partition.changingMembers.Load() == 0
}

// storeRound writes the entries of r, a set of appends proposed together, directly to the log, bypassing Raft, and
// thereby commits them. If the leadership has ended, it fails those appends.
func (g *group) storeRound(r *round) {
	entries := make([]raft.Log, len(r.entries))
	logs := make([]*raft.Log, len(entries))
	for i, q := range r.entries {
		c := command{kind: q.kind, term: r.term, ticket: r.firstTicket + uint64(i)}
		entries[i] = raft.Log{Term: r.term, Type: raft.LogCommand, Data: q.data, Extensions: c.extensions()}
		logs[i] = &entries[i]
	}
	if err := g.store.storeWithoutRaft(logs, g.state); errors.Is(err, errNotLeader) {
		g.partition.proposer.refuseRound(r)
	}
}

// storeWithoutRaft assigns the next indexes to logs, then stores and applies them without Raft. It stores nothing if
// the leadership has ended since they were checked.
//
// Errors: errNotLeader if nothing was stored and no proposal was completed. Other errors are also reported to the proposer.
func (s *store) storeWithoutRaft(logs []*raft.Log, state *stateMachine) error {
	s.writer.Lock()
	defer s.writer.Unlock()
	if s.closed || s.log.LastTerm() != logs[0].Term {
		return errNotLeader
	}
	s.raftBehind.Store(true)
	next := s.log.LastIndex() + 1
	for i, l := range logs {
		l.Index = next + uint64(i)
	}
	return s.storeEntries(logs, state)
}

// refuseRound fails with errNotLeader the remaining proposals of r, a set that was proposed together but not stored, if
// r is still the set in progress.
func (o *proposer) refuseRound(r *round) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.round == r {
		o.abortRoundLocked(r, errNotLeader)
	}
}

// applyStored applies entries that were stored without Raft, as ApplyBatch would: it advances the applied index and
// applies log start entries.
func (m *stateMachine) applyStored(logs []*raft.Log) error {
	last := logs[len(logs)-1].Index
	raise(&m.g.store.applied, last)
	started, err := m.applyLogStarts(logs, m.g.log.EndOffset())
	if err != nil {
		return err
	}
	if started {
		m.g.partition.proposer.raiseApplied(last)
	}
	m.noteApplied(m.g.partition.node.cfg.noteAppliedEvery) // last, because the next start skips the recorded entries
	return nil
}

// raiseApplied raises the proposer's applied index to index, so that log start proposals up to there can complete.
func (o *proposer) raiseApplied(index uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.applied = max(o.applied, index)
}

// catchUpRaft restarts Raft if entries were stored without it, so that it knows the whole log before the members
// change, and waits until this replica is the ready leader. Later appends go through Raft, because the caller has
// incremented changingMembers.
func (p *Partition) catchUpRaft(ctx context.Context) error {
	lead, err := p.proposer.acquireToken(ctx)
	if err != nil {
		return err
	}
	g := lead.group
	if g.store.raftBehind.Load() {
		p.restartRaft(g, errRaftBehind)
	}
	p.proposer.runRounds()
	return p.WaitReady(ctx)
}
