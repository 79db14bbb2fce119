package check

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance/verify"
)

// If verify run cannot read the final logs, as when its broker is gone, it saves the history and exits as incomplete
// instead of giving a verdict.
func TestRunWithoutLogsIsNotJudged(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	var f runFlags
	err := f.notJudged(verify.History{{Kind: verify.Round}})
	if kept, readErr := os.ReadFile(f.history); cli.ExitCode(t.Context(), err) != cli.ExitIncomplete || readErr != nil ||
		!strings.Contains(string(kept), "round") {
		t.Errorf("%v, %q, %v", err, kept, readErr)
	}
}

func TestARunEndsEarlyWhenItsHistoryIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, recorder := runFlags{time: time.Hour, maxEvents: 3}, verify.NewRecorder()
		recorder.Add(verify.Event{Kind: verify.Round})
		began := time.Now()
		f.runRounds(t.Context(), recorder, t.Logf) // each round adds an event
		verdict := verify.Judge(recorder.History(), verify.Floors{})
		if time.Since(began) > time.Minute || verdict.Outcome() != verify.Inconclusive || !strings.Contains(verdict.Missed[0], "ended early") {
			t.Errorf("after %v: %+v", time.Since(began), verdict)
		}
	})
}

// The history of a run that is killed is in its file, and shows no loss, although it lacks the final logs.
func TestTheHistoryIsWrittenWhileTheRunLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		name, recorder := filepath.Join(t.TempDir(), "h.jsonl"), verify.NewRecorder()
		finish, err := streamHistory(name, recorder)
		if err != nil {
			t.Fatal(err)
		}
		want := func(outcome verify.Outcome, cutOff string) {
			t.Helper()
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			h, err := verify.ReadHistory(bytes.NewReader(append(text, cutOff...)))
			if v := verify.Judge(h, h.Floors()); err != nil || v.Outcome() != outcome || v.Figures.Acked != 1 {
				t.Errorf("%v, %+v; want %s for\n%s", err, v, outcome, text)
			}
		}
		for _, kind := range []verify.Kind{verify.Round, verify.Send, verify.Ack} {
			recorder.Add(verify.Event{Kind: kind, Process: "p/0", Topic: "orders", Value: "a"})
		}
		time.Sleep(historyInterval + time.Millisecond)
		want(verify.Inconclusive, `{"kind":"se`)
		finishHistory(recorder, verify.Floors{}, nil)
		if err := finish(); err != nil {
			t.Fatal(err)
		}
		want(verify.Failed, "") // the run has read the logs, and the record is not in them
	})
}
