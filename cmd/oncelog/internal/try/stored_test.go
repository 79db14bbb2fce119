package try

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/protocol/event"
)

// The runs whose files are in testdata.
const (
	storedKill     = 4
	storedLost     = 6
	storedMove     = 13
	storedTimedOut = 30
)

// openStored returns a copy of the stored try of the program "after" in testdata.
func openStored(t *testing.T) (verdict.Store, *verdict.Result) {
	t.Helper()
	store := verdict.Store{Dir: t.TempDir()}
	if err := os.CopyFS(store.Dir, os.DirFS("testdata/27454560")); err != nil {
		t.Fatal(err)
	}
	r, err := store.Load("")
	if err == nil {
		err = r.CheckFormat()
	}
	if err != nil {
		t.Fatal(err)
	}
	return store, r
}

func TestAStoredTryIsShown(t *testing.T) {
	store, r := openStored(t)
	says(t, r, "receipts  AT LEAST ONCE", "order-1 is in receipts twice")
	shows(t, r, storedKill, store)
	page := readPage(t, filepath.Join(store.RunFolder(r.Try, storedKill), report.PageFile))
	at := slices.IndexFunc(page.Events, func(e event.Event) bool { return e.Kind == event.Fault })
	if at < 0 || page.Events[at].State != string(fault.LoseAnswer) || page.Finding.Starts != 2 {
		t.Errorf("the page must have a lost response and 2 starts, but has %d starts and the fault at %d", page.Finding.Starts, at)
	}
	for n, want := range map[int]func(story.Line) bool{
		storedKill:     func(l story.Line) bool { return l.Act == fault.LoseAnswer && l.Hangs },
		storedLost:     func(l story.Line) bool { return l.Act == fault.LoseAnswer && !l.Hangs },
		storedMove:     func(l story.Line) bool { return strings.Contains(l.String(), "→ NOT_LEADER_OR_FOLLOWER") },
		storedTimedOut: func(l story.Line) bool { return l.StoredDespiteError() },
	} {
		if lines, err := store.Story(r.Try, n); err != nil || !slices.ContainsFunc(lines, want) {
			t.Errorf("run %d does not show its failure: %v, %v", n, lines, err)
		}
	}
}

func TestAStoredTryIsRepeated(t *testing.T) {
	t.Parallel()
	for _, n := range []int{storedKill, storedLost, storedMove, storedTimedOut} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			t.Parallel()
			store, r := openStored(t)
			r.Settings.Program, r.Settings.Timeout = settingsOf(t, "after").Program, hangs/2
			run, err := Again(t.Context(), Options{Store: store}, r, n)
			if was := r.Tried[n-1]; err != nil || run.Outcome != was.Outcome || run.Failure.Act != was.Failure.Act {
				t.Errorf("%s: %s, %v; it was %s: %s", run.What, run.Result(), err, was.What, was.Result())
			}
		})
	}
}

func TestATryInAnotherFormatMustBeRunAgain(t *testing.T) {
	for name, change := range map[string]func(*verdict.Result){
		"a verdict without hazards": func(r *verdict.Result) { r.UncheckedHazards = nil },
		"an unknown failure":        func(r *verdict.Result) { r.Tried[2].Failure.Act = "repeat" },
		"a write without its command": func(r *verdict.Result) {
			r.Tried[2].Failure = plan.Failure{Act: plan.ServiceError, Step: story.WriteStep("DB", true)}
		},
	} {
		_, r := openStored(t)
		change(r)
		if err := r.CheckFormat(); err == nil || !strings.Contains(err.Error(), "run the try again") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestFaultsWithoutTheirEffectGetNoPage(t *testing.T) {
	store, r := openStored(t)
	file := filepath.Join(store.RunFolder(r.Try, storedKill), verdict.EventsFile)
	events, err := verdict.ReadLines[event.Event](file)
	for i := range events {
		events[i].Forwarded = ""
	}
	if err := errors.Join(err, verdict.WriteLines(file, events)); err != nil {
		t.Fatal(err)
	}
	if _, err := report.WritePage(store, r, storedKill, nil); !errors.As(err, new(*report.NoPageError)) {
		t.Errorf("got %v, want no page", err)
	}
}
