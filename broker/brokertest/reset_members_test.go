package brokertest_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol"
)

// A liveConsumer sends the requests of a consumer of the topic orders, on connections that outlive a reset.
type liveConsumer struct {
	*testing.T
	client *kgo.Client
}

func newLiveConsumer(t *testing.T, s *brokertest.Server, id string) liveConsumer {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Address()), kgo.Dialer(s.Dial), kgo.ClientID(id), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return liveConsumer{t, client}
}

func (c liveConsumer) request(r kmsg.Request) kmsg.Response {
	c.Helper()
	response, err := c.client.Request(c.Context(), r)
	if err != nil {
		c.Fatal(err)
	}
	return response
}

func (c liveConsumer) topic() kadm.TopicDetail {
	time.Sleep(20 * time.Millisecond) // the client's metadata expires
	topics, err := kadm.NewClient(c.client).ListTopics(c.Context(), "orders")
	if err != nil {
		c.Fatal(err)
	}
	return topics["orders"]
}

func (c liveConsumer) heartbeat(group string, epoch int32) error {
	r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	r.Group, r.MemberID = group, "member"
	r.MemberEpoch = epoch
	if epoch == 0 {
		r.RebalanceTimeoutMillis, r.SubscribedTopicNames = 60_000, []string{"orders"}
		r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
	c.request(&kmsg.DescribeGroupsRequest{Groups: []string{group}}) // this finds a coordinator that has moved; a heartbeat does not
	return kerr.ErrorForCode(c.request(r).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode)
}

func (c liveConsumer) shareHeartbeat(group string) error {
	r := kmsg.NewPtrShareGroupHeartbeatRequest()
	r.GroupID, r.MemberID = group, "member"
	r.MemberEpoch = 2
	return kerr.ErrorForCode(c.request(r).(*kmsg.ShareGroupHeartbeatResponse).ErrorCode)
}

func (c liveConsumer) commit(group string) error { return c.commitAs(group, "member", 2) }

func (c liveConsumer) commitAs(group, member string, generation int32) error {
	r := kmsg.NewPtrOffsetCommitRequest()
	r.Group, r.MemberID = group, member
	r.Generation = generation
	topic := protocol.Append(&r.Topics)
	topic.Topic, topic.TopicID = "orders", c.topic().ID
	protocol.Append(&topic.Partitions).Offset = 1
	return kerr.ErrorForCode(c.request(r).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
}

// receives reports whether a Fetch of the topic "orders" at offset returns records or an error code, rather than an empty response.
func (c liveConsumer) receives(offset int64) bool {
	c.Helper()
	detail := c.topic()
	r := kmsg.NewPtrFetchRequest()
	r.MaxWaitMillis, r.MinBytes = 100, 1
	topic := protocol.Append(&r.Topics)
	topic.Topic, topic.TopicID = "orders", detail.ID
	partition := protocol.Append(&topic.Partitions)
	partition.FetchOffset, partition.PartitionMaxBytes = offset, 1<<20
	response, err := r.RequestWith(c.Context(), c.client.Broker(int(detail.Partitions[0].Leader)))
	if err != nil {
		c.Fatal(err)
	}
	got := response.Topics[0].Partitions[0]
	return len(got.RecordBatches) > 0 || got.ErrorCode != 0
}

// resetToOrders resets the broker to a fixture with two records and a committed offset of the group "stored".
func resetToOrders(t *testing.T, s *brokertest.Server) {
	file := filepath.Join(t.TempDir(), "orders.jsonl")
	const text = `{"topic": "orders", "value": "a"}
{"topic": "orders", "value": "b"}
{"group": "stored", "topic": "orders"}`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := s.ResetTo(t.Context(), file); err != nil {
		t.Fatal(err)
	}
}

// After a broker reset, heartbeats and commits of former group members get UNKNOWN_MEMBER_ID, after which clients join
// again, and not GROUP_ID_NOT_FOUND, which they treat as fatal.
func TestMembersAreToldToRejoinAfterAReset(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		t.Run(fmt.Sprint(brokers), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := brokertest.StartCluster(t, brokers, brokertest.Options{}).Servers[0]
				if err := s.EnsureTopic(t.Context(), "orders", 1); err != nil {
					t.Fatal(err)
				}
				c := newLiveConsumer(t, s, "service")
				expect := func(group string, want error) {
					for i, got := range []error{c.heartbeat(group, 2), c.heartbeat(group, -1), c.shareHeartbeat(group), c.commit(group)} {
						if got != want {
							t.Errorf("request %d for group %s: %v, want %v", i, group, got, want)
						}
					}
				}
				expect("billing", kerr.GroupIDNotFound)
				resetToOrders(t, s)
				expect("billing", kerr.UnknownMemberID)
				expect("stored", kerr.UnknownMemberID)
				if err := c.heartbeat("stored", 0); err != nil {
					t.Errorf("joining again: %v", err)
				}
			})
		})
	}
}

func TestAFormerMemberReceivesNothingUntilItRejoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{})
		resetToOrders(t, s)
		rejoining, hanging := newLiveConsumer(t, s, "a"), newLiveConsumer(t, s, "b")
		standalone := newLiveConsumer(t, s, "c")
		if rejoining.heartbeat("billing", 0) != nil || hanging.heartbeat("audit", 0) != nil {
			t.Fatal("cannot join")
		}
		if !rejoining.receives(0) || !hanging.receives(0) || !standalone.receives(0) {
			t.Fatal("no records before the reset")
		}
		resetToOrders(t, s)
		if rejoining.receives(1) || rejoining.receives(50) || hanging.receives(1) {
			t.Error("a former member continues at its old offset")
		}
		if !standalone.receives(1) || !newLiveConsumer(t, s, "a").receives(1) {
			t.Error("a consumer that was no member is held")
		}
		time.Sleep(2 * time.Second) // until the second connection with the id a counts as idle
		if rejoining.heartbeat("billing", 0) != nil || !rejoining.receives(0) || hanging.receives(1) {
			t.Error("joining again must end the hold of this member, and of no other")
		}
		time.Sleep(6 * time.Second)
		if !hanging.receives(1) {
			t.Error("the hold does not end")
		}
	})
}

// After a cluster reset, a former group member that fetches at its old offset gets no records, even if the recreated
// topic's leader is a broker to which it had no connection. A new consumer gets records.
func TestAFormerMemberIsHeldByANewLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.StartCluster(t, 3, brokertest.Options{}).Servers[0]
		resetToOrders(t, s)
		for moved, tries := 0, 0; moved < 2; tries++ {
			if tries == 50 {
				t.Fatal("the new topic always has the same leader")
			}
			c := newLiveConsumer(t, s, "service")
			if c.heartbeat("billing", 0) != nil || !c.receives(0) {
				t.Fatal("no records before the reset")
			}
			leader := c.topic().Partitions[0].Leader
			resetToOrders(t, s)
			if c.topic().Partitions[0].Leader != leader {
				moved++
			}
			if c.receives(1) {
				t.Fatal("a former member continues at its old offset")
			}
			if !newLiveConsumer(t, s, "other").receives(1) {
				t.Fatal("a new consumer is held")
			}
			c.client.Close()
		}
	})
}

// join joins a classic group, and returns the member id.
func (c liveConsumer) join(group string) string {
	c.Helper()
	r := kmsg.NewPtrJoinGroupRequest()
	r.Group, r.ProtocolType = group, "consumer"
	r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = 10_000, 10_000
	r.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
	r.MemberID = c.request(r).(*kmsg.JoinGroupResponse).MemberID
	if code := c.request(r).(*kmsg.JoinGroupResponse).ErrorCode; code != 0 {
		c.Fatal(kerr.ErrorForCode(code))
	}
	c.request(&kmsg.HeartbeatRequest{Group: group, MemberID: r.MemberID, Generation: 1}) // on the connection for commits
	return r.MemberID
}

func (c liveConsumer) leave(group, member string) {
	c.request(&kmsg.LeaveGroupRequest{Group: group, Members: []kmsg.LeaveGroupRequestMember{{MemberID: member}}})
}

// After a broker reset, a former group member's commit without a generation fails with UNKNOWN_MEMBER_ID until it
// leaves or rejoins; other consumers can commit. aiokafka forgets its generation after that error, and commits once
// more before it joins again.
func TestAFormerMemberCannotCommitItsOldPositions(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		for _, group := range []string{"billing", "stored"} {
			t.Run(fmt.Sprint(group, brokers), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := brokertest.StartCluster(t, brokers, brokertest.Options{}).Servers[0]
					resetToOrders(t, s)
					expect := func(who string, c liveConsumer, group string, want error) {
						if err := c.commitAs(group, "", -1); err != want {
							t.Errorf("%s commits without a generation: %v, want %v", who, err, want)
						}
					}
					former, reconnected := newLiveConsumer(t, s, "service"), newLiveConsumer(t, s, "service")
					member := former.join(group)
					resetToOrders(t, s)
					if brokers == 1 { // otherwise the coordinator may have moved, and learns of the member only from its heartbeat
						expect("a former member", former, group, kerr.UnknownMemberID)
					}
					for _, c := range []liveConsumer{former, reconnected} {
						c.request(&kmsg.HeartbeatRequest{Group: group, MemberID: member, Generation: 1})
						expect("a former member that has noticed the reset", c, group, kerr.UnknownMemberID)
					}
					expect("a former member of another group", former, "audit", nil)
					expect("a consumer that was no member", newLiveConsumer(t, s, "service"), group, nil)
					reconnected.leave(group, member)
					expect("a former member that has left", reconnected, group, nil)
					former.join(group)
					time.Sleep(15 * time.Second) // its session ends
					expect("a member that had joined again", former, group, nil)
				})
			})
		}
	}
}

func TestOnlyTheClientIDsOfFormerMembersAreHeld(t *testing.T) {
	for name, leavesFirst := range map[string]bool{"the member leaves before the reset": true, "the member leaves after it": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := brokertest.Start(t, brokertest.Options{})
				resetToOrders(t, s)
				subscribed, assigned := newLiveConsumer(t, s, "rdkafka"), newLiveConsumer(t, s, "rdkafka")
				member := subscribed.join("billing")
				if !assigned.receives(0) {
					t.Fatal("no records before the reset")
				}
				if leavesFirst {
					subscribed.leave("billing", member)
				}
				resetToOrders(t, s)
				if !leavesFirst {
					if assigned.receives(0) {
						t.Error("the fetch may be that of the former member, and is not held")
					}
					subscribed.leave("billing", member)
				}
				if !assigned.receives(0) {
					t.Error("a consumer with assign() is held on behalf of a member that has left")
				}
			})
		})
	}
}

// takeOrders joins the group billing, and gets the partition of orders.
func (c liveConsumer) takeOrders(classic bool) {
	c.Helper()
	if !classic {
		if err := c.heartbeat("billing", 0); err != nil {
			c.Fatal(err)
		}
		return
	}
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: []int32{0}}}}
	r := &kmsg.SyncGroupRequest{Group: "billing", MemberID: c.join("billing"), Generation: 1}
	r.ProtocolType, r.Protocol = new("consumer"), new("range")
	r.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: r.MemberID, MemberAssignment: assignment.AppendTo(nil)}}
	if code := c.request(r).(*kmsg.SyncGroupResponse).ErrorCode; code != 0 {
		c.Fatal(kerr.ErrorForCode(code))
	}
}

func TestAFormerMemberThatHadNotFetchedIsHeld(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		for _, classic := range []bool{false, true} {
			t.Run(fmt.Sprint(brokers, classic), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := brokertest.StartCluster(t, brokers, brokertest.Options{}).Servers[0]
					resetToOrders(t, s)
					former := newLiveConsumer(t, s, "service")
					former.takeOrders(classic)
					newLiveConsumer(t, s, "idle").join("audit")
					resetToOrders(t, s)
					if former.receives(0) {
						t.Error("a former member gets records with its first fetch")
					}
					if !newLiveConsumer(t, s, "idle").receives(0) {
						t.Error("a new consumer is held on behalf of a member without that partition")
					}
					if former.takeOrders(classic); !former.receives(0) {
						t.Error("joining again does not end the hold")
					}
				})
			})
		}
	}
}
