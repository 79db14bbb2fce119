package verdict

import (
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
)

func TestSetTransactions(t *testing.T) {
	lost, doubled := judge.Wrong{Effect: "out", Lost: []string{"a"}}, judge.Wrong{Effect: "out", Doubled: []string{"a"}}
	run := func(act plan.Act, outcome Outcome, wrong ...judge.Wrong) Run {
		return Run{Failure: plan.Failure{Act: act}, Outcome: outcome, Effects: wrong}
	}
	kept, stopped := run(plan.TxnInput, Kept), run(plan.TxnInputStop, Kept)
	for name, c := range map[string]struct {
		runs []Run
		want Outcome
	}{
		"both kept":                   {[]Run{kept, stopped}, Kept},
		"no runs":                     {nil, Untried},
		"no SIGTERM":                  {[]Run{kept}, Untried},
		"did not end":                 {[]Run{run(plan.TxnInput, Late), stopped}, Untried},
		"a duplicate without SIGTERM": {[]Run{run(plan.TxnInput, Broken, doubled), stopped}, Broken},
		"a known harm after SIGTERM":  {[]Run{kept, run(plan.TxnInputStop, Broken, doubled)}, Kept},
		"a new harm after SIGTERM":    {[]Run{kept, run(plan.TxnInputStop, Broken, lost)}, Broken},
	} {
		r := &Result{Settings: config.Settings{Inputs: []string{"orders"}, TransactionalInput: true}}
		r.Tried = append(c.runs, run(plan.KillBefore, Broken, doubled))
		r.SetTransactions([]plan.Failure{kept.Failure, stopped.Failure})
		if r.Transactions.Outcome != c.want || c.want == Untried && r.Fails(AtLeastOnce) == "" {
			t.Errorf("%s: %+v, want %s; --expect fails because %q", name, r.Transactions, c.want, r.Fails(AtLeastOnce))
		}
	}
}

func TestResultsOfAbortedRecordsMakeTheVerdictFinal(t *testing.T) {
	e := Effect{Guarantee: None, Aborted: 1, Open: []judge.Harm{judge.Lost}}
	if got := e.Title(); got != "NO GUARANTEE" {
		t.Error(got)
	}
}
