package verdict

import (
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

func TestADatabaseThatReturnedNoErrorIsAGap(t *testing.T) {
	step := story.WriteStep("DB", true)
	for _, c := range []struct {
		outcome Outcome // of the run; "" if none was planned
		seen    judge.Situations
		tls     []string
		want    string
	}{
		{Kept, judge.ServiceError, nil, ""},
		{Kept, judge.FailedWrite, nil, "could not be judged"},
		{Missed, 0, nil, "could not be judged"},
		{Late, judge.ServiceError, nil, "could not be judged"},
		{"", 0, nil, "recognized no write"},
		{"", 0, []string{"DB"}, "No write could be made to fail"},
	} {
		r := new(Result)
		r.Settings.Inputs, r.Settings.Uses, r.Learned.Encrypted = []string{"orders"}, []string{"DB"}, c.tls
		r.Learned.ServiceSteps = []plan.ServiceStep{{Step: story.Step{Service: "DB"}}}
		if c.outcome != "" {
			r.Learned.FirstWrites = []story.Step{step}
			r.Tried = []Run{{Failure: plan.Failure{Act: plan.ServiceError, Step: step}, Outcome: c.outcome}}
			r.Tried[0].Situations = map[string]judge.Situations{"rows": c.seen}
		}
		r.Qualify()
		named := slices.ContainsFunc(r.UncheckedHazards, func(h Caveat) bool { return h.ID == "database-error" })
		if gaps := r.setupGaps(); named != (c.want != "") || named != (len(gaps) == 1) || named && !strings.Contains(gaps[0].text, c.want) {
			t.Errorf("%+v: the hazard is named: %t, with the gaps %q", c, named, gaps)
		}
	}
}

func TestAnErrorThatProvesNothingIsAGap(t *testing.T) {
	for want, run := range map[string]Run{
		"no write names a record": {Failure: plan.Failure{Act: plan.ServiceError, Step: story.WriteStep("DB", false)}, Outcome: Kept},
		"add the table failed": {
			Failure: plan.Failure{Act: plan.ServiceError, Step: story.WriteStep("DB", true)}, Outcome: Untried, FallbackTable: "failed",
		},
	} {
		run.Situations = map[string]judge.Situations{"rows": judge.ServiceError}
		r := &Result{Tried: []Run{run}}
		r.Settings.Inputs, r.Settings.Uses, r.Learned.FirstWrites = []string{"orders"}, []string{"DB"}, []story.Step{run.Failure.Step}
		r.Learned.ServiceSteps = []plan.ServiceStep{{Step: story.Step{Service: "DB"}}}
		r.Qualify()
		named := slices.ContainsFunc(r.UncheckedHazards, func(h Caveat) bool { return h.ID == "database-error" })
		if gaps := r.setupGaps(); !named || len(gaps) != 1 || !strings.Contains(gaps[0].brief, want) {
			t.Errorf("%s: the hazard is named: %t, with the gaps %q", want, named, gaps)
		}
	}
}
