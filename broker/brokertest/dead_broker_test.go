package brokertest_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// metadata returns the healthy broker's description of orders.
func (s waitScene) metadata(client *kgo.Client) *kmsg.MetadataResponse {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: new("orders")}}
	response, err := s.sendRaw(s.Context(), client, request)
	mustSucceed(s.T, err)
	return response.(*kmsg.MetadataResponse)
}

// clientAt returns a client that uses the given version of an API.
func (s waitScene) clientAt(api kmsg.Key, version int16) *kgo.Client {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(api.Int16(), version)
	return s.client(kgo.MaxVersions(versions))
}

// serves reports whether the broker node responds to a new client.
func (s waitScene) serves(node int32, options ...kgo.Opt) bool {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.Addresses()[node-1]), kgo.Dialer(s.Network.Dial))...)
	mustSucceed(s.T, err)
	defer client.Close()
	_, err = client.SeedBrokers()[0].Request(s.Context(), kmsg.NewPtrApiVersionsRequest())
	return err == nil
}

func TestMetadataNamesAKilledLeaderUntilItsSessionEnds(t *testing.T) {
	for rule, version := range map[string]int16{"kill": 13, "kill for=1s": 9, "kill for=2s": 1} {
		inWaitScene(t, rule, nil, func(s waitScene) {
			client, command := s.clientAt(kmsg.Metadata, version), s.client(kgo.ClientID("oncelog"))
			before := s.metadata(client)
			byID := func(a, b kmsg.MetadataResponseBroker) int { return int(a.NodeID - b.NodeID) }
			slices.SortFunc(before.Brokers, byID)
			defer s.fault(rule)()
			for range 89 {
				now := s.metadata(client)
				if got, want := fmt.Sprint(now.Topics[0].Partitions[led]), fmt.Sprint(before.Topics[0].Partitions[led]); got != want {
					s.Fatalf("the partition is %s, want %s", got, want)
				}
				slices.SortFunc(now.Brokers, byID)
				if fmt.Sprint(now.Brokers) != fmt.Sprint(before.Brokers) {
					s.Fatalf("the brokers are %v, want %v", now.Brokers, before.Brokers)
				}
				s.pass(100 * time.Millisecond)
			}
			elected := s.metadata(command).Topics[0].Partitions[led].Leader
			s.pass(200 * time.Millisecond)
			if after := s.metadata(client).Topics[0].Partitions[led].Leader; elected == s.victim || after != elected {
				s.Errorf("after the kill of %d, a command sees the leader %d, and later an application sees %d", s.victim, elected, after)
			}
		})
	}
}

func TestFindCoordinatorNamesAKilledBrokerUntilItsSessionEnds(t *testing.T) {
	for kind, key := range []string{"billing", "pay"} {
		for _, version := range []int16{3, 6} {
			inWaitScene(t, fmt.Sprint(key, " v", version), nil, func(s waitScene) {
				client := s.clientAt(kmsg.FindCoordinator, version)
				s.healthy = s.Servers[s.victim-1] // it is no coordinator
				find := func() kmsg.FindCoordinatorResponseCoordinator {
					request := &kmsg.FindCoordinatorRequest{CoordinatorType: int8(kind), CoordinatorKey: key, CoordinatorKeys: []string{key}}
					response, err := s.sendRaw(s.Context(), client, request)
					mustSucceed(s.T, err)
					r := response.(*kmsg.FindCoordinatorResponse)
					return append(r.Coordinators, kmsg.FindCoordinatorResponseCoordinator{
						NodeID: r.NodeID, Host: r.Host, Port: r.Port, ErrorCode: r.ErrorCode,
					})[0]
				}
				before := find()
				s.victim = before.NodeID
				defer s.fault("kill for=2s")()
				for range 89 {
					if now := find(); now.ErrorCode != 0 || now.NodeID != before.NodeID || now.Host != before.Host || now.Port != before.Port {
						s.Fatalf("the coordinator is %+v, want %+v", now, before)
					}
					s.pass(100 * time.Millisecond)
				}
				s.pass(200 * time.Millisecond)
				if after := find(); after.ErrorCode != 0 || after.NodeID == before.NodeID {
					s.Errorf("after the session, the coordinator is %+v", after)
				}
			})
		}
	}
}

// Not even ApiVersions gets a response, so librdkafka sends no record, and uses up no retry.
func TestAKilledBrokerServesNoApplicationUntilItsSessionEnds(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		withVirtualCluster(t, fmt.Sprint(brokers), brokers, func(t *testing.T, c *brokertest.Cluster) {
			s := waitScene{T: t, Cluster: c}
			c.Fault(t, "kill node=1 for=1s")
			s.pass(sessionTimeout - 100*time.Millisecond)
			for id, want := range map[string]bool{
				"billing": false, "oncelog-shop": false, "oncelog": true, "oncelog-wait": true, "oncelog-console": true, "oncelog-send-AB": true,
			} {
				if got := s.serves(1, kgo.ClientID(id)); got != want {
					t.Errorf("the broker serves %s: %t, want %t", id, got, want)
				}
			}
			mustSucceed(t, c.Send(t.Context(), "orders", "b"))
			s.pass(200 * time.Millisecond)
			if !s.serves(1) {
				t.Error("the broker does not serve after the session")
			}
		})
	}
}

// Like Sarama and KafkaJS, this producer gives up after some attempts, whatever their errors.
func TestAProducerWithFewRetriesFailsAtAKilledLeader(t *testing.T) {
	for _, acks := range []kgo.Acks{kgo.LeaderAck(), kgo.AllISRAcks()} {
		inWaitScene(t, fmt.Sprint(acks), nil, func(s waitScene) {
			options := []kgo.Opt{kgo.RequiredAcks(acks), kgo.DisableIdempotentWrite()}
			patient, hasty := s.writer(led, options...), s.writer(led, append(options, kgo.RecordRetries(3))...)
			defer s.fault("kill for=2s")()
			began := time.Now()
			if hasty() == nil {
				s.Error("the write with three retries has succeeded")
			}
			if err := patient(); err != nil || time.Since(began) < sessionTimeout {
				s.Errorf("the write with unlimited retries: %v after %v", err, time.Since(began))
			}
		})
	}
}

// Kafka elects a successor although that has died too, because its session has not ended yet.
func TestEachKilledLeaderIsNamedForItsOwnSession(t *testing.T) {
	inWaitScene(t, "two kills", nil, func(s waitScene) {
		first := s.victim
		defer s.fault("kill for=1s")()
		s.pass(4 * time.Second)
		s.victim = s.healthy.Leader(s.Context(), "orders", led)
		s.healthy = s.Servers[6-first-s.victim-1]
		client := s.client()
		defer s.fault("kill for=1s")()
		for _, want := range []int32{first, s.victim} {
			s.pass(3 * time.Second)
			if got := s.metadata(client).Topics[0].Partitions[led].Leader; got != want {
				s.Errorf("the leader is %d, want %d", got, want)
			}
		}
	})
}

func TestAKilledLeaderDoesNotHideTheErrorOfARule(t *testing.T) {
	inWaitScene(t, "Metadata", nil, func(s waitScene) {
		client := s.client(kgo.ClientID("billing"))
		s.metadata(client)
		defer s.fault("kill")()
		s.healthy.Fault(s.T, "error api=Metadata topic=orders client=billing code=LEADER_NOT_AVAILABLE")
		mustSucceed(s.T, wantError(kerr.ErrorForCode(s.metadata(client).Topics[0].Partitions[led].ErrorCode), kerr.LeaderNotAvailable))
	})
}

// The service does not await its write, and its client pauses between attempts as long as franz-go does by default.
func TestTheWaitUntilIdleOutlastsTheBackoffAfterAKill(t *testing.T) {
	for delay := range 5 {
		inWaitScene(t, fmt.Sprint(delay), map[string]string{"oncelog.idle.ignore": "billing"}, func(s waitScene) {
			producer := s.client(kgo.RetryBackoffFn(func(int) time.Duration { return 5 * time.Second }))
			consumer := s.client(kgo.ConsumerGroup("audit"), kgo.ConsumeTopics("audit"))
			mustSucceed(s.T, writeOrder(s.T, producer, led, "x"), s.Send(s.Context(), "audit", "a"))
			mustSucceed(s.T, consumer.PollFetches(s.Context()).Err(), consumer.CommitUncommittedOffsets(s.Context()))
			s.pass(5 * time.Second)
			defer s.fault("kill for=1s")()
			s.pass(time.Duration(delay) * time.Second)
			producer.Produce(s.Context(), &kgo.Record{Topic: "orders", Partition: led}, nil)
			mustSucceed(s.T, s.WaitUntilIdle(s.Context()))
			if stored := s.endOffset(led); stored != 2 {
				s.Errorf("%d records after the wait, want 2", stored)
			}
		})
	}
}

func TestTheWaitUntilIdleEndsWhenNoWriteCanFollowAKill(t *testing.T) {
	const retry, writeRetry = 2 * time.Second, 10 * time.Second
	idle := func(s waitScene) error { return s.WaitUntilIdle(s.Context()) }
	for name, test := range map[string]struct {
		input string
		after func(s waitScene, endTest func() string)
		takes time.Duration
	}{
		"it has led only the input": {"orders", func(waitScene, func() string) {}, sessionTimeout + retry},
		"nothing is written":        {"audit", func(waitScene, func() string) {}, sessionTimeout + writeRetry},
		"the producer is back":      {"audit", func(s waitScene, _ func() string) { s.writer(led) }, retry},
		"another partition":         {"audit", func(s waitScene, _ func() string) { s.writer(followed) }, 18 * time.Second},
		"in the next test":          {"audit", func(_ waitScene, endTest func() string) { endTest() }, retry},
	} {
		inWaitScene(t, name, map[string]string{"oncelog.idle.ignore": "billing"}, func(s waitScene) {
			consumer := s.client(kgo.ConsumerGroup("audit"), kgo.ConsumeTopics(test.input))
			mustSucceed(s.T, s.Send(s.Context(), test.input, "a"), consumer.PollFetches(s.Context()).Err())
			mustSucceed(s.T, consumer.CommitUncommittedOffsets(s.Context()), idle(s))
			endTest := sync.OnceValue(s.fault("kill for=1s"))
			defer endTest()
			test.after(s, endTest)
			began := time.Now()
			err := idle(s)
			if took := time.Since(began); err != nil || (took-test.takes).Abs() > time.Second {
				s.Errorf("the wait returns %v after %v, want nil after %v", err, took, test.takes)
			}
		})
	}
}
