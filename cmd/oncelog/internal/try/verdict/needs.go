package verdict

import (
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/internal/phrase"
)

// RequireSituation checks that e, to which Apply has been applied, shows what the run's kind of failure needs. Otherwise a
// harmless run becomes Missed. A harm counts in any case.
//
// A failure can happen and still miss its purpose. For example, Sarama's fetches wait behind a held
// heartbeat, so it learns of the rebalance before it has work. Each kind has its own needs, because
// another run does not make up for a pause that has outlasted its transaction.
func (r *Run) RequireSituation(e *judge.Observation) {
	if r.Lacks = e.Lacks(r.Failure.Kind().Needs...); r.Lacks != "" && r.Outcome == Kept {
		r.Outcome, r.Problem = Missed, r.Lacks
	}
}

// LacksSituation reports whether the run was harmless, but is no evidence because its situation did not occur.
func (r *Run) LacksSituation() bool { return r.Outcome == Missed && r.Lacks != "" }

// NoSignals is the Problem of a run that was left out because its failure needs a signal.
const NoSignals = "Windows cannot pause a program or ask it to end"

func (r *Run) lacksSignals() bool { return r.Problem == NoSignals }

// runsWithoutSituation returns the number of runs of the verdict that lack their situation. They make it "so far", but never an error.
//
// A correct program on a busy machine can cause such a run too.
func (r *Result) runsWithoutSituation() (n int) {
	for i := range r.Tried {
		if one := &r.Tried[i]; one.LacksSituation() && !one.Beside {
			n++
		}
	}
	return n
}

// HasNoRun reports whether the results of no run with a failure were compared.
func (r *Result) HasNoRun() bool { return r.Runs+r.runsWithoutSituation() == 0 }

// FailsUnfinished reports whether the run fails each --expect because it did not end. The run with a backlog only makes the verdict
// "so far", because the size of its input, which the user has not chosen, may be the reason.
func (r *Run) FailsUnfinished() bool { return r.Unfinished && r.Failure.Act != plan.Backlog }

// backlogRun returns the run with a backlog, or nil if r has none.
func (r *Result) backlogRun() *Run {
	if at := slices.IndexFunc(r.Tried, func(one Run) bool { return one.Failure.Act == plan.Backlog }); at >= 0 {
		return &r.Tried[at]
	}
	return nil
}

func (r *Result) hasLossInEachOutput() bool {
	return len(r.Effects) > 0 && !slices.ContainsFunc(r.Effects, func(e Effect) bool { return e.Lost == 0 })
}

// AddsNothingTo reports whether the verdict on the other runs would stay the same with r: it has only losses and duplicates,
// and they show each of these in the same output. A loss in an outage or of a new group is not enough, because it is rarer.
func (r *Run) AddsNothingTo(others []Run) bool {
	shown := func(effect string, has func(*Run, judge.Wrong) bool) bool {
		return slices.ContainsFunc(others, func(other Run) bool { return other.Judged() && has(&other, other.Wrong(effect)) })
	}
	loses := func(one *Run, w judge.Wrong) bool {
		return len(w.Lost) > 0 && !one.HasNewGroup() && !one.Failure.Kind().Long && !one.endsOutage()
	}
	duplicates := func(_ *Run, w judge.Wrong) bool { return len(w.Doubled) > 0 }
	return r.Stops == nil && !slices.ContainsFunc(r.Effects, func(w judge.Wrong) bool {
		isNew := len(w.Lost) > 0 && !shown(w.Effect, loses) || len(w.Doubled) > 0 && !shown(w.Effect, duplicates)
		return isNew || len(w.Differs)+len(w.Aborted) > 0
	})
}

// backlogGaps returns what the run with a backlog has left out, or that a flag has left out that run.
func (r *Result) backlogGaps() (all []gap) {
	run, flag := r.backlogRun(), plan.FlagAgainstBacklog(&r.Settings)
	switch {
	case run == nil && flag != "" && len(r.Settings.Inputs) > 0 && r.HasGuaranteeLeft():
		return []gap{{"a backlog (not with " + flag + ")", "No run had a backlog, because " + flag + " leaves that run out. " +
			"Some bugs drop the records that a client has fetched ahead, or appear only at a second error."}}
	case run == nil:
		return nil
	case run.Unrepeatable:
		return []gap{{fmt.Sprintf("a backlog (%d records give no repeatable result)", run.Failure.Records),
			"No write was rejected amid a backlog, because " + phrase.Printable(run.Problem) + "."}}
	case !run.isEvidence():
		return nil
	}
	if n := run.Failure.Records; n < plan.BacklogRecords && !run.HasLoss() && !r.hasLossInEachOutput() {
		all = append(all, gap{fmt.Sprintf("a backlog of more than %d records (the program or the machine is slow)", n),
			fmt.Sprintf("The backlog had %d records, because the program did not finish %d in time. They may fit into one poll.",
				n, plan.BacklogRecords)})
	}
	if run.Rejected == 1 && !run.HasLoss() {
		all = append(all, gap{"a second rejected write amid a backlog",
			"Only one write was rejected amid the backlog, because the program did not show in time that it had got over it."})
	}
	return all
}
