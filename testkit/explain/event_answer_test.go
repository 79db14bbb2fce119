package explain_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

// The system can give a new connection the port of an earlier one. Each of their requests has its own answer.
func TestAReusedPortJoinsNoRequests(t *testing.T) {
	var events []event.Event
	for n := range int64(2) {
		e := event.Of(event.Append)
		e.N, e.Conn, e.Offset, e.LastOffset = uint64(n), n, n, n
		e.Client, e.API, e.Correlation, e.Node, e.Port, e.Topic, e.Partition = "shop", 0, 1, 1, 40000, topic, 0
		events = append(events, e)
	}
	answers := explain.AboutEvents(events)
	for n := range events {
		got := answers[fmt.Sprint("request:", n)].Text
		if !strings.Contains(got, fmt.Sprint("offset ", n)) || strings.Contains(got, fmt.Sprint("offset ", 1-n)) {
			t.Errorf("request %d: %q, want only its own offset", n, got)
		}
	}
}
