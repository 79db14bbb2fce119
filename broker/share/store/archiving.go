package store

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/internal/sleep"
)

// The leader of a partition reads its state when a member fetches. Dead letters must also be written if no member comes after a
// failover, so the coordinator calls Config.Resume for each state that has records in the state Archiving.

// resumeInterval is the time between two calls of Config.Resume.
const resumeInterval = 2 * time.Second

func isArchiving(b delivery.Batch) bool { return b.State == delivery.Archiving }

// noteArchiving updates v.archiving, the set of keys with records that wait for dead letters, after s was applied to v.
// If s.Key is in the set, it may call v.wake.
func (v *view) noteArchiving(s *Stored) {
	if s.Update != nil && !v.archiving[s.Key] && !slices.ContainsFunc(s.Update.Batches, isArchiving) {
		return
	}
	if e := v.entries[s.Key]; e == nil || !slices.ContainsFunc(e.Batches, isArchiving) {
		delete(v.archiving, s.Key)
		return
	}
	v.archiving[s.Key] = true
	if v.wake != nil {
		v.wake()
	}
}

// newView returns an empty in-memory state of a __share_group_state partition for the given leader epoch. It wakes
// resumeArchiving when records wait for their dead letters.
func (c *Coordinator) newView(epoch int32) *view {
	v := newView(epoch)
	v.wake = c.wakeResume
	return v
}

// wakeResume signals resumeArchiving to check for records that wait for their dead letters. It does not block.
func (c *Coordinator) wakeResume() {
	select {
	case c.resume <- struct{}{}:
	default:
	}
}

// resumeArchiving calls Config.Resume regularly while records wait for their dead letters, until Close.
func (c *Coordinator) resumeArchiving() {
	for {
		select {
		case <-c.resume:
		case <-c.ctx.Done():
			return
		}
		if !sleep.For(c.ctx, resumeInterval) {
			return
		}
		keys, complete := c.archivingKeys()
		if len(keys) > 0 {
			c.cfg.Resume(c.ctx, keys)
		}
		if len(keys) > 0 || !complete {
			c.wakeResume()
		}
	}
}

// archivingKeys returns the keys of the states with records that are waiting for dead letters. complete is false if a
// partition that this node leads could not be read.
func (c *Coordinator) archivingKeys() (keys []delivery.Key, complete bool) {
	c.mu.RLock()
	all := maps.Clone(c.partitions)
	c.mu.RUnlock()
	complete = true
	for _, p := range all {
		err := p.shard.View(c.ctx, func(v *view) { keys = slices.AppendSeq(keys, maps.Keys(v.archiving)) })
		complete = complete && (err == nil || errors.Is(err, kerr.NotCoordinator))
	}
	return keys, complete
}

// droppedBy returns the records in e that wait for their dead letters, if a request of the given kind deletes or
// replaces the state. Otherwise it returns nil.
func (e *entry) droppedBy(kind Kind) []delivery.Batch {
	if e == nil || kind != Initialize && kind != Reset && kind != Delete {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(e.Batches), func(b delivery.Batch) bool { return !isArchiving(b) })
}
