// Package logfetch contains code shared by all readers of raw batches: Fetch requests without a session, the rule
// by which a read_committed response marks batches as aborted, and the conversion of a batch to records.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
package logfetch

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol/record"
)

// The isolation levels of Fetch and ListOffsets requests.
const (
	ReadUncommitted int8 = 0
	ReadCommitted   int8 = 1
)

// NewRequest returns a Fetch request without partitions. The broker responds to it without waiting for records.
func NewRequest(isolation int8, maxBytes int32) *kmsg.FetchRequest {
	request := kmsg.NewPtrFetchRequest()
	request.MaxWaitMillis = 100
	request.MaxBytes = maxBytes
	request.SessionEpoch = -1
	request.IsolationLevel = isolation
	fetching.MarkInspection(request)
	return request
}

// Add adds a partition to a request. Brokers fill the response in this order.
//
// leaderEpoch is the epoch in which the broker leads the partition according to the caller's metadata. Without it, a broker that has
// become a follower would respond too, with a high watermark that may be seconds old.
func Add(request *kmsg.FetchRequest, topic string, id [16]byte, partition, leaderEpoch int32, offset int64, maxBytes int32) {
	if n := len(request.Topics); n == 0 || request.Topics[n-1].Topic != topic {
		added := kmsg.NewFetchRequestTopic()
		added.Topic, added.TopicID = topic, id
		request.Topics = append(request.Topics, added)
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition = partition
	p.CurrentLeaderEpoch = leaderEpoch
	p.FetchOffset = offset
	p.PartitionMaxBytes = maxBytes
	last := &request.Topics[len(request.Topics)-1]
	last.Partitions = append(last.Partitions, p)
}

type abortedTransaction = kmsg.FetchResponseTopicPartitionAbortedTransaction

// Aborts follows the aborted transactions through the batches of one read_committed response.
type Aborts struct {
	ahead   []abortedTransaction
	current map[int64]bool // producers whose current transaction was aborted
}

// AbortsOf returns an Aborts that identifies the aborted batches of a read_committed response, positioned before its
// first batch. It sorts the response's aborted transactions in place.
func AbortsOf(response *kmsg.FetchResponseTopicPartition) *Aborts {
	ahead := response.AbortedTransactions
	slices.SortFunc(ahead, func(a, b abortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return &Aborts{ahead, map[int64]bool{}}
}

// Next reports whether b contains aborted records. The caller must pass every batch of the response, in order.
func (a *Aborts) Next(b record.Batch) bool {
	for ; len(a.ahead) > 0 && a.ahead[0].FirstOffset <= b.LastOffset(); a.ahead = a.ahead[1:] {
		a.current[a.ahead[0].ProducerID] = true
	}
	if b.IsControl() {
		delete(a.current, b.ProducerID())
		return false
	}
	return b.IsTransactional() && a.current[b.ProducerID()]
}
