//go:build unix

package e2e

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo/web"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/console"
)

// The console page lists all demos and marks those that it can run. A demo started from it reports its results and
// stores its records on the brokers that the page shows.
func TestThePagePlaysADemo(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0")
	var all []web.Demo
	getJSON(t, p.Console+"/api/demos", &all)
	here := map[string]bool{}
	for _, d := range all {
		here[d.Name] = d.Here
	}
	if !here["payments"] || here["acks"] || len(all) != len(demo.All()) {
		t.Errorf("of %d demos these play here: %v; want payments, and not acks, which breaks brokers of its own", len(all), here)
	}
	plays(t, p.Console, "payments")
	shows(t, p.Console, "what the demo has stored", func(s console.State) bool {
		for _, topic := range s.Topics {
			if strings.HasPrefix(topic.Name, "oncelog-demo-") && recordsOf(s, topic.Name) > 0 {
				return true
			}
		}
		return false
	})
}

// plays runs the named demo to its end through the API of the console page at the URL page. It fails the test if a step
// fails or none reports record counts.
func plays(t *testing.T, page, name string) {
	t.Helper()
	response, err := http.Post(page+"/api/demos/"+name+"?pace=fast", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	counts := 0
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		data, ok := strings.CutPrefix(lines.Text(), "data: ")
		if !ok {
			continue
		}
		var step demo.Step
		if err := json.Unmarshal([]byte(data), &step); err != nil || step.Kind == web.Failed {
			t.Fatalf("%v in %s", err, data)
		}
		if step.Kind == demo.Counts && step.Result != nil {
			counts++
		}
	}
	if counts == 0 {
		t.Error("no scene told what became of its records")
	}
}

// The console page can send and read records and run demos, including those that inject broker faults, with brokers
// that accept only TLS and logins.
func TestThePageLogsIn(t *testing.T) {
	t.Parallel()
	for name, test := range sweep.Map("one broker", map[string]struct {
		flags []string
		demos []string
	}{
		"one broker":  {nil, []string{"billing"}},
		"with faults": {[]string{"--faults", "--brokers", "3"}, []string{"lost-answer", "acks"}},
		"processes":   {[]string{"--faults", "--brokers", "3", "--processes"}, []string{"lost-answer"}},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := start(t, append([]string{"dev", "--port", "0", "--console-port", "0", "--tls", "--user", "alice:secret"}, test.flags...)...)
			page := opened(t, p.Console)
			for _, demo := range test.demos {
				plays(t, page, demo)
			}
			sent, err := http.Post(page+"/api/records", "application/json", strings.NewReader(`{"topic": "orders", "value": "order-1"}`))
			if err != nil {
				t.Fatal(err)
			}
			defer sent.Body.Close()
			if text, err := io.ReadAll(sent.Body); err != nil || sent.StatusCode != http.StatusOK || strings.Contains(string(text), "error") {
				t.Errorf("send a record: %s, %v, %s", sent.Status, err, text)
			}
			read, err := http.Get(page + "/api/records?topic=orders&group=billing")
			if err != nil {
				t.Fatal(err)
			}
			defer read.Body.Close()
			line, err := bufio.NewReader(read.Body).ReadString('\n')
			if err != nil || !strings.Contains(line, "order-1") {
				t.Errorf("read a record: %v, %s", err, line)
			}
			shows(t, page, "who sent the record", func(console.State) bool {
				var told []event.Event
				getJSON(t, page+"/api/events?follow=false", &told)
				return slices.ContainsFunc(told, func(e event.Event) bool {
					return e.Kind == event.Append && e.Topic == "orders" && e.Principal == "User:"+login.Self
				})
			})
		})
	}
}
