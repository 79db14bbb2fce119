package replication

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/hashicorp/raft"
)

// A replica that has moved to another node leaves its slot behind, with its term. A leader that was cut off before the
// move still counts this node as a voter. If the partition came back, a replica without a term would accept that
// leader's entries, and the leader would acknowledge records that the group does not have.

// RemoveReplica closes the local replica of a partition that continues on other nodes, and deletes its files but keeps
// its term. The partition may be opened again with Spec.Joins.
func (n *Node) RemoveReplica(ctx context.Context, id PartitionID) error {
	p := n.removePartition(id)
	if p == nil {
		return nil
	}
	// Pending appends are rejected immediately. They belong to a deposed leader, and would wait for a majority that is gone.
	over, cancel := context.WithCancel(ctx)
	cancel()
	if err := p.close(over, true); err != nil {
		return fmt.Errorf("remove the replica of %v: %w", id, err)
	}
	if !n.slots.has(id) {
		return nil // it was never used
	}
	v := n.slots.allocate(id)
	if v.value.term == 0 {
		return n.slots.freeSlot(id)
	}
	kept := v.value
	kept.uncleanShutdown = true // its next log will lack entries that this one has acknowledged
	return n.slots.save(v, kept)
}

// isDeposedOnlyVoter reports whether this node is the only voter and has stepped down because an observer responded
// with a newer term, left over from a campaign before its removal. No other node can lead then.
func (g *group) isDeposedOnlyVoter() bool {
	return g.raft != nil && g.store.isOnlyVoter.Load() && g.raft.State() == raft.Follower && g.transport.newestTerm.Load() > g.term()
}

// ForgetTerms frees the slots (saved term and vote) that RemoveReplica left behind, for the topics for which deleted
// returns true. It skips partitions whose directory still exists.
func (n *Node) ForgetTerms(deleted func(topicID [16]byte) bool) (err error) {
	for _, id := range slices.DeleteFunc(n.slots.groups(), func(id PartitionID) bool { return !deleted(id.TopicID) }) {
		if _, gone := n.cfg.FS.Stat(n.partitionDir(id)); errors.Is(gone, fs.ErrNotExist) { // a log cannot be opened without its term
			err = errors.Join(err, n.slots.freeSlot(id))
		}
	}
	return err
}
