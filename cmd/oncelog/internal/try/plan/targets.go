package plan

import (
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// MaxTargets limits the endpoints of one service, and the writes of error handlers, at which failures are tried.
const MaxTargets = 6

// kindsOfSteps returns each kind of step of the baseline run once.
func (l *Learned) kindsOfSteps() (all []story.Step) {
	steps := slices.Clone(l.Steps)
	for _, step := range l.ServiceSteps {
		steps = append(steps, step.Step)
	}
	for _, step := range steps {
		if !slices.Contains(all, step.Kind()) {
			all = append(all, step.Kind())
		}
	}
	return all
}

// Targets returns a step for each endpoint or table that the program uses at service. Those that only read come last.
func (l *Learned) Targets(service string) []story.Step {
	reads := map[bool][]story.Step{}
	for _, step := range l.kindsOfSteps() {
		if step.Service == service && step.Target != "" {
			reads[step.OnlyReads()] = append(reads[step.OnlyReads()], step)
		}
	}
	return append(reads[false], reads[true]...)
}

// limitTargets drops the candidates at endpoints beyond MaxTargets. It omits the target where a service has only one.
func limitTargets(all []candidate, l *Learned) (kept []candidate) {
	targets := map[string][]story.Step{}
	for _, c := range all {
		service := c.Step.Service
		if _, known := targets[service]; !known {
			targets[service] = l.Targets(service)
		}
		if len(targets[service]) == 1 {
			c.Step.Target = ""
		}
		if c.Step.API != story.APICall || slices.Index(targets[service], c.Step.Kind()) < MaxTargets {
			kept = append(kept, c)
		}
	}
	return kept
}

// HandlerWrites returns the first of each kind of write that the first instance made in lines, but not in the baseline run.
func (l *Learned) HandlerWrites(lines []story.Line) (all []story.Step) {
	known := l.kindsOfSteps()
	for _, line := range lines {
		for _, step := range line.Steps {
			writes := line.IsWork() && !line.Failed() && !step.OnlyReads() && !story.IsState(step.Topic)
			if step.Nth = 1; writes && line.Program == 1 && !slices.Contains(known, step.Kind()) {
				all, known = append(all, step), append(known, step.Kind())
			}
		}
	}
	return all
}

// LeavesWorkUndone reports whether f is an error that keeps a write from being applied.
func (f Failure) LeavesWorkUndone() bool {
	atWork := slices.Contains([]string{"Produce", story.APIRequest, story.APICall}, f.Step.API)
	prevents := f.Kind().Survived && f.Act != "lose-response" && f.Act != TimedOut
	return prevents && atWork && !f.Step.OnlyReads()
}

// HandlerRule returns the fault rule that lets each write of f.Handler fail. A service of --calls responds with 503 for any code.
func (f Failure) HandlerRule() string {
	if f.Handler.API == story.APIRequest {
		return "drop times=all" + f.Handler.Match()
	}
	return rejectAll + f.Handler.Match()
}
