package brokertest_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/broker/registry"
)

// schemasAt returns a schema registry that reaches the cluster through the given broker.
func schemasAt(c *brokertest.Cluster, node int32) http.Handler {
	return registry.New(func() registry.Broker {
		if s := c.Servers[node-1]; s != nil {
			return s.Broker
		}
		return nil
	}, slog.New(slog.DiscardHandler))
}

// register registers a new schema under the subject name, and returns its id.
func register(t *testing.T, schemas http.Handler, name string) int {
	t.Helper()
	body := fmt.Sprintf(`{"schema":"{\"type\":\"enum\",\"name\":\"%s\",\"symbols\":[\"A\"]}"}`, name)
	r := httptest.NewRequest(http.MethodPost, "/subjects/"+name+"/versions", strings.NewReader(body))
	recorder := httptest.NewRecorder()
	schemas.ServeHTTP(recorder, r)
	var told struct{ ID int }
	if err := json.Unmarshal(recorder.Body.Bytes(), &told); err != nil || told.ID == 0 {
		t.Errorf("register %s: %d %s", name, recorder.Code, recorder.Body)
	}
	return told.ID
}

// subjects returns the body of a registry's response to GET /subjects.
func subjects(schemas http.Handler) string {
	recorder := httptest.NewRecorder()
	schemas.ServeHTTP(recorder, httptest.NewRequest(http.MethodGet, "/subjects", nil))
	return recorder.Body.String()
}

// Schemas that are registered concurrently through the schema registries of different brokers get consecutive ids, and
// the remaining registries list all subjects while the brokers are killed one after the other.
func TestRegistriesOfACluster(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
		var all sync.WaitGroup
		const each = 5
		ids := make([]int, len(c.Servers)*each)
		for node := range c.Servers {
			schemas := schemasAt(c, int32(node+1))
			for i := range each {
				all.Go(func() { ids[node*each+i] = register(t, schemas, fmt.Sprintf("s%d%d", node, i)) })
			}
		}
		all.Wait()
		slices.Sort(ids)
		for i, id := range ids {
			if id != i+1 {
				t.Fatalf("the ids are %v, want 1 to %d", ids, len(ids))
			}
		}
		want := subjects(schemasAt(c, 1))
		for killed := range int32(len(c.Servers)) {
			if err := c.Kill(killed + 1); err != nil {
				t.Fatal(err)
			}
			if len(c.Servers) == 1 {
				if err := c.Start(t.Context(), 1); err != nil {
					t.Fatal(err)
				}
			}
			other := (killed+1)%int32(len(c.Servers)) + 1
			if got := subjects(schemasAt(c, other)); got != want {
				t.Errorf("without broker %d, broker %d has %s, want %s", killed+1, other, got, want)
			}
			name := fmt.Sprint("k", killed)
			if id := register(t, schemasAt(c, other), name); id != len(ids)+1 {
				t.Errorf("the id after %d is %d", len(ids), id)
			}
			ids = append(ids, len(ids)+1)
			want = subjects(schemasAt(c, other))
			if !strings.Contains(want, name) {
				t.Errorf("%s is missing in %s", name, want)
			}
			if c.Servers[killed] == nil {
				if err := c.Start(t.Context(), killed+1); err != nil {
					t.Fatal(err)
				}
			}
		}
	})
}

// A cluster reset deletes the schemas. A schema registry that knew them does not reuse their ids, because running
// programs may have cached them.
func TestResetDeletesSchemas(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
		first := schemasAt(c, 1)
		last := schemasAt(c, int32(len(c.Servers)))
		register(t, first, "a")
		register(t, last, "b")
		reset(t, c)
		if got := subjects(first); got != "[]" {
			t.Errorf("after the reset, there are %s", got)
		}
		if id := register(t, last, "c"); id != 3 {
			t.Errorf("the first id after the reset is %d, want 3", id)
		}
		if got := subjects(first); got != `["c"]` {
			t.Errorf("the other registry has %s", got)
		}
	})
}

// The schema registry authenticates HTTP users like clients of the first listener, and requires Read on the topic
// _schemas to list schemas and Write to register one.
func TestWhoMayUseTheSchemas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		settings := merge(guarded(), map[string]string{"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256"})
		s := brokertest.Start(t, brokertest.Options{Properties: settings})
		schemas := registry.New(func() registry.Broker { return s.Broker }, slog.New(slog.DiscardHandler))
		root, err := as("admin", s)
		if err != nil {
			t.Fatal(err)
		}
		defer root.Close()
		admin := kadm.NewClient(root)
		scram := kadm.UpsertSCRAM{User: "bob", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "bob-secret"}
		if altered, err := admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{scram}); err != nil || altered.Error() != nil {
			t.Fatal(err, altered.Error())
		}
		check := func(user, password, method string, want int) {
			t.Helper()
			path := "/subjects"
			if method == http.MethodPost {
				path = "/subjects/a/versions"
			}
			r := httptest.NewRequest(method, path, strings.NewReader(`{"schema":"\"int\""}`))
			if user != "" {
				r.SetBasicAuth(user, password)
			}
			recorder := httptest.NewRecorder()
			schemas.ServeHTTP(recorder, r)
			if recorder.Code != want {
				t.Errorf("%s as %q: %d %s, want %d", method, user, recorder.Code, recorder.Body, want)
			}
		}
		check("", "", http.MethodGet, http.StatusUnauthorized)
		check("alice", "wrong", http.MethodGet, http.StatusUnauthorized)
		check("mallory", "wrong", http.MethodGet, http.StatusUnauthorized)
		check("alice", "alice-secret", http.MethodGet, http.StatusForbidden)
		check("admin", "admin-secret", http.MethodPost, http.StatusOK)
		for _, user := range []string{"alice", "bob"} {
			grant(t, admin, allow("User:"+user).Topics("_schemas").Operations(kadm.OpRead))
			check(user, user+"-secret", http.MethodGet, http.StatusOK)
			check(user, user+"-secret", http.MethodPost, http.StatusForbidden)
		}
		check("bob", "wrong", http.MethodGet, http.StatusUnauthorized)
		grant(t, admin, allow("User:bob").Topics("_schemas").Operations(kadm.OpWrite))
		check("bob", "bob-secret", http.MethodPost, http.StatusOK)
	})
}

// The topic _schemas is compacted, even if a producer creates it automatically.
func TestTopicOfSchemasIsCompacted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{})
		client := newClient(t, s, kgo.AllowAutoTopicCreation())
		defer client.Close()
		record := &kgo.Record{Topic: "_schemas", Key: []byte("{}"), Value: []byte("{}")}
		if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
		all, err := kadm.NewClient(client).DescribeTopicConfigs(t.Context(), "_schemas")
		if err != nil || len(all) != 1 {
			t.Fatal(all, err)
		}
		for _, one := range all[0].Configs {
			if one.Key == "cleanup.policy" && one.MaybeValue() != "compact" {
				t.Errorf("cleanup.policy is %s", one.MaybeValue())
			}
		}
	})
}

// Schemas outlive the retention time, whether the topic had cleanup.policy=delete from the start or gets it later.
func TestSchemasNeverExpire(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
		admin := kadm.NewClient(clusterClient(t, c))
		if _, err := admin.CreateTopic(t.Context(), 1, int16(len(c.Servers)), nil, "_schemas"); err != nil {
			t.Fatal(err)
		}
		register(t, schemasAt(c, 1), "a")
		for _, later := range []string{"", "delete", "compact,delete"} {
			if later != "" {
				change := []kadm.AlterConfig{{Name: "cleanup.policy", Value: &later}}
				if altered, err := admin.AlterTopicConfigs(t.Context(), change, "_schemas"); err != nil || altered[0].Err != nil {
					t.Fatal(altered, err)
				}
			}
			passTime(t, c, 8*day)
			time.Sleep(2 * time.Second)
			if got := subjects(schemasAt(c, 1)); got != `["a"]` {
				t.Fatalf("after the policy %q, a new registry has %s", later, got)
			}
			described, err := admin.DescribeTopicConfigs(t.Context(), "_schemas")
			if err != nil {
				t.Fatal(err)
			}
			compacts := func(c kadm.Config) bool { return c.Key == "cleanup.policy" && c.MaybeValue() == "compact" }
			if !slices.ContainsFunc(described[0].Configs, compacts) {
				t.Errorf("after the policy %q, the topic does not have cleanup.policy=compact", later)
			}
		}
	})
}

// After compaction has removed a schema and its tombstone, an idle registry forgets the schema, and no registry reuses its id.
func TestSchemasAfterCompaction(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
		client := clusterClient(t, c)
		configs := map[string]*string{
			"cleanup.policy": new("compact"), "segment.ms": new("500"), "delete.retention.ms": new("500"), "max.compaction.lag.ms": new("500"),
		}
		if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, int16(len(c.Servers)), configs, "_schemas"); err != nil {
			t.Fatal(err)
		}
		busy, idle := schemasAt(c, 1), schemasAt(c, int32(len(c.Servers)))
		ask := func(schemas http.Handler, method, path, body string, want int) {
			t.Helper()
			recorder := httptest.NewRecorder()
			schemas.ServeHTTP(recorder, httptest.NewRequest(method, path, strings.NewReader(body)))
			if recorder.Code != want {
				t.Errorf("%s %s: %d %s, want %d", method, path, recorder.Code, recorder.Body, want)
			}
		}
		register(t, busy, "kept")
		register(t, idle, "gone")
		ask(busy, http.MethodDelete, "/subjects/gone", "", http.StatusOK)
		ask(busy, http.MethodDelete, "/subjects/gone?permanent=true", "", http.StatusOK)
		for range 5 { // new records close the segments
			time.Sleep(time.Minute)
			ask(busy, http.MethodPut, "/config", `{"compatibility":"FULL"}`, http.StatusOK)
		}
		if id := register(t, schemasAt(c, 1), "new"); id != 3 {
			t.Errorf("a registry that starts after the compaction gives the id %d, want 3", id)
		}
		ask(idle, http.MethodGet, "/schemas/ids/2", "", http.StatusNotFound)
		if got := subjects(idle); got != `["kept","new"]` {
			t.Errorf("the idle registry has %s", got)
		}
	})
}
