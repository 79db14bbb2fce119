package store

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A partition of __share_group_state is not compacted: the newest update of a key is meaningless without the earlier
// ones. Instead, the records before the oldest snapshot that is still needed are deleted.

// spareRecords is the number of obsolete records that may stay in a partition, however few records are live.
const spareRecords = 1000

// pruneRegularly deletes the obsolete records of all local __share_group_state partitions every PruneInterval, until Close.
func (c *Coordinator) pruneRegularly() {
	ticker := time.NewTicker(c.cfg.PruneInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-c.ctx.Done():
			return
		}
		c.mu.RLock()
		all := maps.Clone(c.partitions)
		c.mu.RUnlock()
		for _, number := range slices.Sorted(maps.Keys(all)) {
			err := c.prune(c.ctx, all[number])
			if err != nil && c.ctx.Err() == nil && !errors.Is(err, kerr.NotCoordinator) {
				c.cfg.Logger.Info("could not delete old records of __share_group_state, trying again later", "partition", number, "error", err)
			}
		}
	}
}

// prune deletes the states of deleted topics, rewrites very old snapshots, and then deletes the records before the oldest snapshot.
func (c *Coordinator) prune(ctx context.Context, p *partition) error {
	var changes []Request
	if err := p.shard.View(ctx, func(v *view) { changes = v.outdated(c.cfg.Deleted) }); err != nil {
		return err
	}
	for _, r := range changes {
		if _, err := p.update(ctx, r.Key.String(), r); err != nil {
			return err
		}
	}
	var first int64
	if err := p.shard.View(ctx, func(v *view) { first = v.firstNeeded() }); err != nil {
		return err
	}
	_, err := p.deleteRecords(ctx, first)
	return err
}

// outdated returns a Delete request for each state of a deleted topic, and a rewrite request for each state whose
// snapshot is so old that it retains more records than all states together need. The oldest snapshot comes first.
func (v *view) outdated(deleted func(topicID [16]byte) bool) (changes []Request) {
	keep := int64(spareRecords)
	for _, e := range v.entries {
		keep += 2 * int64(1+e.updates)
	}
	for key, e := range v.entries {
		switch {
		case deleted(key.Topic):
			changes = append(changes, Request{Kind: Delete, Key: key, Created: e.Created})
		case v.next-e.offset > keep:
			changes = append(changes, Request{Kind: rewrite, Key: key})
		}
	}
	slices.SortFunc(changes, func(a, b Request) int { return cmp.Compare(v.entries[a.Key].offset, v.entries[b.Key].offset) })
	return changes
}

// firstNeeded returns the offset of the first record of __share_group_state that a new coordinator must read: the
// oldest current snapshot, or the end of the log if there is none.
func (v *view) firstNeeded() int64 {
	first := v.next
	for _, e := range v.entries {
		first = min(first, e.offset)
	}
	return first
}
