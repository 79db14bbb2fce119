package brokertest_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The partitions are initialized concurrently, and each of these calls tries to create __share_group_state.
func TestTheFirstShareGroupOfAClusterGetsAllPartitions(t *testing.T) {
	t.Parallel()
	for range 3 { // the race needs a coordinator that is not the controller
		inScene(t, 3, []int32{1}, func(s *scene) {
			s.must(s.Servers[0].EnsureTopic(s.Context(), "a", 4))
			if got := s.shareHeartbeat(clusterClient(s.T, s.Cluster), &kmsg.ShareGroupHeartbeatRequest{MemberID: "one"}, "a"); got != 4 {
				s.Errorf("the member has %d of 4 partitions", got)
			}
		})
	}
}

// The end of a heartbeat must not count as the end of its connection.
func TestAConnectedShareMemberOutlastsAMoveOfTheClock(t *testing.T) {
	t.Parallel()
	inScene(t, 1, []int32{1}, func(s *scene) {
		client, member := clusterClient(s.T, s.Cluster), &kmsg.ShareGroupHeartbeatRequest{MemberID: "one"}
		for moves := range 3 {
			if got := s.shareHeartbeat(client, member, "t"); got != 1 {
				s.Fatalf("after %d moves, the member has %d partitions", moves, got)
			}
			s.must(s.Servers[0].Clock(s.Context(), time.Hour))
			<-time.After(time.Second)
		}
	})
}
