package try

import (
	"slices"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func TestAHandlerFailsAfterAnErrorThatLeftWorkUndone(t *testing.T) {
	retry := story.Step{API: "Produce", Topic: "retry", Nth: 1}
	run := func(act plan.Act, word string) *verdict.Run {
		f := plan.Failure{Act: act, Step: story.Step{API: story.APIRequest, Service: "DB", Word: word, Nth: 1}}
		return &verdict.Run{Failure: f, Outcome: verdict.Kept, Traits: judge.Consumes, HandlerWrites: []story.Step{retry}}
	}
	undone := map[string]judge.Situations{"rows": judge.FailedWrite}
	applied, long := run("lose-response", "INSERT"), run("down-long", "INSERT")
	for name, c := range map[string]struct {
		runs      []*verdict.Run // the last is the one to repeat
		unchecked bool
	}{
		"a short error":        {[]*verdict.Run{applied, long, run("lose-request", "INSERT")}, false},
		"a long outage":        {[]*verdict.Run{applied, long}, false},
		"not after the write":  {[]*verdict.Run{run("lose-request", "ROLLBACK"), run("down", "INSERT")}, false},
		"only a lost response": {[]*verdict.Run{applied}, true},
	} {
		want := c.runs[len(c.runs)-1].Failure
		want.Handler = retry
		if got := handlerFailures(c.runs); !slices.Equal(got, []plan.Failure{want}) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
		r := &verdict.Result{Tried: []verdict.Run{
			*applied, {Failure: plan.Failure{Act: "down"}, Outcome: verdict.Kept, Situations: undone}, {Failure: want, Outcome: verdict.Kept},
		}}
		if want.LeavesWorkUndone() {
			r.Tried[2].Situations = undone
		}
		r.Qualify()
		named := slices.ContainsFunc(r.UncheckedHazards, func(c verdict.Caveat) bool { return c.ID == "dead-letter-failure" })
		if named != c.unchecked {
			t.Errorf("%s: the hazard is named: %t, want %t", name, named, c.unchecked)
		}
	}
}
