package harness

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"

	"github.com/oncelog/oncelog/tools/internal/server"
)

// starting lets one oncelog dev start at a time. With --faults, it chooses a free port before it binds it, so two can collide.
var starting sync.Mutex

// StartBrokers starts oncelog dev on free ports. The brokers do not outlive this process.
func StartBrokers(oncelog string, flags ...string) (*server.Server, error) {
	starting.Lock()
	defer starting.Unlock()
	return server.Start(server.Dev(context.Background(), oncelog, append([]string{"--isolated"}, flags...)...))
}

// StartProxy starts oncelog proxy on free ports.
func StartProxy(oncelog, upstream string) (*server.Server, error) {
	return server.Start(exec.Command(oncelog, "proxy", "--upstream", upstream, "--listen", "127.0.0.1:0", "--control", "127.0.0.1:0"))
}

// Stop ends a server, and returns its standard error. It does nothing if s is nil.
func Stop(s *server.Server) string {
	if s == nil {
		return ""
	}
	if err := s.Stop(); err != nil {
		fmt.Fprintln(os.Stderr, "stop oncelog:", err, s.Log())
	}
	return s.Log()
}

// Request sends an HTTP request that must succeed, and returns the body of the response.
func (a *Attempt) Request(method, url, body string) []byte {
	request, err := http.NewRequestWithContext(a.Ctx, method, url, strings.NewReader(body))
	Must(url, err)
	step := method + " " + request.URL.Path
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	Must(step, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	Must(step, err)
	if response.StatusCode >= http.StatusBadRequest {
		Must(step, fmt.Errorf("%s: %s", response.Status, text))
	}
	return text
}

// control sends a request to the server's API for faults.
func (a *Attempt) control(method, path, body string, into any) {
	Must("read the faults", json.Unmarshal(a.Request(method, "http://"+a.Server.Control+"/api/faults"+path, body), into))
}

// AddFault adds a rule, and returns its id.
func (a *Attempt) AddFault(rule string) string {
	a.Note("fault: %s", rule)
	var added struct{ ID string }
	a.control(http.MethodPost, "", fmt.Sprintf(`{"rule": %q}`, rule), &added)
	return added.ID
}

// HasHit reports whether the fault of a rule has happened.
func (a *Attempt) HasHit(id string) bool {
	var listed struct{ Hits []json.RawMessage }
	a.control(http.MethodGet, "/"+id+"/hits", "", &listed)
	return len(listed.Hits) > 0
}

// Outcomes returns what has happened to each request that a rule has hit, also after the end of the rule.
func (a *Attempt) Outcomes(id string) (outcomes []string) {
	var listed struct {
		Hits []struct{ Rule, Outcome string }
	}
	Must("read the hits", json.Unmarshal(a.Request(http.MethodGet, "http://"+a.Server.Control+"/api/hits", ""), &listed))
	for _, hit := range listed.Hits {
		if hit.Rule == id {
			outcomes = append(outcomes, hit.Outcome)
		}
	}
	return outcomes
}

// AwaitHit returns when the fault of a rule has happened.
func (a *Attempt) AwaitHit(id string) {
	a.control(http.MethodGet, "/"+id+"/hits?wait=1&timeout=30s", "", new(any))
}

// EndFault removes a rule, whose fault must have happened. The attempt goes on, and its own checks show what the rule has hit.
func (a *Attempt) EndFault(id string) {
	a.control(http.MethodPost, "/"+id+"/end?early=true", "{}", new(any))
}

// RemoveFault removes a rule, whether or not its fault has happened.
func (a *Attempt) RemoveFault(id string) {
	a.Request(http.MethodDelete, "http://"+a.Server.Control+"/api/faults/"+id, "")
}

// WithFault calls steps while a rule is in effect, whose fault must happen.
func (a *Attempt) WithFault(rule string, steps func()) {
	id := a.AddFault(rule)
	steps()
	a.EndFault(id)
}
