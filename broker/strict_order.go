package broker

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
)

// reorder gives a list of several elements another order, which depends only on the list and not on chance. With more
// than two elements, the result is not sorted by key either.
//
// It uses positions, not a hash of the names, so a test with random names gets the same order in
// each run.
func reorder[T any, K cmp.Ordered](list []T, key func(T) K) {
	slices.Reverse(list)
	if len(list) < 3 {
		return
	}
	middle := len(list) / 2
	list[0], list[middle] = list[middle], list[0]
	if slices.IsSortedFunc(list, func(a, b T) int { return cmp.Compare(key(a), key(b)) }) {
		list[0], list[len(list)-1] = list[len(list)-1], list[0]
	}
}

// reordered returns a handler that calls handle, and then applies change to the response.
func reordered[Q, R any](m *strictMode, handle func(context.Context, Q, R) error, change func(Q, R)) func(context.Context, Q, R) error {
	return func(ctx context.Context, req Q, resp R) error {
		err := handle(ctx, req, resp)
		if r := protocol.RequestFrom(ctx); err == nil && m.isReported(r) {
			before := listsOf(resp)
			defer func() { m.reportOrder(r, before, listsOf(resp)) }()
		}
		change(req, resp)
		return err
	}
}

// Kafka keeps the order of short lists in two places, and so does the mode.
const (
	maxOrderedMetadataTopics   = 4 // that a Metadata request names
	maxOrderedOffsetPartitions = 2 // of a topic in a list of all offsets
)

// reorderMetadata keeps the order of the partitions, as Kafka does.
func reorderMetadata(req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
	if len(req.Topics) == 0 || len(resp.Topics) > maxOrderedMetadataTopics {
		reorder(resp.Topics, func(t kmsg.MetadataResponseTopic) string { return protocol.ValueOr(t.Topic, "") })
	}
}

func reorderListOffsets(_ *kmsg.ListOffsetsRequest, resp *kmsg.ListOffsetsResponse) {
	reorder(resp.Topics, func(t kmsg.ListOffsetsResponseTopic) string { return t.Topic })
	for _, t := range resp.Topics {
		reorder(t.Partitions, func(p kmsg.ListOffsetsResponseTopicPartition) int32 { return p.Partition })
	}
}

// reorderOffsetFetch reorders the lists of all offsets of a group. If a request names the partitions, Kafka keeps their order.
func reorderOffsetFetch(req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
	if req.Version < 8 && req.Topics == nil {
		reorder(resp.Topics, func(t kmsg.OffsetFetchResponseTopic) string { return t.Topic })
		for _, t := range resp.Topics {
			if len(t.Partitions) > maxOrderedOffsetPartitions {
				reorder(t.Partitions, func(p kmsg.OffsetFetchResponseTopicPartition) int32 { return p.Partition })
			}
		}
	}
	listsAll := map[string]bool{}
	for _, g := range req.Groups {
		listsAll[g.Group] = g.Topics == nil
	}
	for _, g := range resp.Groups {
		if !listsAll[g.Group] {
			continue
		}
		reorder(g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) string { return t.Topic })
		for _, t := range g.Topics {
			if len(t.Partitions) > maxOrderedOffsetPartitions {
				reorder(t.Partitions, func(p kmsg.OffsetFetchResponseGroupTopicPartition) int32 { return p.Partition })
			}
		}
	}
}

func reorderDescribeGroups(_ *kmsg.DescribeGroupsRequest, resp *kmsg.DescribeGroupsResponse) {
	reorder(resp.Groups, func(g kmsg.DescribeGroupsResponseGroup) string { return g.Group })
}

func reorderDeleteTopics(_ *kmsg.DeleteTopicsRequest, resp *kmsg.DeleteTopicsResponse) {
	reorder(resp.Topics, func(t kmsg.DeleteTopicsResponseTopic) string { return protocol.ValueOr(t.Topic, "") })
}

// produce reorders the topics of the response, which is encoded from the topics of the request and the results of their partitions.
func (m *strictMode) produce(ctx context.Context, req *kmsg.ProduceRequest) (protocol.Reply, error) {
	reply, err := m.b.produce(ctx, req)
	r, ok := reply.(*produceReply)
	if !ok || len(req.Topics) < 2 {
		return reply, err
	}
	type topicResults struct {
		topic   kmsg.ProduceRequestTopic
		results []producePartition
	}
	var topics []topicResults
	rest := slices.Clone(r.all)
	for _, t := range req.Topics {
		topics, rest = append(topics, topicResults{t, rest[:len(t.Partitions)]}), rest[len(t.Partitions):]
	}
	name := func(t topicResults) string {
		if len(t.results) > 0 && t.results[0].topic != nil { // newer versions have only the topic's id
			return t.results[0].topic.Name
		}
		return t.topic.Topic
	}
	before := listOf(namedList{noun: "topics"}, topics, name)
	reorder(topics, func(t topicResults) string { return t.topic.Topic })
	if request := protocol.RequestFrom(ctx); req.Acks != 0 && m.isReported(request) {
		m.reportOrder(request, []namedList{before}, []namedList{listOf(namedList{noun: "topics"}, topics, name)})
	}
	r.all = r.all[:0]
	for i, t := range topics {
		req.Topics[i], r.all = t.topic, append(r.all, t.results...)
	}
	return r, err
}
