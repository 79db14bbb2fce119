package harness

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
)

// A Server is a process of oncelog dev or oncelog proxy.
type Server struct {
	Bootstrap, Control, Console string

	cmd      *exec.Cmd
	warnings strings.Builder
}

// starting lets one oncelog dev start at a time. With --faults, it chooses a free port before it binds it, so two can collide.
var starting sync.Mutex

// StartBrokers starts oncelog dev on free ports. The brokers do not outlive this process.
func StartBrokers(oncelog string, flags ...string) (*Server, error) {
	starting.Lock()
	defer starting.Unlock()
	return startServer(oncelog, append([]string{"dev", "--port", "0", "--isolated", "--until-eof"}, flags...)...)
}

// StartProxy starts oncelog proxy on free ports.
func StartProxy(oncelog, upstream string) (*Server, error) {
	return startServer(oncelog, "proxy", "--upstream", upstream, "--listen", "127.0.0.1:0", "--control", "127.0.0.1:0")
}

func startServer(oncelog string, args ...string) (*Server, error) {
	s := &Server{cmd: exec.Command(oncelog, append(args, "-o", "json")...)}
	s.cmd.Stderr = &s.warnings
	if _, err := s.cmd.StdinPipe(); err != nil { // it stays open, for --until-eof
		return nil, err
	}
	banner, err := s.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	if err := json.NewDecoder(banner).Decode(s); err != nil {
		return nil, fmt.Errorf("read the address of oncelog %s: %w: %s", args[0], err, s.Stop())
	}
	return s, nil
}

// Stop ends the server, and returns its standard error. It does nothing if s is nil.
func (s *Server) Stop() string {
	if s == nil {
		return ""
	}
	if err := errors.Join(s.cmd.Process.Signal(syscall.SIGTERM), s.cmd.Wait()); err != nil {
		fmt.Fprintln(os.Stderr, "stop oncelog", s.cmd.Args[1]+":", err, &s.warnings)
	}
	return s.warnings.String()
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

// EndFault removes a rule, whose fault must have happened.
func (a *Attempt) EndFault(id string) { a.control(http.MethodPost, "/"+id+"/end", "{}", new(any)) }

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
