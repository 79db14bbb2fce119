package report

import (
	"errors"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/try/verdict"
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
	want := []string{"receipts  EFFECTIVELY ONCE", "Condition:", "With a duplicate event (run 5): a is in receipts twice.",
		"No harm came from input", "Not checked:", "Note: 3 runs left"}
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

func TestTheLineOnWhatWasNotChecked(t *testing.T) {
	for want, change := range map[string]func(*verdict.Result){
		"slow batches.": func(*verdict.Result) {},
		"2 of 5 failures (interrupted); slow batches.":    func(r *verdict.Result) { r.Untried, r.CutShort = 2, true },
		"2 of 5 failures (raise --budget); slow batches.": func(r *verdict.Result) { r.Untried, r.CutShort, r.OutOfTime = 2, true, true },
		"2 of 5 failures (raise --runs); slow batches.":   func(r *verdict.Result) { r.Untried, r.Settings.Runs = 2, 3 },
		"a handler; slow batches; 1 more (--html).": func(r *verdict.Result) {
			r.UncheckedHazards = append(r.UncheckedHazards, verdict.Caveat{ID: "epoch-bump", Text: strings.Repeat("x", lineWidth)},
				verdict.Caveat{ID: "dead-letter-failure", Text: "a handler"})
		},
	} {
		r := &verdict.Result{Planned: 5, Effects: []verdict.Effect{{Guarantee: verdict.AtLeastOnce}}}
		r.UncheckedHazards = []verdict.Caveat{{ID: "unclean-election", Text: "an election"}, {ID: "slow-batch"}}
		r.Settings.Inputs = []string{"orders"}
		change(r)
		if got := answer(r); !strings.HasSuffix(got, "\n  Not checked: "+want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestHarmBesideTheVerdictFailsNoExpectation(t *testing.T) {
	r, _ := qualified([]story.Line{{API: "Fetch", Parts: orderA}})
	r.BadRecords = &verdict.BadRecords{Run: 5, Outcome: verdict.BadUnknown}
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
	for got, isNumber := range map[string]bool{"a|FAILED|1": false, "a|FAILED|2": false, "a|PAID|2": true} {
		value := judge.Value{Key: "a", Got: got, Usual: "a|PAID|1", Ignore: []string{"pattern"}}
		r := &verdict.Run{Effects: []judge.Wrong{{Effect: "rows", Differs: []string{"a"}, Repeated: true, Values: []judge.Value{value}}}}
		AddSteps(r, []story.Line{
			{Ms: 1, AnsweredMs: 2, API: "Fetch", Parts: orderA},
			{Ms: 3, AnsweredMs: 4, API: "Produce", Acks: -1, Parts: []story.Part{{Topic: "orders.DLT", Keys: []string{"a"}}}},
		})
		var text strings.Builder
		WriteRun(r, &text)
		for part, want := range map[string]bool{"Step 2: Writes a to orders.DLT": true, "A sum": isNumber, "--ignore": isNumber} {
			if strings.Contains(text.String(), part) != want {
				t.Errorf("want %q: %t, in\n%s", part, want, &text)
			}
		}
	}
}
