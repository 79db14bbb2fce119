package console_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/testkit/console"
)

// fetchJSON sleeps until the console's cached view of the cluster has expired, requests path from page, and decodes the
// JSON response. It fails the test unless the status is 200.
func fetchJSON[T any](t *testing.T, page http.Handler, path string) (result T) {
	t.Helper()
	time.Sleep(6 * time.Second)
	w := get(page, path)
	if err := json.Unmarshal(w.Body.Bytes(), &result); err != nil || w.Code != http.StatusOK {
		t.Fatalf("%s: %d, %v, %s", path, w.Code, err, w.Body)
	}
	return result
}

func connect(t *testing.T, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	succeed(t, err)
	t.Cleanup(client.Close)
	return client
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func commitAt(t *testing.T, client *kgo.Client, group string, partition int32, offset int64) {
	t.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", partition, offset, -1)
	succeed(t, kadm.NewClient(client).CommitAllOffsets(t.Context(), group, offsets))
}

func writeTo(t *testing.T, client *kgo.Client, partition int32, count int) {
	t.Helper()
	for range count {
		succeed(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: partition, Value: []byte("v")}).FirstErr())
	}
}

// ordersOnly is an assignor that leaves out all topics but orders.
type ordersOnly struct{ kgo.GroupBalancer }

func (o ordersOnly) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	balancer, err := kgo.NewConsumerBalancer(o, members)
	return balancer, nil, err
}

func (ordersOnly) Balance(b *kgo.ConsumerBalancer, _ map[string]int32) kgo.IntoSyncAssignment {
	plan := b.NewPlan()
	plan.AddPartition(&b.Members()[0], "orders", 0)
	return plan
}

func TestASubscribedTopicCountsWithoutAnAssignment(t *testing.T) {
	for topic, want := range map[string]string{"refunds": "partial", "billing-totals-changelog": "current"} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			succeed(t, errors.Join(r.broker.EnsureTopic(t.Context(), "orders", 1), r.broker.EnsureTopic(t.Context(), topic, 1)))
			shop := connect(t, r.client()...)
			succeed(t, shop.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr())
			commitAt(t, shop, "billing", 0, 0)
			connect(t, r.client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders", topic), kgo.Balancers(ordersOnly{kgo.RangeBalancer()}))...)
			if g := fetchJSON[console.GroupOverview](t, r.page, "/api/group?name=billing"); g.Progress != want || len(g.Offsets) != 2 {
				t.Errorf("with %s: %+v, want %s and both topics", topic, g, want)
			}
		})
	}
}

func TestLagCountsWhatIsLeftToRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		succeed(t, r.broker.EnsureTopic(t.Context(), "orders", 2))
		admin, shop := connect(t, r.client()...), connect(t, r.client(kgo.TransactionalID("shop"))...)
		for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} { // records at 0, 1, 3 and 4, markers at 2 and 5
			succeed(t, shop.BeginTransaction())
			writeTo(t, shop, 0, 2)
			succeed(t, shop.EndTransaction(t.Context(), end))
		}
		check := func(what, progress string, lag int64) console.GroupOverview {
			t.Helper()
			g := fetchJSON[console.GroupOverview](t, r.page, "/api/group?name=g")
			listed := fetchJSON[console.Overview](t, r.page, "/api/overview").Groups[0]
			if g.Progress != progress || g.Lag != lag || listed.Progress != progress || listed.Lag != lag || len(g.Offsets) != 2 {
				t.Errorf("%s: %+v, listed as %+v", what, g, listed)
			}
			return g
		}
		commitAt(t, admin, "g", 0, 5)
		check("before the last marker", "current", 0)
		commitAt(t, admin, "g", 0, 2)
		check("before an aborted transaction", "current", 0)
		commitAt(t, admin, "g", 0, 1)
		check("before a committed record", "behind", 1)
		commitAt(t, admin, "g", 0, 7)
		check("beyond the end", "unknown", -1)
		commitAt(t, admin, "g", 0, 2)
		succeed(t, shop.BeginTransaction())
		writeTo(t, shop, 0, 1)
		if g := check("before an open transaction", "behind", 1); !g.Offsets[0].Blocked {
			t.Errorf("%+v", g.Offsets[0])
		}
		succeed(t, shop.EndTransaction(t.Context(), kgo.TryAbort))
		writeTo(t, admin, 1, 1)
		check("with records in a partition without a commit", "partial", 0)
	})
}

func TestAGroupWhoseRecordsWereDeletedIsNotCurrent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		succeed(t, r.broker.EnsureTopic(t.Context(), "orders", 1))
		admin := connect(t, r.client()...)
		writeTo(t, admin, 0, 8)
		for _, c := range []struct {
			committed, start int64
			want             string
		}{{2, 2, "{behind 6 0}"}, {2, 5, "{behind 3 3}"}, {2, 8, "{missed 0 6}"}, {8, 8, "{current 0 0}"}} {
			commitAt(t, admin, "g", 0, c.committed)
			before := kadm.Offsets{}
			before.AddOffset("orders", 0, c.start, -1)
			deleted, err := kadm.NewClient(admin).DeleteRecords(t.Context(), before)
			succeed(t, errors.Join(err, deleted.Error()))
			type summary struct {
				Progress     string
				Lag, Deleted int64
			}
			for _, path := range []string{"/api/overview", "/api/topic?name=orders"} {
				if got := fetchJSON[struct{ Groups []summary }](t, r.page, path).Groups[0]; fmt.Sprint(got) != c.want {
					t.Errorf("%s, %+v: %+v", path, c, got)
				}
			}
		}
	})
}

func TestGroupsOfEachKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		succeed(t, r.broker.EnsureTopic(t.Context(), "orders", 1))
		for kind, options := range map[string][]kgo.Opt{
			"classic":  {kgo.ConsumerGroup("classic"), kgo.DisableAutoCommit()},
			"consumer": {kgo.ConsumerGroup("consumer"), kgo.DisableAutoCommit(), kgo.ServerSideBalancer()},
			"share":    {kgo.ShareGroup("share")},
		} {
			connect(t, r.client(append(options, kgo.ConsumeTopics("orders"), kgo.ClientID(kind+"-1"))...)...)
		}
		time.Sleep(time.Minute)
		writeTo(t, connect(t, r.client()...), 0, 3)
		groups := fetchJSON[console.TopicOverview](t, r.page, "/api/topic?name=orders").Groups
		if len(groups) != 3 {
			t.Fatalf("%+v", groups)
		}
		for _, g := range groups {
			want := map[string]string{"classic": "none", "consumer": "none", "share": "behind"}[g.Name]
			if g.Type != g.Name || g.Members != 1 || g.Progress != want || fmt.Sprint(g.Offsets[0].Clients) != "["+g.Name+"-1]" {
				t.Errorf("%+v", g)
			}
		}
	})
}

type requestCounter struct{ atomic.Int64 }

func (c *requestCounter) OnBrokerWrite(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {
	c.Add(1)
}

func TestOverviewOfManyTopicsNeedsFewRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		admin := connect(t, r.client()...)
		names := []string{"orders"}
		for i := range 100 {
			names = append(names, fmt.Sprint("topic-", i))
		}
		created, err := kadm.NewClient(admin).CreateTopics(t.Context(), 4, 1, map[string]*string{"retention.ms": new("-1")}, names...)
		succeed(t, errors.Join(err, created.Error()))
		writeTo(t, admin, 0, 3)
		for i := range 120 {
			commitAt(t, admin, fmt.Sprint("group-", i), 0, 1)
		}
		requests := new(requestCounter)
		page := console.New(console.Config{Client: r.client(kgo.WithHooks(requests))})
		defer page.Close()
		o := fetchJSON[console.Overview](t, page, "/api/overview")
		if len(o.Topics) != 102 || !o.Topics[0].Internal || len(o.Groups) != 120 || !o.AllGroups || len(o.Warnings) > 0 {
			t.Fatalf("%d topics, %d groups, %q", len(o.Topics), len(o.Groups), o.Warnings)
		}
		if orders, last := o.Topics[1], o.Topics[101]; orders.Records != 3 || orders.Bytes <= 0 || last.Records != 0 || o.Groups[119].Lag != 2 {
			t.Errorf("%+v, %+v, %+v", orders, last, o.Groups[119])
		}
		req := requests.Load()
		get(page, "/api/overview")
		get(page, "/api/group?name=group-7")
		if again := requests.Load(); req > 15 || again != req {
			t.Errorf("%d requests for the first tab, %d with the second", req, again)
		}
		page.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "http://localhost/api/topics", nil))
		if get(page, "/api/overview"); requests.Load() == req {
			t.Error("the overview is reused after a request that may change the cluster")
		}
		settings := fetchJSON[console.TopicOverview](t, page, "/api/topic?name=orders").Settings
		if settings[0].Name != "retention.ms" || !settings[0].Changed || settings[1].Changed {
			t.Errorf("%+v", settings[:2])
		}
		req = requests.Load()
		time.Sleep(time.Hour)
		if requests.Load() != req {
			t.Error("a closed page sends requests")
		}
	})
}

func TestOverviewWithABrokerDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{Properties: map[string]string{
			"offsets.topic.replication.factor": "1", "offsets.topic.num.partitions": "3",
		}})
		reach := []kgo.Opt{kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(c.Network.Dial)}
		admin := connect(t, reach...)
		_, err := kadm.NewClient(admin).CreateTopic(t.Context(), 3, 1, nil, "orders")
		succeed(t, err)
		for i := range 9 {
			commitAt(t, admin, fmt.Sprint("group-", i/3), int32(i%3), 0)
		}
		page := console.New(console.Config{Client: reach})
		defer page.Close()
		if o := fetchJSON[console.Overview](t, page, "/api/overview"); !o.AllGroups || o.Groups[0].Progress != "current" {
			t.Fatalf("%+v", o)
		}
		succeed(t, c.Kill(3))
		for range 2 { // while the metadata lists the broker, and after that
			o := fetchJSON[console.Overview](t, page, "/api/overview")
			if orders := o.Topics[1]; orders.Records != -1 || orders.Bytes != -1 || o.AllGroups || len(o.Warnings) == 0 || len(o.Groups) == 0 {
				t.Errorf("%+v", o)
			}
			for _, g := range o.Groups {
				if g.Progress != "unknown" || g.Lag != -1 {
					t.Errorf("%+v", g)
				}
			}
			time.Sleep(time.Minute)
		}
		if w := get(page, "/api/group?name=other"); w.Code != http.StatusBadGateway {
			t.Errorf("a group whose coordinator may be down: %d, %s", w.Code, w.Body)
		}
	})
}

func TestSubjectsAndErrorsOfTheOverview(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		responses := map[string]string{
			"/subjects": `["b", "a/1"]`, "/schemas?latestOnly=true": `[{"subject": "a/1", "version": 3}]`,
			"/subjects/a%2F1/versions": `[2, 3]`, "/subjects/a%2F1/versions/2": `{"id": 7, "version": 2, "schemaType": "JSON", "schema": "{}"}`,
		}
		page := console.New(console.Config{Client: r.client(), Registry: func(_ context.Context, path string, into any) error {
			if responses[path] == "" {
				return errors.New("forbidden")
			}
			return json.Unmarshal([]byte(responses[path]), into)
		}})
		defer page.Close()
		o := fetchJSON[console.Overview](t, page, "/api/overview")
		if s := o.Subjects; o.Registry != "ok" || len(s) != 2 || s[0].Version != 3 || s[0].Type != "AVRO" || s[1].Version != -1 {
			t.Errorf("%+v", o)
		}
		s := fetchJSON[console.SubjectOverview](t, page, "/api/subject?name=a/1&version=2")
		if s.ID != 7 || s.Type != "JSON" || s.Schema != "{}" || len(s.Versions) != 2 || s.Compatibility != "" {
			t.Errorf("%+v", s)
		}
		fetchJSON[console.Overview](t, page, "/api/overview")
		responses["/subjects"] = `["b", "a/1", "new"]`
		if w := get(page, "/api/overview?fresh=true"); !strings.Contains(w.Body.String(), `"new"`) {
			t.Errorf("a fresh overview lacks a new subject: %s", w.Body)
		}
		clear(responses)
		if o := fetchJSON[console.Overview](t, page, "/api/overview"); o.Registry != "failed" || !strings.Contains(o.Warnings[0], "forbidden") {
			t.Errorf("%+v", o)
		}
		if o := fetchJSON[console.Overview](t, r.page, "/api/overview"); o.Registry != "none" {
			t.Errorf("%+v", o)
		}
		for path, want := range map[string]int{
			"overview?fresh=1": 400, "topic": 400, "topic?name=none": 404, "group?name=none": 404, "subject?name=a": 404, "subject?name=..": 400,
			"subject?name=a&version=x": 400, "history?topic=a&partition=0&offset=0": 404,
		} {
			if w := get(r.page, "/api/"+path); w.Code != want {
				t.Errorf("%s: %d, want %d: %s", path, w.Code, want, w.Body)
			}
		}
	})
}

func TestOverviewWithFewPermissions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := brokertest.Start(t, brokertest.Options{Properties: map[string]string{
			"listeners": "SASL_PLAINTEXT://127.0.0.1:9092", "sasl.enabled.mechanisms": "PLAIN", "super.users": "User:admin",
			"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"listener.name.sasl_plaintext.plain.sasl.jaas.config": "org.apache.kafka.common.security.plain.PlainLoginModule required " +
				`username="admin" password="secret" user_admin="secret" user_alice="secret";`,
		}})
		as := func(user string) []kgo.Opt {
			return []kgo.Opt{kgo.SeedBrokers(b.Address()), kgo.Dialer(b.Dial), kgo.SASL(plain.Auth{User: user, Pass: "secret"}.AsMechanism())}
		}
		succeed(t, b.EnsureTopic(t.Context(), "orders", 1))
		admin := connect(t, as("admin")...)
		writeTo(t, admin, 0, 2)
		commitAt(t, admin, "visible", 0, 1)
		commitAt(t, admin, "hidden", 0, 1)
		_, err := kadm.NewClient(admin).CreateACLs(t.Context(), kadm.NewACLs().Allow("User:alice").AllowHosts("*").
			ResourcePatternType(kadm.ACLPatternLiteral).Topics("orders").Groups("visible").Operations(kadm.OpDescribe))
		succeed(t, err)
		page := console.New(console.Config{Client: as("alice")})
		defer page.Close()
		o := fetchJSON[console.Overview](t, page, "/api/overview")
		if o.AllGroups || len(o.Groups) != 1 || o.Groups[0].Lag != 1 || o.Topics[0].Records != 2 || o.Topics[0].Bytes != -1 ||
			!strings.Contains(fmt.Sprint(o.Warnings), "CLUSTER_AUTHORIZATION_FAILED") {
			t.Errorf("%+v", o)
		}
		orders := fetchJSON[console.TopicOverview](t, page, "/api/topic?name=orders")
		if len(orders.Settings) > 0 || !strings.Contains(fmt.Sprint(orders.Warnings), "TOPIC_AUTHORIZATION_FAILED") {
			t.Errorf("%+v", orders)
		}
	})
}
