package try

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func init() { programs["edits"] = edits }

// edits is a test program that replaces "KEY|open" in the file os.Args[3] by os.Args[4], in which KEY stands for the order's key.
// It commits first if os.Args[5] is "true".
func edits(ctx context.Context) error {
	file, row, commitsFirst := os.Args[3], os.Args[4], os.Args[5] == "true"
	return eachOrder(ctx, func(c *kgo.Client, order *kgo.Record) error {
		if commitsFirst {
			if err := c.CommitRecords(ctx, order); err != nil {
				return err
			}
		}
		old, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		key := string(order.Key)
		text := strings.Replace(string(old), key+"|open", strings.ReplaceAll(row, "KEY", key), 1)
		if err := os.WriteFile(file+".new", []byte(text), 0o600); err != nil {
			return err
		}
		return os.Rename(file+".new", file)
	}, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
}

// editOptions returns the options for the program edits, with a file for each slot. The file has more orders than the input, and
// a column that differs from run to run.
func editOptions(t *testing.T, row string, commitsFirst bool) Options {
	s, file := settingsOf(t, "edits"), filepath.Join(t.TempDir(), "orders{slot}")
	s.Program = append(s.Program, file, row, fmt.Sprint(commitsFirst))
	s.Before = fmt.Sprintf(`for n in $(seq 12); do echo "$$|order-$n|open"; done > '%s'`, file)
	s.Effects, s.Records = []string{"file:" + file}, 6
	return Options{Settings: s, Store: verdict.Store{Dir: t.TempDir()}}
}

func TestALostUpdateOrDeletionIsFound(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]string{"update": "KEY|paid", "deletion": ""} {
		for commitsFirst, want := range map[bool]verdict.Guarantee{true: verdict.AtMostOnce, false: verdict.EffectivelyOnce} {
			t.Run(name+"/"+string(want), func(t *testing.T) {
				t.Parallel()
				commit := story.Step{API: "OffsetCommit", Topic: "orders", Nth: 1}
				r, store := tryThese(t, editOptions(t, row, commitsFirst), plan.Failure{Act: plan.KillApplied, Step: commit},
					plan.Failure{Act: plan.TxnInput, Step: story.Step{API: "Fetch", Topic: "orders", Nth: 1}})
				e := r.Effects[0]
				if e.Guarantee != want || (e.Cause == "commit-before-work") != commitsFirst || r.Tried[2].Outcome != verdict.Kept {
					t.Errorf("got %s because of %q, want %s and no harm by aborted input", e.Guarantee, e.Cause, want)
					tell(t, r)
				}
				checkObservation(t, store.RunFolder(r.Try, 2), &r.Tried[1])
			})
		}
	}
}

func TestOldRowsDoNotCompleteTheFirstRun(t *testing.T) {
	t.Parallel()
	for row, want := range map[string]bool{"KEY|open": false, "KEY|paid": true, "": true} {
		s := open(editOptions(t, row, true), "try")
		defer s.guard.Close()
		if err := s.findInitialRows(t.Context()); err != nil {
			t.Fatal(err)
		}
		baseline := s.trial(0, working)
		learned, err := s.observe(t.Context(), baseline)
		if err != nil {
			t.Fatal(err)
		}
		if got := baseline.isComplete(learned.Yields); got != want {
			t.Errorf("with the rows %q, the run is complete: %t", row, got)
		}
	}
}

func TestChangesThatCannotShowGetNoVerdict(t *testing.T) {
	t.Parallel()
	for want, before := range map[string]string{
		"changed nothing":          `test -f FILE || seq -f 'order-%g|open' 6 > FILE`,
		"one line for each record": `seq -f 'order-%g|open' 6 | xargs > FILE`,
	} {
		o := editOptions(t, "KEY|paid", true)
		o.Settings.Before = strings.ReplaceAll(before, "FILE", "'"+o.Settings.Program[3]+"'")
		if _, err := Do(t.Context(), o); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("--before %s: got %v, want %q", before, err, want)
		}
	}
}
