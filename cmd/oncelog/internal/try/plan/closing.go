package plan

import (
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// BacklogRecords is the size of the input of a Backlog failure, unless the program is slow. With two partitions, each has more
// than the 500 records that many clients return from a poll.
const BacklogRecords = 1500

// closingFailures returns the failures that end the default plan. They draw no random number, so each seed keeps its other failures.
// planned has those others.
func closingFailures(l *Learned, s *config.Settings, planned []Failure) (all []Failure) {
	writes := slices.DeleteFunc(slices.Clone(l.Steps), func(step story.Step) bool {
		return step.API != "Produce" || !slices.Contains(s.Outputs, step.Topic) || !getsResponse(&step, l, s)
	})
	if at := slices.IndexFunc(writes, func(w story.Step) bool { return !slices.Contains(s.Inferred, w.Topic) }); at > 0 {
		writes = writes[at:] // A topic of --output comes before one that may hold logs.
	}
	if len(writes) > 0 && len(s.Inputs) > 0 && FlagAgainstBacklog(s) == "" {
		all = append(all, Failure{Act: Backlog, Step: writes[0]})
	}
	fetch := slices.IndexFunc(l.Steps, func(step story.Step) bool { return story.IsFetch(step.API) && slices.Contains(s.Inputs, step.Topic) })
	if fetch >= 0 && l.Stays {
		all = append(all, Failure{Act: QuietRestart, Step: l.Steps[fetch]})
	}
	// A transaction that has had a rejected write must not commit at all, which the kind reject tests.
	if len(writes) > 0 && reads(nil, l, s) && l.Kinds["EndTxn"] == 0 {
		all = append(all, Failure{Act: RejectOvertaken, Step: writes[0]})
	}
	if len(writes) > 0 && StaysInGroup(nil, l, s) && !slices.ContainsFunc(planned, Failure.rebalancesAtWrite) {
		all = append(all, Failure{Act: RebalanceAtWrite, Step: writes[0]})
	}
	if at := slices.IndexFunc(writes, func(w story.Step) bool { return !slices.Contains(l.LeaderAcked, w.Topic) }); at >= 0 {
		all = append(all, Failure{Act: TimedOut, Step: writes[at]})
	}
	return all
}

// rebalancesAtWrite reports whether a second instance joins in f while a write of the first is held.
func (f Failure) rebalancesAtWrite() bool {
	return (f.Act == "rebalance" || f.Act == RebalanceAtWrite) && f.Step.API == "Produce"
}

// ForcedRebalance returns the failure that moves the partitions amid the program's work, which the rebalance f leaves to chance. It
// returns nil if f is no rebalance, or if the default plan has none at a write.
func ForcedRebalance(f Failure, l *Learned, s *config.Settings) *Failure {
	if !slices.Contains(Rebalances, f.Act) {
		return nil
	}
	planned := Planned(l, s)
	if at := slices.IndexFunc(planned, Failure.rebalancesAtWrite); at >= 0 {
		return &Failure{Act: RebalancePastWrite, Step: planned[at].Step}
	}
	return nil
}

// FlagAgainstBacklog returns a flag of s that leaves out the Backlog failure, or "" if there is none. With such a flag, the user has
// chosen the input, or has named something outside Kafka that more keys could upset.
func FlagAgainstBacklog(s *config.Settings) string {
	switch {
	case s.Data != "":
		return "--data"
	case len(s.Effects) > 0:
		return "--effects"
	case len(s.Calls) > 0:
		return "--calls"
	case len(s.Uses) > 0:
		return "--uses"
	case s.Before != "":
		return "--before"
	case !s.RecordsIsDefault:
		return "--records"
	}
	return ""
}
