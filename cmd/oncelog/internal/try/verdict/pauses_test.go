package verdict

import (
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

func TestLongPausesThatWereLeftOutAreNamed(t *testing.T) {
	pause := plan.Failure{Act: plan.LongPause}
	for _, c := range []struct {
		session     int
		outcomes    []Outcome
		tried, want string
	}{
		{45_000, []Outcome{Kept, Kept}, "pauses of up to 45s", ""},
		{45_000, nil, "", "pauses of 45s, in which locks and marks expire"},
		{45_000, []Outcome{Untried, Late}, "", "pauses of 45s, in which locks and marks expire"},
		{45_000, []Outcome{Kept}, "pauses of up to 45s", "pauses of 45s, in which locks and marks expire (tried in part)"},
		{300_000, []Outcome{Kept, Kept}, "pauses of up to 60s", "a pause for the whole session timeout of 300s"},
	} {
		r := &Result{Effects: []Effect{{Guarantee: EffectivelyOnce}}}
		r.Settings.Inputs, r.Settings.RecordsIsDefault, r.Learned.Session = []string{"orders"}, true, c.session
		for _, outcome := range c.outcomes {
			r.Tried = append(r.Tried, Run{Failure: pause, Outcome: outcome, Changes: []story.Change{story.Paused}})
		}
		r.SetPlan(slices.Repeat([]plan.Failure{pause}, 2))
		own, _ := r.UncheckedInBrief()
		if tried := strings.Join(r.TriedInBrief(), "; "); tried != c.tried || strings.Join(own, "; ") != c.want {
			t.Errorf("%+v: tried %q, but not %q", c, tried, own)
		}
	}
}
