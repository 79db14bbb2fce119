package brokertest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const streamThread, salesChangelog = "any-name-StreamThread-1-consumer", "sales-counts-changelog"

// A bareMember reads "in". Like Kafka Streams, it does not leave its group when it is closed.
type bareMember struct {
	*kgo.Client
	join *kmsg.JoinGroupRequest
}

// newBareMember returns a member that has got its id, and has not joined yet.
func (c clearing) newBareMember(group, client string) bareMember {
	m := bareMember{clusterClient(c.T, c.Cluster, kgo.ClientID(client), kgo.ConnIdleTimeout(10*time.Minute)), kmsg.NewPtrJoinGroupRequest()}
	m.join.Group, m.join.ProtocolType = group, "consumer"
	m.join.SessionTimeoutMillis, m.join.RebalanceTimeoutMillis = 45_000, 300_000
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"in"}}
	m.join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "stream", Metadata: subscription.AppendTo(nil)}}
	response, err := m.join.RequestWith(c.Context(), m)
	c.must(err)
	m.join.MemberID = response.MemberID
	return m
}

// joinBare returns the only member of a stable group.
func (c clearing) joinBare(group, client string) bareMember {
	m := c.newBareMember(group, client)
	joined, err := m.join.RequestWith(c.Context(), m)
	c.must(err)
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "in", Partitions: []int32{0}}}}
	request := kmsg.SyncGroupRequest{Group: group, Generation: joined.Generation, MemberID: joined.MemberID}
	request.ProtocolType, request.Protocol = joined.ProtocolType, joined.Protocol
	request.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment.AppendTo(nil)}}
	synced, err := request.RequestWith(c.Context(), m)
	c.must(err)
	c.must(kerr.ErrorForCode(synced.ErrorCode))
	return m
}

// beginJoin starts a member whose JoinGroup request must still wait when stop closes it.
func (c clearing) beginJoin(group, client string) (stop func()) {
	next, ended := c.newBareMember(group, client), make(chan error, 1)
	go func() {
		_, err := next.join.RequestWith(c.Context(), next)
		ended <- err
	}()
	return func() {
		if next.Close(); <-ended == nil {
			c.Error("the rebalance has ended too early")
		}
	}
}

func (c clearing) leave(m bareMember) {
	request := kmsg.LeaveGroupRequest{Group: m.join.Group, Members: []kmsg.LeaveGroupRequestMember{{MemberID: m.join.MemberID}}}
	response, err := request.RequestWith(c.Context(), m)
	c.must(err)
	c.must(kerr.ErrorForCode(response.Members[0].ErrorCode))
}

// clearKeeps asserts for each topic whether a clear keeps a new record.
func (c clearing) clearKeeps(want map[string]bool) {
	c.Helper()
	offsets := map[string]int64{}
	for topic := range want {
		c.must(c.Servers[0].EnsureTopic(c.Context(), topic, 1))
		offsets[topic] = c.write(c.producer, topic, "state")
	}
	<-time.After(time.Second)
	c.clear()
	for topic, offset := range offsets {
		if isKept := c.start(topic) <= offset; isKept != want[topic] {
			c.Errorf("%s is kept: %v, want %v", topic, isKept, want[topic])
		}
	}
}

func TestAClearKeepsOnlyTheChangelogsOfRunningStreams(t *testing.T) {
	inClearings(t, func(c clearing) {
		sales, europe := c.joinBare("sales", streamThread), c.joinBare("sales-eu", "eu-StreamThread-1-consumer")
		c.joinBare("sales-us", "us-StreamThread-1-consumer")
		c.joinBare("billing", "billing")
		c.joinBare("sales-by", "a plain consumer")
		c.leave(europe)
		europe.Close()
		c.clearKeeps(map[string]bool{
			salesChangelog: true, "sales-by-region-changelog": true, "sales-us-counts-changelog": true, "sales-eu-changelog": true,
			"sales-eu-counts-changelog": false, "billing-audit-changelog": false, "sales-counts-repartition": false,
			"sales-changelog": false, "salesroom-counts-changelog": false,
		})
		sales.Close()
		c.clearKeeps(map[string]bool{salesChangelog: false, "sales-us-counts-changelog": true})
	})
}

func TestAClearKeepsChangelogsUntilStreamsIsClosed(t *testing.T) {
	for name, disturb := range map[string]func(clearing, bareMember) (stop func()){
		"it has left to join again": func(c clearing, m bareMember) func() {
			c.leave(m)
			return m.Close
		},
		"it waits for its closed predecessor": func(c clearing, m bareMember) func() {
			m.Close()
			return c.beginJoin("sales", streamThread)
		},
		"it has lost only the connection to its coordinator": func(c clearing, m bareMember) func() {
			m.Close()
			return clusterClient(c.T, c.Cluster, kgo.ClientID(streamThread), kgo.ConsumeTopics("in")).Close
		},
		"its coordinator has restarted": func(c clearing, _ bareMember) func() {
			for node := range int32(len(c.Servers)) {
				c.must(c.Kill(node + 1))
			}
			c.must(c.StartAll(c.Context()))
			return func() { <-time.After(time.Minute) } // its session ends
		},
	} {
		t.Run(name, func(t *testing.T) {
			inClearings(t, func(c clearing) {
				stop := disturb(c, c.joinBare("sales", streamThread))
				c.clearKeeps(map[string]bool{salesChangelog: true})
				stop()
				c.clearKeeps(map[string]bool{salesChangelog: false})
			})
		})
	}
}

func TestAClearDoesNotNameAMemberThatHasClosedWithoutLeaving(t *testing.T) {
	inClearings(t, func(c clearing) {
		for group, client := range map[string]string{"sales": streamThread, "billing": "billing"} {
			m := c.joinBare(group, client)
			c.write(c.producer, "in", "a")
			c.clear("group " + group + " had not committed")
			m.Close()
			c.clearKeeps(map[string]bool{"in": false})
		}
	})
}

// The broker does not read from a connection at the start of a request, so it notices such a disconnect late.
func TestAClearDirectlyAfterStreamsIsClosedEmptiesItsChangelogs(t *testing.T) {
	for name, beginRequest := range map[string]func(clearing) (stop func()){
		"during a fetch": func(c clearing) func() {
			c.write(c.producer, "out", "a")
			consumer := clusterClient(c.T, c.Cluster, kgo.ClientID(streamThread), kgo.ConsumeTopics("out"))
			c.must(consumer.PollFetches(c.Context()).Err())
			return consumer.Close
		},
		"during a rebalance": func(c clearing) func() { return c.beginJoin("sales", streamThread) },
	} {
		t.Run(name, func(t *testing.T) {
			inClearings(t, func(c clearing) {
				c.must(c.Servers[0].EnsureTopic(c.Context(), salesChangelog, 1))
				c.write(c.producer, salesChangelog, "state")
				c.joinBare("sales", streamThread).Close()
				stop := beginRequest(c)
				synctest.Wait()
				stop()
				c.clear()
				c.holds(salesChangelog)
			})
		})
	}
}
