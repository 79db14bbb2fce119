package replication

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// A Recovery describes an unclean recovery (Kafka's unclean leader election): the majority of a group was lost
// permanently, and the log of one surviving replica continues alone in a new generation, regardless of what the others
// had committed. The metadata group decides it. Raft's own RecoverCluster is not used, because it would remove the log.
//
// The survivor continues in a term far above all known ones, so no leader epoch is used twice. Requests carry the
// generation, so the abandoned replicas can no longer elect a leader once they know of it. They remove their logs, and
// the survivor sends them its own.
type Recovery struct {
	Generation uint32 // number of recoveries so far
	Survivor   int32  // the node whose log continues; -1 once it has taken over and all may follow it
	Term       uint64 // the term in which it continues
}

// discardsLogOf reports whether node must delete its log because there was an unclean recovery and it is not the
// designated survivor.
func (r Recovery) discardsLogOf(node int32) bool { return r.Generation > 0 && r.Survivor != node }

// ErrSurvivor is returned when the log from which an unclean recovery was to continue is missing.
var ErrSurvivor = errors.New("the log that was to go on alone is gone")

// enterGeneration applies the unclean recovery in the partition's Spec if v, the replica's saved Raft state, predates
// it: the chosen survivor becomes the only voter, any other replica deletes its log, and the new generation (count of
// recoveries) is saved. It can safely be repeated after a crash.
func (p *Partition) enterGeneration(v *slot) error {
	if p.recovery.Generation <= v.value.generation {
		return nil
	}
	next := hardState{term: max(v.value.term, 1), voteTerm: v.value.voteTerm, candidate: v.value.candidate, generation: p.recovery.Generation}
	var err error
	if p.recovery.discardsLogOf(p.node.cfg.NodeID) {
		err = p.discardLog(v)
	} else {
		next = hardState{term: max(p.recovery.Term, v.value.term), generation: p.recovery.Generation}
		err = p.becomeOnlyVoter(v)
	}
	if err != nil {
		return fmt.Errorf("generation %d of %v: %w", p.recovery.Generation, p.id, err)
	}
	return p.node.slots.save(v, next)
}

// becomeOnlyVoter appends and syncs a configuration that makes this node the group's only voter, in the term of the
// unclean recovery. If the log is empty, it returns ErrSurvivor unless Spec.Voters names this node alone.
func (p *Partition) becomeOnlyVoter(v *slot) (err error) {
	l, err := p.openLog(v)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	if l.LastIndex() == 0 && !slices.Equal(p.voters, []int32{p.node.cfg.NodeID}) {
		return ErrSurvivor
	}
	p.logger.Warn("unclean recovery: this replica's log goes on alone; what it lacks of what others had committed is lost",
		"generation", p.recovery.Generation, "log_end", l.EndOffset(), "leader_epoch_before", l.LastTerm(), "leader_epoch", p.recovery.Term)
	if l.LastTerm() >= p.recovery.Term {
		return nil // done before a crash
	}
	if err = appendVoters(l, p.recovery.Term, []int32{p.node.cfg.NodeID}); err != nil {
		return err
	}
	return l.Sync()
}

// discardLog deletes the log of a replica that an unclean recovery has abandoned.
func (p *Partition) discardLog(v *slot) error {
	l, err := p.openLog(v)
	if err != nil {
		return err
	}
	if l.LastIndex() > 0 {
		p.logger.Warn("unclean recovery: another replica's log went on; this one is removed and brought anew",
			"generation", p.recovery.Generation, "survivor", p.recovery.Survivor, "log_end", l.EndOffset(), "leader_epoch", l.LastTerm())
	}
	return l.Remove()
}

// Generation returns the number of unclean recoveries of the partition that this replica knows of.
func (p *Partition) Generation() uint32 { return p.recovery.Generation }

// A ReplicaLogInfo describes a replica's log for choosing the survivor of an unclean recovery, like Kafka's
// GetReplicaLogInfo (KIP-966).
type ReplicaLogInfo struct {
	Generation uint32 `json:"generation"`
	Term       uint64 `json:"term"`      // newest term that it knows
	LastTerm   uint64 `json:"lastTerm"`  // of its last entry
	LastIndex  uint64 `json:"lastIndex"` // 0 if it has no log
	Led        bool   `json:"led"`       // it leads, or is in contact with the leader
	Offline    bool   `json:"offline"`   // its disk failed, or it is not open
	// HighWatermark is the offset up to which records are committed, as this replica knows it.
	HighWatermark int64 `json:"highWatermark"`
}

// Compare returns -1, 0 or +1 if the log of s is less, equally or more up to date than other's. It compares the
// generation (count of unclean recoveries) and then, as Raft does, the last term and the last index.
func (s ReplicaLogInfo) Compare(other ReplicaLogInfo) int {
	return cmp.Or(cmp.Compare(s.Generation, other.Generation), cmp.Compare(s.LastTerm, other.LastTerm),
		cmp.Compare(s.LastIndex, other.LastIndex))
}

// LogInfo returns the position and state of this replica's log, for choosing the survivor of an unclean recovery. A
// leader that has lost its majority does not count as leading.
func (p *Partition) LogInfo() ReplicaLogInfo {
	g, l := p.group.Load(), p.Leadership()
	if g == nil {
		return ReplicaLogInfo{Term: uint64(l.Epoch), Led: l.Ready}
	}
	s := ReplicaLogInfo{
		Generation: p.recovery.Generation, Term: g.term(), LastTerm: g.log.LastTerm(), LastIndex: g.log.LastIndex(),
		Offline: g.store.failed.Load() || g.stopped.Load(), HighWatermark: p.HighWatermark(),
	}
	if l.Leader == p.node.cfg.NodeID {
		s.Led = l.Ready && !p.Fenced()
	} else {
		s.Led = l.Leader >= 0 && p.node.Hears(l.Leader) && !g.transport.awaitsLeader()
	}
	return s
}
