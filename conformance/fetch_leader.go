package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A follower may serve reads itself (KIP-392), so these cases use only a broker without a replica.
var fetchLeaderCases = []Case{{
	ID:          "fetch/leader/1",
	Title:       "Fetch v16+ to a broker without a replica returns NOT_LEADER_OR_FOLLOWER with current_leader and node_endpoints",
	Requirement: "KIP-951; KafkaApis.handleFetchRequest; Fetch 16",
	Needs:       []Need{api(keyFetch, 16), {Brokers: 3}},
	Run: func(t *T) {
		one := t.misled()[1]
		for version, want := range map[int16]endpoint{
			t.newest(kmsg.NewPtrFetchRequest(), -1): t.endpointOf(one.partition),
			16:                                      t.endpointOf(one.partition),
			15:                                      {-1, -1, nil},
		} {
			what := fmt.Sprintf("%s in version %d", one.what, version)
			resp := rpc[*kmsg.FetchResponse](t, one.node, t.fetchRequest(one.partition, fetchCall{version: &version}))
			result := t.readFetch(resp)
			t.code(what, result.ErrorCode, codeNotLeaderOrFollower)
			leader := endpoint{result.CurrentLeader.LeaderID, result.CurrentLeader.LeaderEpoch, nil}
			for _, b := range resp.Brokers {
				leader.at = append(leader.at, fmt.Sprintf("%d at %s:%d", b.NodeID, b.Host, b.Port))
			}
			t.equal(what+", leader", leader, want)
		}
	},
}}
