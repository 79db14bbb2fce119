package brokertest_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// findGroups asks node for the coordinators of 300 groups. It returns how many have none, and the time that this took.
func (s *scene) findGroups(node int32) (missing int, took time.Duration) {
	s.Helper()
	req := &kmsg.FindCoordinatorRequest{Version: 4}
	for i := range 300 {
		req.CoordinatorKeys = append(req.CoordinatorKeys, fmt.Sprint("group-", i))
	}
	began := time.Now()
	for _, c := range askAt[*kmsg.FindCoordinatorResponse](s, node, req).Coordinators {
		if c.ErrorCode == kerr.CoordinatorNotAvailable.Code {
			missing++
		} else {
			s.must(kerr.ErrorForCode(c.ErrorCode))
		}
	}
	return missing, time.Since(began)
}

func offsetsTopicWith(partitions, replicas int) map[string]string {
	return map[string]string{"offsets.topic.num.partitions": fmt.Sprint(partitions), "offsets.topic.replication.factor": fmt.Sprint(replicas)}
}

func TestFindCoordinatorWaitsOnceForAllPartitions(t *testing.T) {
	inSceneWith(t, offsetsTopicWith(12, 2), 3, []int32{1}, func(s *scene) {
		if missing, _ := s.findGroups(1); missing > 0 {
			s.Fatalf("%d groups have no coordinator before the outage", missing)
		}
		s.must(s.Kill(3))
		s.restart(2)
		time.Sleep(5 * time.Second)
		for _, node := range []int32{1, 2} {
			if missing, took := s.findGroups(node); missing == 0 || missing == 300 || took > 500*time.Millisecond {
				s.Errorf("broker %d finds no coordinator for %d groups after %v, want some but not all within 500ms", node, missing, took)
			}
		}
	})
}

// A connection serves one request at a time, so a wait for a leader that cannot come would delay
// the client's other requests. The coordinator only asks its voters, which takes 200 ms.
func TestFindCoordinatorAwaitsNoLeaderWithoutAMajority(t *testing.T) {
	inSceneWith(t, offsetsTopicWith(1, 2), 3, []int32{1}, func(s *scene) { // one broker has no replica
		leader, err := ofGroups.find(s, 1)
		s.must(err)
		follower := slices.DeleteFunc(s.replicasOf(ofGroups), func(node int32) bool { return node == leader })[0]
		s.must(s.Kill(follower))
		time.Sleep(5 * time.Second)
		for _, node := range slices.DeleteFunc([]int32{1, 2, 3}, func(node int32) bool { return node == follower }) {
			if missing, took := s.findGroups(node); missing != 300 || took > 250*time.Millisecond {
				s.Errorf("broker %d finds no coordinator for %d groups after %v, want 300 within 250ms", node, missing, took)
			}
		}
	})
}

// At each moment of an orderly stop, the other brokers name a coordinator, and wait no longer than the handover takes.
func TestFindCoordinatorFollowsAHandover(t *testing.T) {
	inSceneWith(t, offsetsTopicWith(1, 3), 4, []int32{1}, func(s *scene) { // one broker has no replica
		old, err := ofGroups.find(s, 1)
		s.must(err)
		time.Sleep(3 * time.Second)
		for node := range int32(4) {
			s.slowLinks(node+1, time.Duration(node+1)*2*time.Millisecond)
		}
		var requests sync.WaitGroup
		for node := range int32(4) {
			for moment := time.Duration(0); node+1 != old && moment < 200*time.Millisecond; moment += 2 * time.Millisecond {
				requests.Go(func() {
					time.Sleep(moment)
					began := time.Now()
					if _, err := ofGroups.find(s, node+1); err != nil || time.Since(began) > 400*time.Millisecond {
						s.Errorf("%v after the stop, broker %d responds after %v with %v", moment, node+1, time.Since(began), err)
					}
				})
			}
		}
		s.must(s.Stop(old))
		requests.Wait()
	})
}
