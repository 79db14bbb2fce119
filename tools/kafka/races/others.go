package main

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var coordinatorProbes = []probe{
	{name: "the first FindCoordinator fails", needsNewCluster: true, prepare: func(a *attempt) func() outcome {
		return a.notReady(&kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{a.name}}, kerr.CoordinatorNotAvailable)
	}},
	{name: "the first InitProducerId fails", needsNewCluster: true, prepare: func(a *attempt) func() outcome {
		return a.notReady(kmsg.NewPtrInitProducerIDRequest(), kerr.CoordinatorLoadInProgress)
	}},
}

// notReady returns a function that looks whether request fails with the expected error. It must succeed later.
func (a *attempt) notReady(request kmsg.Request, expected error) func() outcome {
	a.confirm = func() { do(a.broker(a.first), request) }
	return func() outcome {
		_, err := send[kmsg.Response](a.broker(a.first), request, expected)
		return seenIf(err != nil)
	}
}

var groupProbes = []probe{
	{name: "the first rebalance waits for 3 s", waits: true, prepare: firstRebalance},
	{name: "a new share group assigns nothing at first", prepare: firstShareAssignment},
}

func firstRebalance(a *attempt) func() outcome {
	const delay, timerPrecision = 3 * time.Second, 10 * time.Millisecond
	coordinator := a.coordinator(groupCoordinator)
	do(coordinator, &kmsg.OffsetFetchRequest{Group: a.name}) // waits until the coordinator is ready
	join := &kmsg.JoinGroupRequest{
		Group: a.name, SessionTimeoutMillis: timeoutMillis, RebalanceTimeoutMillis: timeoutMillis,
		ProtocolType: "races", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "races"}},
	}
	return func() outcome {
		response, _ := send[*kmsg.JoinGroupResponse](coordinator, join, kerr.MemberIDRequired)
		join.MemberID = response.MemberID
		start := time.Now()
		send[kmsg.Response](coordinator, join)
		elapsed := time.Since(start)
		if elapsed > delay+time.Second {
			return tooSlow
		}
		return seenIf(elapsed >= delay-timerPrecision)
	}
}

// firstShareAssignment looks whether the first member of a share group joins without partitions. A later heartbeat must bring them.
func firstShareAssignment(a *attempt) func() outcome {
	topics, coordinator := a.sharedTopics()[:1], a.coordinator(groupCoordinator)
	do(coordinator, metadata(topics...))                     // late metadata must not be the cause
	do(coordinator, &kmsg.OffsetFetchRequest{Group: a.name}) // waits until the coordinator is ready
	heartbeat := &kmsg.ShareGroupHeartbeatRequest{GroupID: a.name, MemberID: a.name, SubscribedTopicNames: topics}
	hasPartitions := func(response *kmsg.ShareGroupHeartbeatResponse) bool {
		heartbeat.MemberEpoch = response.MemberEpoch
		return response.Assignment != nil && len(response.Assignment.TopicPartitions) > 0
	}
	a.confirm = func() {
		await("partitions", func() bool { return hasPartitions(must[*kmsg.ShareGroupHeartbeatResponse](coordinator, heartbeat)) })
	}
	return func() outcome {
		response, err := send[*kmsg.ShareGroupHeartbeatResponse](coordinator, heartbeat, kerr.CoordinatorNotAvailable)
		if err != nil { // the coordinator's write has timed out
			return tooSlow
		}
		return seenIf(!hasPartitions(response))
	}
}

var fetchProbe = probe{name: "a fetch ends inside a batch", prepare: func(a *attempt) func() outcome {
	leader := a.createTopic()
	write := produce(noProducer, 1000, a.name)
	for range 3 {
		do(leader, write)
	}
	batchSize := len(write.Topics[0].Partitions[0].Records)
	limit := 2*batchSize + 1 + a.number*37%(batchSize-1) // somewhere in the third batch
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.PartitionMaxBytes = int32(limit)
	request := kmsg.NewPtrFetchRequest()
	request.Topics = []kmsg.FetchRequestTopic{{Topic: a.name, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	return func() outcome {
		response, _ := send[*kmsg.FetchResponse](leader, request)
		records := response.Topics[0].Partitions[0].RecordBatches
		if len(records) != limit && len(records) != 2*batchSize {
			fail("Fetch returned %d bytes, but batches have %d, and the limit is %d", len(records), batchSize, limit)
		}
		return seenIf(len(records) == limit)
	}
}}
