package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var topicElectCases = []Case{{
	ID:          "topic/elect/1",
	Title:       "ElectLeaders returns ELECTION_NOT_NEEDED if the preferred replica leads, and rejects an unknown partition",
	Requirement: "KIP-183, KIP-460; ReplicationControlManager.electLeader",
	Needs:       []Need{api(keyElectLeaders, 1)},
	Run: func(t *T) {
		led := t.oneLog()
		t.code("preferred", t.electLeader(electPreferred, led), codeElectionNotNeeded)
		t.code("unclean", t.electLeader(electUnclean, led), codeElectionNotNeeded)
		t.code("unknown partition", t.electLeader(electPreferred, led.topic.at(1)), codeUnknownTopicOrPartition)
		ghost := &topic{name: t.name("ghost")}
		t.code("unknown topic", t.electLeader(electPreferred, ghost.at(0)), codeUnknownTopicOrPartition)
		t.equal("leader epoch afterwards", t.metadata(t.any(), led.topic.name).Partitions[0].LeaderEpoch, led.topic.epochs[0])
	},
}, {
	ID:          "topic/elect/2",
	Title:       "reordering the replicas keeps the leader; ElectLeaders then elects the first replica, with a higher leader epoch",
	Requirement: "KIP-183, KIP-455; ReplicationControlManager.electLeader",
	Needs:       []Need{api(keyElectLeaders, 1), api(keyAlterReassignments, 0), {Brokers: 3}},
	Run: func(t *T) {
		nodes := t.cluster.nodes()
		p := t.assigned([]int32{nodes[0], nodes[1], nodes[2]}).at(0)
		t.fill(p, 2)
		t.mustCode("another order", t.reassign(p, []int32{nodes[1], nodes[0], nodes[2]}), codeNone)
		t.moved(p, []int32{nodes[1], nodes[0], nodes[2]})
		before := p.topic.epochs[0]
		t.equal("leader before", p.leader(), nodes[0])
		t.settle("election", func(code int16) bool { return code == codePreferredNotAvailable }, func() int16 { return t.electLeader(electPreferred, p) })
		t.untilEqual("leader", nodes[1], func() any {
			t.awaitLeaders(p.topic)
			return p.leader()
		})
		t.record("leader epoch", p.topic.epochs[0] > before, fmt.Sprintf("above %d", before), fmt.Sprint(p.topic.epochs[0]))
		t.code("once more", t.electLeader(electPreferred, p), codeElectionNotNeeded)
		t.fill(p, 1)
		t.equal("records", len(t.values(p)), 3)
	},
}}

// The types of elections. Source: org.apache.kafka.common.ElectionType.
const (
	electPreferred int8 = 0
	electUnclean   int8 = 1
)

// electLeader requests a leader election of the given type for p, and returns the partition's error code.
func (t *T) electLeader(kind int8, p partition) int16 {
	req := newest(t, kmsg.NewPtrElectLeadersRequest(), -1)
	req.ElectionType, req.TimeoutMillis = kind, 10000
	req.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: p.topic.name, Partitions: []int32{p.index}}}
	resp := admin[*kmsg.ElectLeadersResponse](t, req)
	t.mustCode("ElectLeaders", resp.ErrorCode, codeNone)
	topic := single(t, resp.Topics)
	return single(t, topic.Partitions).ErrorCode
}
