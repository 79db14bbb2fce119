package playground_test

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/playground"
)

// TestADemoBreaksTheBrokersOfThePage checks that the acks demo, which kills a leader, runs through the console of a
// three-broker playground without failing, and reports a result with no lost or duplicate records.
func TestADemoBreaksTheBrokersOfThePage(t *testing.T) {
	p, err := playground.Open(t.Context(), 3, 0, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := p.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	ask := func(method, path, body string) string {
		t.Helper()
		w := httptest.NewRecorder()
		p.Console.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), method, "http://localhost"+path, strings.NewReader(body)))
		if w.Code != http.StatusOK {
			t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
		}
		text, err := io.ReadAll(w.Body)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	steps := ask(http.MethodPost, "/api/demos/acks?pace=fast", "")
	if !strings.Contains(steps, `"lost":0,"acked_lost":0,"doubled":0,`) || strings.Contains(steps, `"kind":"failed"`) {
		t.Errorf("the demo tells\n%s", steps)
	}
	if state := ask(http.MethodGet, "/api/state", ""); !strings.Contains(state, "oncelog-demo-acks") {
		t.Errorf("the state has no topic of the demo:\n%s", state)
	}
}

// TestKafkasOwnTopicsStaySmall checks that the playground gives __consumer_offsets and __transaction_state a
// segment.bytes of 1 MiB, so that they are compacted early.
func TestKafkasOwnTopicsStaySmall(t *testing.T) {
	p, err := playground.Open(t.Context(), 1, 0, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := p.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	w := httptest.NewRecorder()
	p.Console.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/api/state", nil))
	var state struct{ Nodes []struct{ Address string } }
	if err := json.Unmarshal(w.Body.Bytes(), &state); err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(state.Nodes[0].Address), kgo.TransactionalID("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	own := kadm.NewClient(client)
	if _, err := own.FetchOffsets(t.Context(), "g"); err != nil {
		t.Fatal(err)
	}
	if _, _, err := client.ProducerID(t.Context()); err != nil {
		t.Fatal(err)
	}
	configs, err := own.DescribeTopicConfigs(t.Context(), "__consumer_offsets", "__transaction_state")
	if err != nil {
		t.Fatal(err)
	}
	for _, topic := range configs {
		i := slices.IndexFunc(topic.Configs, func(c kadm.Config) bool { return c.Key == "segment.bytes" })
		if topic.Err != nil || topic.Configs[i].MaybeValue() != "1048576" {
			t.Errorf("%s: %v, %+v", topic.Name, topic.Err, topic.Configs)
		}
	}
}

func TestOnlySomeNumbersOfBrokersMakeSense(t *testing.T) {
	if _, err := playground.Open(t.Context(), 2, 0, nil); err == nil || !strings.Contains(err.Error(), "must be 1, 3 or 5") {
		t.Errorf("two brokers: %v", err)
	}
}

// TestTheProgramLeavesOutWhatATabCannotUse checks that the WebAssembly build of the playground does not depend on the
// large Prometheus, protobuf and xdg-go libraries. One more import elsewhere would bring them back.
func TestTheProgramLeavesOutWhatATabCannotUse(t *testing.T) {
	list := exec.CommandContext(t.Context(), "go", "list", "-deps", "./worker")
	list.Env = append(os.Environ(), "GOOS=js", "GOARCH=wasm")
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	packages := strings.Fields(string(out))
	if len(packages) < 100 {
		t.Fatalf("go list names %d packages", len(packages))
	}
	for _, name := range packages {
		for _, useless := range []string{"github.com/prometheus/", "google.golang.org/protobuf/", "github.com/xdg-go/"} {
			if strings.HasPrefix(name, useless) {
				t.Errorf("the program in the tab has %s", name)
			}
		}
	}
}
