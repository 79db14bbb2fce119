package verdict

import (
	"slices"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
)

// With any seed, the default plan has a failure that showed the harm of each recorded faulty program.
func TestTheDefaultPlanFindsEachHazard(t *testing.T) {
	for _, f := range faultyPrograms {
		if f.report == asCondition || f.report == asNotChecked {
			continue
		}
		r := rejudge(t, f.name)
		var deciding []plan.Failure
		for _, run := range r.Tried {
			if slices.ContainsFunc(run.Causes, func(c judge.Cause) bool { return c.Name == f.id }) {
				deciding = append(deciding, plan.Failure{Act: run.Failure.Act, Step: run.Failure.Step}) // a handler's failure follows from it
			}
		}
		for r.Settings.Seed = range 20 {
			if !slices.ContainsFunc(plan.Planned(&r.Learned, &r.Settings), func(p plan.Failure) bool { return slices.Contains(deciding, p) }) {
				t.Errorf("%s, seed %d: the plan has none of %v", f.name, r.Settings.Seed, deciding)
			}
		}
	}
}
