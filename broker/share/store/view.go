package store

import (
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/replication/shard"
)

// Uninitialized is the state of a partition that was not initialized.
var Uninitialized = delivery.Snapshot{Start: -1, Complete: -1}

// A view holds all states stored in one partition of __share_group_state. The shard's view lock guards it.
type view struct {
	entries map[delivery.Key]*entry
	next    int64 // the offset after the last record

	archiving map[delivery.Key]bool // the entries with records that wait for their dead letters
	wake      func()                // called when there is such an entry; may be nil
}

// An entry is the state of one partition in one share group.
type entry struct {
	delivery.Snapshot
	epoch   int32 // counts the snapshots that were stored
	offset  int64 // offset of the newest snapshot; older records of this key are obsolete
	updates int   // number of updates since that snapshot
}

var _ shard.View = (*view)(nil)

func newView(int32) *view {
	return &view{entries: map[delivery.Key]*entry{}, archiving: map[delivery.Key]bool{}}
}

// Apply applies a committed batch of __share_group_state to the in-memory states of the share partitions. It fails on a
// record that cannot be decoded.
func (v *view) Apply(b shard.Batch) error {
	for _, r := range b.Records {
		s, err := Decode(r)
		if err != nil {
			return fmt.Errorf("record at offset %d: %w", r.Offset, err)
		}
		v.install(s, r.Offset)
	}
	v.next = b.NextOffset
	return nil
}

func (v *view) install(s Stored, offset int64) {
	e := v.entries[s.Key]
	switch {
	case s.Snapshot != nil:
		v.entries[s.Key] = &entry{Snapshot: *s.Snapshot, epoch: s.SnapshotEpoch, offset: offset}
	case s.Update == nil:
		delete(v.entries, s.Key)
	case e == nil: // its snapshot was pruned, and its tombstone follows
	default:
		apply(&e.Snapshot, s.Update)
		e.updates++
	}
	v.noteArchiving(&s)
}

// copied returns a deep copy of the state.
func (e *entry) copied() delivery.Snapshot {
	s := e.Snapshot
	s.Batches = slices.Clone(s.Batches)
	return s
}

// summary returns the state of a share partition without its batches, or Uninitialized if there is none. As in Kafka,
// the start offset is reported only after the group has used it.
func (v *view) summary(key delivery.Key) delivery.Snapshot {
	e := v.entries[key]
	if e == nil {
		return Uninitialized
	}
	s := e.Snapshot
	s.Batches = nil
	if s.IsUnused() {
		s.Start = Uninitialized.Start
	}
	return s
}
