package group

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/replication/shard"
	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

// consumerTopics adapts a test's topics to the interface that groups of the new protocol use.
type consumerTopics struct{ *topics }

func (t consumerTopics) ByName(name string) (consumer.Topic, bool) {
	id, partitions, ok := t.topics.ByName(name)
	return consumer.Topic{Name: name, ID: id, Partitions: partitions}, ok
}

func (t consumerTopics) ByID(id consumer.TopicID) (consumer.Topic, bool) {
	name, partitions, ok := t.topics.ByID(id)
	return consumer.Topic{Name: name, ID: id, Partitions: partitions}, ok
}

func (t consumerTopics) Racks(consumer.Topic, int32) []string { return nil }

func (t consumerTopics) Version() int64 { return 1 }

// newProtocol runs f in a synctest bubble, with a group coordinator that serves the KIP-848 consumer protocol.
func newProtocol(t *testing.T, f func(w *world)) {
	t.Helper()
	bubble(t, Config{}, func(w *world) {
		w.config.Consumer = ConsumerConfig{
			Topics:     func() consumer.Topics { return consumerTopics{w.topics} },
			TopicNames: func(context.Context) []string { return []string{"orders", "other"} },
		}
		w.restart()
		f(w)
	})
}

// consumer returns a classic client whose assignments are in the consumer protocol's format.
func (w *world) consumer() *client {
	c := w.client()
	c.gives = func(string) []byte { return (&kmsg.ConsumerMemberAssignment{}).AppendTo(nil) }
	return c
}

// A modern is a client of the new (KIP-848) protocol.
type modern struct {
	w        *world
	id       string
	instance *string
	epoch    int32
	has      int // number of partitions assigned to it
	report   int // number of partitions that it last reported
}

func (w *world) modern(id string) *modern { return &modern{w: w, id: id} }

// beat sends a ConsumerGroupHeartbeat, which includes the member's partitions if they have changed. It records the
// epoch and assignment of the response, and returns its error code.
func (c *modern) beat() *kerr.Error {
	req, resp := kmsg.NewPtrConsumerGroupHeartbeatRequest(), kmsg.NewPtrConsumerGroupHeartbeatResponse()
	req.Version = 1
	req.Group = "g"
	req.MemberID = c.id
	req.MemberEpoch = c.epoch
	req.InstanceID = c.instance
	if c.epoch == 0 {
		req.RebalanceTimeoutMillis = 10_000
		req.SubscribedTopicNames = []string{"orders"}
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
	if c.report != c.has {
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{{TopicID: c.w.topics.ids["orders"], Partitions: make([]int32, 0, c.has)}}
		for _, m := range c.w.members() {
			if m.MemberID == c.id {
				req.Topics[0].Partitions = append(req.Topics[0].Partitions, m.Assignment.TopicPartitions[0].Partitions[:c.has]...)
			}
		}
		c.report = c.has
	}
	if err := c.w.c.ConsumerGroupHeartbeat(context.Background(), ClientInfo{"new", "/10.0.0.2"}, req, resp); err != nil {
		c.w.t.Error(err)
	}
	if resp.ErrorCode == 0 {
		c.epoch = resp.MemberEpoch
	}
	if resp.Assignment != nil {
		c.has = 0
		for _, t := range resp.Assignment.Topics {
			c.has += len(t.Partitions)
		}
	}
	return errOf(resp.ErrorCode)
}

func (c *modern) leave() *kerr.Error {
	c.epoch = -1
	return c.beat()
}

func (w *world) describeConsumer() kmsg.ConsumerGroupDescribeResponseGroup {
	req, resp := kmsg.NewPtrConsumerGroupDescribeRequest(), kmsg.NewPtrConsumerGroupDescribeResponse()
	req.Groups = []string{"g"}
	if err := w.c.ConsumerGroupDescribe(context.Background(), req, resp); err != nil {
		w.t.Error(err)
	}
	return resp.Groups[0]
}

func (w *world) members() []kmsg.ConsumerGroupDescribeResponseGroupMember {
	return w.describeConsumer().Members
}

// wantConsumer fails the test unless the KIP-848 consumer group "g" has the given state, epoch and number of members.
func (w *world) wantConsumer(state consumer.State, epoch int32, members int) {
	w.t.Helper()
	if g := w.describeConsumer(); g.ErrorCode != 0 || g.State != state.String() || g.Epoch != epoch || len(g.Members) != members {
		w.t.Errorf("group is %s at epoch %d with %d members, error %d; want %v at %d with %d",
			g.State, g.Epoch, len(g.Members), g.ErrorCode, state, epoch, members)
	}
}

func TestHeartbeatWithoutAChangeStoresNothing(t *testing.T) {
	newProtocol(t, func(w *world) {
		a := w.modern("a")
		want(t, "join", a.beat(), nil)
		want(t, "heartbeat with the partitions", a.beat(), nil)
		end := w.p.EndOffset()
		for range 100 {
			time.Sleep(5 * time.Second)
			want(t, "heartbeat", a.beat(), nil)
		}
		if got := w.p.EndOffset(); got != end {
			t.Errorf("%d records were stored", got-end)
		}
		w.wantConsumer(consumer.Stable, 2, 1)
	})
}

func TestMembersAreRemovedInTime(t *testing.T) {
	newProtocol(t, func(w *world) {
		a, b := w.modern("a"), w.modern("b")
		want(t, "a joins", a.beat(), nil)
		want(t, "a names its partitions", a.beat(), nil)
		time.Sleep(2 * time.Second)
		want(t, "b joins", b.beat(), nil)
		// a must revoke partitions, but sends heartbeats without confirming that.
		want(t, "a learns of b", a.beat(), nil)
		a.report = a.has
		time.Sleep(9 * time.Second)
		want(t, "a lives", a.beat(), nil)
		time.Sleep(1100 * time.Millisecond)
		want(t, "a after its rebalance timeout", a.beat(), kerr.UnknownMemberID)
		want(t, "b", b.beat(), nil)
		w.wantConsumer(consumer.Stable, 4, 1)
		time.Sleep(44 * time.Second)
		w.wantConsumer(consumer.Stable, 4, 1)
		time.Sleep(1100 * time.Millisecond)
		w.wantConsumer(consumer.Empty, 5, 0)
	})
}

func TestGroupGoesOnAfterAFailover(t *testing.T) {
	newProtocol(t, func(w *world) {
		a := w.modern("a")
		want(t, "join", a.beat(), nil)
		want(t, "heartbeat with the partitions", a.beat(), nil)
		time.Sleep(40 * time.Second)
		w.restart()
		time.Sleep(40 * time.Second)
		want(t, "heartbeat of the session that began anew", a.beat(), nil)
		w.wantConsumer(consumer.Stable, 2, 1)
		time.Sleep(46 * time.Second)
		w.wantConsumer(consumer.Empty, 3, 0)
	})
}

func TestFailedAppendChangesNothing(t *testing.T) {
	newProtocol(t, func(w *world) {
		a := w.modern("a")
		w.p.Fail(shardtest.Refused)
		if err := a.beat(); err == nil {
			t.Error("the member joined without a record")
		}
		if g := w.describeConsumer(); g.ErrorCode != kerr.GroupIDNotFound.Code {
			t.Errorf("there is a group: %+v", g)
		}
		want(t, "join", a.beat(), nil)
		w.wantConsumer(consumer.Stable, 2, 1)
	})
}

// A classic group is upgraded when the first KIP-848 member joins, and downgraded when that member leaves. Its classic
// member and its offsets survive both changes.
func TestGroupChangesItsProtocolAndBack(t *testing.T) {
	newProtocol(t, func(w *world) {
		old, a := w.consumer(), w.modern("a")
		w.stable(old)
		want(t, "commit", old.commit(0, 7), nil)
		want(t, "a joins", a.beat(), nil)
		w.wantConsumer(consumer.Reconciling, 2, 2)
		want(t, "classic heartbeat", old.heartbeat(), kerr.RebalanceInProgress)
		want(t, "classic join", old.join(), nil)
		if _, err := old.sync(); err != nil {
			t.Errorf("classic sync: %v", err)
		}
		want(t, "classic heartbeat", old.heartbeat(), nil)
		want(t, "a", a.beat(), nil)
		w.wantConsumer(consumer.Stable, 2, 2)
		w.wantFetch("g", 0, false, 7, nil)

		want(t, "a leaves", a.leave(), nil)
		w.wantState(PreparingRebalance, 1)
		want(t, "classic heartbeat", old.heartbeat(), kerr.RebalanceInProgress)
		want(t, "classic member enters", old.enter(), nil)
		w.wantState(Stable, 1)
		w.wantFetch("g", 0, false, 7, nil)
		w.restart()
		w.wantState(Stable, 1)
		want(t, "classic heartbeat", old.heartbeat(), nil)
	})
}

// While the upgrade of a classic group to the KIP-848 protocol is being stored, one classic member joins and another
// leaves. The first gets RebalanceInProgress, and the second is no longer a member.
func TestClassicMembersMoveDuringAnUpgrade(t *testing.T) {
	newProtocol(t, func(w *world) {
		stays := w.consumer()
		leaves := w.consumer()
		joins := w.consumer()
		a := w.modern("a")
		w.stable(stays, leaves)
		release := w.p.Hold()
		upgraded := later(a.beat)
		wantNone(t, "upgrade", upgraded)
		want(t, "leave", leaves.leave(), nil)
		joining := later(joins.join)
		wantNone(t, "join", joining)
		release()
		wantResult(t, "upgrade", upgraded, nil)
		wantResult(t, "join", joining, kerr.RebalanceInProgress)
		w.settle()
		time.Sleep(100 * time.Millisecond)
		if got := w.members(); len(got) != 2 {
			t.Errorf("members: %+v", got)
		}
		want(t, "the one that left", leaves.heartbeat(), kerr.UnknownMemberID)
		want(t, "the one that stays", stays.heartbeat(), kerr.RebalanceInProgress)
	})
}

// A static KIP-848 member that upgrades a classic group by taking over its own place in it gets a fresh session, so it
// is not removed as if it were a classic member that has left.
func TestStaticMemberUpgradesItsGroup(t *testing.T) {
	newProtocol(t, func(w *world) {
		old := w.consumer()
		old.instance = new("one")
		w.stable(old)
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Group = "g"
		req.MemberID = "new"
		req.InstanceID = old.instance
		req.RebalanceTimeoutMillis = 10_000
		req.SubscribedTopicNames, req.Topics = []string{"orders"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		s, err := w.c.partitionOf("g")
		if err != nil {
			t.Fatal(err)
		}
		if err := s.shard.View(t.Context(), func(v *view) {
			now := time.Now()
			env := w.c.env("g", nil, now)
			base, records, err := v.groupFor(memberHeartbeat{group: "g", member: "new"}, nil, env)
			if err != nil {
				t.Fatal(err)
			}
			out, _, err := base.group.Heartbeat(req, consumer.Client{}, env)
			if err != nil {
				t.Fatal(err)
			}
			if records, err = appendConsumer(records, append(base.records, out.Records...), now); err != nil {
				t.Fatal(err)
			}
			if err := v.Apply(shard.Batch{ProducerID: -1, Records: records}); err != nil {
				t.Fatal(err)
			}
			if g := v.consumers["g"]; g.Member("new") == nil || len(g.overdue(now)) > 0 {
				t.Errorf("members to remove: %v, want the new one to stay", g.overdue(now))
			}
		}); err != nil {
			t.Fatal(err)
		}
	})
}

// A KIP-848 consumer group keeps an offset past the retention time while a member subscribes to its topic. After the
// member leaves, the offset and the group expire.
func TestConsumerGroupExpires(t *testing.T) {
	newProtocol(t, func(w *world) {
		a := w.modern("a")
		want(t, "join", a.beat(), nil)
		one := w.client()
		one.id, one.generation = "a", a.epoch
		want(t, "commit", one.commit(0, 7), nil)
		for range 8 * 24 * 120 {
			time.Sleep(30 * time.Second)
			if err := a.beat(); err != nil {
				t.Fatal(err)
			}
		}
		w.wantFetch("g", 0, false, 7, nil)
		want(t, "leave", a.leave(), nil)
		time.Sleep(11 * time.Minute)
		if g := w.describeConsumer(); g.ErrorCode != kerr.GroupIDNotFound.Code {
			t.Errorf("the group is still there: %+v", g)
		}
		w.wantFetch("g", 0, false, -1, nil)
	})
}

// 500 members that join a KIP-848 consumer group together get their partitions within three heartbeat intervals.
func TestManyMembersSettle(t *testing.T) {
	newProtocol(t, func(w *world) {
		w.topics.partitions = 1000
		members := make([]*modern, 500)
		for i := range members {
			members[i] = w.modern(fmt.Sprintf("m%03d", i))
		}
		for round := range 4 { // they join in the first round
			for _, m := range members {
				if err := m.beat(); err != nil {
					t.Fatalf("%s in round %d: %v", m.id, round, err)
				}
			}
			time.Sleep(5 * time.Second)
		}
		for _, m := range members {
			if m.has != 2 {
				t.Fatalf("%s has %d partitions", m.id, m.has)
			}
		}
		w.wantConsumer(consumer.Stable, 501, 500)
	})
}

// When a classic member joins a KIP-848 consumer group with invalid protocol metadata, MemberIDRequired,
// UnknownMemberID and FencedInstanceID take precedence over InconsistentGroupProtocol. The response to a rejected
// member contains no member id.
func TestRefusedClassicMember(t *testing.T) {
	newProtocol(t, func(w *world) {
		want(t, "a member of the new protocol", w.modern("m").beat(), nil)
		joined := w.static("i")
		want(t, "a static classic member", joined.join(), nil)
		ask := func(id string, instance *string) kmsg.JoinGroupResponse {
			req, resp := kmsg.NewPtrJoinGroupRequest(), kmsg.NewPtrJoinGroupResponse()
			req.Version = 9
			req.Group = "g"
			req.MemberID = id
			req.InstanceID = instance
			req.ProtocolType = "consumer"
			req.SessionTimeoutMillis = 10_000
			req.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: []byte{0, 0}}}
			if err := w.c.JoinGroup(context.Background(), ClientInfo{"app", "/10.0.0.1"}, req, resp); err != nil {
				t.Error(err)
			}
			return *resp
		}
		first := ask("", nil)
		want(t, "no member id yet", errOf(first.ErrorCode), kerr.MemberIDRequired)
		for name, c := range map[string]struct {
			id       string
			instance *string
			err      *kerr.Error
		}{
			"the given id":           {first.MemberID, nil, kerr.InconsistentGroupProtocol},
			"another static member":  {"other", joined.instance, kerr.FencedInstanceID},
			"an unknown instance id": {"other", new("unknown"), kerr.UnknownMemberID},
		} {
			resp := ask(c.id, c.instance)
			want(t, name, errOf(resp.ErrorCode), c.err)
			if resp.MemberID != "" {
				t.Errorf("%s: the answer names member %q", name, resp.MemberID)
			}
		}
	})
}
