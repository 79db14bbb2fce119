package pages

import (
	"net/http"
	"strings"
	"testing"
)

// A console that has never read a partition claims nothing about its records while it has no leader.
func TestAPartitionWithoutALeaderIsNotCalledEmpty(t *testing.T) {
	t.Parallel()
	browser := browse(t)
	b := dev(t, "--faults", "--brokers", "3", "--set", "default.replication.factor=1", "--topic", topic+":3")
	response, err := http.Post(b.Console+"/api/cluster", "application/json", strings.NewReader(`{"do": "kill", "node": 3}`))
	if err != nil {
		t.Fatal(err)
	}
	if response.Body.Close(); response.StatusCode != http.StatusOK {
		t.Fatal(response.Status)
	}
	tb := open(t, browser, b.Console+"#view=logs", looks[2])
	tb.until(t, patience, "one unknown lane and two empty ones", `[...document.querySelectorAll('.lane > p:first-of-type')]
		.map(p => p.textContent).sort().join() === 'empty,empty,its records and offsets are not known'`)
	tb.until(t, patience, "the note", `document.querySelector('[data-unread="1"]')`)
	if got := eval[string](t, tb, `document.querySelector('.verdict').innerText`); got == "No records yet" {
		t.Errorf("the headline is %q", got)
	}
	tb.quiet(t)
}
