package explain_test

import (
	"context"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A sender is the part of a producer that a shop uses.
type sender interface {
	Produce(context.Context, *kgo.Record, func(*kgo.Record, error))
	Flush(context.Context) error
}

// A restamper is a producer like KafkaJS: it has one request in flight, sets the timestamp at each attempt, and doubles its backoff.
// With idempotence, a record keeps its turn until it is stored.
type restamper struct {
	client   *kgo.Client
	turn     chan struct{}
	pending  []chan struct{}
	id       int64 // -1 without idempotence
	sequence int32
}

func (s *shop) newRestamper() *restamper {
	p := &restamper{client: s.newProducer(), turn: make(chan struct{}, 1), id: -1}
	if s.idempotent {
		response, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(s.Context(), p.client)
		s.must(err)
		s.must(kerr.ErrorForCode(response.ErrorCode))
		p.id = response.ProducerID
	}
	return p
}

func (p *restamper) Produce(ctx context.Context, r *kgo.Record, promise func(*kgo.Record, error)) {
	done := make(chan struct{})
	p.pending = append(p.pending, done)
	go func() {
		defer close(done)
		p.turn <- struct{}{}
		for backoff := 300 * time.Millisecond; p.attempt(ctx, r) != nil && ctx.Err() == nil; backoff *= 2 {
			if p.id < 0 {
				<-p.turn
			}
			if <-time.After(backoff); p.id < 0 {
				p.turn <- struct{}{}
			}
		}
		p.sequence++
		<-p.turn
		if promise != nil {
			promise(r, ctx.Err())
		}
	}()
}

func (p *restamper) Flush(ctx context.Context) error {
	for _, done := range p.pending {
		<-done
	}
	return ctx.Err()
}

func (p *restamper) attempt(ctx context.Context, r *kgo.Record) error {
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Topics = []kmsg.MetadataRequestTopic{{Topic: new("orders")}}
	cluster, err := metadata.RequestWith(ctx, p.client)
	if err != nil {
		return err
	}
	topic := cluster.Topics[0]
	if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
		return err
	}
	request := kmsg.NewPtrProduceRequest()
	request.Acks, request.TimeoutMillis = -1, 10_000
	request.Topics = []kmsg.ProduceRequestTopic{
		{Topic: "orders", TopicID: topic.TopicID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: p.batch(r)}}},
	}
	response, err := request.RequestWith(ctx, p.client.Broker(int(topic.Partitions[0].Leader)))
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}

func (p *restamper) batch(r *kgo.Record) []byte {
	record := kmsg.Record{Value: r.Value}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	b := kmsg.RecordBatch{
		Magic: 2, FirstTimestamp: now, MaxTimestamp: now, ProducerID: p.id, FirstSequence: p.sequence, NumRecords: 1,
		Records: record.AppendTo(nil),
	}
	if p.id < 0 {
		b.ProducerEpoch, b.FirstSequence = -1, -1
	}
	raw := b.AppendTo(nil)
	b.Length, b.CRC = int32(len(raw)-12), int32(crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b.AppendTo(nil)
}
