package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/record"
)

// sessionTimeout is the default of broker.session.timeout.ms.
const sessionTimeout = 9 * time.Second

// The partitions of orders in a waitScene, by the role of its victim.
const led, followed = 0, 1

// A waitScene has three brokers. The victim follows the only partition of each internal topic.
type waitScene struct {
	*testing.T
	*brokertest.Cluster
	victim  int32
	healthy *brokertest.Server
}

// inWaitScene runs a subtest in virtual time. The group billing has committed offset 0 of the followed partition.
func inWaitScene(t *testing.T, name string, properties map[string]string, test func(waitScene)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := waitScene{T: t, Cluster: brokertest.StartCluster(t, 3, brokertest.Options{Properties: properties})}
			s.healthy = s.Servers[0]
			client := s.client(kgo.TransactionalID("pay"))
			_, _, err := client.ProducerID(t.Context())
			mustSucceed(t, err, kadm.NewClient(client).FindGroupCoordinators(t.Context(), "billing").Error())
			s.pass(time.Second)
			coordinator := s.healthy.Leader(t.Context(), "__consumer_offsets", 0)
			for s.victim = 1; s.victim == coordinator || s.victim == describePayment(t, client).Coordinator; {
				s.victim++
			}
			s.healthy = s.Servers[coordinator-1]
			s.createOrders(client, s.victim, coordinator, 6-s.victim-coordinator)
			mustSucceed(t, s.commit(s.rawClient(), 0))
			client.Close()
			test(s)
		})
	})
}

func (s waitScene) createOrders(client *kgo.Client, victim, a, b int32) {
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{
		{Topic: "orders", NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{
			{Partition: led, Replicas: []int32{victim, a, b}}, {Partition: followed, Replicas: []int32{a, b, victim}},
		}},
		{Topic: "audit", NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{
			{Replicas: []int32{a, b}},
		}},
	}
	created, err := create.RequestWith(s.Context(), client)
	mustSucceed(s.T, err)
	mustSucceed(s.T, kerr.ErrorForCode(created.Topics[0].ErrorCode), kerr.ErrorForCode(created.Topics[1].ErrorCode))
	s.pass(5 * time.Second)
}

// pass advances the virtual time.
func (s waitScene) pass(d time.Duration) { <-time.After(d) }

// client returns a client whose pauses between attempts are short, unless options set them.
func (s waitScene) client(options ...kgo.Opt) *kgo.Client {
	backoff := kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond })
	return ordersClient(s.T, s.healthy, nil, append([]kgo.Opt{backoff}, options...)...)
}

// fault adds a rule for the victim, and returns the end of its test.
func (s waitScene) fault(rule string) (end func() string) {
	return addRule(s.T, s.healthy, fmt.Sprintf("%s node=%d", rule, s.victim))
}

// commit commits an offset of billing with a rawClient, and repeats that after a timeout. franz-go's own retry would first
// look for the coordinator, perhaps at a paused broker.
func (s waitScene) commit(client *kgo.Client, offset int64) error {
	err := s.commitOnce(s.Context(), client, offset)
	if errors.Is(err, kerr.CoordinatorNotAvailable) {
		err = s.commitOnce(s.Context(), client, offset)
	}
	return err
}

func (s waitScene) commitOnce(ctx context.Context, client *kgo.Client, offset int64) error {
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group = "billing"
	request.Topics = []kmsg.OffsetCommitRequestTopic{
		{Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: followed, Offset: offset, LeaderEpoch: -1}}},
	}
	response, err := s.sendRaw(ctx, client, request)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
}

// writer returns a function that writes a record to a partition of orders. Its client has written one already.
func (s waitScene) writer(partition int32, options ...kgo.Opt) func() error {
	client := s.client(options...)
	write := func() error { return writeOrder(s.T, client, partition, "x") }
	mustSucceed(s.T, write())
	return write
}

// A step is something that must succeed after about the given time.
type step struct {
	do    func() error
	takes time.Duration
}

// want runs the steps concurrently. Each may take a second longer, for a failover and the backoff of its client.
func (s waitScene) want(steps map[string]step) {
	s.Helper()
	var all sync.WaitGroup
	began := time.Now()
	for name, one := range steps {
		all.Go(func() {
			err := one.do()
			if took := time.Since(began); err != nil || took < one.takes-100*time.Millisecond || took > one.takes+time.Second {
				s.Errorf("%s: %v after %v, want success after %v", name, err, took, one.takes)
			}
		})
	}
	all.Wait()
}

// The times are those of Kafka 4.4.0; see docs/results/performance.md.
func TestWritesWaitAsLongAsOnKafka(t *testing.T) {
	const short = 3 * time.Second
	for _, test := range []struct {
		rule, setting    string
		follower, leader time.Duration // leader is -1 if the client's own timeouts decide
	}{
		{"kill", "9000", sessionTimeout, sessionTimeout},
		{"kill for=3s", "9000", short, sessionTimeout},
		{"pause", "9000", sessionTimeout, -1},
		{"pause for=3s", "9000", short, short},
		{"isolate", "9000", sessionTimeout, -1},
		{"isolate for=3s", "9000", short, short},
		{"kill", "3000", short, short},
		{"kill", "0", 0, 0},
	} {
		inWaitScene(t, test.rule+", "+test.setting, map[string]string{"broker.session.timeout.ms": test.setting}, func(s waitScene) {
			committer, auditor, payer := s.rawClient(), s.client(), beginPaymentTo(s, followed)
			audit := func() error { return auditor.ProduceSync(s.Context(), &kgo.Record{Topic: "audit"}).FirstErr() }
			mustSucceed(s.T, s.commit(committer, 1), audit())
			steps := map[string]step{
				"follower":    {s.writer(followed), test.follower},
				"commit":      {func() error { return s.commit(committer, 2) }, test.follower},
				"transaction": {func() error { return payer.EndTransaction(s.Context(), kgo.TryCommit) }, test.follower},
				"no replica":  {audit, 0},
				"acks=1":      {s.writer(followed, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()), 0},
				"Send": {func() error {
					return s.SendRecords(s.Context(), "orders", brokertest.Record{Partition: new(int32(followed))})
				}, 0},
			}
			if test.leader >= 0 {
				steps["leader"] = step{s.writer(led), test.leader}
			}
			end := s.fault(test.rule)
			s.want(steps)
			wantHappened(s.T, end)
		})
	}
}

func beginPaymentTo(s waitScene, partition int32) *kgo.Client {
	producer := s.client(kgo.TransactionalID("pay"))
	mustSucceed(s.T, producer.BeginTransaction(), writeOrder(s.T, producer, partition, "paid"))
	return producer
}

func TestTheRequestOfARuleBeginsABrokerWait(t *testing.T) {
	for at, first := range map[string]time.Duration{"request": sessionTimeout, "response": 0} {
		inWaitScene(t, at, nil, func(s waitScene) {
			write := s.writer(led)
			s.Fault(s.T, "kill api=Produce topic=orders for=1s at="+at)
			s.want(map[string]step{"the first write": {write, first}})
			s.want(map[string]step{"the second write": {write, sessionTimeout - first}})
		})
	}
}

func TestWritesWaitAfterTheKillOfTheOnlyBroker(t *testing.T) {
	withVirtualCluster(t, "kill", 1, func(t *testing.T, c *brokertest.Cluster) {
		s := waitScene{T: t, Cluster: c, victim: 1, healthy: c.Servers[0]}
		write := s.writer(0)
		c.Fault(t, "kill for=1s")
		s.pass(2 * time.Second)
		first := func() error {
			return s.client(kgo.AllowAutoTopicCreation()).ProduceSync(s.Context(), &kgo.Record{Topic: "new"}).FirstErr()
		}
		const left = sessionTimeout - 2*time.Second
		s.want(map[string]step{"write": {write, left}, "a new topic": {first, left}})
	})
}

func TestASecondFaultDoesNotRenewTheSession(t *testing.T) {
	inWaitScene(t, "isolate, then kill", nil, func(s waitScene) {
		write := s.writer(followed)
		defer s.fault("isolate")()
		s.pass(4 * time.Second)
		defer s.fault("kill")()
		s.want(map[string]step{"write": {write, sessionTimeout - 4*time.Second}})
	})
}

func TestOnlyRulesCauseABrokerWait(t *testing.T) {
	for name, stop := range map[string]func(*brokertest.Cluster, int32) error{"Kill": (*brokertest.Cluster).Kill, "Stop": (*brokertest.Cluster).Stop} {
		inWaitScene(t, name, nil, func(s waitScene) {
			s.Fault(s.T, "delay api=Produce topic=orders for=1ms") // so that the clients pass the proxy
			steps := map[string]step{"follower": {s.writer(followed), 0}, "leader": {s.writer(led), 0}}
			mustSucceed(s.T, stop(s.Cluster, s.victim))
			s.want(steps)
		})
	}
}

func TestABrokerWaitEndsWithItsTestOrAReset(t *testing.T) {
	inWaitScene(t, "test", nil, func(s waitScene) {
		steps := map[string]step{"leader": {s.writer(led), 2 * time.Second}, "follower": {s.writer(followed), 2 * time.Second}}
		end := s.fault("kill")
		steps["end"] = step{func() error {
			s.pass(2 * time.Second)
			wantHappened(s.T, end)
			if stored := s.endOffset(followed); stored != 2 {
				return fmt.Errorf("the end of the test has left %d records, want 2", stored)
			}
			return nil
		}, 2 * time.Second}
		s.want(steps)
		if !s.serves(s.victim) {
			s.Error("the broker does not serve the next test")
		}
	})
	inWaitScene(t, "reset", nil, func(s waitScene) {
		write := s.writer(followed)
		defer s.fault("kill")()
		s.want(map[string]step{"write": {write, 2 * time.Second}, "reset": {func() error {
			s.pass(2 * time.Second)
			return s.Reset(s.Context())
		}, 2 * time.Second}})
		if !s.serves(s.victim) {
			s.Error("the broker does not serve after the reset")
		}
	})
}

// endOffset returns the high watermark of a partition of orders, as a command sees it, without a wait for stalled requests.
func (s waitScene) endOffset(partition int32) int64 {
	ends, err := kadm.NewClient(s.client(kgo.ClientID("oncelog"))).ListEndOffsets(s.Context(), "orders")
	if err = errors.Join(err, ends.Error()); err != nil {
		s.Error(err)
	}
	return ends["orders"][partition].Offset
}

// sendRaw sends a request to the healthy broker, without retries.
func (s waitScene) sendRaw(ctx context.Context, client *kgo.Client, request kmsg.Request) (kmsg.Response, error) {
	return client.Broker(int(s.healthy.NodeID())).Request(ctx, request)
}

// rawClient returns a client whose requests name their topics, instead of giving their ids.
func (s waitScene) rawClient() *kgo.Client {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 9)
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), 12)
	return s.client(kgo.MaxVersions(versions))
}

func (s waitScene) wantCommitted(want int64) {
	s.Helper()
	offsets, err := kadm.NewClient(s.client()).FetchOffsets(s.Context(), "billing")
	if got := offsets["orders"][followed].At; err != nil || got != want {
		s.Errorf("the group is at %d, %v; want %d", got, err, want)
	}
}

// As on Kafka, the write is stored although its client gets an error.
func TestAStalledWriteTimesOut(t *testing.T) {
	inWaitScene(t, "Produce", nil, func(s waitScene) {
		batch := record.NewBuilder(record.NoProducer())
		batch.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: []byte("x")})
		request := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 2000, Topics: []kmsg.ProduceRequestTopic{
			{Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: followed, Records: batch.Build()}}},
			{Topic: "audit", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build()}}},
		}}
		defer s.fault("kill")()
		s.want(map[string]step{"write": {func() error {
			response, err := s.sendRaw(s.Context(), s.rawClient(), request)
			if err != nil {
				return err
			}
			topics := response.(*kmsg.ProduceResponse).Topics
			orders, audit := topics[0].Partitions[0].ErrorCode, topics[1].Partitions[0].ErrorCode
			return errors.Join(wantError(kerr.ErrorForCode(orders), kerr.RequestTimedOut), kerr.ErrorForCode(audit))
		}, 2 * time.Second}})
		if stored := s.endOffset(followed); stored != 1 {
			s.Errorf("%d records, want 1", stored)
		}
	})
	inWaitScene(t, "OffsetCommit", nil, func(s waitScene) {
		defer s.fault("kill")()
		s.want(map[string]step{"commit": {func() error {
			return wantError(s.commitOnce(s.Context(), s.rawClient(), 7), kerr.CoordinatorNotAvailable)
		}, commitTimeout}})
		s.wantCommitted(7)
	})
}

// On Kafka, a client cannot reach a killed leader.
func TestAWriteThatTimesOutAtAKilledLeaderIsNotStored(t *testing.T) {
	for name, options := range map[string][]kgo.Opt{
		"by the timeout of its request": {kgo.ProduceRequestTimeout(2 * time.Second)},
		"because its client has gone":   nil,
	} {
		inWaitScene(t, name, nil, func(s waitScene) {
			client := s.client(append(options, kgo.DisableIdempotentWrite())...)
			mustSucceed(s.T, writeOrder(s.T, client, led, "x"))
			defer s.fault("kill")()
			client.Produce(s.Context(), &kgo.Record{Topic: "orders", Partition: led}, nil)
			s.pass(5 * time.Second)
			client.Close()
			s.pass(sessionTimeout)
			if stored := s.endOffset(led); stored != 1 {
				s.Errorf("%d records, want only the first", stored)
			}
		})
	}
}

// Kafka's coordinator decides on the arrival of EndTxn, and only its response waits for the followers.
func TestAStalledCommitDoesNotLetItsTransactionExpire(t *testing.T) {
	inWaitScene(t, "kill", map[string]string{"transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000"}, func(s waitScene) {
		payer := s.client(kgo.TransactionalID("pay"), kgo.TransactionTimeout(10*time.Second))
		mustSucceed(s.T, payer.BeginTransaction(), writeOrder(s.T, payer, followed, "paid"))
		s.pass(4 * time.Second)
		defer s.fault("kill")()
		s.want(map[string]step{"commit": {func() error { return payer.EndTransaction(s.Context(), kgo.TryCommit) }, sessionTimeout}})
	})
}

func wantError(got, want error) error {
	if !errors.Is(got, want) {
		return fmt.Errorf("got %v, want %v", got, want)
	}
	return nil
}

// A client gives up on its commits, and sends a newer one on another connection each time.
func TestStalledRequestsOfAClientKeepTheirOrder(t *testing.T) {
	inWaitScene(t, "commits", map[string]string{"broker.session.timeout.ms": "4000"}, func(s waitScene) {
		defer s.fault("kill")()
		const last = 10
		for offset := int64(1); offset < last; offset++ {
			client := s.rawClient()
			ctx, cancel := context.WithTimeout(s.Context(), 100*time.Millisecond)
			mustSucceed(s.T, wantError(s.commitOnce(ctx, client, offset), context.DeadlineExceeded))
			cancel()
			client.Close()
		}
		mustSucceed(s.T, s.commit(s.rawClient(), last))
		s.pass(time.Second)
		s.wantCommitted(last)
	})
}

func TestWaitsOutlastABrokerWait(t *testing.T) {
	inWaitScene(t, "group", nil, func(s waitScene) {
		committer := s.rawClient()
		mustSucceed(s.T, s.writer(followed)(), s.commit(committer, 0))
		defer s.fault("kill")()
		s.want(map[string]step{ // the first commit is stored at its timeout, and the wait must outlast its retry
			"commit": {func() error { return s.commit(committer, 2) }, sessionTimeout},
			"wait":   {func() error { return s.WaitFor(s.Context(), "billing", "orders") }, sessionTimeout},
		})
	})
	inWaitScene(t, "transaction", nil, func(s waitScene) {
		payer := beginPaymentTo(s, followed)
		defer s.fault("kill")()
		s.want(map[string]step{
			"commit": {func() error { return payer.EndTransaction(s.Context(), kgo.TryCommit) }, sessionTimeout},
			"wait":   {func() error { wantPayment(s.T, s.healthy, true); return nil }, sessionTimeout},
		})
	})
}

// After its restart, writes still wait for the broker's partitions, although the rule's own fault is over.
func TestAReadOutlastsABrokerWait(t *testing.T) {
	inWaitScene(t, "kill for=1s", nil, func(s waitScene) {
		write := s.writer(led)
		defer s.fault("kill for=1s")()
		written := make(chan error, 1)
		go func() { written <- write() }()
		s.pass(3 * time.Second)
		wantOrders(s.T, s.healthy, "x x")
		mustSucceed(s.T, <-written)
	})
}

func TestTheWaitUntilIdleOutlastsABrokerWait(t *testing.T) {
	inWaitScene(t, "kill", map[string]string{"oncelog.idle.ignore": "billing"}, func(s waitScene) {
		write := s.writer(followed)
		consumer := s.client(kgo.ConsumerGroup("audit"), kgo.ConsumeTopics("audit"))
		mustSucceed(s.T, s.Send(s.Context(), "audit", "a"), consumer.PollFetches(s.Context()).Err(), consumer.CommitUncommittedOffsets(s.Context()))
		defer s.fault("kill")()
		written := make(chan error, 1)
		go func() { written <- write() }()
		mustSucceed(s.T, s.WaitUntilIdle(s.Context()))
		if stored := s.endOffset(followed); stored != 2 {
			s.Errorf("%d records after the wait, want 2", stored)
		}
		mustSucceed(s.T, <-written)
	})
}
