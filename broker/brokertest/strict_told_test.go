package brokertest_test

import (
	"context"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/strictmode"
)

const (
	strictDidNothing = "The strict mode was on, but changed no response and made no client wait."
	strictHeading    = "The strict mode showed these races of Kafka on purpose: " + strictmode.Guide
)

// A strictRun is a cluster in the strict mode with the topic orders, and a client with the id shop.
type strictRun struct {
	*testing.T
	*brokertest.Cluster
	ctx   context.Context
	shop  *kgo.Client
	admin *kadm.Client
}

func (r *strictRun) client(id string, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(r.Addresses()...), kgo.Dialer(r.Network.Dial), kgo.ClientID(id))...)
	r.must(nil, err)
	r.Cleanup(client.Close)
	return client
}

func (r *strictRun) must(_ any, err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *strictRun) create(name string) { r.must(r.admin.CreateTopic(r.ctx, 1, -1, nil, name)) }

// metadata asks for the topics, or for all, without the client's cache.
func (r *strictRun) metadata(topics ...string) {
	request := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	r.must(r.shop.SeedBrokers()[0].Request(r.ctx, request))
}

// commit commits a transaction of the id pay with a record in orders, and returns its producer.
func (r *strictRun) commit(producer *kgo.Client) *kgo.Client {
	if producer == nil {
		producer = r.client("till", kgo.TransactionalID("pay"))
	}
	r.must(nil, producer.BeginTransaction())
	r.must(producer.ProduceSync(r.ctx, &kgo.Record{Topic: "orders", Value: []byte("1")}).First())
	r.must(nil, producer.EndTransaction(r.ctx, kgo.TryCommit))
	return producer
}

// commitOffset commits a transaction of the id pay with an offset of the group billing.
func (r *strictRun) commitOffset() {
	producer := r.client("till", kgo.TransactionalID("pay"))
	id, epoch, err := producer.ProducerID(r.ctx)
	r.must(nil, err)
	r.must(producer.Request(r.ctx, &kmsg.AddOffsetsToTxnRequest{TransactionalID: "pay", ProducerID: id, ProducerEpoch: epoch, Group: "billing"}))
	topics, err := kadm.NewClient(producer).ListTopics(r.ctx, "orders")
	r.must(nil, err)
	r.must(producer.Request(r.ctx, &kmsg.TxnOffsetCommitRequest{
		TransactionalID: "pay", ProducerID: id, ProducerEpoch: epoch, Group: "billing", Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{
			Topic: "orders", TopicID: topics["orders"].ID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1}},
		}},
	}))
	r.must(producer.Request(r.ctx, &kmsg.EndTxnRequest{TransactionalID: "pay", ProducerID: id, ProducerEpoch: epoch, Commit: true}))
}

func (r *strictRun) join() {
	consumer := r.client("billing", kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
	r.must(nil, consumer.PollFetches(r.ctx).Err())
}

// share starts a member of the share group jobs, and lets it run for some time.
func (r *strictRun) share(id string, d time.Duration) *kgo.Client {
	member := r.client(id, kgo.ShareGroup("jobs"), kgo.ConsumeTopics("orders"))
	<-time.After(d)
	return member
}

// strictCases has what clients do, and a part of what a failed test then prints. never is a behavior that it must not name.
var strictCases = map[string]struct {
	run         func(r *strictRun)
	settings    map[string]string
	want, never string
}{
	"oncelog's own helpers": {want: strictDidNothing, run: func(r *strictRun) {
		r.must(nil, r.Send(r.ctx, "other", "1"))
		r.must(r.Records(r.ctx, "other", 1))
	}},
	"a new topic that nobody asks for": {want: strictDidNothing, run: func(r *strictRun) { r.create("new") }},
	"a new topic that is asked for later": {want: strictDidNothing, run: func(r *strictRun) {
		r.create("new")
		<-time.After(time.Second)
		r.metadata("new")
	}},
	"a new topic": {want: "Late metadata: shop was told that the new topic new is unknown.", run: func(r *strictRun) {
		r.create("new")
		r.metadata("new")
	}},
	"an automatic topic": {want: "Late metadata: till was told that the new topic new is unknown.", run: func(r *strictRun) {
		r.must(r.client("till", kgo.AllowAutoTopicCreation()).ProduceSync(r.ctx, &kgo.Record{Topic: "new"}).First())
	}},
	"only the request that creates a topic": {want: strictDidNothing, run: func(r *strictRun) {
		r.must(r.shop.SeedBrokers()[0].Request(r.ctx, creatingRequest("new")))
	}},
	"a list without a new topic": {want: "Late metadata: shop got a list of topics without the new topic new.", run: func(r *strictRun) {
		r.create("new")
		r.metadata()
	}},
	"new partitions": {want: "Late metadata: shop got a response without 2 new partitions of orders.", run: func(r *strictRun) {
		r.must(r.admin.UpdatePartitions(r.ctx, 3, "orders"))
		r.metadata("orders")
	}},
	"new partitions do not change the settings": {want: strictDidNothing, run: func(r *strictRun) {
		r.must(r.admin.UpdatePartitions(r.ctx, 3, "orders"))
		r.must(r.admin.DescribeTopicConfigs(r.ctx, "orders"))
	}},
	"new settings": {want: "Late metadata: shop got the settings that orders had before their change.", run: func(r *strictRun) {
		r.must(r.admin.AlterTopicConfigs(r.ctx, []kadm.AlterConfig{{Name: "retention.bytes", Value: new("7")}}, "orders"))
		r.metadata("orders") // which is the same
		r.must(r.admin.DescribeTopicConfigs(r.ctx, "orders"))
	}},
	"markers that nobody waits for": {
		want: "Coordinator not ready: till got COORDINATOR_NOT_AVAILABLE once for pay; till got COORDINATOR_LOAD_IN_PROGRESS once", never: "Late markers",
		run: func(r *strictRun) {
			r.commit(nil)
			<-time.After(time.Second)
			r.must(r.admin.ListCommittedOffsets(r.ctx, "orders"))
		},
	},
	"an offset before the markers": {
		want: "Late markers: shop asked for an offset of orders before the markers of transaction pay were written.",
		run: func(r *strictRun) {
			r.commit(nil)
			r.must(r.admin.ListCommittedOffsets(r.ctx, "orders"))
		},
	},
	"the offsets of another partition": {want: "Coordinator not ready", never: "Late markers", run: func(r *strictRun) {
		r.must(nil, r.Send(r.ctx, "payments", "1"))
		r.commit(nil)
		r.must(r.admin.ListCommittedOffsets(r.ctx, "payments"))
	}},
	"a consumer that waits for markers": {
		want: "Late markers: ledger fetched orders before the markers of transaction pay were written.",
		run: func(r *strictRun) {
			consumer := r.client("ledger", kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(time.Minute))
			r.must(nil, consumer.PollFetches(r.ctx).Err())
			r.commit(nil)
			r.must(nil, consumer.PollFetches(r.ctx).Err())
		},
	},
	"the next transaction": {
		want: "Late markers: till had to wait for the markers of transaction pay.", run: func(r *strictRun) { r.commit(r.commit(nil)) },
	},
	"the state of the transaction": {
		want: "Late markers: shop got the state of transaction pay before its markers were written.",
		run: func(r *strictRun) {
			r.commit(nil)
			r.must(r.shop.Request(r.ctx, kmsg.NewPtrListTransactionsRequest()))
		},
	},
	"the offsets of a group": {
		want: "Late markers: shop asked for the offsets of group billing before the markers of transaction pay were written.",
		run: func(r *strictRun) {
			for node := range r.Servers { // each broker refuses the first request
				r.must(r.shop.Broker(node+1).Request(r.ctx, &kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{"billing"}}))
			}
			r.commitOffset()
			r.must(r.admin.FetchOffsets(r.ctx, "other"))
			r.must(r.admin.FetchOffsets(r.ctx, "billing"))
		},
	},
	"a new group": {want: "First rebalance: billing had to wait 3s for the first rebalance of group billing.", run: (*strictRun).join},
	"a delay that the test has set": {
		settings: map[string]string{"group.initial.rebalance.delay.ms": "3000"}, run: (*strictRun).join,
		want: "billing got COORDINATOR_NOT_AVAILABLE once for group billing", never: "First rebalance",
	},
	"a new share group": {
		want: "First rebalance: worker had to wait for a later heartbeat to get its partitions in share group jobs.",
		run:  func(r *strictRun) { r.share("worker", 10*time.Second) },
	},
	"a share group that has read the topic": {want: "Coordinator not ready", never: "First rebalance", run: func(r *strictRun) {
		r.share("oncelog", 3*time.Second).Close()
		r.share("worker", 10*time.Second)
	}},
	"a share group that waits beyond a clear": {want: "First rebalance: worker", run: func(r *strictRun) {
		r.share("worker", 4*time.Second)
		r.must(nil, r.Clear(r.ctx))
	}},
	"a share group that has waited before a clear": {want: "made no client wait since the last reset or clear.", run: func(r *strictRun) {
		r.share("worker", 10*time.Second)
		r.must(nil, r.Clear(r.ctx))
	}},
	"a share group that was left before a clear": {want: "made no client wait since the last reset or clear.", run: func(r *strictRun) {
		r.share("worker", 4*time.Second).Close()
		<-time.After(time.Second)
		r.must(nil, r.Clear(r.ctx))
	}},
	"a list of topics": {want: "Order: shop got Metadata with the topics in the order ", run: func(r *strictRun) {
		r.must(nil, r.Send(r.ctx, "payments", "1"))
		r.metadata()
	}},
	"a list that keeps its order": {want: strictDidNothing, run: func(r *strictRun) {
		r.must(nil, r.Send(r.ctx, "payments", "1"))
		r.metadata("orders", "payments")
	}},
	"a cut batch": {want: "Incomplete batch: ledger got records of orders that end inside a batch.", run: func(r *strictRun) {
		r.must(nil, r.Send(r.ctx, "orders", strings.Repeat("x", 500)))
		r.must(nil, r.client("ledger", kgo.ConsumeTopics("orders"), kgo.FetchMaxPartitionBytes(100)).PollFetches(r.ctx).Err())
	}},
	"before a reset": {want: strictDidNothing, run: func(r *strictRun) {
		r.create("new")
		r.metadata("new")
		<-time.After(time.Millisecond)
		r.must(nil, r.Reset(r.ctx))
	}},
	"a wait that lasts beyond a clear": {want: "First rebalance: billing", never: "joined a group", run: func(r *strictRun) {
		r.client("billing", kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
		<-time.After(2500 * time.Millisecond)
		r.must(nil, r.Clear(r.ctx))
		r.must(nil, r.Send(r.ctx, "orders", "1"))
	}},
	"a wait that has ended before a clear": {want: "made no client wait since the last reset or clear.", run: func(r *strictRun) {
		r.join()
		<-time.After(time.Second)
		r.must(nil, r.Clear(r.ctx))
	}},
	"five behaviors": {want: "First rebalance", run: func(r *strictRun) {
		r.create("new")
		r.metadata()
		r.commit(r.commit(nil))
		r.join()
	}},
}

func TestAFailedTestSaysWhatTheStrictModeDid(t *testing.T) {
	for name, c := range strictCases {
		for _, brokers := range []int{1, 3} {
			synctest.Test(t, func(t *testing.T) {
				settings, test := maps.Clone(strictSettings), &explainedTest{TB: t}
				maps.Copy(settings, c.settings)
				r := &strictRun{T: t, ctx: t.Context()}
				r.Cluster = brokertest.StartCluster(test, brokers, brokertest.Options{Properties: settings, Logger: slog.New(slog.DiscardHandler)})
				t.Cleanup(func() {
					text := test.end(true)
					_, lines, _ := strings.Cut(text, "The strict mode")
					isRight := strings.Contains(text, c.want) && (c.never == "" || !strings.Contains(text, c.never))
					didNothing := strings.Contains(c.want, "made no client wait")
					if !isRight || strings.Count(lines, "\n") > 2 || strings.Contains(text, strictHeading) == didNothing {
						t.Errorf("%s, %d brokers: want %q without %q in:\n%s", name, brokers, c.want, c.never, text)
					}
				})
				r.must(nil, r.Send(r.ctx, "orders", "0"))
				r.shop = r.client("shop")
				r.admin = kadm.NewClient(r.shop)
				c.run(r)
			})
		}
	}
}
