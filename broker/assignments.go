package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
)

// noteAssignment records the partitions that a member gets, for the fetch history and for resets. It calls decode only if
// one of them needs the partitions.
func (b *core) noteAssignment(ctx context.Context, group, member string, arrived fetching.Stamp, decode func() []fetching.Partition) {
	g, hasHistory := b.groupRecorder(ctx, group, member)
	if !hasHistory && !b.ResetAllowed() {
		return
	}
	partitions := decode()
	b.fetches.fetchers.NoteAssignment(group, member, partitions, arrived)
	if hasHistory {
		for _, p := range partitions {
			g.note(fetching.Assigned, p.Topic, [16]byte{}, p.Index, -1)
		}
	}
}

// classicPartitions returns the partitions in the assignment of a classic group.
func classicPartitions(encoded []byte) (partitions []fetching.Partition) {
	var assignment kmsg.ConsumerMemberAssignment
	if assignment.ReadFrom(encoded) != nil {
		return nil // a group of another protocol, such as Kafka Connect's
	}
	for _, t := range assignment.Topics {
		for _, index := range t.Partitions {
			partitions = append(partitions, fetching.Partition{Topic: t.Topic, Index: index})
		}
	}
	return partitions
}

// consumerPartitions returns the partitions in the assignment of a KIP-848 group, without those of deleted topics.
func (b *core) consumerPartitions(assignment *kmsg.ConsumerGroupHeartbeatResponseAssignment) (partitions []fetching.Partition) {
	for _, t := range assignment.Topics {
		if topic, exists := b.image().TopicByID(t.TopicID); exists {
			for _, index := range t.Partitions {
				partitions = append(partitions, fetching.Partition{Topic: topic.Name, Index: index})
			}
		}
	}
	return partitions
}
