package verdict

import (
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// checksServiceErrors requires that a write of a record has failed at each service of --uses, and that no write was left out.
func (r *Result) checksServiceErrors() (some, all bool) {
	lacksError := func(name string) bool { return !r.returnedError(name) }
	leftOut := len(r.Learned.Unrecognized) > 0 || slices.ContainsFunc(r.Learned.FirstWrites, r.neverFailed)
	return slices.ContainsFunc(r.Settings.Uses, r.returnedError), !leftOut && !slices.ContainsFunc(r.Settings.Uses, lacksError)
}

// returnedError reports whether a run that was compared had an error of the service at a write that names a record. Any
// other write may be housekeeping, such as a heartbeat, whose error the program handles in another way.
func (r *Result) returnedError(service string) bool {
	return slices.ContainsFunc(r.Tried, func(one Run) bool {
		return one.Failure.Step.Service == service && one.Failure.Step.Keyed && one.shows(judge.ServiceError)
	})
}

// neverFailed reports whether no run that was compared had an error at the write.
func (r *Result) neverFailed(write story.Step) bool {
	return !slices.ContainsFunc(r.Tried, func(one Run) bool { return one.Failure.Step == write && one.shows(judge.ServiceError) })
}

const goesOn = " A program that goes on after such an error loses records."

// serviceErrorGaps returns the writes to services of --uses that could not be made to fail. It omits the services that got no
// request or use TLS, which have gaps of their own, and the writes whose run was left out.
func (r *Result) serviceErrorGaps() (all []gap) {
	l := &r.Learned
	for _, name := range r.Settings.Uses {
		planned := slices.ContainsFunc(l.FirstWrites, func(step story.Step) bool { return step.Service == name })
		used := slices.ContainsFunc(l.ServiceSteps, func(step plan.ServiceStep) bool { return step.Service == name })
		all = append(all, r.errorRunGaps(name)...)
		switch unknown := l.Unrecognized[name]; {
		case len(unknown) > 0:
			list := story.ListOf(unknown, len(unknown))
			all = append(all, gap{"an error from " + name + " at " + list + " (not recognized as a write)",
				name + " returned no error at " + list + ", because oncelog cannot tell whether that changes data." + goesOn})
		case !planned && used && !slices.Contains(l.Encrypted, name):
			all = append(all, gap{"an error from " + name + " (no write was recognized)",
				name + " never returned an error, because oncelog recognized no write of PostgreSQL, MySQL or Redis there." + goesOn})
		}
	}
	return all
}

// errorRunGaps returns the first reason, if any, why the runs with an error of the service name prove too little.
func (r *Result) errorRunGaps(name string) []gap {
	runs := slices.DeleteFunc(slices.Clone(r.Tried), func(one Run) bool {
		attempted := one.Outcome != Untried || one.FallbackTable != ""
		return one.Failure.Act != plan.ServiceError || one.Failure.Step.Service != name || !attempted
	})
	if at := slices.IndexFunc(runs, func(one Run) bool { return one.FallbackTable != "" }); at >= 0 {
		table := runs[at].FallbackTable
		return []gap{{"an error from " + name + " (add the table " + table + " to --effects)",
			"After an error from " + name + ", the program wrote the record to the table " + table + ". " +
				"To check that it is stored there, let the query of --effects print the keys of that table too."}}
	}
	keyed := slices.ContainsFunc(r.Learned.FirstWrites, func(step story.Step) bool { return step.Service == name && step.Keyed })
	switch {
	case slices.ContainsFunc(runs, func(one Run) bool { return r.neverFailed(one.Failure.Step) }):
		return []gap{{"an error from " + name + " (its run did not work)",
			"A run in which a write to " + name + " was to fail could not be judged." + goesOn}}
	case len(runs) > 0 && !keyed:
		return []gap{{"an error from " + name + " at a record's write (no write names a record)",
			"The writes to " + name + " that failed had no record's key, so they may not have been the work on a record." + goesOn}}
	}
	return nil
}
