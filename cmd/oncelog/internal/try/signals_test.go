package try

import (
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// harmlessTry returns the verdict on a program that survives each failure that the system can cause.
func harmlessTry(t *testing.T, settings config.Settings, l plan.Learned) *verdict.Result {
	r := &verdict.Result{Settings: settings, Learned: l}
	s := &session{Options: Options{Settings: settings}, result: r}
	for i, f := range plan.Choose(&l, &settings) {
		run := verdict.Run{N: i + 1, Failure: f, Outcome: verdict.Kept, Beside: f.IsBeside(&settings)}
		if l.NoSignals && f.Kind().Signals {
			run = s.runIfPossible(t.Context(), i+1, f)
		}
		if run.Beside != f.IsBeside(&settings) {
			t.Errorf("%s is beside the verdict: %v", f.Act, run.Beside)
		}
		r.Tried = append(r.Tried, run)
	}
	planned := plan.Planned(&l, &settings)
	r.SetPlan(s.counted(planned))
	r.SetTransactions(planned)
	r.Effects, r.Runs = verdict.Tally([]judge.Yield{{Effect: "receipts", Counts: map[string]int{"order-1": 1}}}, r.Tried)
	r.LeaveOpen()
	return r
}

func TestFailuresThatNeedSignalsCountAsUntried(t *testing.T) {
	steps := []story.Step{{API: "Produce", Topic: "receipts", Nth: 1}, {API: "OffsetCommit", Nth: 1}}
	for _, c := range []struct{ noSignals, stays, transactional bool }{
		{true, true, false}, {true, true, true}, {true, false, false}, {false, true, false}, {false, true, true},
	} {
		settings := config.Settings{Inputs: []string{"orders"}, Outputs: []string{"receipts"}, TransactionalInput: c.transactional}
		l := plan.Learned{Stays: c.stays, NoSignals: c.noSignals, Steps: append(steps, story.Step{API: "Fetch", Topic: "orders", Nth: 1})}
		r, isOpen := harmlessTry(t, settings, l), c.noSignals && c.stays
		if got := r.Effects[0].Verdict(); strings.HasSuffix(got, "so far") != isOpen {
			t.Errorf("%+v: the verdict is %s", c, got)
		}
		for _, expected := range []verdict.Guarantee{"", verdict.AtMostOnce, verdict.AtLeastOnce, verdict.EffectivelyOnce} {
			fails, unproven := r.Fails(expected), r.Unproven(expected)
			if fails != "" || (unproven != "") != isOpen || strings.Contains(unproven, "Linux or macOS") != isOpen {
				t.Errorf("%+v: --expect %q fails because %q, and is unproven because %q", c, expected, fails, unproven)
			}
		}
		unchecked := strings.Join(verdict.Unchecked(r), "\n")
		for act, sentence := range map[plan.Act]string{"stop": "Windows has no SIGTERM", plan.Pause: "cannot pause a process on Windows"} {
			if slices.Contains(r.UntriedKinds, plan.Case{Act: act}) != isOpen || strings.Contains(unchecked, sentence) != isOpen {
				t.Errorf("%+v: never tried: %v; not checked: %s", c, r.UntriedKinds, unchecked)
			}
		}
	}
}
