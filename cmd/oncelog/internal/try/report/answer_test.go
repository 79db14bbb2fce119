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

func answer(r *verdict.Result) string {
	var text strings.Builder
	Write(r, &text)
	return strings.TrimSpace(text.String())
}

func TestACorrectConsumerGetsAShortAnswer(t *testing.T) {
	r, _ := qualified([]story.Line{{API: "Fetch", Parts: orderA}, {API: "Produce", Acks: -1}, {API: "EndTxn", TV1: true}})
	r.Transactions = &verdict.Transactions{Outcome: verdict.Kept}
	r.DuplicateEvent = &verdict.Run{N: 5}
	twice := []judge.Yield{{Effect: "receipts", Counts: map[string]int{"a": 2}}}
	r.DuplicateEvent.ApplyDuplicates(&judge.Observation{Usual: oneReceipt, Yields: twice})
	r.Apart, r.Effects[0].Uncommitted = "its port is in use", 3
	r.Notes = verdict.Notes(r)
	r.UncheckedHazards = slices.DeleteFunc(r.UncheckedHazards, func(h verdict.Caveat) bool { return h.ID != "slow-batch" })
	want := []string{"receipts  EFFECTIVELY ONCE", "Condition:", "Tried: rejected writes, input from transactions.",
		"With the same event twice in the input (run 5): a is in receipts twice."}
	lines := strings.Split(answer(r), "\n")
	if len(lines) != len(want) {
		t.Fatal(answer(r))
	}
	for i, line := range lines {
		if line = strings.TrimSpace(line); !strings.HasPrefix(line, want[i]) || len(line) > lineWidth {
			t.Errorf("got %q, want a short line that begins with %q", line, want[i])
		}
	}
}

func TestOnlyAGapOfThisProgramStandsBelowTheVerdict(t *testing.T) {
	for want, change := range map[string]func(*verdict.Result){
		"":                                  func(*verdict.Result) {},
		"2 of 5 failures (interrupted).":    func(r *verdict.Result) { r.Untried, r.CutShort = 2, true },
		"2 of 5 failures (raise --budget).": func(r *verdict.Result) { r.Untried, r.CutShort, r.OutOfTime = 2, true, true },
		"2 of 5 failures (raise --runs).":   func(r *verdict.Result) { r.Untried, r.Settings.Runs = 2, 3 },
		"database failures (--uses); a backlog (not with --effects).": func(r *verdict.Result) {
			r.Settings.Effects, r.Learned.Written = []string{"psql"}, 1
		},
		"topics (the program wrote to none); a backlog (not with --calls).": func(r *verdict.Result) { r.Settings.Calls = []string{"PAY"} },
		"a backlog (not with --uses); an error from DB (no write was recognized).": func(r *verdict.Result) {
			r.Settings.Uses, r.Learned.ServiceSteps = []string{"DB"}, []plan.ServiceStep{{Service: "DB"}}
			r.UncheckedHazards = append(r.UncheckedHazards, verdict.Caveat{ID: "database-error", Text: "an error"})
		},
		"a shutdown during the work (tried in part).": func(r *verdict.Result) {
			r.Tried[0].Situations = map[string]judge.Situations{"receipts": judge.Shutdown}
			r.UntriedKinds = []plan.Case{{Act: r.Tried[0].Failure.Act}}
			r.UncheckedHazards = append(r.UncheckedHazards, verdict.Caveat{ID: "shutdown"})
		},
		"a handler; 1 more (--html).": func(r *verdict.Result) {
			r.UncheckedHazards = append(r.UncheckedHazards, verdict.Caveat{ID: "dead-letter-failure", Text: "a handler"},
				verdict.Caveat{ID: "gives-up", Text: strings.Repeat("x", lineWidth)})
		},
	} {
		r := &verdict.Result{Planned: 5, Tried: []verdict.Run{judged(1, verdict.Broken, 0, 1)}}
		r.Effects, r.Runs = verdict.Tally(oneReceipt, r.Tried)
		for _, id := range []string{"unclean-election", "slow-batch", "poison-record", "state-not-restored", "stale-overwrite"} {
			r.UncheckedHazards = append(r.UncheckedHazards, verdict.Caveat{ID: id, Text: id})
		}
		r.Settings.Inputs, r.Settings.RecordsIsDefault = []string{"orders"}, true
		change(r)
		got, found := strings.CutPrefix(strings.Split(answer(r), "\n")[1], "  Not checked: ")
		if found && got != want || strings.Contains(answer(r), "Not checked") != found || found != (want != "") {
			t.Errorf("got %q, want %q in the second line", answer(r), want)
		}
	}
}

func TestNoGuaranteeListsNoFailures(t *testing.T) {
	for lost, want := range []bool{true, false} {
		r := &verdict.Result{Tried: []verdict.Run{judged(1, verdict.Broken, lost, 1)}}
		r.Tried[0].Changes = []story.Change{story.Killed}
		r.Effects, r.Runs = verdict.Tally(oneReceipt, r.Tried)
		if strings.Contains(answer(r), "\n  Tried: crashes.") != want {
			t.Error(answer(r))
		}
	}
}

func TestTheDurationCountsTheRunsThatTookPlace(t *testing.T) {
	runs := make([]verdict.Run, 27)
	runs[3], runs[4] = verdict.Run{Outcome: verdict.Untried}, verdict.Run{Outcome: verdict.Untried, Seconds: 2}
	var text strings.Builder
	WriteDuration(&verdict.Result{Seconds: 61.6, Runs: 24, Tried: runs, DuplicateEvent: &verdict.Run{N: 28}}, &text)
	if want := "27 runs took 1m2s. The verdict counts 24 of them.\n"; text.String() != want {
		t.Errorf("got %q, want %q", &text, want)
	}
}

func TestHarmBesideTheVerdictFailsNoExpectation(t *testing.T) {
	r, _ := qualified([]story.Line{{API: "Fetch", Parts: orderA}})
	r.Tombstone = &verdict.BadRecords{Run: 6, NullValue: true, Outcome: verdict.BadStops, Lost: []string{"b"}, What: "It stops at null."}
	r.DuplicateEvent = &verdict.Run{N: 7, Outcome: verdict.Broken, Effects: []judge.Wrong{{Effect: "receipts", Doubled: []string{"a"}}}}
	r.UpdateHazards()
	var cases, page strings.Builder
	if err := errors.Join(JUnit(r, &cases, verdict.EffectivelyOnce), HTML(r, &page, nil)); err != nil {
		t.Fatal(err)
	}
	if why := r.Fails(verdict.EffectivelyOnce); why != "" {
		t.Error(why)
	}
	for part, want := range map[string]bool{"<failure": false, "not checked: repeated-event": false, "not checked: poison-record": true} {
		if got := strings.Contains(cases.String(), part); got != want {
			t.Errorf("JUnit contains %q: %t", part, got)
		}
	}
	for _, written := range []string{answer(r), cases.String(), page.String()} {
		if !strings.Contains(written, "It stops at null.") || !strings.Contains(written, "a is in receipts twice") {
			t.Errorf("a result is missing from %s", written)
		}
	}
}

func TestAChangedStatusGetsStepsAndNoGuess(t *testing.T) {
	for got, isNumber := range map[string]bool{"a|FAILED|1": false, "a|FAILED|2": false, "a|PAID|2": true, "a|PAID|0": true} {
		value := judge.Value{Key: "a", Got: got, Usual: "a|PAID|1", Ignore: []string{"pattern"}, Overshoots: got == "a|PAID|2"}
		r := &verdict.Run{Effects: []judge.Wrong{{Effect: "rows", Differs: []string{"a"}, Repeated: true, Values: []judge.Value{value}}}}
		AddSteps(r, []story.Line{
			{Ms: 1, AnsweredMs: 2, API: "Fetch", Parts: orderA},
			{Ms: 3, AnsweredMs: 4, API: "Produce", Acks: -1, Parts: []story.Part{{Topic: "orders.DLT", Keys: []string{"a"}}}},
		})
		var text strings.Builder
		WriteRun(r, &text)
		for part, want := range map[string]bool{"Step 2: Writes a to orders.DLT": true, "A sum": value.Overshoots, "--ignore": isNumber} {
			if strings.Contains(text.String(), part) != want {
				t.Errorf("want %q: %t, in\n%s", part, want, &text)
			}
		}
	}
}

func TestAStopIsPrintedOnceForAllOutputs(t *testing.T) {
	for doubled := range 2 {
		run := judged(1, verdict.Broken, 0, doubled)
		run.Stops, run.Causes = &judge.Stop{Record: "a", Error: "boom"}, []judge.Cause{{What: "It is stuck."}}
		r := &verdict.Result{Tried: []verdict.Run{run}}
		r.Effects, r.Runs = verdict.Tally([]judge.Yield{{Effect: "rows", Counts: oneReceipt[0].Counts}, oneReceipt[0]}, r.Tried)
		for part, want := range map[string]int{"stops at a": 1, "boom": 1, "It is stuck.": 1, "in receipts twice": doubled} {
			if got := strings.Count(answer(r), part); got != want {
				t.Errorf("%q is there %d times, want %d:%s", part, got, want, answer(r))
			}
		}
	}
}

func TestAProofHasOnlyTheStepsOfItsOwnHarm(t *testing.T) {
	run := &verdict.Run{N: 2, Effects: []judge.Wrong{{Effect: "a", Steps: []string{"a duplicate without a cause"}}}}
	for doubledRun, want := range map[int]int{2: 1, 3: 0} {
		e := &verdict.Effect{Name: "a", LostRun: 2, DoubledRun: doubledRun, Causes: []judge.Cause{{Run: 2, Harm: judge.Lost}}}
		if got := proofIn(run, e).Steps; len(got) != want {
			t.Errorf("if the duplicate is that of run %d, the steps are %q", doubledRun, got)
		}
	}
}

func TestTheStepsShowACommitThatGoesBack(t *testing.T) {
	fetch := story.Line{Program: 1, API: "Fetch", Parts: []story.Part{{Topic: "orders", Offset: 1, Keys: []string{"a"}, Records: 1}}}
	commit := func(group string, offset int64) story.Line {
		return story.Line{Program: 1, API: "OffsetCommit", Group: group, AnsweredMs: 1, Parts: []story.Part{{Topic: "orders", Offset: offset}}}
	}
	for group, want := range map[string]bool{"same": true, "other": false} {
		run := &verdict.Run{Effects: []judge.Wrong{{Effect: "receipts", Doubled: []string{"a"}}}}
		AddSteps(run, []story.Line{fetch, commit("same", 2), commit(group, 1), fetch})
		if steps := strings.Join(run.Effects[0].Steps, " "); strings.Contains(steps, "takes back the commit of a") != want {
			t.Errorf("with a commit of the %s group: %s", group, steps)
		}
	}
}
