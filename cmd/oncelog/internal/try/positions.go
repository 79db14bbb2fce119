package try

import (
	"cmp"
	"maps"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// consumed reports whether, for each partition in ends, some instance fetches from the given offset or beyond, or has
// drained it with a share group. While a partition moves between instances, the requests of both keep the run going.
func (t *traffic) consumed(ends map[story.TopicPartition]int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for at, end := range ends {
		furthest := int64(-1) // no instance reads it
		for _, one := range t.instances {
			if from, known := one.positions[at]; known {
				furthest = max(furthest, from)
			}
			if one.readsShared(at) {
				furthest = end
			}
		}
		if furthest < end {
			return false
		}
	}
	return true
}

// polls reports whether the program has started to fetch from all partitions of its input.
func (t *traffic) polls(s *config.Settings) bool {
	beginnings := map[story.TopicPartition]int64{}
	for _, topic := range s.Inputs {
		for p := range cmp.Or(s.Topics[topic], s.Partitions) {
			beginnings[story.At(topic, p)] = 0
		}
	}
	return t.consumed(beginnings)
}

// startedAtEnd reports whether the program requested the end offset of a topic and received no records.
func (t *traffic) startedAtEnd() bool {
	return t.any((*story.Line).AsksForEnd) && !t.any((*story.Line).HasRecords)
}

// lagsOnOwnRecords reports whether a program reads a topic that it writes, such as a retry topic, and has not read or not
// committed all of it. Its work on such a record may wait for a timer.
func (t *traffic) lagsOnOwnRecords() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for at, end := range t.produced {
		read, member := int64(-1), false
		for _, one := range t.instances {
			if from, reads := one.positions[at]; reads {
				read = max(read, from)
				member = member || len(one.members) > 0
			}
		}
		if read >= 0 && !story.IsState(at.Topic) && (read < end || member && t.offsets.furthest(at) < end) {
			return true
		}
	}
	return false
}

// committed reports whether the program was told that its groups have committed each partition in ends up to that offset.
func (t *traffic) committed(ends map[story.TopicPartition]int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for at, end := range ends {
		if t.offsets.furthest(at) < end || t.someGroupLagsLocked(at, end) {
			return false
		}
	}
	return len(ends) > 0
}

// someGroupLagsLocked reports whether a running instance reads a partition in a group that has not committed it up to end.
func (t *traffic) someGroupLagsLocked(at story.TopicPartition, end int64) bool {
	for _, one := range t.instances {
		for _, m := range one.members {
			if one.reads[groupTopic{m.group, at.Topic}] && t.offsets.committed[groupPartition{m.group, at}] < end {
				return true
			}
		}
	}
	return false
}

// inTransaction reports whether the program has written records or offsets in a transaction that has not ended.
func (t *traffic) inTransaction() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(slices.Collect(maps.Values(t.offsets.open)), func(in *openTransaction) bool { return in.changes })
}

// joining reports whether an instance waits for the response to a JoinGroup.
func (t *traffic) joining() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, one := range t.instances {
		for _, l := range one.pending {
			if l.Joins {
				return true
			}
		}
	}
	return false
}

// readsOnlyFirst reports whether the program fetches from partition 0 of its topics, and from no other, outside a group.
func (t *traffic) readsOnlyFirst() (only bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, one := range t.instances {
		for at := range one.positions {
			if only = true; at.Partition > 0 || len(one.members) > 0 {
				return false
			}
		}
	}
	return only
}
