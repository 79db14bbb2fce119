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
func reordered[Q, R any](handle func(context.Context, Q, R) error, change func(R)) func(context.Context, Q, R) error {
	return func(ctx context.Context, req Q, resp R) error {
		err := handle(ctx, req, resp)
		change(resp)
		return err
	}
}

// reorderMetadata keeps the order of the partitions, as Kafka does.
func reorderMetadata(resp *kmsg.MetadataResponse) {
	reorder(resp.Topics, func(t kmsg.MetadataResponseTopic) string { return protocol.ValueOr(t.Topic, "") })
}

func reorderListOffsets(resp *kmsg.ListOffsetsResponse) {
	reorder(resp.Topics, func(t kmsg.ListOffsetsResponseTopic) string { return t.Topic })
	for _, t := range resp.Topics {
		reorder(t.Partitions, func(p kmsg.ListOffsetsResponseTopicPartition) int32 { return p.Partition })
	}
}

func reorderOffsetFetch(resp *kmsg.OffsetFetchResponse) {
	reorder(resp.Topics, func(t kmsg.OffsetFetchResponseTopic) string { return t.Topic }) // before v8
	for _, t := range resp.Topics {
		reorder(t.Partitions, func(p kmsg.OffsetFetchResponseTopicPartition) int32 { return p.Partition })
	}
	for _, g := range resp.Groups {
		reorder(g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) string { return t.Topic })
		for _, t := range g.Topics {
			reorder(t.Partitions, func(p kmsg.OffsetFetchResponseGroupTopicPartition) int32 { return p.Partition })
		}
	}
}

func reorderDescribeGroups(resp *kmsg.DescribeGroupsResponse) {
	reorder(resp.Groups, func(g kmsg.DescribeGroupsResponseGroup) string { return g.Group })
}

func reorderDeleteTopics(resp *kmsg.DeleteTopicsResponse) {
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
	reorder(topics, func(t topicResults) string { return t.topic.Topic })
	r.all = r.all[:0]
	for i, t := range topics {
		req.Topics[i], r.all = t.topic, append(r.all, t.results...)
	}
	return r, err
}
