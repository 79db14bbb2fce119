package main

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const timeoutMillis = int32(timeout / time.Millisecond)

// The kinds of coordinators in FindCoordinator.
const groupCoordinator, transactionCoordinator = 0, 1

// A producer is the id and the epoch of a transactional producer, or noProducer.
type producer struct {
	id    int64
	epoch int16
}

var noProducer = producer{-1, -1}

// createTopics returns a request for topics with one partition, and with the cluster's default number of replicas.
func createTopics(names ...string) *kmsg.CreateTopicsRequest {
	request := &kmsg.CreateTopicsRequest{TimeoutMillis: timeoutMillis}
	for _, name := range names {
		request.Topics = append(request.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: -1})
	}
	return request
}

// createTopic creates the attempt's topic, and returns its leader as soon as all brokers describe the topic.
func (a *attempt) createTopic() *kgo.Broker {
	do(a.broker(a.first), createTopics(a.name))
	var leader int32
	for _, id := range a.brokers {
		leader = must[*kmsg.MetadataResponse](a.broker(id), metadata(a.name)).Topics[0].Partitions[0].Leader
	}
	return a.broker(leader)
}

// metadata returns a request that does not create its topics. Without names, it lists all topics.
func metadata(names ...string) *kmsg.MetadataRequest {
	request := &kmsg.MetadataRequest{}
	for _, name := range names {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return request
}

// findCoordinators returns the coordinators of groups or transactional ids.
func (a *attempt) findCoordinators(kind int8, keys ...string) []kmsg.FindCoordinatorResponseCoordinator {
	request := &kmsg.FindCoordinatorRequest{CoordinatorType: kind, CoordinatorKeys: keys}
	return must[*kmsg.FindCoordinatorResponse](a.broker(a.first), request).Coordinators
}

// coordinator returns the coordinator of the attempt's group or transactional id.
func (a *attempt) coordinator(kind int8) *kgo.Broker {
	return a.broker(a.findCoordinators(kind, a.name)[0].NodeID)
}

// produce returns a request with one record of the given size for the first partition of each topic.
func produce(p producer, size int, topics ...string) *kmsg.ProduceRequest {
	record := kmsg.Record{Value: make([]byte, size)}
	record.Length = int32(len(record.AppendTo(nil)) - 1) // the length 0 takes one byte
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, FirstTimestamp: now, MaxTimestamp: now, ProducerID: p.id, ProducerEpoch: p.epoch,
		FirstSequence: -1, NumRecords: 1, Records: record.AppendTo(nil),
	}
	if p != noProducer {
		const transactional = 0x10
		batch.Attributes, batch.FirstSequence = transactional, 0
	}
	encoded := batch.AppendTo(nil)
	const lengthAt, lengthEnd, checksumAt, checksumEnd = 8, 12, 17, 21
	binary.BigEndian.PutUint32(encoded[lengthAt:], uint32(len(encoded)-lengthEnd))
	binary.BigEndian.PutUint32(encoded[checksumAt:], crc32.Checksum(encoded[checksumEnd:], crc32.MakeTable(crc32.Castagnoli)))
	request := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: timeoutMillis}
	for _, topic := range topics {
		partitions := []kmsg.ProduceRequestTopicPartition{{Records: encoded}}
		request.Topics = append(request.Topics, kmsg.ProduceRequestTopic{Topic: topic, Partitions: partitions})
	}
	return request
}

// listOffsets returns a request for the end offsets of the same partitions in each topic.
func listOffsets(topics []string, partitions ...int32) *kmsg.ListOffsetsRequest {
	const latest = -1
	var ends []kmsg.ListOffsetsRequestTopicPartition
	for _, partition := range partitions {
		ends = append(ends, kmsg.ListOffsetsRequestTopicPartition{Partition: partition, CurrentLeaderEpoch: -1, Timestamp: latest})
	}
	request := &kmsg.ListOffsetsRequest{ReplicaID: -1, TimeoutMillis: timeoutMillis}
	for _, topic := range topics {
		request.Topics = append(request.Topics, kmsg.ListOffsetsRequestTopic{Topic: topic, Partitions: slices.Clone(ends)})
	}
	return request
}

// offsetCommit returns a request that commits offset 0 for the same partitions in each topic, without a member.
func offsetCommit(group string, topics []string, partitions ...int32) *kmsg.OffsetCommitRequest {
	var offsets []kmsg.OffsetCommitRequestTopicPartition
	for _, partition := range partitions {
		offsets = append(offsets, kmsg.OffsetCommitRequestTopicPartition{Partition: partition, LeaderEpoch: -1})
	}
	request := &kmsg.OffsetCommitRequest{Group: group, Generation: -1}
	for _, topic := range topics {
		request.Topics = append(request.Topics, kmsg.OffsetCommitRequestTopic{Topic: topic, Partitions: slices.Clone(offsets)})
	}
	return request
}
