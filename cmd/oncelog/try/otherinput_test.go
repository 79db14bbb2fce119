package try

import (
	"strings"
	"testing"
	"time"
)

func TestOtherInput(t *testing.T) {
	begin := func(topic string) *Line {
		return &Line{API: "ListOffsets", Parts: []Part{{Topic: topic, Offset: -2}}}
	}
	for _, c := range []struct {
		name    string
		inputs  string
		lines   []*Line
		written int
		created []string
		want    string
	}{
		{"a forgotten input", "", []*Line{begin("orders")}, 0, nil, "Add --input orders, "},
		{"two of them", "", []*Line{begin("payments"), begin("orders"), begin("orders")}, 0, nil, "Add --input orders --input payments, "},
		{"a typing error", "order", []*Line{begin("orders")}, 0, []string{"orders"}, "Use --input orders instead of --input order"},
		{"one of two", "orders paymets", []*Line{begin("orders"), begin("payments")}, 9, nil, "Use --input payments instead of "},
		{"it has only joined its group", "", []*Line{{API: "JoinGroup", joins: true}}, 0, []string{"orders"}, "Add --input orders, "},
		{"a producer", "", []*Line{{API: "InitProducerID"}}, 0, []string{"orders"}, ""},
		{"a producer that reads the answers", "", []*Line{begin("answers")}, 9, nil, ""},
		{"one more topic", "orders", []*Line{begin("orders"), begin("prices")}, 0, nil, ""},
		{"the state of Kafka Streams", "orders", []*Line{begin("app-sum-changelog")}, 0, nil, ""},
	} {
		traffic := newTraffic()
		traffic.lines = c.lines
		traffic.written = c.written
		run := &trial{settings: &Settings{Inputs: strings.Fields(c.inputs)}, cluster: &cluster{traffic: traffic, created: c.created}}
		if got := run.otherInput(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// readsOther ends a run early if the program has long been idle and reads a topic that gets no input, but not if it may
// still write or has written records itself.
func TestAForgottenInputEndsTheRunEarly(t *testing.T) {
	s := &Settings{Quiet: time.Second}
	for _, c := range []struct {
		name    string
		idle    time.Duration
		written int
		want    bool
	}{
		{"it may still write something", s.Quiet, 0, false},
		{"it only waits", 4 * s.Quiet, 0, true},
		{"it reads what it writes", 4 * s.Quiet, 1, false},
	} {
		traffic := newTraffic()
		traffic.readsOther(s)
		traffic.busy = time.Now().Add(-c.idle)
		traffic.written = c.written
		traffic.lines = []*Line{{API: "ListOffsets", Parts: []Part{{Topic: "orders"}}}}
		if got := traffic.watching[0].wanted(traffic.lines[0]); got != c.want {
			t.Errorf("%s: the run ends: %t, want %t", c.name, got, c.want)
		}
	}
}

func TestAForgottenInputIsNamed(t *testing.T) {
	t.Parallel()
	for inputs, want := range map[string]string{"": "Add --input orders", "order": "Use --input orders instead of --input order"} {
		s := settingsOf(t, "after")
		s.Inputs = strings.Fields(inputs)
		_, err := Do(t.Context(), Options{Store: Store{t.TempDir()}, Settings: s})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("--input %s: %v, want %s", inputs, err, want)
		}
	}
}
