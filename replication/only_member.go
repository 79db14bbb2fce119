package replication

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/replication/transport"
)

// If this node is the only member of a group, no other node votes or follows, so the group runs no Raft instance. It takes
// the steps of Raft itself, and writes the same files: it saves a new term with its vote, stores a no-op, and from then on
// stores and applies each round in the goroutine of the caller that holds the append token.
//
// A group never changes between the two ways. Before a change of members, and after one that leaves this node alone, the
// partition starts a new group.

// An onlyMember holds the state of a group that has no Raft instance.
type onlyMember struct {
	slot      *slot
	term      atomic.Uint64
	logStarts []*raft.Log // the entries that raise the log start and may not be applied yet; the election takes them
}

// startAlone prepares g to run without Raft, and reports whether it can. That requires that this node is the only member, that
// no change of members keeps Raft, and that the partition was not opened with other first voters. v holds the replica's term and vote.
func (g *group) startAlone(v *slot) (bool, error) {
	p := g.partition
	if keepsFirstVoters := !p.joins && len(p.voters) > 1; keepsFirstVoters || p.keepsRaft.Load() {
		return false, nil
	}
	members, logStarts, err := readUnapplied(g.log)
	if err != nil {
		return false, fmt.Errorf("members of %v: %w", p.id, err)
	}
	if g.store.setMembers(members); !g.store.isOnlyMember.Load() {
		return false, nil
	}
	g.alone = &onlyMember{slot: v, logStarts: logStarts}
	g.alone.term.Store(p.termFrom(v.value.term))
	g.state.adoptSnapshot()
	return true, nil
}

// electAlone makes this node the leader of a new term, in the background, so that partitions that start together share a sync.
// An error takes the partition offline.
func (g *group) electAlone() {
	if !g.transport.background.begin() {
		return
	}
	go func() {
		defer g.transport.background.done()
		node, vote := g.partition.node, g.alone.slot.value
		term := g.term() + 1
		vote.term, vote.voteTerm, vote.candidate = term, term, string(transport.CandidateName(node.cfg.NodeID))
		vote.uncleanShutdown = false // no other voter has a more complete log
		if err := node.slots.save(g.alone.slot, vote); err != nil {
			g.store.markFailed(fmt.Errorf("store vote of term %d: %w", term, err))
			return
		}
		g.alone.term.Store(term)
		g.partition.proposer.becomeLeader(&leaderTerm{group: g, term: term})
		logStarts := g.alone.logStarts
		g.alone.logStarts = nil
		g.commitAlone([]*raft.Log{{Term: term, Type: raft.LogNoop}}, logStarts)
	}()
}

// storeRound stores and commits the entries of r, a set of appends proposed together.
func (g *group) storeRound(r *round) {
	entries := make([]raft.Log, len(r.entries))
	logs := make([]*raft.Log, len(entries))
	for i, q := range r.entries {
		c := command{kind: q.kind, term: r.term, ticket: r.firstTicket + uint64(i)}
		entries[i] = raft.Log{Term: r.term, Type: raft.LogCommand, Data: q.data, Extensions: c.extensions()}
		logs[i] = &entries[i]
	}
	g.commitAlone(logs, nil)
}

// commitAlone stores logs at the next indexes, which commits them. It then applies the stored entries in earlier, and logs.
// The store reports each outcome to the proposer. A stopped group stores nothing; its proposals have failed by then.
func (g *group) commitAlone(logs, earlier []*raft.Log) {
	s := g.store
	s.writer.Lock()
	defer s.writer.Unlock()
	if s.closed {
		return
	}
	next := g.log.LastIndex() + 1
	for i, l := range logs {
		l.Index = next + uint64(i)
	}
	if s.storeEntries(logs) != nil {
		return
	}
	if len(earlier) > 0 {
		logs = append(earlier, logs...)
	}
	g.state.ApplyBatch(logs)
}

// receiveAlone responds to another node's request. A former leader learns the newer term. Any other leader shows that the
// members in this log are outdated, as in a restored copy, so Raft is started to follow it, or to find that the logs diverge.
func (g *group) receiveAlone(req any) transport.Wait {
	r, isFromLeader := req.(*raft.AppendEntriesRequest)
	if !isFromLeader {
		return failedWait(errNotServing)
	}
	if term := g.term(); r.Term < term {
		return func(context.Context) (any, error) { return &raft.AppendEntriesResponse{Term: term}, nil }
	}
	g.partition.keepsRaft.Store(true)
	g.partition.restartGroup(g, errNotLeader)
	return failedWait(errBusy) // so that the leader tries again soon
}

// keepRaft sets whether the group needs Raft although this node is its only member, as it does to change its members. If the
// running group does not fit that, keepRaft replaces it, and waits until this replica leads again. The setting outlasts a caller
// that gives up, so that a slow disk cannot make each attempt start another group.
func (p *Partition) keepRaft(ctx context.Context, keep bool) error {
	p.keepsRaft.Store(keep)
	g := p.group.Load()
	if needed := keep || !g.store.isOnlyMember.Load(); needed == (g.raft != nil) {
		return nil
	}
	if _, err := p.proposer.acquireToken(ctx); err != nil { // so that the current round is not aborted
		return err
	}
	p.restartGroup(g, errNotLeader)
	p.proposer.runRounds()
	return p.WaitReady(ctx)
}

// readUnapplied returns the newest members in l, and those entries that raise the log start and are not recorded as applied.
func readUnapplied(l *log.Log) (members raft.Configuration, logStarts []*raft.Log, err error) {
	applied := l.Applied()
	newest := applied.Configuration
	for index, last := applied.Index+1, l.LastIndex(); index <= last; index++ {
		row, err := l.Row(index)
		if err == nil && row.Kind == log.KindConfiguration {
			newest, err = l.Payload(row, nil)
		} else if err == nil && row.Kind == log.KindLogStart {
			entry := &raft.Log{Index: index, Extensions: marks[row.Kind]}
			entry.Data, err = l.Payload(row, nil)
			logStarts = append(logStarts, entry)
		}
		if err != nil {
			return members, nil, err
		}
	}
	if len(newest) > 0 {
		members, err = decodeMembers(newest)
	}
	return members, logStarts, err
}
