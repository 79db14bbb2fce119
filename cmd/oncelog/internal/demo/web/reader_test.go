package web

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// A follower runs a demo on its own brokers through the HTTP API, and responds to its steps.
type follower struct {
	t    *testing.T
	page *httptest.Server
}

func (f follower) post(path string) int {
	f.t.Helper()
	response, err := http.Post(f.page.URL+path, "", nil)
	if err != nil {
		f.t.Fatal(err)
	}
	_ = response.Body.Close()
	return response.StatusCode
}

// play starts the named demo through the HTTP API with pace=step, and calls each for every step that it streams, until
// the stream ends.
func (f follower) play(name string, each func(demo.Step)) {
	f.t.Helper()
	response, err := http.Post(f.page.URL+"/api/demos/"+name+"?pace=step", "", nil)
	if err != nil {
		f.t.Fatal(err)
	}
	defer response.Body.Close()
	lines := bufio.NewScanner(response.Body)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		data, ok := bytes.CutPrefix(lines.Bytes(), []byte("data: "))
		if !ok {
			continue
		}
		var step demo.Step
		if err := json.Unmarshal(data, &step); err != nil {
			f.t.Fatal(err)
		}
		each(step)
	}
}

func newFollower(t *testing.T) follower {
	page := httptest.NewServer(Handler(nil, demo.Access{}, nil, nil, allHealthy))
	t.Cleanup(page.Close)
	return follower{t, page}
}

// A demo at pace=step continues after each explanation only once the user confirms it with POST /next. That route
// rejects step 0 and a demo that has ended.
func TestADemoWaitsForItsReader(t *testing.T) {
	f := newFollower(t)
	explained, asked, read := 0, 0, time.Time{}
	f.play("window", func(step demo.Step) {
		if step.Time.Before(read) {
			t.Errorf("step %d (%s) happened before the explanation was read", step.N, step.What)
		}
		if step.Kind == Failed {
			t.Error(step.What)
		}
		if step.Kind != demo.Explains {
			return
		}
		explained++
		if step.Ask != "" {
			asked++
		}
		if got := f.post("/api/demos/window/next?step=0"); got != http.StatusBadRequest {
			t.Errorf("step 0 is read: %d", got)
		}
		read = time.Now()
		if got := f.post(fmt.Sprintf("/api/demos/window/next?step=%d", step.N)); got != http.StatusNoContent {
			t.Errorf("step %d is read: %d", step.N, got)
		}
	})
	if explained != 3 || asked != 1 {
		t.Errorf("%d explanations and %d questions, want 3 and 1", explained, asked)
	}
	if got := f.post("/api/demos/window/next?step=99"); got != http.StatusConflict {
		t.Errorf("a demo that has ended goes on: %d", got)
	}
}

// A stopped demo emits no more steps, and another demo can start immediately.
func TestADemoIsStopped(t *testing.T) {
	f := newFollower(t)
	for range 2 {
		stopped := false
		f.play("window", func(step demo.Step) {
			if stopped {
				t.Errorf("after it was stopped: %s %s", step.Kind, step.What)
			}
			if step.Kind == demo.Explains {
				stopped = true
				if got := f.post("/api/demos/window/stop"); got != http.StatusNoContent {
					t.Errorf("stop: %d", got)
				}
			}
		})
		if !stopped {
			t.Error("nothing was explained")
		}
	}
}

// The stream of a stopped demo ends without an error, however long the demo has waited for its user.
func TestADemoIsStoppedAfterALongPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, mux := memnet.New(), http.NewServeMux()
		s := &stage{network: network, healthy: allHealthy}
		mux.HandleFunc("POST /{name}", s.play)
		listener, err := network.Listen("tcp", "localhost:80")
		if err != nil {
			t.Fatal(err)
		}
		server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: mux}}
		server.Start()
		defer server.Close()
		client := http.Client{Transport: &http.Transport{DialContext: network.Dial}}
		defer client.CloseIdleConnections()
		response, err := client.Post(server.URL+"/window?pace=step", "", nil)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		time.AfterFunc(3*stepTime, s.playing.Load().stop)
		steps, err := io.ReadAll(response.Body)
		if err != nil || bytes.Count(steps, []byte(`"kind":"explain"`)) != 1 {
			t.Errorf("the stream ends with %v, want no error and one explanation:\n%s", err, steps)
		}
	})
}

// playing returns the names of the demos that are listed as playing.
func (f follower) playing() (names []string) {
	f.t.Helper()
	response, err := http.Get(f.page.URL + "/api/demos")
	if err != nil {
		f.t.Fatal(err)
	}
	defer response.Body.Close()
	var all []Demo
	if err := json.NewDecoder(response.Body).Decode(&all); err != nil {
		f.t.Fatal(err)
	}
	for _, d := range all {
		if d.Playing {
			names = append(names, d.Name)
		}
	}
	return names
}

// A demo whose user has left without closing its stream is listed as playing. Once it is stopped, another one can start.
func TestADemoThatWasLeftIsReplaced(t *testing.T) {
	f := newFollower(t)
	left, err := http.Post(f.page.URL+"/api/demos/window?pace=step", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer left.Body.Close()
	if got := f.playing(); !slices.Equal(got, []string{"window"}) {
		t.Errorf("%q are playing, want window", got)
	}
	if got := f.post("/api/demos/payments?pace=fast"); got != http.StatusConflict {
		t.Errorf("a second demo: %d, want 409", got)
	}
	if got := f.post("/api/demos/window/stop"); got != http.StatusNoContent {
		t.Errorf("stop: %d", got)
	}
	if got := f.playing(); len(got) > 0 {
		t.Errorf("%q is playing after the stop", got)
	}
	if got := f.post("/api/demos/payments?pace=fast"); got != http.StatusOK {
		t.Errorf("a demo after the stop: %d, want 200", got)
	}
}
