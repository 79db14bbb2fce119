package story

import (
	"slices"

	"github.com/oncelog/oncelog/broker/fault"
)

// Split returns the lines that stand for the request l in a story. A Produce that failed only for some partitions has two:
// one with the served partitions, and then one with the failed ones. So the error codes and the fault of a line hold for
// all records that it writes.
func (l *Line) Split() []Line {
	isServed, isFailed := func(p Part) bool { return !p.Failed }, func(p Part) bool { return p.Failed }
	if !slices.ContainsFunc(l.Parts, isFailed) || !slices.ContainsFunc(l.Parts, isServed) {
		return []Line{*l}
	}
	served, failed := *l, *l
	served.Parts, served.Codes = slices.DeleteFunc(slices.Clone(l.Parts), isFailed), nil
	failed.Parts, failed.SameRequest = slices.DeleteFunc(slices.Clone(l.Parts), isServed), true
	if l.Act == fault.Error { // other faults hit the whole request
		served.Act, served.Fault, served.AtResponse = "", "", false
	}
	served.Steps, failed.Steps = nil, nil
	for _, step := range l.Steps {
		if step.Is(&served) {
			served.Steps = append(served.Steps, step)
		} else {
			failed.Steps = append(failed.Steps, step)
		}
	}
	return []Line{served, failed}
}

// Join undoes Split for all lines of a story, for callers that count requests as fault rules do.
func Join(lines []Line) (all []Line) {
	for _, l := range lines {
		if last := len(all) - 1; l.SameRequest && last >= 0 {
			l.Parts, l.Steps = slices.Concat(all[last].Parts, l.Parts), slices.Concat(all[last].Steps, l.Steps)
			l.SameRequest = false
			all = all[:last]
		}
		all = append(all, l)
	}
	return all
}
