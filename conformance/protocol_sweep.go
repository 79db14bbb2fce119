package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var protocolSweepCases = []Case{{
	ID:          "protocol/sweep/1",
	Title:       "an empty request in each advertised version of the common client APIs gets a response that decodes in that version",
	Requirement: "the schemas of Apache Kafka's message definitions",
	Run: func(t *T) {
		for _, kind := range []int8{groupCoordinator, transactionCoordinator} { // a new broker has to create their topics first
			t.coordinate(kind, t.name("key"), func(int32) int16 { return codeNone })
		}
		controller := t.controller() // it serves the admin requests, and all others too
		for _, key := range clientKeys() {
			own, ok := t.cluster.apis[key]
			if !ok {
				continue
			}
			switch key {
			case keyProduce:
				own.min = max(own.min, 3) // lower versions are not served, although Kafka advertises 0 (KAFKA-18659)
			case keyAddPartitionsToTxn:
				own.max = min(own.max, 3) // from 4 on it is for brokers; Kafka never responds to an empty one
			}
			c := t.dialNode(controller)
			for version := own.min; version <= min(own.max, kmsg.RequestForKey(key).MaxVersion()); version++ {
				req := emptyRequest(key)
				req.SetVersion(version)
				if offsets, ok := req.(*kmsg.OffsetFetchRequest); ok && version >= 8 {
					// Kafka 3.9 never responds to a request without groups, which no client sends: its RequestMetrics.markErrorMeter fails.
					offsets.Groups = []kmsg.OffsetFetchRequestGroup{{Group: t.name("group"), MemberEpoch: -1}}
				}
				if _, err := c.request(req); err != nil {
					t.record(requestName(req), false, "an answer that decodes", err.Error())
					c = t.dialNode(controller)
				}
			}
			t.observe(kmsg.NameForKey(key), fmt.Sprintf("%d-%d", own.min, own.max))
		}
	},
}, {
	ID:          "protocol/sweep/2",
	Title:       "a request version above the advertised max_version closes the connection, except for ApiVersions",
	Requirement: "RequestContext.parseRequest; only ApiVersions gets a response",
	Run: func(t *T) {
		for _, key := range clientKeys() {
			own, ok := t.cluster.apis[key]
			req := emptyRequest(key)
			if !ok || key == keyApiVersions || own.max >= req.MaxVersion() {
				continue // kmsg cannot encode a version above its own maximum
			}
			req.SetVersion(own.max + 1)
			c := t.dialNode(t.any())
			_, err := c.send(req) // on purpose in a version that is not offered
			t.must(requestName(req), "sent", err)
			t.closed(requestName(req), c)
		}
	},
}}

// clientKeys returns the API keys of the client requests that are harmless when sent empty.
func clientKeys() []int16 {
	return []int16{
		keyProduce, keyFetch, keyListOffsets, keyMetadata, keyOffsetCommit, keyOffsetFetch, keyFindCoordinator,
		keyJoinGroup, keyHeartbeat, keyLeaveGroup, keySyncGroup, keyDescribeGroups, keyListGroups, keyApiVersions,
		keyCreateTopics, keyDeleteTopics, keyDeleteRecords, keyInitProducerID, keyOffsetForLeaderEpoch,
		keyAddPartitionsToTxn, keyAddOffsetsToTxn, keyEndTxn, keyTxnOffsetCommit, keyDescribeConfigs,
		keyCreatePartitions, keyDeleteGroups, keyOffsetDelete, keyDescribeProducers, keyDescribeTransactions,
		keyListTransactions, int16(kmsg.IncrementalAlterConfigs), int16(kmsg.DescribeCluster),
		int16(kmsg.DescribeLogDirs), int16(kmsg.ListConfigResources), int16(kmsg.DescribeTopicPartitions),
	}
}

// emptyRequest returns a request for the API key that names no topics, groups or ids.
func emptyRequest(key int16) kmsg.Request {
	req := kmsg.RequestForKey(key)
	switch r := req.(type) {
	case *kmsg.MetadataRequest:
		r.Topics = []kmsg.MetadataRequestTopic{}
	case *kmsg.ApiVersionsRequest:
		r.ClientSoftwareName = "oncelog-conformance"
		r.ClientSoftwareVersion = Version
		r.NodeID = -1
	case *kmsg.FetchRequest:
		r.SessionEpoch, r.ReplicaID = -1, -1
	case *kmsg.InitProducerIDRequest:
		r.ProducerID, r.ProducerEpoch = -1, -1
	case *kmsg.ProduceRequest:
		r.Acks = -1
	case *kmsg.DescribeClusterRequest:
		r.EndpointType = 1
	}
	return req
}
