package brokertest_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// A busyCluster has 100 topics and 20 groups. Some of their records and groups must expire within 8 days.
type busyCluster struct {
	*testing.T
	c       *brokertest.Cluster
	client  *kgo.Client
	admin   *kadm.Client
	members map[string]*kgo.Client // the live members, by group
}

// topicKinds lists the topic configurations, and whether a record survives 8 days under each.
var topicKinds = []struct {
	name  string
	set   map[string]string
	stays bool
}{
	{name: "default"},
	{name: "appendtime", set: map[string]string{"message.timestamp.type": "LogAppendTime"}},
	{name: "month", set: map[string]string{"retention.ms": "2592000000"}, stays: true},
	{name: "forever", set: map[string]string{"retention.ms": "-1"}, stays: true},
	{name: "compacted", set: map[string]string{"cleanup.policy": "compact"}, stays: true},
}

const busyTopics, busyGroups = 100, 20

func busyTopic(i int) string { return fmt.Sprintf("%s-%d", topicKinds[i%len(topicKinds)].name, i) }

// write produces one record with value to each of the cluster's 100 test topics, always with the same key.
func (b *busyCluster) write(value string) {
	b.Helper()
	var all []*kgo.Record
	for i := range busyTopics {
		all = append(all, &kgo.Record{Topic: busyTopic(i), Key: []byte("key"), Value: []byte(value)})
	}
	if err := b.client.ProduceSync(b.Context(), all...).FirstErr(); err != nil {
		b.Fatal(err)
	}
}

// prepare creates topics with one record each, groups of all kinds, and transactional ids.
func (b *busyCluster) prepare() {
	b.Helper()
	for kind := range topicKinds {
		var names []string
		for i := kind; i < busyTopics; i += len(topicKinds) {
			names = append(names, busyTopic(i))
		}
		set := map[string]*string{}
		for name, value := range topicKinds[kind].set {
			set[name] = &value
		}
		if made, err := b.admin.CreateTopics(b.Context(), 1, -1, set, names...); err != nil || made.Error() != nil {
			b.Fatal(err, made.Error())
		}
	}
	// Otherwise franz-go waits for the id while it holds a mutex that it needs for each broker, which stops virtual time.
	if _, _, err := b.client.ProducerID(b.Context()); err != nil {
		b.Fatal(err)
	}
	b.write("old")
	for i := range busyGroups {
		b.addGroup(fmt.Sprintf("%s-%d", []string{"left", "alive", "dead", "next"}[i%4], i))
	}
	for i := range 5 {
		producer := clusterClient(b.T, b.c, kgo.TransactionalID(fmt.Sprint("pay-", i)))
		if err := producer.BeginTransaction(); err != nil {
			b.Fatal(err)
		}
		if err := producer.ProduceSync(b.Context(), &kgo.Record{Topic: "month-2"}).FirstErr(); err != nil {
			b.Fatal(err)
		}
		if i == 0 {
			continue // it stays open
		}
		if err := producer.EndTransaction(b.Context(), kgo.TryCommit); err != nil {
			b.Fatal(err)
		}
	}
}

// addGroup creates a group with a committed offset. The name's prefix selects the kind: "left" has no members, "dead"
// has a member whose process is gone, and "alive" and "next" have a live member, of the classic and the consumer
// protocol respectively.
func (b *busyCluster) addGroup(name string) {
	b.Helper()
	if strings.HasPrefix(name, "left") {
		var offsets kadm.Offsets
		offsets.Add(kadm.Offset{Topic: "month-2", At: 1, LeaderEpoch: -1})
		if err := b.admin.CommitAllOffsets(b.Context(), name, offsets); err != nil {
			b.Fatal(err)
		}
		return
	}
	options := []kgo.Opt{
		kgo.ConsumerGroup(name), kgo.InstanceID(name), kgo.ConsumeTopics("month-2"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit(),
	}
	if strings.HasPrefix(name, "next") {
		//lint:ignore SA1029 the client library asks for this key
		options = append(options, kgo.WithContext(context.WithValue(b.Context(), "opt_in_kafka_next_gen_balancer_beta", true)))
	}
	member := clusterClient(b.T, b.c, options...)
	if n := len(member.PollFetches(b.Context()).Records()); n != 1 {
		b.Fatalf("%s has read %d records", name, n)
	}
	if err := member.CommitUncommittedOffsets(b.Context()); err != nil {
		b.Fatal(err)
	}
	if strings.HasPrefix(name, "dead") {
		member.Close() // a static member does not leave
		return
	}
	b.members[name] = member
}

// check fails the test unless the cluster lists exactly groups and txids (transactional ids), the live groups still
// have their committed offsets, and each topic has the expected number of records: staying if its configuration keeps
// records, expiring if they expire. when labels the failures.
func (b *busyCluster) check(when string, groups, txids []string, staying, expiring int64) {
	b.Helper()
	starts, err := b.admin.ListStartOffsets(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	ends, err := b.admin.ListEndOffsets(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	for i := range busyTopics {
		start, _ := starts.Lookup(busyTopic(i), 0)
		end, _ := ends.Lookup(busyTopic(i), 0)
		want := expiring
		if topicKinds[i%len(topicKinds)].stays {
			want = staying
		}
		if got := end.Offset - start.Offset; got != want && busyTopic(i) != "month-2" {
			b.Errorf("%s: %s has %d records, want %d", when, busyTopic(i), got, want)
		}
	}
	listed, err := b.admin.ListGroups(b.Context())
	if got := listed.Groups(); err != nil || !slices.Equal(got, groups) {
		b.Errorf("%s: groups %v, %v; want %v", when, got, err, groups)
	}
	transactions, err := b.admin.ListTransactions(b.Context(), nil, nil)
	if got := transactions.TransactionalIDs(); err != nil || !slices.Equal(got, txids) {
		b.Errorf("%s: transactional ids %v, %v; want %v", when, got, err, txids)
	}
	for name := range b.members {
		offsets, err := b.admin.FetchOffsets(b.Context(), name)
		if at, _ := offsets.Lookup("month-2", 0); err != nil || at.At != 1 {
			b.Errorf("%s: the committed offset of %s is %d, %v", when, name, at.At, err)
		}
	}
}

// openTransaction starts a transaction after the cluster's clock was advanced, and asserts that DescribeTransactions
// reports a start time within the last second of the client's clock.
func (b *busyCluster) openTransaction() {
	b.Helper()
	producer := clusterClient(b.T, b.c, kgo.TransactionalID("pay-late"))
	if err := producer.BeginTransaction(); err != nil {
		b.Fatal(err)
	}
	if err := producer.ProduceSync(b.Context(), &kgo.Record{Topic: "month-2"}).FirstErr(); err != nil {
		b.Fatal(err)
	}
	described, err := b.admin.DescribeTransactions(b.Context(), "pay-late")
	began := time.UnixMilli(described["pay-late"].StartTimestamp)
	if open := time.Since(began); err != nil || open < 0 || open > time.Second {
		b.Errorf("the new transaction is open for %v, %v", open, err)
	}
}

// After the cluster's clock advances by 8 days, the records, groups and transactional ids that Kafka would have expired
// are gone. The others remain, and live groups do not rebalance.
func TestAWeekGoesByAtOnce(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
		client := clusterClient(t, c)
		b := &busyCluster{T: t, c: c, client: client, admin: kadm.NewClient(client), members: map[string]*kgo.Client{}}
		b.prepare()
		var all, alive []string
		for i := range busyGroups {
			name := fmt.Sprintf("%s-%d", []string{"left", "alive", "dead", "next"}[i%4], i)
			all = append(all, name)
			if b.members[name] != nil {
				alive = append(alive, name)
			}
		}
		slices.Sort(all)
		slices.Sort(alive)
		generations := map[string]int32{}
		for name, member := range b.members {
			_, generations[name] = member.GroupMetadata()
		}
		b.check("before", all, []string{"pay-0", "pay-1", "pay-2", "pay-3", "pay-4"}, 1, 1)
		passTime(t, c, 8*day)
		b.check("after 8 days", alive, nil, 1, 0)
		time.Sleep(10 * time.Second)
		b.write("new")
		b.openTransaction()
		passTime(t, c, 6*day)
		b.check("after 6 more days", alive, []string{"pay-late"}, 2, 1)
		for name, member := range b.members {
			if _, now := member.GroupMetadata(); now != generations[name] {
				t.Errorf("%s was in generation %d, and is in %d", name, generations[name], now)
			}
		}
		states, err := b.admin.DescribeProducers(t.Context(), kadm.TopicsSet{"forever-3": {0: {}}})
		if producers, _ := states.SortedProducers(), err; err != nil || len(producers) > 0 {
			t.Errorf("producers %v, %v are remembered after 6 days", producers, err)
		}
	})
}
