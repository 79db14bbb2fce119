package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
)

// The special timestamps of ListOffsets.
const (
	latest   = -1
	earliest = -2
)

// Isolation levels of ListOffsets and Fetch.
const (
	readUncommitted = 0
	readCommitted   = 1
)

// byTopic calls do once for each topic with its partitions, which must be adjacent in all.
func byTopic(all []*led, do func(name string, of []*led)) {
	for begin := 0; begin < len(all); {
		end := begin + 1
		for end < len(all) && all[end].topic == all[begin].topic {
			end++
		}
		do(all[begin].topic, all[begin:end])
		begin = end
	}
}

// find returns the given partition if the node leads it, and otherwise nil, so that callers ignore other partitions in a response.
func (n *node) find(topic string, partition int32) *led {
	if n.index == nil {
		n.index = make(map[TopicAndPart]*led, len(n.led))
		for _, l := range n.led {
			n.index[TopicAndPart{Topic: l.topic, Partition: l.partition}] = l
		}
	}
	return n.index[TopicAndPart{Topic: topic, Partition: partition}]
}

// queryOffsets sends ListOffsets requests, and sets the log start offset, last stable offset and high watermark of each
// partition that the node leads.
func (n *node) queryOffsets(ctx context.Context) error {
	if len(n.led) == 0 {
		return nil
	}
	for _, want := range []struct {
		timestamp int64
		isolation int8
		into      func(*Partition) *int64
	}{
		{earliest, readUncommitted, func(p *Partition) *int64 { return &p.LogStartOffset }},
		{latest, readCommitted, func(p *Partition) *int64 { return &p.LastStableOffset }},
		{latest, readUncommitted, func(p *Partition) *int64 { return &p.HighWatermark }},
	} {
		request := kmsg.NewPtrListOffsetsRequest()
		request.IsolationLevel = want.isolation
		byTopic(n.led, func(name string, of []*led) {
			topic := protocol.Append(&request.Topics)
			topic.Topic = name
			for _, l := range of {
				p := protocol.Append(&topic.Partitions)
				p.Partition, p.Timestamp = l.partition, want.timestamp
			}
		})
		response, err := request.RequestWith(ctx, n)
		if err != nil {
			return err
		}
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				if l := n.find(t.Topic, p.Partition); l != nil && p.ErrorCode == 0 {
					*want.into(l.Partition) = p.Offset
				} else if l != nil {
					l.err = kerr.ErrorForCode(p.ErrorCode)
				}
			}
		}
	}
	for _, l := range n.led {
		l.LogEndOffset = l.HighWatermark
		if l.known() {
			l.ledger.follow(l.Partition)
		}
	}
	return nil
}

// queryProducers sends DescribeProducers, and stores the active producers of each non-internal partition that the node
// leads, up to maxProducers.
func (n *node) queryProducers(ctx context.Context) error {
	request := kmsg.NewPtrDescribeProducersRequest()
	byTopic(n.led, func(name string, of []*led) {
		if of[0].internal {
			return
		}
		topic := protocol.Append(&request.Topics)
		topic.Topic = name
		for _, l := range of {
			topic.Partitions = append(topic.Partitions, l.partition)
		}
	})
	if len(request.Topics) == 0 {
		return nil
	}
	response, err := request.RequestWith(ctx, n)
	if err != nil {
		return err
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			l := n.find(t.Topic, p.Partition)
			if l == nil {
				continue
			}
			if left := len(p.ActiveProducers) - maxProducers; left > 0 {
				slices.SortFunc(p.ActiveProducers, func(a, b kmsg.DescribeProducersResponseTopicPartitionActiveProducer) int {
					return cmp.Compare(b.LastTimestamp, a.LastTimestamp)
				})
				p.ActiveProducers = byRank(p.ActiveProducers, producerRank)[:maxProducers]
				n.failed = append(n.failed, fmt.Errorf("%s-%d has %d more producers, which are not shown (limit: %d)",
					t.Topic, p.Partition, left, maxProducers))
			}
			for _, active := range p.ActiveProducers {
				l.Producers = append(l.Producers, Producer{
					ProducerID: active.ProducerID, ProducerEpoch: int16(active.ProducerEpoch), LastSequence: active.LastSequence,
					TxnFirstOffset: active.CurrentTxnStartOffset, Window: []Remembered{},
				})
			}
			slices.SortFunc(l.Producers, func(a, b Producer) int { return cmp.Compare(a.ProducerID, b.ProducerID) })
		}
	}
	return nil
}

// queryTransactions lists and describes the transactional IDs that the node coordinates, up to maxTransactions, and
// stores them in n.transactions.
func (n *node) queryTransactions(ctx context.Context) error {
	listed, err := kmsg.NewPtrListTransactionsRequest().RequestWith(ctx, n)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(listed.ErrorCode); err != nil {
		return err
	}
	if left := len(listed.TransactionStates) - maxTransactions; left > 0 {
		ranked := byRank(listed.TransactionStates, transactionRank)
		if transactionRank(ranked[maxTransactions]) != finishedOfChecker { // each conformance run leaves hundreds of these
			n.failed = append(n.failed, fmt.Errorf("%d transactional ids are not shown (limit: %d)", left, maxTransactions))
		}
		listed.TransactionStates = ranked[:maxTransactions]
	}
	request := kmsg.NewPtrDescribeTransactionsRequest()
	for _, t := range listed.TransactionStates {
		request.TransactionalIDs = append(request.TransactionalIDs, t.TransactionalID)
	}
	if len(request.TransactionalIDs) == 0 {
		return nil
	}
	response, err := request.RequestWith(ctx, n)
	if err != nil {
		return err
	}
	for _, t := range response.TransactionStates {
		if t.ErrorCode != 0 {
			continue // it expired, or moved to another coordinator, since it was listed
		}
		one := Transaction{
			ID: t.TransactionalID, Coordinator: n.id, State: t.State, ProducerID: t.ProducerID, ProducerEpoch: t.ProducerEpoch,
			TimeoutMs: t.TimeoutMillis, StartedMs: t.StartTimestamp, Partitions: []TopicAndPart{},
		}
		for _, topic := range t.Topics {
			one.Partitions = append(one.Partitions, places(topic.Topic, topic.Partitions)...)
		}
		n.transactions = append(n.transactions, one)
	}
	return nil
}

func places(topic string, partitions []int32) []TopicAndPart {
	all := make([]TopicAndPart, 0, len(partitions))
	for _, p := range partitions {
		all = append(all, TopicAndPart{Topic: topic, Partition: p})
	}
	return all
}
