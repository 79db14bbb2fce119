package main

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The times for which the mode shows the state before a change.
const (
	metadataWindow = 300 * time.Millisecond
	markerWindow   = 100 * time.Millisecond
)

var metadataProbes = []probe{
	{name: "Metadata lacks a new topic", prepare: newTopic(metadataPartitions)},
	{name: "DescribeTopicPartitions lacks a new topic", prepare: newTopic(describedPartitions)},
	{name: "DescribeConfigs lacks a new topic", prepare: newTopicConfigs},
	{name: "Metadata lacks an automatically created topic", prepare: automaticTopic},
	{name: "Metadata lacks added partitions", prepare: addedPartitions(metadataPartitions)},
	{name: "DescribeTopicPartitions lacks added partitions", prepare: addedPartitions(describedPartitions)},
	{name: "DescribeConfigs lacks a changed setting", prepare: changedSetting},
}

var markerProbes = []probe{
	{name: "the last stable offset lacks a commit", prepare: lastStableOffset},
	{name: "a group's offsets lack a commit", prepare: groupOffsets},
}

// race returns a function that sends change to b, and immediately calls isOld, which reports whether the state before still shows.
// That state must show before the change, and must end after it.
func (a *attempt) race(window time.Duration, b *kgo.Broker, change kmsg.Request, isOld func() bool) func() outcome {
	return a.raceWith(window, kmsg.NameForKey(change.Key()), func() { do(b, change) }, isOld)
}

// raceWith is like race for a change that a function makes.
func (a *attempt) raceWith(window time.Duration, name string, change func(), isOld func() bool) func() outcome {
	if !isOld() { // this also opens the connection
		fail("the new state shows before %s", name)
	}
	a.confirm = func() { await("the effect of "+name, func() bool { return !isOld() }) }
	return func() outcome {
		start := time.Now() // the window cannot begin earlier
		change()
		old := isOld()
		if !old && time.Since(start) >= window {
			return tooSlow
		}
		return seenIf(old)
	}
}

// A partitionCounter returns the number of partitions of the attempt's topic on its second broker, or 0 if the topic is unknown.
type partitionCounter func(*attempt) int

func metadataPartitions(a *attempt) int {
	response, _ := send[*kmsg.MetadataResponse](a.broker(a.second), metadata(a.name), kerr.UnknownTopicOrPartition)
	return len(response.Topics[0].Partitions)
}

func describedPartitions(a *attempt) int {
	request := kmsg.NewPtrDescribeTopicPartitionsRequest()
	request.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: a.name}}
	response, _ := send[*kmsg.DescribeTopicPartitionsResponse](a.broker(a.second), request, kerr.UnknownTopicOrPartition)
	return len(response.Topics[0].Partitions)
}

func newTopic(partitions partitionCounter) func(*attempt) func() outcome {
	return func(a *attempt) func() outcome {
		return a.race(metadataWindow, a.broker(a.first), createTopics(a.name), func() bool { return partitions(a) == 0 })
	}
}

// automaticTopic looks at the request that follows the one which has created the topic. That one fails on each broker.
func automaticTopic(a *attempt) func() outcome {
	request := metadata(a.name)
	request.AllowAutoTopicCreation = true
	create := func() { send[kmsg.Response](a.broker(a.first), request, kerr.UnknownTopicOrPartition) }
	return a.raceWith(metadataWindow, "the automatic creation", create, func() bool { return metadataPartitions(a) == 0 })
}

func addedPartitions(partitions partitionCounter) func(*attempt) func() outcome {
	return func(a *attempt) func() outcome {
		a.createTopic()
		topics := []kmsg.CreatePartitionsRequestTopic{{Topic: a.name, Count: 2}}
		change := &kmsg.CreatePartitionsRequest{Topics: topics, TimeoutMillis: timeoutMillis}
		return a.race(metadataWindow, a.broker(a.first), change, func() bool { return partitions(a) == 1 })
	}
}

func describeRetention(topic string) *kmsg.DescribeConfigsRequest {
	return &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{"retention.ms"}},
	}}
}

func newTopicConfigs(a *attempt) func() outcome {
	return a.race(metadataWindow, a.broker(a.first), createTopics(a.name), func() bool {
		_, err := send[kmsg.Response](a.broker(a.second), describeRetention(a.name), kerr.UnknownTopicOrPartition)
		return err != nil
	})
}

func changedSetting(a *attempt) func() outcome {
	a.createTopic()
	retention := func() string {
		response, _ := send[*kmsg.DescribeConfigsResponse](a.broker(a.second), describeRetention(a.name))
		return *response.Resources[0].Configs[0].Value
	}
	before := retention()
	configs := []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("3600000")}}
	change := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: a.name, Configs: configs},
	}}
	return a.race(metadataWindow, a.broker(a.first), change, func() bool { return retention() == before })
}

// transactionalProducer returns a new producer, and a function like race whose change is the commit of its transaction.
func (a *attempt) transactionalProducer() (producer, func(isOld func() bool) func() outcome) {
	coordinator := a.coordinator(transactionCoordinator)
	request := kmsg.NewPtrInitProducerIDRequest()
	request.TransactionalID, request.TransactionTimeoutMillis = &a.name, 10*timeoutMillis
	response := must[*kmsg.InitProducerIDResponse](coordinator, request)
	p := producer{response.ProducerID, response.ProducerEpoch}
	commit := &kmsg.EndTxnRequest{TransactionalID: a.name, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: true}
	return p, func(isOld func() bool) func() outcome { return a.race(markerWindow, coordinator, commit, isOld) }
}

func lastStableOffset(a *attempt) func() outcome {
	leader := a.createTopic()
	p, raceWithCommit := a.transactionalProducer()
	write := produce(p, 1, a.name)
	write.TransactionID = &a.name
	do(leader, write)
	const readCommitted = 1
	request := listOffsets([]string{a.name}, 0)
	request.IsolationLevel = readCommitted
	return raceWithCommit(func() bool {
		response, _ := send[*kmsg.ListOffsetsResponse](leader, request)
		return response.Topics[0].Partitions[0].Offset == 0
	})
}

func groupOffsets(a *attempt) func() outcome {
	topic, coordinator := a.sharedTopics()[0], a.coordinator(groupCoordinator)
	p, raceWithCommit := a.transactionalProducer()
	partitions := []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}}
	do(coordinator, &kmsg.TxnOffsetCommitRequest{
		TransactionalID: a.name, Group: a.name, ProducerID: p.id, ProducerEpoch: p.epoch, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: topic, Partitions: partitions}},
	})
	request := &kmsg.OffsetFetchRequest{Group: a.name, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: []int32{0}}}}
	return raceWithCommit(func() bool {
		response, _ := send[*kmsg.OffsetFetchResponse](coordinator, request)
		return response.Topics[0].Partitions[0].Offset == -1
	})
}
