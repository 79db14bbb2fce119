package report

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// qualified returns the result of a program that sends lines in each run, and loses its record in the given failures.
func qualified(lines []story.Line, loses ...plan.Act) (r *verdict.Result, text string) {
	r = new(verdict.Result)
	r.Settings.Inputs, r.Settings.RecordsIsDefault = []string{"orders"}, true
	usual := []judge.Yield{{Effect: "receipts", Counts: map[string]int{"a": 1}}}
	for i, act := range []plan.Act{plan.Nothing, plan.KillApplied, "reject", "reject-long"} {
		e := &judge.Observation{Story: lines, Outputs: []string{"receipts"}, Usual: usual, Yields: usual}
		if slices.Contains(loses, act) {
			e.Yields = []judge.Yield{{Effect: "receipts"}}
		}
		run := verdict.Run{N: i + 1, Failure: plan.Failure{Act: act}, Outcome: verdict.Kept}
		run.Apply(e)
		run.Situations["receipts"] = judge.CrashBeforeWrite | judge.FailedWrite
		AddSteps(&run, lines)
		r.Tried = append(r.Tried, run)
	}
	r.Effects, r.Runs = verdict.Tally(usual, r.Tried)
	r.Qualify()
	var out strings.Builder
	Write(r, &out)
	return r, strings.TrimSpace(out.String())
}

var orderA = []story.Part{{Topic: "orders", Keys: []string{"a"}, Records: 1}}

func TestAConditionStandsBelowTheVerdict(t *testing.T) {
	for _, c := range []struct {
		id, word   string
		weak, twin story.Line
	}{
		{"acks-0", "acks=0", story.Line{API: "Produce"}, story.Line{API: "Produce", Acks: -1}},
		{"acks-1", "acks=1", story.Line{API: "Produce", Acks: 1}, story.Line{API: "Produce", Acks: -1}},
		{"read-uncommitted", "read_uncommitted",
			story.Line{API: "Fetch", Parts: orderA, Uncommitted: true}, story.Line{API: "Fetch", Parts: orderA}},
		{"tv1", "TV1", story.Line{API: "EndTxn", TV1: true}, story.Line{API: "EndTxn"}},
	} {
		r, text := qualified([]story.Line{c.weak})
		if lines := strings.Split(text, "\n"); !strings.Contains(lines[0], "EFFECTIVELY ONCE") || !strings.Contains(lines[1], c.word) {
			t.Errorf("%s:\n%s", c.id, text)
		}
		var reports strings.Builder
		if err := errors.Join(JUnit(r, &reports, verdict.EffectivelyOnce), HTML(r, &reports, nil)); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{`"condition: ` + c.id, `"not checked: unclean-election"`, "<b>Condition:", "</b> The effects of"} {
			if !strings.Contains(reports.String(), want) {
				t.Errorf("%s: the reports lack %s", c.id, want)
			}
		}
		if _, text := qualified([]story.Line{c.twin}); strings.Contains(text, "Condition") {
			t.Errorf("without %s:\n%s", c.id, text)
		}
	}
}

func TestAConditionOnAcksNamesItsTopics(t *testing.T) {
	write := func(topic string, acks int16) story.Line {
		return story.Line{API: "Produce", Acks: acks, Parts: []story.Part{{Topic: topic}}}
	}
	_, text := qualified([]story.Line{write("metrics", 0), write("audit", 1), write("receipts", -1)})
	if !strings.Contains(text, "writes to metrics with acks=0") || !strings.Contains(text, "writes to audit with acks=1") {
		t.Error(text)
	}
}

func TestLongOutagesAreInTheFirstLine(t *testing.T) {
	for i, loses := range [][]plan.Act{{"reject-long"}, {"reject-long", "reject"}, {"reject-long", plan.KillApplied}, nil} {
		_, text := qualified([]story.Line{{API: "Produce", Acks: -1, Parts: []story.Part{{Topic: "receipts", Keys: []string{"a"}}}}}, loses...)
		if first, _, _ := strings.Cut(text, "\n"); strings.Contains(first, "only in long outages") != (i == 0) {
			t.Errorf("losses in %v: %s", loses, first)
		}
	}
}

func TestALossWithoutACauseHasSteps(t *testing.T) {
	_, text := qualified([]story.Line{
		{Ms: 1, AnsweredMs: 2, API: "Fetch", Parts: orderA},
		{Ms: 3, AnsweredMs: 4, API: "OffsetCommit", Parts: []story.Part{{Topic: "orders", Offset: 1}}},
	}, "reject")
	if strings.Contains(text, "Why:") || !strings.Contains(text, "Step 1: Reads a from orders.\n  Step 2: Commits the offset of a") {
		t.Error(text)
	}
}
