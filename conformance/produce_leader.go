package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var produceLeaderCases = []Case{{
	ID:          "produce/leader/1",
	Title:       "Produce v10+ to a non-leader returns NOT_LEADER_OR_FOLLOWER with current_leader and node_endpoints",
	Requirement: "KIP-951; KafkaApis.handleProduceRequest; Produce 10",
	Needs:       []Need{api(keyProduce, 10), {Brokers: 3}},
	Run: func(t *T) {
		for _, one := range t.misled() {
			resp := rpc[*kmsg.ProduceResponse](t, one.node, t.produceRequest(one.partition, call{}, plain("a").encode()))
			result := t.produced(resp)
			t.code(one.what, result.ErrorCode, codeNotLeaderOrFollower)
			leader := endpoint{result.CurrentLeader.LeaderID, result.CurrentLeader.LeaderEpoch, nil}
			for _, b := range resp.Brokers {
				leader.at = append(leader.at, fmt.Sprintf("%d at %s:%d", b.NodeID, b.Host, b.Port))
			}
			t.equal(one.what+", leader", leader, t.endpointOf(one.partition))
			older := t.produced(rpc[*kmsg.ProduceResponse](t, one.node, t.produceRequest(one.partition, call{version: at(9)}, plain("a").encode())))
			t.equal(one.what+", leader in version 9", older.CurrentLeader.LeaderID, -1)
		}
	},
}}

// An endpoint is a partition's leader as a response names it.
type endpoint struct {
	id, epoch int32
	at        []string // the broker addresses in the response
}

// endpointOf returns the leader id, epoch and address that a response should name for p.
func (t *T) endpointOf(p partition) endpoint {
	id := p.leader()
	return endpoint{id, p.topic.epochs[p.index], []string{fmt.Sprintf("%d at %s", id, t.cluster.brokers[id])}}
}

// A misled describes a request for a partition to a broker that does not lead it.
type misled struct {
	what string
	node int32
	partition
}

// misled creates a topic with two partitions, and returns two pairs of a partition and a broker that does not lead it:
// first a follower, then a broker without a replica.
func (t *T) misled() []misled {
	nodes := t.cluster.nodes()
	tp := t.assigned([]int32{nodes[0], nodes[1]}, []int32{nodes[0], nodes[1]})
	follower := func(p partition) int32 {
		if p.leader() == nodes[0] {
			return nodes[1]
		}
		return nodes[0]
	}
	return []misled{
		{"asked of a follower", follower(tp.at(0)), tp.at(0)},
		{"asked of a broker without a replica", nodes[2], tp.at(1)},
	}
}
