package replication

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/hashicorp/raft"
)

// A replica that has moved to another node leaves its slot behind, with its term. A leader that was cut off before the move still
// counts this node as a voter. If the partition comes back, a replica without a term would accept that leader's entries, and the
// leader would acknowledge records that the group does not have.

// RemoveReplica closes the replica of a partition that lives on elsewhere, and removes its files. It may be opened again, with
// Spec.Joins.
func (n *Node) RemoveReplica(ctx context.Context, id PartitionID) error {
	p := n.removePartition(id)
	if p == nil {
		return nil
	}
	// Appends under way are refused at once. They are those of a deposed leader, and would wait for a majority that is gone.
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
	kept.uncleanShutdown = true // its next log lacks what this one has acknowledged
	return n.slots.save(v, kept)
}

// isDeposedOnlyVoter says that the only voter has stepped down because an observer answered with a newer term, which is left of a
// campaign before its removal. Nobody else can lead.
func (g *group) isDeposedOnlyVoter() bool {
	return g.store.isOnlyVoter.Load() && g.raft.State() == raft.Follower && g.transport.newestTerm.Load() > g.raft.CurrentTerm()
}

// ForgetTerms frees the slots that RemoveReplica has left behind for topics that are deleted now.
func (n *Node) ForgetTerms(deleted func(topicID [16]byte) bool) (err error) {
	for _, id := range slices.DeleteFunc(n.slots.groups(), func(id PartitionID) bool { return !deleted(id.TopicID) }) {
		if _, gone := n.cfg.FS.Stat(n.partitionDir(id)); errors.Is(gone, fs.ErrNotExist) { // a log cannot be opened without its term
			err = errors.Join(err, n.slots.freeSlot(id))
		}
	}
	return err
}
