package verdict

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
)

func TestAGuaranteeNeedsEvidence(t *testing.T) {
	const before, after, failed = judge.CrashBeforeWrite, judge.CrashAfterWrite, judge.FailedWrite
	lost, doubled := []judge.Wrong{{Effect: "out", Lost: []string{"a"}}}, []judge.Wrong{{Effect: "out", Doubled: []string{"a"}}}
	asIs := func(*Result) {}
	producer := func(r *Result) { r.Settings.Inputs = nil }
	relay := func(r *Result) { r.Settings.Inputs, r.Learned.Remembers, r.Tried[0].Effects = nil, true, lost }
	file := func(r *Result) { r.Settings.Effects, r.Settings.EffectsNames = []string{"file:x"}, []string{"out"} }
	const all = "at-most-once at-least-once effectively-once"
	for name, c := range map[string]struct {
		seen                     judge.Situations
		change                   func(*Result)
		verdict, missing, passes string
	}{
		"both crashes":        {before | after, asIs, "effectively-once", "", all},
		"nothing at stake":    {0, asIs, "cannot tell", workNotHit, ""},
		"only before a write": {before, asIs, "cannot tell", workNotHit, "at-least-once"},
		"only after a write":  {after, asIs, "cannot tell", workNotHit, "at-most-once"},
		"a duplicate":         {before, func(r *Result) { r.Tried[0].Effects = doubled }, "at-least-once", "", "at-least-once"},
		"only a duplicate":    {after, func(r *Result) { r.Tried[0].Effects = doubled }, "cannot tell", workNotHit, ""},
		"only a loss":         {before, func(r *Result) { r.Tried[0].Effects = lost }, "cannot tell", workNotHit, ""},
		"shortened":           {before, func(r *Result) { r.Planned = 9 }, "effectively-once so far", shortened, "at-least-once"},
		"short, but enough":   {before | after, func(r *Result) { r.Planned = 9 }, "effectively-once so far", "", all},
		"a wait cut short":    {before | after, func(r *Result) { r.Tried[0].WaitCutShort = true }, "effectively-once so far", "", all},
		"a missed failure":    {before | after, func(r *Result) { r.Tried[0].Outcome = Missed }, "cannot tell", workNotHit, ""},
		"a cache":             {before | after, func(r *Result) { r.Learned.AtShutdown = []string{"out"} }, "cannot tell", writesAtShutdown, ""},
		"an old file":         {before | after, file, "cannot tell", oldResults, "at-most-once"},
		"a new file":          {before | after, func(r *Result) { file(r); r.Settings.OwnFolder = true }, "effectively-once", "", all},
		"a producer":          {failed | judge.UncertainWrite, producer, "effectively-once", "", all},
		"it never retried":    {failed, producer, "cannot tell", workNotHit, "at-least-once"},
		"a lease":             {before | after, func(r *Result) { relay(r); r.Tried[0].UnsentBatch = true }, "cannot tell", stillClaimed, ""},
		"an early mark":       {before | after, relay, "at-most-once", "", "at-most-once"},
	} {
		seen := map[string]judge.Situations{"out": c.seen, "another output": ^judge.Situations(0)}
		r := &Result{Planned: 1, Tried: []Run{{N: 1, Failure: plan.Failure{Act: plan.KillBefore}, Outcome: Kept, Situations: seen}}}
		r.Settings.Inputs, r.Settings.Outputs = []string{"orders"}, []string{"out"}
		c.change(r)
		r.Effects, r.Runs = Tally([]judge.Yield{{Effect: "out", Counts: map[string]int{"a": 1}}}, r.Tried)
		r.LeaveOpen()
		r.RequireEvidence()
		missing := ""
		for _, m := range r.Effects[0].MissingEvidence {
			missing += m.ID
		}
		if got := r.Effects[0].Verdict(); got != c.verdict || missing != c.missing {
			t.Errorf("%s: got %s (%s), want %s (%s)", name, got, missing, c.verdict, c.missing)
		}
		for expected := range strings.FieldsSeq(all) {
			if why := r.Fails(Guarantee(expected)); (why == "") != strings.Contains(c.passes, expected) {
				t.Errorf("%s: --expect %s fails because %q", name, expected, why)
			}
		}
	}
}
