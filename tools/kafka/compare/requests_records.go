package main

import (
	"encoding/binary"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// timeoutMillis is the timeout in requests. It is longer than broker.timeout, so a slow broker is not mistaken for one that refuses.
const timeoutMillis = 120_000

// startMillis is the timestamp of all records.
var startMillis = time.Now().UnixMilli()

// A batch is a Produce request whose record batch is not encoded yet, so that edges can change its fields.
type batch struct {
	Header struct {
		FirstOffset                  int64
		Magic                        int8
		Attributes                   int16
		LastOffsetDelta              int32
		FirstTimestamp, MaxTimestamp int64
		ProducerID                   int64
		ProducerEpoch                int16
		FirstSequence, NumRecords    int32
	}
	Record struct {
		Attributes     int8
		TimestampDelta int64
		OffsetDelta    int32
		Key, Value     []byte
		Headers        []kmsg.Header
	}
	*kmsg.ProduceRequest
}

// newBatch returns a request with one record for the first partition of t.
func newBatch(t topic, version int16) *batch {
	b := &batch{ProduceRequest: &kmsg.ProduceRequest{Version: version, Acks: -1, TimeoutMillis: timeoutMillis}}
	b.Topics = []kmsg.ProduceRequestTopic{{Topic: t.name, TopicID: t.id, Partitions: []kmsg.ProduceRequestTopicPartition{{}}}}
	h := &b.Header
	h.Magic, h.NumRecords, h.FirstTimestamp, h.MaxTimestamp = 2, 1, startMillis, startMillis
	h.ProducerID, h.ProducerEpoch, h.FirstSequence = -1, -1, -1
	b.Record.Key, b.Record.Value, b.Record.Headers = []byte("key"), []byte("value"), []kmsg.Header{{Key: "h", Value: []byte("v")}}
	return b
}

// AppendTo appends the encoded request to dst.
func (b *batch) AppendTo(dst []byte) []byte { return b.request().AppendTo(dst) }

// request returns the Produce request, with the right lengths and checksum in its batch.
func (b *batch) request() *kmsg.ProduceRequest {
	r, h := b.Record, b.Header
	record := kmsg.Record{
		Attributes: r.Attributes, TimestampDelta64: r.TimestampDelta, OffsetDelta: r.OffsetDelta, Key: r.Key, Value: r.Value, Headers: r.Headers,
	}
	record.Length = int32(len(record.AppendTo(nil)) - 1) // the length 0 takes one byte
	encoded := (&kmsg.RecordBatch{
		FirstOffset: h.FirstOffset, PartitionLeaderEpoch: -1, Magic: h.Magic, Attributes: h.Attributes, LastOffsetDelta: h.LastOffsetDelta,
		FirstTimestamp: h.FirstTimestamp, MaxTimestamp: h.MaxTimestamp, ProducerID: h.ProducerID, ProducerEpoch: h.ProducerEpoch,
		FirstSequence: h.FirstSequence, NumRecords: h.NumRecords, Records: record.AppendTo(nil),
	}).AppendTo(nil)
	const lengthAt, lengthEnd, checksumAt, checksumEnd = 8, 12, 17, 21
	binary.BigEndian.PutUint32(encoded[lengthAt:], uint32(len(encoded)-lengthEnd))
	binary.BigEndian.PutUint32(encoded[checksumAt:], crc32.Checksum(encoded[checksumEnd:], crc32.MakeTable(crc32.Castagnoli)))
	b.Topics[0].Partitions[0].Records = encoded
	return b.ProduceRequest
}

// createTopic creates a topic with three records in its first partition. configs are pairs of a name and a value.
func (s *session) createTopic(name string, partitions int32, configs ...string) topic {
	create := createTopics(name, configs...)
	create.Topics[0].NumPartitions = partitions
	t := topic{name: name, id: must[*kmsg.CreateTopicsResponse](s, create).Topics[0].TopicID}
	for range 3 {
		s.do(newBatch(t, 9).request())
	}
	metadata := must[*kmsg.MetadataResponse](s, &kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}})
	t.leaderEpoch = metadata.Topics[0].Partitions[0].LeaderEpoch
	return t
}

// ownTopic creates a topic that only this probe uses.
func (s *session) ownTopic(configs ...string) topic {
	s.topics = append(s.topics, s.name)
	return s.createTopic(s.name, 1, configs...)
}

func fetch(t topic, version int16, offset int64) *kmsg.FetchRequest {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset, partition.CurrentLeaderEpoch, partition.PartitionMaxBytes = offset, t.leaderEpoch, 1<<20
	r := kmsg.NewPtrFetchRequest()
	r.Version, r.MaxBytes = version, 1<<20
	r.Topics = []kmsg.FetchRequestTopic{{Topic: t.name, TopicID: t.id, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	return r
}

// idempotentBatch returns the second batch of a new producer.
func (s *session) idempotentBatch() *batch {
	b := newBatch(s.ownTopic(), s.version)
	producer := must[*kmsg.InitProducerIDResponse](s, &kmsg.InitProducerIDRequest{ProducerID: -1, ProducerEpoch: -1})
	b.Header.ProducerID, b.Header.ProducerEpoch, b.Header.FirstSequence = producer.ProducerID, 1, 0
	s.do(b.request())
	b.Header.FirstSequence = 1
	return b
}

// transactionalBatch returns the first batch of a transaction.
func (s *session) transactionalBatch() *batch {
	const transactional = 0x10
	t := s.ownTopic()
	p := s.beginTransaction(t)
	b := newBatch(t, s.version)
	b.TransactionID = &s.name
	b.Header.Attributes, b.Header.ProducerID, b.Header.ProducerEpoch, b.Header.FirstSequence = transactional, p.id, p.epoch, 0
	return b
}

var recordTemplates = []template{
	{key: kmsg.Produce, read: readTopic, build: func(s *session) kmsg.Request { return newBatch(s.ownTopic(), s.version).request() }},
	{key: kmsg.Produce, variant: "batch", read: readTopic, build: func(s *session) kmsg.Request {
		return newBatch(s.ownTopic(), s.version)
	}},
	{key: kmsg.Produce, variant: "compacted", only: "Record.Key|FirstTimestamp", read: readTopic, build: func(s *session) kmsg.Request {
		return newBatch(s.ownTopic("cleanup.policy", "compact", "message.timestamp.before.max.ms", "86400000"), s.version)
	}},
	{key: kmsg.Produce, variant: "idempotent", only: "Producer|Sequence", read: readTopic, build: func(s *session) kmsg.Request {
		return s.idempotentBatch()
	}},
	{key: kmsg.Produce, variant: "transactional", only: "Producer|Sequence", read: readTopic, build: func(s *session) kmsg.Request {
		return s.transactionalBatch()
	}},
	{key: kmsg.Produce, variant: "transactional-id", only: "^TransactionID|Acks", read: readTopic, build: func(s *session) kmsg.Request {
		return s.transactionalBatch().request()
	}},
	{key: kmsg.Fetch, build: func(s *session) kmsg.Request {
		r := fetch(s.records, s.version, 2)
		r.ForgottenTopics = []kmsg.FetchRequestForgottenTopic{{Topic: s.markers.name, TopicID: s.markers.id, Partitions: []int32{0}}}
		return r
	}},
	{key: kmsg.ListOffsets, build: func(s *session) kmsg.Request {
		partitions := []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: s.records.leaderEpoch, Timestamp: startMillis}}
		topics := []kmsg.ListOffsetsRequestTopic{{Topic: s.records.name, Partitions: partitions}}
		return &kmsg.ListOffsetsRequest{ReplicaID: -1, TimeoutMillis: timeoutMillis, Topics: topics}
	}},
	{key: kmsg.OffsetForLeaderEpoch, build: func(s *session) kmsg.Request {
		epoch := s.records.leaderEpoch
		partitions := []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: epoch, LeaderEpoch: epoch}}
		topics := []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: s.records.name, Partitions: partitions}}
		return &kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: topics}
	}},
	{key: kmsg.DeleteRecords, read: readTopic, build: func(s *session) kmsg.Request { return deleteRecords(s.ownTopic()) }},
	{key: kmsg.DeleteRecords, variant: "compacted", refused: true, only: "Offset", read: readTopic, build: func(s *session) kmsg.Request {
		return deleteRecords(s.ownTopic("cleanup.policy", "compact"))
	}},
	{key: kmsg.DescribeProducers, build: func(s *session) kmsg.Request {
		return &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: s.records.name, Partitions: []int32{0}}}}
	}},
}

func deleteRecords(t topic) *kmsg.DeleteRecordsRequest {
	topics := []kmsg.DeleteRecordsRequestTopic{{Topic: t.name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 3}}}}
	return &kmsg.DeleteRecordsRequest{TimeoutMillis: timeoutMillis, Topics: topics}
}
