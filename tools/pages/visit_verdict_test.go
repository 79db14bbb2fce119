package pages

import (
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"testing"
)

// The comparisons of a visit accept a correct page, and reject each wrong or missing observation.
func TestAVisitNoticesEachDifference(t *testing.T) {
	t.Parallel()
	r := &commandReport{records: []reportedRecord{{Offset: 0, Value: "plain1x"}, {Offset: 1, Value: "plain1x"}, {Offset: 2, Value: "txn2x"}}}
	r.readable = r.records[:2]
	err := errors.Join(
		json.Unmarshal([]byte(`{"nodes": [{"state": "running"}, {"state": "ended"}, {"state": "running"}],
			"rules": [{"rule": "drop api=Produce times=2", "hits": 1}, {"rule": "drop api=Produce times=1", "hits": 1}]}`), r),
		json.Unmarshal([]byte(`[{"last_stable_offset": 2, "high_watermark": 3}]`), &r.partitions),
		json.Unmarshal([]byte(`[{"committed_offset": 1}]`), &r.commits),
		json.Unmarshal([]byte(`[{"transactional_id": "page", "state": "Ongoing"}]`), &r.transactions))
	if err != nil {
		t.Fatal(err)
	}
	r.topics = []reportedTopic{{topic}}
	v := &visit{T: t, report: r, sentOnce: []string{"txn2x"}, created: map[string]bool{topic: true}, answer: "an earlier error"}
	correct := visitScreen{View: "logs", Shown: map[string]string{
		"brokers": "1 up; 2 down Start again; 3 up", "rules": "drop api=Produce times=2 hits=1",
		"records": "orders-0@0 plain1x plain; orders-0@1 plain1x plain; orders-0@2 txn2x open", "counts": "3 stored, 2 readable",
		"offsets": "orders-0 2 3 3", "commits": "orders-0 1", "transactions": "Commit; page Ongoing",
		"readers": "read_uncommitted gets 3, read_committed 2",
	}}
	check := func(want string, change func(s *visitScreen)) {
		t.Helper()
		s := correct
		s.Shown = maps.Clone(s.Shown)
		change(&s)
		if d := v.againstCommands(s); (d == nil) != (want == "") || d != nil && !strings.HasPrefix(d.kind, want) {
			t.Errorf("%+v gives %v, want the kind %q", s, d, want)
		}
		if differs := !maps.Equal(s.Shown, correct.Shown); differs && v.againstNewTab(s, correct) == nil && v.againstNewTab(correct, s) == nil {
			t.Errorf("%+v agrees with a new tab", s)
		}
	}
	check("", func(*visitScreen) {})
	for kind := range correct.Shown {
		check(kind, func(s *visitScreen) { s.Shown[kind] += "0" })
		check(kind, func(s *visitScreen) { delete(s.Shown, kind) })
	}
	check("dead end", func(s *visitScreen) { s.Loading = true })
	check("action", func(s *visitScreen) { s.Trouble = "no open transaction" })
	check("sight", func(s *visitScreen) { s.Unseen = []string{"the value: invalid"} })
	check("", func(s *visitScreen) { s.Unseen = []string{v.answer} })
	v.created[topic] = false
	check("topics", func(*visitScreen) {})
	v.created[topic] = true
	check("statement", func(s *visitScreen) { s.Retried = []string{"txn2x1"} })
	check("statement", func(s *visitScreen) { s.Shown["headline"] = "No records yet" })
	check("statement", func(s *visitScreen) { s.Shown["headline"] = "Each acknowledged record is stored once" })
	check("statement", func(s *visitScreen) { s.Doubled = 2 })
	r.records[0].Value, r.records[1].Value = "burst1x1", "burst1x1"
	if v.falseStatement(correct) == nil {
		t.Error("a headline without the duplicate of a burst is accepted")
	}
	if v.falseStatement(visitScreen{View: "records", Rows: append(r.rows()[1:], "orders:0@0 other")}) == nil {
		t.Error("a table with a wrong row is accepted")
	}
}

func TestANewTabMayLackOnlyWhatOlderEventsTell(t *testing.T) {
	older := map[string]string{"events": "c; b; a", "headline": "1 twice | Killed. Moved.", "marks": "v, from shop (id 1): stored"}
	for _, tt := range []struct {
		kind, text string
		agrees     bool
	}{
		{"events", "c; b", true}, {"events", "x; b", false}, {"events", "", false},
		{"headline", "1 twice | Killed.", true}, {"headline", "0 twice | Killed.", false}, {"headline", "", false},
		{"marks", "v, from an unknown client (id 1): stored", true}, {"marks", "v, from shop (id 1): aborted", false},
	} {
		newer := map[string]string{"events": older["events"], "headline": older["headline"], "marks": older["marks"]}
		newer[tt.kind] = tt.text
		allowFewerEvents(older, newer)
		if agrees := firstDifference(older, newer, "a new tab") == nil; agrees != tt.agrees {
			t.Errorf("%s %q agrees: %t", tt.kind, tt.text, agrees)
		}
	}
}
