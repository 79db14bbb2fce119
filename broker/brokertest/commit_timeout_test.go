package brokertest_test

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/log/vfs"
)

// commitTimeout is the default of offsets.commit.timeout.ms.
const commitTimeout = 5 * time.Second

// atCoordinator runs test with a group whose coordinator is broker 1, and which has committed offset 1 of the partition.
func atCoordinator(t *testing.T, test func(s *scene, group string)) {
	inSceneWith(t, map[string]string{"offsets.topic.num.partitions": "3"}, 3, []int32{1, 2, 3}, func(s *scene) {
		group := s.coordinatedBy1(0)
		s.wantCommit(s.sendCommits(group, 1), nil)
		defer s.Network.HealAll()
		defer s.hangFollowers(0)
		test(s, group)
	})
}

// hangFollowers makes the next write of the brokers 2 and 3 take d.
func (s *scene) hangFollowers(d time.Duration) {
	for _, node := range []int32{2, 3} {
		s.Faults(node).SetRules(vfs.Rule{Op: vfs.OpWrite, Delay: d, Times: 1})
	}
}

func offsetCommit(group string, offset int64) *kmsg.OffsetCommitRequest {
	return &kmsg.OffsetCommitRequest{Version: 7, Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}},
	}}
}

// sendCommits opens a connection to broker 1, and sends a commit for each offset without waiting for the responses.
func (s *scene) sendCommits(group string, offsets ...int64) net.Conn {
	c, err := s.Network.Dial(s.Context(), "tcp", s.Addresses()[0])
	s.must(err)
	s.Cleanup(func() { _ = c.Close() })
	for _, offset := range offsets {
		_, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, offsetCommit(group, offset), 1))
		s.must(err)
	}
	return c
}

// wantCommit reads the response to a commit from c.
func (s *scene) wantCommit(c net.Conn, want error) {
	s.Helper()
	frame, err := readFrame(c)
	s.must(err)
	resp := kmsg.OffsetCommitResponse{Version: 7}
	s.must(resp.ReadFrom(frame[4:]))
	if got := kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode); got != want {
		s.Errorf("the commit has the result %v, want %v", got, want)
	}
}

// wantOffsetForGood requires that the group has the offset a minute later, and also at the next coordinator.
func (s *scene) wantOffsetForGood(group string, want int64) {
	s.Helper()
	time.Sleep(time.Minute)
	for range 2 {
		client, ctx, end := s.survivorsClient()
		offsets, err := kadm.NewClient(client).FetchOffsets(ctx, group)
		end()
		if got, _ := offsets.Lookup("t", 0); err != nil || got.At != want {
			s.Errorf("the offset is %d, %v; want %d", got.At, err, want)
		}
		s.restart(1)
	}
}

func TestCommitThatTimedOutNeverOverwritesANewerOne(t *testing.T) {
	for name, story := range map[string]func(s *scene, group string) (want int64){
		"it takes effect later": func(s *scene, group string) int64 {
			s.wantCommit(s.sendCommits(group, 2), kerr.CoordinatorNotAvailable)
			return 2
		},
		"a newer one on another connection": func(s *scene, group string) int64 {
			s.wantCommit(s.sendCommits(group, 2), kerr.CoordinatorNotAvailable)
			s.wantCommit(s.sendCommits(group, 3), nil)
			return 3
		},
		"a newer one on the same connection": func(s *scene, group string) int64 {
			c := s.sendCommits(group, 2)
			s.wantCommit(c, kerr.CoordinatorNotAvailable)
			_, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, offsetCommit(group, 3), 1))
			s.must(err)
			s.wantCommit(c, nil)
			return 3
		},
		"one that timed out while it waited for the group is not stored": func(s *scene, group string) int64 {
			first := s.sendCommits(group, 2)
			time.Sleep(time.Second)
			s.wantCommit(s.sendCommits(group, 3), kerr.CoordinatorNotAvailable)
			s.wantCommit(first, kerr.CoordinatorNotAvailable)
			return 2
		},
		"others wait behind it on its connection": func(s *scene, group string) int64 {
			c := s.sendCommits(group, 2, 3, 4, 5)
			s.wantCommit(c, kerr.CoordinatorNotAvailable)
			s.wantCommit(s.sendCommits(group, 6), nil)
			for range 3 {
				s.wantCommit(c, kerr.CoordinatorNotAvailable)
			}
			return 6
		},
		"franz-go retries": func(s *scene, group string) int64 {
			client, ctx, end := s.survivorsClient()
			defer end()
			for offset := range int64(2) {
				var offsets kadm.Offsets
				offsets.AddOffset("t", 0, 2+offset, -1)
				s.must(kadm.NewClient(client).CommitAllOffsets(ctx, group, offsets))
			}
			return 3
		},
		"a newer one at the next coordinator": func(s *scene, group string) int64 {
			s.hangFollowers(0)
			s.link(s.Network.Cut, 1)
			s.wantCommit(s.sendCommits(group, 2), kerr.CoordinatorNotAvailable)
			client, ctx, end := s.survivorsClient()
			defer end()
			var offsets kadm.Offsets
			offsets.AddOffset("t", 0, 3, -1)
			s.must(kadm.NewClient(client).CommitAllOffsets(ctx, group, offsets))
			s.Network.HealAll()
			return 3
		},
	} {
		t.Run(name, func(t *testing.T) {
			atCoordinator(t, func(s *scene, group string) {
				s.hangFollowers(commitTimeout + 2*time.Second)
				s.wantOffsetForGood(group, story(s, group))
			})
		})
	}
}

// The sizes put the end of a request at the end of the connection's read buffers, and beyond them.
func TestCommitsOfAnySizeAreRefusedBehindOneThatTimedOut(t *testing.T) {
	atCoordinator(t, func(s *scene, group string) {
		for _, size := range []int{128, 1024, 1500, 3000, 65536, 70000} {
			s.hangFollowers(commitTimeout + 2*time.Second)
			c := s.sendCommits(group)
			go func() {
				for offset := range int64(10) {
					if _, err := c.Write(commitOfSize(group, offset, size)); err != nil {
						s.Error(err)
					}
				}
			}()
			s.wantCommit(c, kerr.CoordinatorNotAvailable)
			s.wantCommit(s.sendCommits(group, 100), nil)
			for range 9 {
				s.wantCommit(c, kerr.CoordinatorNotAvailable)
			}
		}
		s.wantOffsetForGood(group, 100)
	})
}

// commitOfSize returns a commit whose frame has size bytes. It is padded with topics that do not exist.
func commitOfSize(group string, offset int64, size int) []byte {
	req := offsetCommit(group, offset)
	for {
		frame := kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)
		if len(frame) >= size {
			return frame
		}
		const emptyTopic = 6
		req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: strings.Repeat("x", min(max(size-len(frame)-emptyTopic, 0), 30000))})
	}
}

func TestAClientThatCommitsWithoutAPauseRecoversFromATimeout(t *testing.T) {
	atCoordinator(t, func(s *scene, group string) {
		s.hangFollowers(commitTimeout + time.Second)
		c := s.sendCommits(group, 2)
		time.Sleep(commitTimeout)
		for range 100 {
			time.Sleep(time.Millisecond)
			_, err := c.Write(commitOfSize(group, 3, 0))
			s.must(err)
		}
		for range 100 {
			_, err := readFrame(c)
			s.must(err)
		}
		s.wantCommit(c, nil)
	})
}

func TestAllResourcesOfAChangeOfSettingsShareItsTimeout(t *testing.T) {
	inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
		controller, _ := s.controllerAndLeader(1)
		s.link(s.Network.Cut, controller)
		defer s.Network.HealAll()
		req := &kmsg.IncrementalAlterConfigsRequest{}
		for _, group := range []string{"a", "b", "c"} {
			req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
			})
		}
		c, err := s.Network.Dial(s.Context(), "tcp", s.Addresses()[controller-1])
		s.must(err)
		defer c.Close()
		began := time.Now()
		resp, err := roundTrip(c, req)
		s.must(err)
		last := resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[2]
		if took := time.Since(began); took > 30*time.Second || last.ErrorCode == 0 {
			s.Errorf("got the code %d after %v, want an error within 30 s", last.ErrorCode, took)
		}
	})
}

func TestOwnDiskDoesNotCountForTheTimeoutOfACommit(t *testing.T) {
	atCoordinator(t, func(s *scene, group string) {
		s.slowDisk(1, 2*commitTimeout)
		defer s.Faults(1).SetRules()
		s.wantCommit(s.sendCommits(group, 2), nil)
	})
}

// A groupWrite prepares a request that makes the coordinator of group write. It also returns where its response has the error code.
type groupWrite func(s *scene, group string) (kmsg.Request, func(kmsg.Response) int16)

var groupWrites = map[string]groupWrite{
	"OffsetCommit": func(_ *scene, group string) (kmsg.Request, func(kmsg.Response) int16) {
		return offsetCommit(group, 2), func(r kmsg.Response) int16 { return r.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode }
	},
	"OffsetDelete": func(_ *scene, group string) (kmsg.Request, func(kmsg.Response) int16) {
		topics := []kmsg.OffsetDeleteRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}
		return &kmsg.OffsetDeleteRequest{Group: group, Topics: topics},
			func(r kmsg.Response) int16 { return r.(*kmsg.OffsetDeleteResponse).ErrorCode }
	},
	"DeleteGroups": func(s *scene, group string) (kmsg.Request, func(kmsg.Response) int16) {
		other := "other"
		for i := 0; !s.commitsAt1(other); i++ {
			other = fmt.Sprint("other-", i)
		}
		return &kmsg.DeleteGroupsRequest{Groups: []string{group, other}},
			func(r kmsg.Response) int16 { return r.(*kmsg.DeleteGroupsResponse).Groups[1].ErrorCode }
	},
	"SyncGroup": func(s *scene, group string) (kmsg.Request, func(kmsg.Response) int16) {
		joined := s.joinAt1(group)
		return &kmsg.SyncGroupRequest{Group: group, Generation: joined.Generation, MemberID: joined.MemberID},
			func(r kmsg.Response) int16 { return r.(*kmsg.SyncGroupResponse).ErrorCode }
	},
	"LeaveGroup": func(s *scene, group string) (kmsg.Request, func(kmsg.Response) int16) {
		return &kmsg.LeaveGroupRequest{Version: 1, Group: group, MemberID: s.joinAt1(group).MemberID},
			func(r kmsg.Response) int16 { return r.(*kmsg.LeaveGroupResponse).ErrorCode }
	},
	"ConsumerGroupHeartbeat": func(_ *scene, group string) (kmsg.Request, func(kmsg.Response) int16) {
		req := &kmsg.ConsumerGroupHeartbeatRequest{
			Group: group, RebalanceTimeoutMillis: 30000, SubscribedTopicNames: []string{"t"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}
		return req, func(r kmsg.Response) int16 { return r.(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode }
	},
	"ShareGroupHeartbeat": func(s *scene, group string) (kmsg.Request, func(kmsg.Response) int16) {
		_, err := roundTrip(s.sendCommits(group), &kmsg.DeleteGroupsRequest{Groups: []string{group}})
		s.must(err)
		return &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: group, MemberID: "member", SubscribedTopicNames: []string{"t"}},
			func(r kmsg.Response) int16 { return r.(*kmsg.ShareGroupHeartbeatResponse).ErrorCode }
	},
}

// joinAt1 joins a classic group at broker 1, as its only member.
func (s *scene) joinAt1(group string) *kmsg.JoinGroupResponse {
	resp, err := roundTrip(s.sendCommits(group), &kmsg.JoinGroupRequest{
		Version: 3, Group: group, SessionTimeoutMillis: 30000, RebalanceTimeoutMillis: 30000,
		ProtocolType: "test", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "test"}},
	})
	s.must(err)
	return resp.(*kmsg.JoinGroupResponse)
}

// commitsAt1 reports whether broker 1 accepts a commit for group.
func (s *scene) commitsAt1(group string) bool {
	resp, err := roundTrip(s.sendCommits(group), offsetCommit(group, 1))
	s.must(err)
	return resp.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == 0
}

func TestWritesToAGroupRespondAtTheirTimeout(t *testing.T) {
	for api, prepare := range groupWrites {
		for name, degrade := range map[string]func(*scene){
			"isolated":       func(s *scene) { s.link(s.Network.Cut, 1) },
			"slow followers": func(s *scene) { s.hangFollowers(time.Minute) },
		} {
			t.Run(api+", "+name, func(t *testing.T) {
				atCoordinator(t, func(s *scene, group string) {
					req, code := prepare(s, group)
					degrade(s)
					began := time.Now()
					resp, err := roundTrip(s.sendCommits(group), req)
					s.must(err)
					// After a commit, the broker looks for 50 ms whether others wait behind it.
					got, took := kerr.ErrorForCode(code(resp)), time.Since(began).Truncate(100*time.Millisecond)
					if got != kerr.CoordinatorNotAvailable || took != commitTimeout {
						s.Errorf("got %v after %v, want COORDINATOR_NOT_AVAILABLE after %v", got, took, commitTimeout)
					}
				})
			})
		}
	}
}

func TestChangeOfTheMetadataHasTheTimeoutOfItsRequest(t *testing.T) {
	const timeout = 12 * time.Second
	for _, forwarded := range []bool{false, true} {
		for hang, want := range map[time.Duration]error{8 * time.Second: nil, time.Minute: kerr.RequestTimedOut} {
			inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
				time.Sleep(5 * time.Second) // so that the next write of each follower is that of the change
				controller, _ := s.controllerAndLeader(1)
				for _, follower := range []int32{controller%3 + 1, (controller+1)%3 + 1} {
					s.Faults(follower).SetRules(vfs.Rule{Op: vfs.OpWrite, Delay: hang, Times: 1})
					defer s.Faults(follower).SetRules()
				}
				asked := map[bool]int32{false: controller, true: controller%3 + 1}[forwarded]
				s.slack = timeout
				began := time.Now()
				resp, err := s.ask(asked, &kmsg.CreateTopicsRequest{
					TimeoutMillis: int32(timeout.Milliseconds()),
					Topics:        []kmsg.CreateTopicsRequestTopic{{Topic: "new", NumPartitions: 1, ReplicationFactor: 3}},
				})
				s.must(err)
				got := kerr.ErrorForCode(resp.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
				if took := time.Since(began); got != want || took > timeout || want != nil && took < timeout {
					s.Errorf("forwarded: %v, disks hang for %v: got %v after %v, want %v", forwarded, hang, got, took, want)
				}
			})
		}
	}
}
