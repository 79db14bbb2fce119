package verdict

import (
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// callGaps returns the calls that did not fail, or were not counted.
func (r *Result) callGaps() (all []gap) {
	for _, service := range r.Settings.Calls {
		targets := r.Learned.Targets(service)
		if len(targets) > plan.MaxTargets {
			all = append(all, gap{"some endpoints of " + service,
				fmt.Sprintf("Only %d of the %d endpoints of %s failed.", plan.MaxTargets, len(targets), service)})
		}
		if r.Learned.IgnoresReads && slices.ContainsFunc(targets, story.Step.OnlyReads) {
			all = append(all, gap{"reads from " + service, fmt.Sprintf("Reads from %s, such as GET, were not counted as results.", service)})
		}
	}
	return all
}

// NoteCalls adds to r.Notes the repeated calls that may be harmless.
func (r *Result) NoteCalls() {
	for _, service := range r.Settings.Calls {
		targets := r.Learned.Targets(service)
		doubled := slices.ContainsFunc(r.Effects, func(e Effect) bool { return e.Name == service && e.Doubled > 0 })
		if doubled && slices.ContainsFunc(targets, func(s story.Step) bool { return s.Word == "PUT" || s.Word == "DELETE" }) {
			r.Notes = append(r.Notes, fmt.Sprintf("A repeated PUT or DELETE to %s counts as a duplicate. "+
				"It is normally harmless, unless it overwrites a newer state.", service))
		}
	}
}
