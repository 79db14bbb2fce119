package brokertest_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/event"
)

const letterTopic = "dlq.t"

// A deadLetterScene is a scene in which the share group g reads topic t, and copies the records that it gives up on to letterTopic.
type deadLetterScene struct {
	*scene
	admin *kadm.Client
}

// withLetters runs the test function story on five brokers. Broker 1 leads topic t, which has the records a, b and c,
// and broker 2 is the share coordinator. The dead-letter topic of share group g is on the given replicas.
func withLetters(t *testing.T, replicas []int32, story func(l *deadLetterScene)) {
	t.Parallel()
	settings := map[string]string{"oncelog.fsync": "always", "oncelog.events": "1000"}
	inSceneWith(t, settings, 5, []int32{1, 2, 3}, func(s *scene) {
		client := clusterClient(s.T, s.Cluster)
		l := &deadLetterScene{s, kadm.NewClient(client)}
		s.create(1, "__share_group_state", 2, 3, 1)
		s.create(1, "__consumer_offsets", 3, 1, 2)
		s.create(1, letterTopic, replicas...)
		enable := []kadm.AlterConfig{{Name: "errors.deadletterqueue.group.enable", Value: new("true")}}
		_, err := l.admin.AlterTopicConfigs(s.Context(), enable, letterTopic)
		s.must(err)
		setGroup(s.T, client, "g", "share.auto.offset.reset", "earliest")
		setGroup(s.T, client, "g", "errors.deadletterqueue.topic.name", letterTopic)
		setGroup(s.T, client, "g", "errors.deadletterqueue.copy.record.enable", "true")
		for _, value := range []string{"a", "b", "c"} {
			s.write(value, 1)
		}
		story(l)
	})
}

// rejectB joins the share group and fetches the records a, b and c from broker 1. It then calls before, rejects b,
// accepts the others, and closes the share session.
func (l *deadLetterScene) rejectB(before func()) {
	l.Helper()
	join := kmsg.NewPtrShareGroupHeartbeatRequest()
	join.GroupID, join.MemberID = "g", "anna"
	join.SubscribedTopicNames = []string{"t"}
	joined, err := l.ask(3, join)
	l.must(err)
	l.must(kerr.ErrorForCode(joined.(*kmsg.ShareGroupHeartbeatResponse).ErrorCode))
	client := clusterClient(l.T, l.Cluster)
	defer client.Close()
	fetch := kmsg.NewPtrShareFetchRequest()
	fetch.GroupID, fetch.MemberID = &join.GroupID, &join.MemberID
	fetch.MaxWaitMillis, fetch.MinBytes = 5000, 1
	fetch.MaxRecords = 10
	fetch.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: l.id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}}
	_, err = fetch.RequestWith(l.Context(), client.Broker(1))
	l.must(err)
	before()
	ack := kmsg.NewPtrShareAcknowledgeRequest()
	ack.GroupID, ack.MemberID = fetch.GroupID, fetch.MemberID
	ack.ShareSessionEpoch = -1
	one := kmsg.ShareAcknowledgeRequestTopicPartition{}
	one.AcknowledgementBatches = append(one.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
		LastOffset: 2, AcknowledgeTypes: []int8{delivery.Accept, delivery.Reject, delivery.Accept},
	})
	ack.Topics = []kmsg.ShareAcknowledgeRequestTopic{{TopicID: l.id, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{one}}}
	acked, err := ack.RequestWith(l.Context(), client.Broker(1))
	l.must(err)
	l.must(kerr.ErrorForCode(acked.ErrorCode))
	l.must(kerr.ErrorForCode(acked.Topics[0].Partitions[0].ErrorCode))
}

// majorityClient returns a new client that begins at broker 3. That broker lists no broker that is dead or cut off, so the client
// does not ask one that knows no leaders.
func (l *deadLetterScene) majorityClient(options ...kgo.Opt) *kgo.Client {
	return clusterClient(l.T, l.Cluster, append(options, kgo.SeedBrokers(l.Addresses()[2]))...)
}

// wantLag asserts that the share group's lag, the number of records that it has not finished, is want.
func (l *deadLetterScene) wantLag(want int64) {
	l.Helper()
	groups, err := kadm.NewClient(l.majorityClient()).DescribeShareGroupOffsets(l.Context(), "g")
	l.must(err)
	if o, ok := groups["g"].Offsets.Lookup("t", 0); !ok || o.Err != nil || o.Lag != want {
		l.Errorf("the group has %+v, want a lag of %d", o, want)
	}
}

// wantLetterOfB waits a minute without any share group member, and asserts that the group's lag is 0 and that the
// dead-letter topic has copies of the rejected record b and of no other.
func (l *deadLetterScene) wantLetterOfB() {
	l.Helper()
	time.Sleep(time.Minute)
	l.wantLag(0)
	ends, err := kadm.NewClient(l.majorityClient()).ListEndOffsets(l.Context(), letterTopic)
	l.must(err)
	end, _ := ends.Lookup(letterTopic, 0)
	l.must(end.Err)
	var got []string
	for reader := l.majorityClient(kgo.ConsumeTopics(letterTopic)); int64(len(got)) < end.Offset; {
		for _, r := range reader.PollFetches(l.Context()).Records() {
			got = append(got, fmt.Sprintf("%s at offset %s", r.Value, r.Headers[2].Value))
		}
	}
	if all := strings.Join(slices.Compact(got), ", "); all != "b at offset 1" {
		l.Errorf("the dead letters are %q, want that of b", all)
	}
}

// A record that a share group rejects while the dead-letter topic is down reaches that topic when it returns two
// minutes later, even if the partition's leader, the share coordinator or all brokers fail meanwhile and no member
// comes back.
func TestDeadLetterOutlivesAFailover(t *testing.T) {
	for name, fail := range sweep.Map("of the leader", map[string]func(l *deadLetterScene){
		"of nothing else":    func(*deadLetterScene) {},
		"of the leader":      func(l *deadLetterScene) { l.must(l.Kill(1)) },
		"of the coordinator": func(l *deadLetterScene) { l.must(l.Kill(2)) },
		"by a cut":           func(l *deadLetterScene) { l.link(l.Network.Cut, 1) },
		"by a move":          func(l *deadLetterScene) { l.move(true, 2, 3, 5) },
		"of all brokers": func(l *deadLetterScene) {
			for _, node := range []int32{1, 2, 3, 5} {
				l.Crash(node, vfs.Lost, 1)
			}
			l.must(l.StartAll(l.Context()))
		},
	}) {
		t.Run(name, func(t *testing.T) {
			withLetters(t, []int32{4}, func(l *deadLetterScene) {
				l.rejectB(func() { l.must(l.Kill(4)) })
				time.Sleep(time.Second)
				l.wantLag(1)
				fail(l)
				time.Sleep(2 * time.Minute)
				if l.Servers[3] == nil {
					l.must(l.Start(l.Context(), 4))
				}
				l.wantLetterOfB()
			})
		})
	}
}

// A record that a share group rejects still reaches the dead-letter topic if that topic's leader stores it, cannot
// replicate it, and never comes back.
func TestDeadLetterOutlivesTheLeaderOfItsTopic(t *testing.T) {
	withLetters(t, []int32{4, 5, 3}, func(l *deadLetterScene) {
		l.rejectB(func() {
			l.Network.Cut(brokertest.HostName(4), brokertest.HostName(5))
			l.Network.Cut(brokertest.HostName(4), brokertest.HostName(3))
		})
		time.Sleep(100 * time.Millisecond)
		l.must(l.Kill(4))
		l.wantLetterOfB()
	})
}

// A broker that was down while share.version was raised returns to its cluster.
func TestShareVersionIsRaisedWhileABrokerIsDown(t *testing.T) {
	t.Parallel()
	inScene(t, 3, []int32{1}, func(s *scene) {
		set := func(level int16, typ int8) error {
			req := kmsg.NewPtrUpdateFeaturesRequest()
			req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "share.version", MaxVersionLevel: level, UpgradeType: typ}}
			resp, err := s.ask(1, req)
			s.must(err)
			return kerr.ErrorForCode(resp.(*kmsg.UpdateFeaturesResponse).ErrorCode)
		}
		s.must(set(1, 2))
		s.must(s.Stop(3))
		time.Sleep(5 * time.Second)
		s.must(set(2, 1))
		s.must(s.Start(s.Context(), 3))
		time.Sleep(5 * time.Second)
		response, err := s.ask(3, &kmsg.ApiVersionsRequest{ClientSoftwareName: "test", ClientSoftwareVersion: "1", NodeID: -1})
		s.must(err)
		isRaised := func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
			return f.Name == "share.version" && f.MaxVersionLevel == 2
		}
		if features := response.(*kmsg.ApiVersionsResponse).FinalizedFeatures; !slices.ContainsFunc(features, isRaised) {
			s.Errorf("broker 3 has the features %+v", features)
		}
	})
}

// On a cluster with SASL and ACLs, records that a share group member rejects reach the dead-letter topic although the
// member has no permission on it, because the brokers write them over their own connections.
func TestDeadLettersWithLoginsAndACLs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGuardedCluster(t)
		twoListeners := map[string]string{
			"listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,CL:SASL_SSL,CONTROLLER:SSL", "inter.broker.listener.name": "CL",
			"sasl.mechanism.inter.broker.protocol": "PLAIN", "listener.name.cl.plain.sasl.jaas.config": nodeLogin,
		}
		s := &scene{T: t}
		s.must(g.start(t.Context(), superNodes+";User:node", twoListeners))
		defer g.stop()
		client, err := as("admin", g.servers[0], kgo.ConsumeTopics(letterTopic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		s.must(err)
		defer client.Close()
		admin := kadm.NewClient(client)
		_, err = admin.CreateTopic(t.Context(), 3, 1, nil, "t") // each broker leads one partition
		s.must(err)
		_, err = admin.CreateTopic(t.Context(), 2, 1, map[string]*string{"errors.deadletterqueue.group.enable": new("true")}, letterTopic)
		s.must(err)
		setGroup(t, client, "g", "share.auto.offset.reset", "earliest")
		setGroup(t, client, "g", "errors.deadletterqueue.topic.name", letterTopic)
		grant(t, admin, allow("User:alice").Topics("t").Groups("g").Operations(kadm.OpRead))
		alice, err := as("alice", g.servers[0], kgo.ShareGroup("g"), kgo.ConsumeTopics("t"))
		s.must(err)
		defer alice.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		for partition := range int32(3) {
			s.must(client.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: partition}).FirstErr())
			fetches := alice.PollRecords(ctx, 1)
			s.must(fetches.Err())
			fetches.Records()[0].Ack(kgo.AckReject)
			s.must(alice.FlushAcks(ctx))
			fetches = client.PollRecords(ctx, 1)
			s.must(fetches.Err())
			if r := fetches.Records()[0]; r.Partition != partition%2 || string(r.Headers[1].Value) != fmt.Sprint(partition) {
				t.Errorf("the dead letter of partition %d is %+v", partition, r)
			}
		}
	})
}

// The brokers emit an event when a write to a share group's dead-letter topic is delayed, and another when they drop
// the pending dead letters because the source topic is deleted.
func TestDroppedDeadLettersAreReported(t *testing.T) {
	withLetters(t, []int32{4}, func(l *deadLetterScene) {
		l.rejectB(func() { l.must(l.Kill(4)) })
		time.Sleep(10 * time.Second)
		_, err := l.admin.DeleteTopic(l.Context(), "t")
		l.must(err)
		time.Sleep(time.Minute)
		var said []string
		for _, s := range slices.DeleteFunc(slices.Clone(l.Servers), func(s *brokertest.Server) bool { return s == nil }) {
			for _, e := range s.Events().Kept() {
				if e.Action == event.DeadLetter {
					said = append(said, e.String())
				}
			}
		}
		for _, want := range []string{"cannot write offset 1 of t-0 to its dead-letter topic dlq.t yet", "the topic was deleted"} {
			if !strings.Contains(strings.Join(said, "\n"), want) {
				l.Errorf("the events are %q, want %q", said, want)
			}
		}
	})
}
