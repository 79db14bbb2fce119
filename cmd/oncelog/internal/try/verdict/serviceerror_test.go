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
		r.Learned.ServiceSteps = []plan.ServiceStep{{Service: "DB"}}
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
		r.Learned.ServiceSteps = []plan.ServiceStep{{Service: "DB"}}
		r.Qualify()
		named := slices.ContainsFunc(r.UncheckedHazards, func(h Caveat) bool { return h.ID == "database-error" })
		if gaps := r.setupGaps(); !named || len(gaps) != 1 || !strings.Contains(gaps[0].brief, want) {
			t.Errorf("%s: the hazard is named: %t, with the gaps %q", want, named, gaps)
		}
	}
}

func TestOneFailedWriteDoesNotStandForTheOthers(t *testing.T) {
	first, second := story.WriteStep("DB", true), story.WriteStep("DB", true)
	first.Target, second.Target = "INSERT received", "INSERT bookings"
	for want, c := range map[string]struct {
		second       Run
		unrecognized map[string][]string
	}{
		"":                                      {Run{Outcome: Kept}, nil},
		"at book() (not recognized as a write)": {Run{Outcome: Kept}, map[string][]string{"DB": {"book()"}}},
		"its run did not work":                  {Run{Outcome: Missed}, nil},
		"add the table failed":                  {Run{Outcome: Untried, FallbackTable: "failed"}, nil},
	} {
		r := &Result{Tried: []Run{{Outcome: Kept}, c.second}}
		r.Settings.Inputs, r.Settings.Uses = []string{"orders"}, []string{"DB"}
		r.Learned.FirstWrites, r.Learned.Unrecognized = []story.Step{first, second}, c.unrecognized
		r.Learned.ServiceSteps = []plan.ServiceStep{{Service: "DB"}}
		for i, step := range r.Learned.FirstWrites {
			r.Tried[i].Failure = plan.Failure{Act: plan.ServiceError, Step: step}
			r.Tried[i].Situations = map[string]judge.Situations{"rows": judge.ServiceError}
		}
		r.Qualify()
		named := slices.ContainsFunc(r.UncheckedHazards, func(h Caveat) bool { return h.ID == "database-error" })
		if own, _ := r.UncheckedInBrief(); named != (want != "") || named != (len(own) == 1) || named && !strings.Contains(own[0], want) {
			t.Errorf("%q: the hazard is named: %t, with the gaps %q", want, named, own)
		}
	}
}
