package console_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/testkit/console"
)

// ofSuite returns a name such as the conformance suite chooses. It precedes the names of these tests' applications.
func ofSuite(kind string, i int) string {
	return fmt.Sprintf("oncelog-6bce4380-txn-zombie-2-%d-%s1", i, kind)
}

// transact writes a record to orders in a transaction, which it commits or leaves open.
func (r *rig) transact(id string, commits bool) {
	r.Helper()
	client := connect(r.T, r.client(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute), kgo.ProducerLinger(0))...)
	succeed(r.T, client.BeginTransaction())
	writeTo(r.T, client, 0, 1)
	if commits {
		succeed(r.T, client.EndTransaction(r.Context(), kgo.TryCommit))
		client.Close()
	}
}

func hasWarning(s console.State, words string) bool {
	return slices.ContainsFunc(s.Warnings, func(w string) bool { return strings.Contains(w, words) })
}

func TestTheLimitsKeepUnfinishedTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		succeed(t, r.broker.EnsureTopic(t.Context(), "orders", 1))
		check := func(warns bool, ids ...string) console.State {
			t.Helper()
			s := fetchJSON[console.State](t, r.page, "/api/state")
			for _, id := range ids {
				if !slices.ContainsFunc(s.Transactions, func(x console.Transaction) bool { return x.ID == id }) {
					t.Errorf("%s is not among the %d transactional ids", id, len(s.Transactions))
				}
			}
			if len(s.Transactions) != 100 || hasWarning(s, "transactional ids are not shown") != warns {
				t.Errorf("%d ids, and the warnings %q; want 100, and a warning: %t", len(s.Transactions), s.Warnings, warns)
			}
			return s
		}
		r.transact("shop", false)
		r.transact(ofSuite("txid", 999), false)
		r.transact("payments", true)
		time.Sleep(time.Second) // the other producers are newer
		for i := range 100 {
			r.transact(ofSuite("txid", i), true)
		}
		check(false, "shop", ofSuite("txid", 999), "payments")
		for i := range 100 {
			r.transact(fmt.Sprint("app-", i), true)
		}
		s := check(true, "shop", ofSuite("txid", 999))

		orders := s.Topics[slices.IndexFunc(s.Topics, func(x console.Topic) bool { return x.Name == "orders" })].Partitions[0]
		open := slices.DeleteFunc(slices.Clone(orders.Producers), func(p console.Producer) bool { return p.TxnFirstOffset < 0 })
		if len(orders.Producers) != 50 || len(open) != 2 {
			t.Errorf("%d of %d producers have an open transaction, want 2 of 50", len(open), len(orders.Producers))
		}
	})
}

func TestTheLimitKeepsGroupsWithMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		succeed(t, r.broker.EnsureTopic(t.Context(), "orders", 1))
		client := connect(t, r.client()...)
		writeTo(t, client, 0, 1)
		succeed(t, connect(t, r.client(kgo.ConsumerGroup("shipping"), kgo.ConsumeTopics("orders"))...).PollFetches(t.Context()).Err())
		commitAt(t, client, "reports", 0, 1)
		for _, round := range []struct {
			name func(i int) string
			kept []string
		}{
			{func(i int) string { return ofSuite("group", i) }, []string{"shipping", "reports"}},
			{func(i int) string { return fmt.Sprint("app-", i) }, []string{"shipping"}},
		} {
			for i := range 100 {
				commitAt(t, client, round.name(i), 0, 1)
			}
			s := fetchJSON[console.State](t, r.page, "/api/state")
			for _, id := range round.kept {
				isDescribed := func(g console.Group) bool { return g.ID == id && len(g.Members)+len(g.Offsets) > 0 }
				if !slices.ContainsFunc(s.Groups, isDescribed) || !hasWarning(s, "groups are not shown") {
					t.Errorf("want %s among the %d groups, and a warning in %q", id, len(s.Groups), s.Warnings)
				}
			}
		}
	})
}

func TestTheLimitKeepsThePartitionsOfApplications(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		admin := kadm.NewClient(connect(t, r.client()...))
		for name, partitions := range map[string]int32{ofSuite("topic", 1): 300, "orders": 2} {
			_, err := admin.CreateTopic(t.Context(), partitions, 1, nil, name)
			succeed(t, err)
		}
		s := fetchJSON[console.State](t, r.page, "/api/state")
		if !slices.ContainsFunc(s.Topics, func(x console.Topic) bool { return x.Name == "orders" && len(x.Partitions) == 2 }) {
			t.Errorf("the partitions of orders are missing; the warnings are %q", s.Warnings)
		}
	})
}

func TestTheLimitKeepsThePartitionsThatAreInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		admin := kadm.NewClient(connect(t, r.client()...))
		for name, partitions := range map[string]int32{"empty": 300, "orders": 2, "returns": 1} {
			_, err := admin.CreateTopic(t.Context(), partitions, 1, nil, name)
			succeed(t, err)
		}
		join := func(topic string) {
			connect(t, r.client(kgo.ConsumerGroup("of-"+topic), kgo.ConsumeTopics(topic))...)
			time.Sleep(10 * time.Second)
		}
		check := func(want string) {
			t.Helper()
			s := fetchJSON[console.State](t, r.page, "/api/state")
			var got []string
			for _, topic := range s.Topics {
				if !topic.Internal {
					got = append(got, fmt.Sprint(topic.Name, ":", len(topic.Partitions)))
				}
				if topic.Name == "orders" && (len(topic.Partitions) == 0 || topic.Partitions[0].HighWatermark != 1) {
					t.Errorf("the record of the transaction is missing in %+v", topic)
				}
			}
			if fmt.Sprint(got) != want || !hasWarning(s, "partitions are not shown") {
				t.Errorf("the partitions are %v, with the warnings %q; want %s and a warning", got, s.Warnings, want)
			}
		}
		r.transact("shop", false)
		check("[empty:297 orders:2 returns:1]")
		join("empty") // a group cannot displace the transaction
		check("[empty:299 orders:1 returns:0]")
	})
}

func TestALargeTopicDoesNotHideTheRecordsOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		succeed(t, r.broker.EnsureTopic(t.Context(), "aaa", 320))
		succeed(t, r.broker.EnsureTopic(t.Context(), "orders", 200))
		writeTo(t, connect(t, r.client()...), 199, 1)
		topics := fetchJSON[console.State](t, r.page, "/api/state").Topics
		orders := topics[slices.IndexFunc(topics, func(x console.Topic) bool { return x.Name == "orders" })]
		if len(orders.Partitions) != 150 || orders.Omitted != 50 || orders.Partitions[149].HighWatermark != 1 {
			t.Errorf("%d partitions of orders are shown and %d omitted; want 150, with the record, and 50", len(orders.Partitions), orders.Omitted)
		}
	})
}
