package shareconsumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	maxBytes        = 50 << 20 // of one fetch, as Kafka's fetch.max.bytes
	recordLimitMode = 1        // the acquire mode in which a broker never exceeds MaxRecords (KIP-1206)
	finalEpoch      = -1
)

// The acknowledge types.
const (
	gap int8 = iota // the offset has no record for consumers
	accept
	release
)

type (
	ackBatch      = kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch
	acquiredRange = kmsg.ShareFetchResponseTopicPartitionAcquiredRecord
)

// A session is a share session with one broker.
type session struct {
	broker     int32
	partitions []partition                         // those of a topic are adjacent
	epoch      int32                               // of the next request; 0 starts the session
	acks       []kmsg.ShareAcknowledgeRequestTopic // for the offsets that the last fetch acquired
}

// advance sets the epoch for the next request, after one that ended with err.
func (s *session) advance(err error) {
	if err != nil {
		s.epoch = 0
		return
	}
	s.epoch = s.epoch%math.MaxInt32 + 1
}

// fetch sends one ShareFetch, and returns at most limit records; 0 means no limit.
func (c *Consumer) fetch(ctx context.Context, s *session, limit int, wait time.Duration) ([]*kgo.Record, error) {
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = &c.group, &c.member, s.epoch
	req.MaxWaitMillis = int32(wait.Milliseconds())
	req.MinBytes, req.MaxBytes = 1, maxBytes
	if limit > 0 {
		req.ShareAcquireMode = recordLimitMode
	} else {
		limit = math.MaxInt
	}
	req.MaxRecords = int32(min(limit, maxRecords))
	req.BatchSize = req.MaxRecords
	for i, p := range s.partitions {
		if i == 0 || p.topic != s.partitions[i-1].topic {
			req.Topics = append(req.Topics, kmsg.ShareFetchRequestTopic{TopicID: p.topic})
		}
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: p.index})
	}
	resp, err := req.RequestWith(ctx, c.client.Broker(int(s.broker)))
	if err == nil {
		err = responseError(resp.ErrorCode, resp.ErrorMessage)
	}
	s.advance(err)
	if err != nil {
		return nil, err
	}
	return c.read(s, resp, limit)
}

// read returns the first limit acquired records of a response, and prepares s.acks. Of the partitions' errors, it
// returns the first that cannot be retried, or else the last.
func (c *Consumer) read(s *session, resp *kmsg.ShareFetchResponse, limit int) (all []*kgo.Record, failure error) {
	for _, topic := range resp.Topics {
		name, acks := c.names[topic.TopicID], kmsg.ShareAcknowledgeRequestTopic{TopicID: topic.TopicID}
		for _, p := range topic.Partitions {
			options := kgo.ProcessFetchPartitionOpts{Topic: name, Partition: p.Partition}
			raw := &kmsg.FetchResponseTopicPartition{Partition: p.Partition, RecordBatches: p.Records}
			decoded, end := kgo.ProcessFetchPartition(options, raw, c.decompressor, nil)
			err := responseError(p.ErrorCode, p.ErrorMessage)
			if decoded.Err != nil {
				err = permanentError{decoded.Err}
			}
			if err != nil {
				if failure == nil || canRetry(failure) {
					failure = fmt.Errorf("%s-%d: %w", name, p.Partition, err)
				}
				continue
			}
			records, batches := selectAcquired(decoded.Records, end, p.AcquiredRecords, limit-len(all))
			all = append(all, records...)
			if len(batches) > 0 {
				acks.Partitions = append(acks.Partitions,
					kmsg.ShareAcknowledgeRequestTopicPartition{Partition: p.Partition, AcknowledgementBatches: batches})
			}
		}
		if len(acks.Partitions) > 0 {
			s.acks = append(s.acks, acks)
		}
	}
	return all, failure
}

// selectAcquired returns the first limit records that lie in the acquired ranges, and the acknowledgements for these
// ranges. end is the offset after the decoded batches. Offsets from there on, and records beyond the limit, are released.
func selectAcquired(records []*kgo.Record, end int64, acquired []acquiredRange, limit int) (selected []*kgo.Record, acks []ackBatch) {
	add := func(first, last int64, ackType int8) {
		switch n := len(acks); {
		case first > last:
		case n > 0 && acks[n-1].LastOffset+1 == first && acks[n-1].AcknowledgeTypes[0] == ackType:
			acks[n-1].LastOffset = last
		default:
			acks = append(acks, ackBatch{FirstOffset: first, LastOffset: last, AcknowledgeTypes: []int8{ackType}})
		}
	}
	slices.SortFunc(acquired, func(a, b acquiredRange) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	for _, a := range acquired {
		next := a.FirstOffset
		for ; len(records) > 0 && records[0].Offset <= a.LastOffset; records = records[1:] {
			r := records[0]
			if r.Offset < next {
				continue
			}
			add(next, r.Offset-1, gap)
			if len(selected) < limit {
				selected = append(selected, r)
				add(r.Offset, r.Offset, accept)
			} else {
				add(r.Offset, r.Offset, release)
			}
			next = r.Offset + 1
		}
		add(next, min(a.LastOffset, end-1), gap)
		add(max(next, end), a.LastOffset, release)
	}
	return selected, acks
}

var errNoResult = errors.New("the broker's response has no result for the partition")

// acknowledge sends s.acks, if there are any, and returns the result for each of their partitions.
func (c *Consumer) acknowledge(ctx context.Context, s *session) (results kgo.ShareAckResults) {
	acks := s.acks
	if len(acks) == 0 {
		return nil
	}
	s.acks = nil
	topics, err := c.sendAcks(ctx, s, acks)
	errs := map[partition]error{}
	for _, topic := range topics {
		for _, p := range topic.Partitions {
			errs[partition{topic.TopicID, p.Partition}] = responseError(p.ErrorCode, p.ErrorMessage)
		}
	}
	for _, topic := range acks {
		for _, p := range topic.Partitions {
			result, found := errs[partition{topic.TopicID, p.Partition}]
			if !found {
				result = cmp.Or(err, errNoResult)
			}
			results = append(results, kgo.ShareAckResult{Topic: c.names[topic.TopicID], Partition: p.Partition, Err: result})
		}
	}
	return results
}

// closeSession ends the session if it has started. The broker then releases its records.
func (c *Consumer) closeSession(ctx context.Context, s *session) error {
	if s.epoch == 0 {
		return nil
	}
	s.epoch = finalEpoch
	_, err := c.sendAcks(ctx, s, nil)
	return err
}

// sendAcks sends one ShareAcknowledge in the session.
func (c *Consumer) sendAcks(
	ctx context.Context, s *session, acks []kmsg.ShareAcknowledgeRequestTopic,
) ([]kmsg.ShareAcknowledgeResponseTopic, error) {
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = &c.group, &c.member, s.epoch
	req.Topics = acks
	resp, err := req.RequestWith(ctx, c.client.Broker(int(s.broker)))
	if err == nil {
		err = responseError(resp.ErrorCode, resp.ErrorMessage)
	}
	s.advance(err)
	if err != nil {
		return nil, err
	}
	return resp.Topics, nil
}
