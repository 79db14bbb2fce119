package brokertest_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/log/vfs"
)

// A share consumer still gets records after a reassignment closes the replica of an unused partition and a slow disk
// delays its reopening. A ShareFetch that waited for the closed replica would spin, which would stop virtual time.
func TestShareFetchDoesNotWaitForAClosedReplica(t *testing.T) {
	inScene(t, 3, []int32{1}, func(s *scene) {
		member := clusterClient(s.T, s.Cluster, kgo.ConsumeTopics("t"), kgo.ShareGroup("g"))
		setGroup(s.T, member, "g", "share.auto.offset.reset", "earliest")
		time.Sleep(20 * time.Second)
		s.Faults(1).SetRules(vfs.Rule{Pattern: "*.log", Times: 3, Delay: time.Second})
		s.move(true, 1, 2)
		s.write("after the move", 1)
		ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
		defer cancel()
		for member.PollFetches(ctx).NumRecords() == 0 {
			s.must(ctx.Err())
		}
	})
}
