package cells

import (
	"context"
	"fmt"
)

// A Sharer is a library with share groups (KIP-932).
type Sharer interface {
	// Share joins a share group that starts at the first record of the topic.
	Share(ctx context.Context, group, topic string) (SharedMember, error)
}

// A SharedMember is a member of a share group.
type SharedMember interface {
	// Poll passes each record that arrives within about 100 ms to judge, which returns true to accept it or false to
	// release it. Poll returns when the broker has the acknowledgements. deliveries counts from 1.
	Poll(ctx context.Context, judge func(r Record, deliveries int32) (accept bool)) error
	Close()
}

// share tests share groups: a member releases one record in ten and accepts the others, and the released ones must be
// delivered again. It returns a summary, or fails the test.
func (s suite) share(ctx context.Context) string {
	const partitions, records = 2, 100
	topic := s.topic(ctx, "-share", partitions)
	var sent []Record
	for i := range records {
		sent = append(sent, Record{Partition: int32(i % partitions), Value: fmt.Append(nil, i)})
	}
	s.send(ctx, topic, sent)
	member, err := s.library.(Sharer).Share(ctx, topic, topic)
	must("join a share group", err)
	defer member.Close()
	deliveries, accepted := map[string]int32{}, map[string]bool{}
	for len(accepted) < records {
		err := member.Poll(ctx, func(r Record, counted int32) bool {
			value := string(r.Value)
			deliveries[value]++
			if accepted[value] || counted != deliveries[value] {
				fail("record %s came as delivery %d, want %d; accepted before: %t", value, counted, deliveries[value], accepted[value])
			}
			accepted[value] = r.Offset%10 != 0 || counted > 1
			if !accepted[value] {
				delete(accepted, value)
			}
			return accepted[value]
		})
		must("poll", err)
	}
	return fmt.Sprintf("%d records accepted, one in ten at its second delivery", records)
}
