package replication

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Raft stores each entry in its main goroutine and applies it in another. If this node is
// the only member of a group, nobody else votes or follows, and these switches are most of
// what an append costs. So the holder of the turn then writes its round into the log
// itself, with the next indexes and the leader's term. The files are as if Raft had stored
// the entries.
//
// Raft does not learn of these entries: it believes that the log ends before them. So it
// is started again before the members change, and then reads where the log ends. If it
// ever stores an entry of its own over them, the store refuses the entry and starts Raft
// again.

// errRaftBehind ends a leadership whose next entry would have been stored over others.
var errRaftBehind = fmt.Errorf("raft starts again at the end of the log: %w", kerr.NotLeaderForPartition)

// bypassesRaft says whether the holder of the turn may write its round itself.
func (g *group) bypassesRaft() bool {
	return g.store.isOnlyMember.Load() && g.partition.changingMembers.Load() == 0
}

// storeRound writes a round into the log. All of it is committed with that.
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

// storeWithoutRaft gives entries the next indexes and stores them. The leadership may have
// ended since they were checked; then it stores nothing.
//
// Errors: errNotLeader when nothing was stored or answered. The proposer is told of others.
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

// refuseRound answers what is left of a round that was not stored.
func (o *proposer) refuseRound(r *round) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.round == r {
		o.abortRoundLocked(r, errNotLeader)
	}
}

// applyStored does for entries that Raft does not know of what its state machine does.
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
	m.noteApplied(m.g.partition.node.cfg.noteAppliedEvery) // last: the next start skips what is noted
	return nil
}

// raiseApplied has those answered that wait for a log start.
func (o *proposer) raiseApplied(index uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.applied = max(o.applied, index)
}

// catchUpRaft has Raft know the whole log before the members change. Appends go through
// Raft from then on, because the caller has raised changingMembers.
func (p *Partition) catchUpRaft(ctx context.Context) error {
	lead, err := p.proposer.takeTurn(ctx)
	if err != nil {
		return err
	}
	g := lead.group
	if g.store.raftBehind.Load() {
		p.restartRaft(g, errRaftBehind)
	}
	p.proposer.runTurn()
	return p.WaitReady(ctx)
}
