package broker

import "github.com/oncelog/oncelog/replication"

// A diskAge distinguishes the partitions that this broker may have had on an earlier disk from those that are newer
// than its disk (decision 0209). With the zero value, every partition may be older.
type diskAge struct {
	older    map[replication.PartitionID]uint64 // the older partitions, each with a bound of the terms that it had used
	complete bool                               // no other partition is older
	upgraded bool                               // see replication.DiskOrigin
}

// mayHaveLost reports whether the partition may be older than the disk.
func (d diskAge) mayHaveLost(id replication.PartitionID) bool {
	_, older := d.older[id]
	return older || !d.complete
}

// lostTerm returns a bound of the partition's terms that were lost with an earlier disk, or 0. An upgrade is not a loss.
func (d diskAge) lostTerm(id replication.PartitionID) uint64 {
	if d.upgraded {
		return 0
	}
	return d.older[id]
}

// readDiskAge determines which partitions are older than the disk. If the disk has just caught up with the metadata for
// the first time, it stores that offset. It must run before this broker opens partitions or registers.
func (b *core) readDiskAge() diskAge {
	origin, now := b.node.DiskOrigin(), max(b.image().Offset, 0)
	known := origin.Offset >= 0 && origin.Offset <= now
	if !known {
		origin.Offset = now
	}
	if !known && b.caughtUp {
		b.life.tasks.Go(func() { // a crash before this write only makes the next start store a later offset, which is safe
			if err := b.node.SaveDiskOrigin(origin); err != nil {
				b.logger.Warn("could not store the age of the data directory; the next start tries again", "error", err)
			}
		})
	}
	if origin.Upgraded && !b.plan.Joins {
		return diskAge{} // without other replicas and lost terms, the age has no effect
	}
	older, err := b.metadata.TermBounds(origin.Offset)
	if err != nil {
		b.logger.Error("could not determine which partitions are older than the data directory; assuming that all are", "error", err)
		return diskAge{}
	}
	return diskAge{older: older, complete: known || b.caughtUp, upgraded: origin.Upgraded}
}
