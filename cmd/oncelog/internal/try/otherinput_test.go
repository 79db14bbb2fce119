package try

import (
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func TestOtherInput(t *testing.T) {
	begin := func(topic string) *story.Line {
		return &story.Line{API: "ListOffsets", Parts: []story.Part{{Topic: topic, Offset: -2}}}
	}
	for _, c := range []struct {
		name    string
		inputs  string
		lines   []*story.Line
		written int
		created []string
		want    string
	}{
		{"a forgotten input", "", []*story.Line{begin("orders")}, 0, nil, "Add --input orders, "},
		{"two of them", "", []*story.Line{begin("payments"), begin("orders"), begin("orders")}, 0, nil, "Add --input orders --input payments, "},
		{"a typing error", "order", []*story.Line{begin("orders")}, 0, []string{"orders"}, "Use --input orders instead of --input order"},
		{"one of two", "orders paymets", []*story.Line{begin("orders"), begin("payments")}, 9, nil, "Use --input payments instead of "},
		{"it has only joined its group", "", []*story.Line{{API: "JoinGroup", Joins: true}}, 0, []string{"orders"}, "Add --input orders, "},
		{"a producer", "", []*story.Line{{API: "InitProducerID"}}, 0, []string{"orders"}, ""},
		{"a producer that reads the answers", "", []*story.Line{begin("answers")}, 9, nil, ""},
		{"one more topic", "orders", []*story.Line{begin("orders"), begin("prices")}, 0, nil, ""},
		{"the state of Kafka Streams", "orders", []*story.Line{begin("app-sum-changelog")}, 0, nil, ""},
	} {
		traffic := newTraffic()
		traffic.lines = c.lines
		traffic.written = c.written
		run := &trial{settings: &config.Settings{Inputs: strings.Fields(c.inputs)}, cluster: &cluster{traffic: traffic, created: c.created}}
		if got := run.otherInput(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// readsOther ends a run early if the program has long been idle and reads a topic that gets no input, but not if it may
// still write or has written records itself.
func TestAForgottenInputEndsTheRunEarly(t *testing.T) {
	s := &config.Settings{Quiet: time.Second}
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
		traffic.lines = []*story.Line{{API: "ListOffsets", Parts: []story.Part{{Topic: "orders"}}}}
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
		_, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("--input %s: %v, want %s", inputs, err, want)
		}
	}
}
