package local

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
)

// A commanded is an in-memory cluster that receives the requests of oncelog cluster.
type commanded struct {
	*testing.T
	*Cluster
}

func newCommanded(t *testing.T, brokers int) *commanded {
	t.Helper()
	r := new(rig.Rig)
	if err := r.OpenMemory(t.Context(), brokers, broker.Config{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := r.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	c := &Cluster{ID: r.Broker(1).ClusterID(), Dir: t.TempDir(), Brokers: Here{r}}
	for _, id := range r.Nodes() {
		c.Nodes = append(c.Nodes, &Node{ID: id, Address: r.Broker(id).Addr().String()})
	}
	return &commanded{t, c}
}

// post sends act, a JSON command such as a kill, with a URL query to the cluster's Commands handler, and returns the
// status and the body of the response.
func (c *commanded) post(query, act string) (status int, answer string) {
	c.Helper()
	return c.postWithin(c.Context(), query, act)
}

func (c *commanded) postWithin(ctx context.Context, query, act string) (status int, answer string) {
	c.Helper()
	w := httptest.NewRecorder()
	c.Commands().ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodPost, "/api/cluster"+query, strings.NewReader(act)))
	return w.Code, w.Body.String()
}

// The Commands handler rejects a kill that carries another cluster's id with status 409, and executes one with its own
// id. A killed cluster leaves its control file behind, and another one may have its port.
func TestCommandForAnotherClusterIsRefused(t *testing.T) {
	c := newCommanded(t, 1)
	if err := c.Publish("http://127.0.0.1:0", ""); err != nil {
		t.Fatal(err)
	}
	if status, answer := c.post("?cluster_id=another", `{"do": "kill", "node": 1}`); status != http.StatusConflict || c.Brokers.Ended(1) {
		t.Errorf("status %d, %s; broker 1 has ended: %v", status, answer, c.Brokers.Ended(1))
	}
	if status, answer := c.post("?cluster_id="+c.ID, `{"do": "kill", "node": 1}`); status != http.StatusOK || !c.Brokers.Ended(1) {
		t.Errorf("status %d, %s; broker 1 has ended: %v", status, answer, c.Brokers.Ended(1))
	}
}

// The Commands handler executes a kill and responds with a warning if the control file cannot be written, as on a full disk.
func TestCommandWithoutControlFile(t *testing.T) {
	c := newCommanded(t, 1)
	if err := os.Mkdir(filepath.Join(c.Dir, ControlFile+".new"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := c.Publish("http://127.0.0.1:0", ""); err == nil {
		t.Error("the file was written")
	}
	status, answer := c.post("", `{"do": "kill", "node": 1}`)
	var now Now
	if err := json.Unmarshal([]byte(answer), &now); err != nil || status != http.StatusOK {
		t.Fatalf("status %d, %s, %v", status, answer, err)
	}
	if now.Nodes[0].State != Ended || !strings.Contains(now.Warning, ControlFile) {
		t.Errorf("%+v, want a broker that has ended, and a warning", now)
	}
	if err := c.Close(); err != nil {
		t.Errorf("close without the file: %v", err)
	}
}

// A kill, pause or isolation by an oncelog cluster command outlasts the end of a fault injection rule of the same kind,
// whether the rule began earlier or later. Ending a rule undoes only its own outage.
func TestEndOfARuleLeavesWhatCommandsDid(t *testing.T) {
	c := newCommanded(t, 3)
	if err := c.Publish("http://127.0.0.1:0", ""); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ steps, want string }{
		{"kill rule, restart, kill, end", "down"},
		{"kill rule, restart, end", ""},
		{"kill rule, restart, kill rule, end", "down"},
		{"kill rule, end", ""},
		{"pause rule, pause, end", "paused"},
		{"pause, pause rule, end", "paused"},
		{"pause rule, resume, pause, end", "paused"},
		{"pause, kill rule, end", ""},
		{"isolate rule, isolate, end", "isolated"},
		{"isolate rule, heal, isolate, end", "isolated"},
		{"isolate rule, end", ""},
	} {
		var ends []proxy.End // end functions of the rules, oldest first
		for step := range strings.SplitSeq(test.steps, ", ") {
			if step == "end" {
				if _, err := ends[0](t.Context()); err != nil {
					t.Errorf("%s: %v", test.steps, err)
				}
				continue
			}
			if act, isRule := strings.CutSuffix(step, " rule"); isRule {
				_, end, err := c.Brokers.Do(t.Context(), fault.Rule{Act: fault.Act(act)}, fault.Event{Node: 1})
				if err != nil {
					t.Fatalf("%s: %v", test.steps, err)
				}
				ends = append(ends, end)
				continue
			}
			c.do(step)
		}
		if got := c.Brokers.State(1); got != test.want {
			t.Errorf("after %s the broker is %q, want %q", test.steps, got, test.want)
		}
		c.do("heal")
		c.do("restart")
	}
}

// A command to pause a killed broker is rejected with status 409, and the broker can then start and serve. If it were
// paused, it would never come up again.
func TestPauseOfABrokerThatIsDown(t *testing.T) {
	c := newCommanded(t, 1)
	if err := c.Publish("http://127.0.0.1:0", ""); err != nil {
		t.Fatal(err)
	}
	c.do("kill")
	if status, answer := c.post("", `{"do": "pause", "node": 1}`); status != http.StatusConflict {
		t.Errorf("status %d, %s", status, answer)
	}
	if err := c.Brokers.Start(1); err != nil {
		t.Fatal(err)
	}
	if err := c.Brokers.AwaitServing(t.Context(), 1); err != nil {
		t.Error(err)
	}
}

// do sends the cluster command act, such as "kill", for broker 1, and fails the test unless the status is 200.
func (c *commanded) do(act string) {
	c.Helper()
	if status, answer := c.post("", fmt.Sprintf(`{"do": %q, "node": 1}`, act)); status != http.StatusOK {
		c.Fatalf("%s: status %d, %s", act, status, answer)
	}
}

// With all three brokers killed, a command to restart one reports that it needs a majority and leaves it starting.
// Restarting a second one then succeeds.
func TestRestartWithoutMajority(t *testing.T) {
	c := newCommanded(t, 3)
	if err := c.Publish("http://127.0.0.1:0", ""); err != nil {
		t.Fatal(err)
	}
	for _, node := range c.Brokers.Nodes() {
		if err := c.Brokers.Kill(node); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithDeadline(t.Context(), time.Now()) // do not wait
	defer cancel()
	status, answer := c.postWithin(ctx, "", `{"do": "restart", "node": 1}`)
	if status != http.StatusConflict || !strings.Contains(answer, "majority") {
		t.Errorf("status %d, %s; want a majority asked for", status, answer)
	}
	if state, _ := c.Brokers.Process(1); state != Starting {
		t.Errorf("broker 1 is %s, want starting", state)
	}
	if status, answer := c.post("", `{"do": "restart", "node": 2}`); status != http.StatusOK {
		t.Errorf("status %d, %s", status, answer)
	}
	if state, _ := c.Brokers.Process(1); state == Ended {
		t.Error("broker 1 has ended, want it started with broker 2")
	}
}

func TestCommandsThatCannotBe(t *testing.T) {
	c := newCommanded(t, 3)
	if err := c.Publish("http://127.0.0.1:0", ""); err != nil {
		t.Fatal(err)
	}
	status, answer := c.post("", `{"do": "slow", "node": 1, "other": 2, "delay": -5}`)
	if status != http.StatusBadRequest || len(c.Brokers.Links()) > 0 {
		t.Errorf("status %d, %s; links %v", status, answer, c.Brokers.Links())
	}
	status, answer = c.post("", `{"do": "cut", "node": 1, "other": 1}`)
	if status != http.StatusConflict || strings.Count(answer, "no link") != 1 {
		t.Errorf("status %d, %s; want one refusal", status, answer)
	}
}
