//go:build unix

package e2e

import (
	"encoding/json"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/console"
)

// opened requests the printed URL of a console page and returns the URL without its token. It fails the test unless the
// URL has a token and the status is 200.
func opened(t *testing.T, printed string) string {
	t.Helper()
	response, err := http.Get(printed)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	page, _, ok := strings.Cut(printed, "/?token=")
	if !ok || response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s; want an address with a token", printed, response.Status)
	}
	return page
}

// getJSON requests url and decodes the JSON response into into.
func getJSON(t *testing.T, url string, into any) {
	t.Helper()
	response, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil {
		err = json.Unmarshal(body, into)
	}
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s, %v, %s", url, response.Status, err, body)
	}
}

// shows polls /api/state of the console page at the URL page until ok returns true. On timeout it fails the test, with
// what as the description of the expected state.
func shows(t *testing.T, page string, what string, ok func(console.State) bool) {
	t.Helper()
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	var s console.State
	for deadline := time.Now().Add(hangs); time.Now().Before(deadline); <-ticker.C {
		if getJSON(t, page+"/api/state", &s); ok(s) {
			return
		}
	}
	t.Fatalf("the page does not show %s: %+v", what, s)
}

func recordsOf(s console.State, topic string) (records int64) {
	for _, t := range s.Topics {
		for _, p := range t.Partitions {
			if t.Name == topic {
				records += p.HighWatermark
			}
		}
	}
	return records
}

// Every broker of oncelog dev serves a console page that shows all brokers, replicas and events. The page of oncelog
// console shows the brokers and records too, but is read-only and not live.
func TestEachNodeServesThePageOfAll(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--brokers", "3", "--port", "0", "--console-port", "0", "--topic", "orders:3")
	if code, _, errOut := execute(t, "a\nb\n", "produce", "orders", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Fatalf("produce: %s", errOut)
	}
	for _, n := range p.Brokers {
		shows(t, n.HTTP, "two records and three replicas of each partition", func(s console.State) bool {
			replicas := 0
			for _, topic := range s.Topics {
				for _, p := range topic.Partitions {
					if topic.Name == "orders" {
						replicas += len(p.Raft)
					}
				}
			}
			return len(s.Nodes) == 3 && recordsOf(s, "orders") == 2 && replicas == 9 && s.Live
		})
		var events []event.Event
		if getJSON(t, n.HTTP+"/api/events?follow=false&kind=append&topic=orders", &events); len(events) == 0 || events[0].Client != "oncelog" {
			t.Errorf("events of the batch: %+v", events)
		}
	}
	outside := start(t, "console", "-b", p.Bootstrap, "--listen", "127.0.0.1:0")
	shows(t, outside.Console, "two records", func(s console.State) bool {
		return len(s.Nodes) == 3 && recordsOf(s, "orders") == 2 && s.ReadOnly && !s.Live
	})
	stopCleanly(t, outside)
	stopCleanly(t, p)
}

// With oncelog dev --processes, the parent's console page shows the events of each broker process, and whether it is
// up, paused, isolated or down.
func TestThePageOfProcesses(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	r := &driven{T: t, dir: dir, p: start(t, "dev", "--brokers", "3", "--processes", "--port", "0", "--console-port", "0", "--log-dirs", dir, "--topic", "orders:3")}
	nodes := func(want string) func(console.State) bool {
		return func(s console.State) bool {
			var all []string
			for _, n := range s.Nodes {
				all = append(all, n.State)
			}
			return strings.Join(all, " ") == want
		}
	}
	shows(t, r.p.Console, "three brokers", nodes("up up up"))
	shows(t, r.p.Console, "who leads, as each of them tells it", func(console.State) bool {
		var events []event.Event
		getJSON(t, r.p.Console+"/api/events?follow=false&kind=leader&topic=orders", &events)
		tellers := map[int32]bool{}
		for _, e := range events {
			tellers[e.Node] = true
		}
		return len(tellers) == 3
	})
	r.do("pause", "2")
	shows(t, r.p.Console, "a paused broker", nodes("up paused up"))
	r.do("resume", "2")
	r.do("isolate", "1")
	shows(t, r.p.Console, "an isolated broker", nodes("isolated up up"))
	r.do("heal")
	r.do("kill", "3")
	shows(t, r.p.Console, "a dead broker", nodes("up up down"))
	plays(t, r.p.Console, "min-insync") // on its own brokers
	plays(t, r.p.Console, "payments")
	r.stop()
}
