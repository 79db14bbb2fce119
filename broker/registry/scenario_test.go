package registry

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/internal/schema"
	"github.com/oncelog/oncelog/internal/testing/scenario"
	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

var golden = flag.Bool("golden", false, "overwrite the responses, which were recorded from Confluent's registry; make golden does not")

// The schema registry responds to the requests in testdata/*.txt, and stores records, exactly as those files expect.
// The responses are those of Confluent's registry 8.3.1, unless a comment says otherwise. Only oncelog stores a value
// with the key NOOP.
//
// A body can be written as a kind, references (name=subject:version) and a schema: avro com.Address=address:1 {"type": ...}.
func TestScenarios(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", *golden, func(t *testing.T, steps []*scenario.Step) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			for _, s := range steps {
				s.Got = strings.Join(append([]string{w.run(s.Command)}, w.news()...), "\n")
			}
		})
	})
}

// A world is a registry with an in-memory topic.
type world struct {
	*testing.T
	registry  *Registry
	leader    *store.Leader
	p         *shardtest.Partition
	topic     byte // 0 if there is no topic
	seen      int64
	refused   error // if not nil, every request fails with this error
	interfere func()
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, leader: new(store.Leader)}
	w.restart()
	t.Cleanup(func() { w.leader.Resign() })
	return w
}

// restart replaces the registry with a new one, which knows only the stored records.
func (w *world) restart() {
	w.registry = New(func() Broker { return w }, slog.New(slog.DiscardHandler))
}

// reset simulates the deletion of the registry's schemas topic.
func (w *world) reset() {
	w.leader.Resign()
	w.p = nil
	w.seen = 0
}

func (w *world) ClusterID() string { return "a-cluster" }

func (w *world) AdmitToSchemas(_ *http.Request, change bool) error {
	if change {
		return w.refused
	}
	return nil
}

func (w *world) ExchangeSchemas(ctx context.Context, r store.Request) (store.Answer, error) {
	if do := w.interfere; do != nil && len(r.Append) > 0 {
		w.interfere = nil
		do()
	}
	if w.p == nil && len(r.Append) == 0 {
		return store.Answer{}, nil
	}
	if w.p == nil {
		w.p = shardtest.New()
		w.topic++
		w.leader.Lead([16]byte{w.topic}, w.p)
	}
	return w.leader.Do(ctx, r)
}

// run executes one scenario command. For "METHOD PATH BODY", it sends that request to the registry and returns the
// status and the response body. "restart" restarts the registry, "reset" deletes its topic, and "store KEY VALUE"
// appends a raw record; they return "ok" on success.
func (w *world) run(command string) string {
	switch command {
	case "restart":
		w.restart()
		return "ok"
	case "reset":
		w.reset()
		return "ok"
	}
	method, rest, _ := strings.Cut(command, " ")
	path, body, _ := strings.Cut(rest, " ")
	if method == "store" { // as another registry, with a key and a value
		return w.store(store.Record{Key: []byte(path), Value: []byte(body)})
	}
	status, resp := ask(w.registry, method, path, bodyOf(w.T, body))
	return fmt.Sprint(status, " ", resp)
}

func (w *world) store(one store.Record) string {
	now, err := w.ExchangeSchemas(w.Context(), store.Request{})
	if err == nil {
		_, err = w.ExchangeSchemas(w.Context(), store.Request{After: now.End, Append: []store.Record{one}})
	}
	if err != nil {
		return err.Error()
	}
	return "ok"
}

func ask(registry http.Handler, method, path, body string) (status int, resp string) {
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	recorder := httptest.NewRecorder()
	registry.ServeHTTP(recorder, r)
	return recorder.Code, recorder.Body.String()
}

// reference matches a reference in the short form of a body.
var reference = regexp.MustCompile(`^(\S+)=(\S+):(-?\d+) `)

// bodyOf expands the short form of a schema request, "KIND [name=subject:version ...] SCHEMA", into its JSON body.
// Other text is returned unchanged.
func bodyOf(t *testing.T, short string) string {
	kind, text, _ := strings.Cut(short, " ")
	kinds := map[string]schema.Kind{"avro": schema.Avro, "json": schema.JSON, "protobuf": schema.Protobuf}
	if kinds[kind] == "" {
		return short
	}
	sent := map[string]any{"schemaType": kinds[kind]}
	var references []any
	for {
		found := reference.FindStringSubmatch(text)
		if found == nil {
			break
		}
		text = text[len(found[0]):]
		references = append(references, map[string]any{"name": found[1], "subject": found[2], "version": json.Number(found[3])})
	}
	if references != nil {
		sent["references"] = references
	}
	sent["schema"] = strings.ReplaceAll(text, `\n`, "\n")
	body, err := json.Marshal(sent)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// news returns a line "stored KEY VALUE" for each record appended to the schemas topic since the last call.
func (w *world) news() (lines []string) {
	if w.p == nil {
		return nil
	}
	for _, batch := range w.p.Batches() {
		for r, err := range batch.Records(nil) {
			if err != nil {
				w.Fatal(err)
			}
			if r.Offset < w.seen {
				continue
			}
			lines = append(lines, strings.TrimSpace(fmt.Sprintf("stored %s %s", r.Key, r.Value)))
			w.seen = r.Offset + 1
		}
	}
	return lines
}

// Two registries that assign ids concurrently do not assign the same one.
func TestRegistriesShareTheTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		other := New(func() Broker { return w }, slog.New(slog.DiscardHandler))
		register := func(g *Registry, subject string) string {
			body := bodyOf(t, `avro {"type":"enum","name":"`+subject+`","symbols":["A"]}`)
			status, resp := ask(g, http.MethodPost, "/subjects/"+subject+"/versions", body)
			var out struct{ ID int }
			if err := json.Unmarshal([]byte(resp), &out); err != nil || status != http.StatusOK {
				t.Fatalf("%d %s", status, resp)
			}
			return fmt.Sprint(subject, out.ID)
		}
		register(w.registry, "a")
		w.interfere = func() { register(other, "b") }
		if got := register(w.registry, "c"); got != "c3" {
			t.Errorf("%s, want the id 3: another registry has given 2", got)
		}
		if status, resp := ask(other, http.MethodGet, "/schemas/ids/3", ""); status != http.StatusOK {
			t.Errorf("the other registry: %d %s", status, resp)
		}
	})
}

func TestRefusals(t *testing.T) {
	w := newWorld(t)
	w.refused = kerr.SaslAuthenticationFailed
	status, _ := ask(w.registry, http.MethodDelete, "/subjects/a", "")
	if status != http.StatusUnauthorized {
		t.Errorf("without a login: status %d, want 401", status)
	}
	w.refused = kerr.TopicAuthorizationFailed
	if status, _ = ask(w.registry, http.MethodPut, "/config", "{}"); status != http.StatusForbidden {
		t.Errorf("without a permission: status %d, want 403", status)
	}
}

func TestMediaTypes(t *testing.T) {
	w := newWorld(t)
	for _, one := range []struct {
		content, accept string
		status          int
		resp            string
	}{
		{"", "", 200, "application/vnd.schemaregistry.v1+json"},
		{"application/json; charset=utf-8", "application/json", 200, "application/json"},
		{"application/octet-stream", "text/html, */*;q=0.1", 200, "application/vnd.schemaregistry.v1+json"},
		{"text/plain", "", 415, "application/vnd.schemaregistry.v1+json"},
		{"application/x-www-form-urlencoded", "", 415, "application/vnd.schemaregistry.v1+json"},
		{"", "text/html", 406, "application/json"},
	} {
		r := httptest.NewRequest(http.MethodPut, "/config", strings.NewReader("{}"))
		r.Header.Set("Content-Type", one.content)
		r.Header.Set("Accept", one.accept)
		recorder := httptest.NewRecorder()
		w.registry.ServeHTTP(recorder, r)
		if kind := recorder.Header().Get("Content-Type"); recorder.Code != one.status || kind != one.resp {
			t.Errorf("%+v: %d %s", one, recorder.Code, kind)
		}
	}
}
