package main

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// listLength is the number of topics, partitions or groups in a list.
const listLength = 6

var orderProbes = []probe{
	{name: "order of named topics in Metadata", prepare: orderOf(namedTopicsInMetadata)},
	{name: "order of all topics in Metadata", prepare: orderOf(allTopicsInMetadata)},
	{name: "order of topics in ListOffsets", prepare: orderOf(topicsInListOffsets)},
	{name: "order of partitions in ListOffsets", prepare: orderOf(partitionsInListOffsets)},
	{name: "order of all topics in OffsetFetch", prepare: orderOf(topicsInOffsetFetch)},
	{name: "order of all partitions in OffsetFetch", prepare: orderOf(partitionsInOffsetFetch)},
	{name: "order of topics in Produce", prepare: orderOf(topicsInProduce)},
	{name: "order of topics in DeleteTopics", prepare: orderOf(topicsInDeleteTopics)},
	{name: "order of groups in DescribeGroups", prepare: orderOf(groupsInDescribeGroups)},
}

// orderOf returns a probe that looks for a list that is neither sorted nor as requested.
func orderOf[T cmp.Ordered](list func(*attempt) (requested, returned []T)) func(*attempt) func() outcome {
	return func(a *attempt) func() outcome {
		requested, returned := list(a) // load does not change an order, so this can run concurrently
		return func() outcome { return compareOrder(requested, returned) }
	}
}

func compareOrder[T cmp.Ordered](requested, returned []T) outcome {
	if !slices.Equal(slices.Sorted(slices.Values(requested)), slices.Sorted(slices.Values(returned))) {
		fail("the response lists %v instead of %v", returned, requested)
	}
	return seenIf(!slices.IsSorted(returned) && !slices.Equal(requested, returned))
}

// arrange returns the sorted elements in the order of the attempt's request. Half of the attempts shuffle them.
func arrange[T any](a *attempt, sorted []T) []T {
	elements := slices.Clone(sorted)
	if a.number%2 == 1 {
		random := rand.New(rand.NewPCG(uint64(a.number), 0))
		random.Shuffle(len(elements), func(i, j int) { elements[i], elements[j] = elements[j], elements[i] })
	}
	return elements
}

// names returns n names with a prefix. They differ in more than the last letter, which would give them consecutive hash codes in Kafka.
func names(prefix string, n int) (sorted []string) {
	words := []string{"audit", "billing", "clicks", "orders", "payments", "users"}
	for i := range n {
		sorted = append(sorted, fmt.Sprint(prefix, "-", words[i%len(words)], i/len(words)))
	}
	slices.Sort(sorted)
	return sorted
}

func field[E, T any](elements []E, get func(E) T) (values []T) {
	for _, e := range elements {
		values = append(values, get(e))
	}
	return values
}

func (a *attempt) partitions() []int32 {
	partitions := make([]int32, listLength)
	for i := range partitions {
		partitions[i] = int32(i)
	}
	return arrange(a, partitions)
}

// sharedTopics returns topics whose partitions are all on the attempt's first broker. Attempts with that broker share them.
func (a *attempt) sharedTopics() []string {
	topics := names(fmt.Sprint("shared-", a.first), listLength)
	create, _ := a.topicsByLeader.LoadOrStore(a.first, sync.OnceFunc(func() {
		request := createTopics(topics...)
		for i := range request.Topics {
			t := &request.Topics[i]
			t.NumPartitions = -1
			for partition := range int32(listLength) {
				replicas := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: partition, Replicas: []int32{a.first}}
				t.ReplicaAssignment = append(t.ReplicaAssignment, replicas)
			}
		}
		do(a.broker(a.first), request)
		for _, id := range a.brokers {
			do(a.broker(id), metadata(topics...))
		}
		do(a.broker(a.first), listOffsets(topics, a.partitions()...))
	}))
	create.(func())()
	return arrange(a, topics)
}

func listedTopics(a *attempt, request *kmsg.MetadataRequest) []string {
	response := must[*kmsg.MetadataResponse](a.broker(a.second), request)
	return field(response.Topics, func(t kmsg.MetadataResponseTopic) string { return *t.Topic })
}

func namedTopicsInMetadata(a *attempt) (requested, returned []string) {
	requested = a.sharedTopics()
	return requested, listedTopics(a, metadata(requested...))
}

func allTopicsInMetadata(a *attempt) (sorted, returned []string) {
	shared := a.sharedTopics()
	returned = listedTopics(a, metadata())
	for _, topic := range shared {
		if !slices.Contains(returned, topic) {
			fail("Metadata lacks the topic %s", topic)
		}
	}
	return slices.Sorted(slices.Values(returned)), returned
}

func topicsInListOffsets(a *attempt) (requested, returned []string) {
	requested = a.sharedTopics()
	response := must[*kmsg.ListOffsetsResponse](a.broker(a.first), listOffsets(requested, 0))
	return requested, field(response.Topics, func(t kmsg.ListOffsetsResponseTopic) string { return t.Topic })
}

func partitionsInListOffsets(a *attempt) (requested, returned []int32) {
	requested = a.partitions()
	response := must[*kmsg.ListOffsetsResponse](a.broker(a.first), listOffsets(a.sharedTopics()[:1], requested...))
	return requested, field(response.Topics[0].Partitions, func(p kmsg.ListOffsetsResponseTopicPartition) int32 { return p.Partition })
}

// commitAndFetch commits offsets for the attempt's group, and returns all offsets of that group.
func (a *attempt) commitAndFetch(topics []string, partitions ...int32) []kmsg.OffsetFetchResponseTopic {
	coordinator := a.coordinator(groupCoordinator)
	do(coordinator, offsetCommit(a.name, topics, partitions...))
	return must[*kmsg.OffsetFetchResponse](coordinator, &kmsg.OffsetFetchRequest{Group: a.name}).Topics
}

func topicsInOffsetFetch(a *attempt) (committed, returned []string) {
	committed = a.sharedTopics()
	return committed, field(a.commitAndFetch(committed, 0), func(t kmsg.OffsetFetchResponseTopic) string { return t.Topic })
}

func partitionsInOffsetFetch(a *attempt) (committed, returned []int32) {
	committed = a.partitions()
	offsets := a.commitAndFetch(a.sharedTopics()[:1], committed...)[0].Partitions
	return committed, field(offsets, func(p kmsg.OffsetFetchResponseTopicPartition) int32 { return p.Partition })
}

func topicsInProduce(a *attempt) (requested, returned []string) {
	requested = a.sharedTopics()
	response := must[*kmsg.ProduceResponse](a.broker(a.first), produce(noProducer, 1, requested...))
	return requested, field(response.Topics, func(t kmsg.ProduceResponseTopic) string { return t.Topic })
}

func topicsInDeleteTopics(a *attempt) (requested, returned []string) {
	requested = arrange(a, names(a.name, listLength))
	create := createTopics(requested...)
	for i := range create.Topics {
		create.Topics[i].ReplicationFactor = 1
	}
	do(a.broker(a.first), create)
	do(a.broker(a.second), metadata(requested...))
	request := &kmsg.DeleteTopicsRequest{TopicNames: requested, TimeoutMillis: timeoutMillis}
	response := must[*kmsg.DeleteTopicsResponse](a.broker(a.second), request)
	return requested, field(response.Topics, func(t kmsg.DeleteTopicsResponseTopic) string { return *t.Topic })
}

func groupsInDescribeGroups(a *attempt) (requested, returned []string) {
	byCoordinator := map[int32][]string{}
	var id int32 // of a coordinator with enough groups; there are so many candidates that one exists
	for _, c := range a.findCoordinators(groupCoordinator, names(a.name, listLength*len(a.brokers))...) {
		if byCoordinator[c.NodeID] = append(byCoordinator[c.NodeID], c.Key); len(byCoordinator[c.NodeID]) == listLength {
			id = c.NodeID
			break
		}
	}
	requested = arrange(a, slices.Sorted(slices.Values(byCoordinator[id])))
	for _, group := range requested {
		do(a.broker(id), offsetCommit(group, a.sharedTopics()[:1], 0))
	}
	response := must[*kmsg.DescribeGroupsResponse](a.broker(id), &kmsg.DescribeGroupsRequest{Groups: requested})
	return requested, field(response.Groups, func(g kmsg.DescribeGroupsResponseGroup) string { return g.Group })
}
