package plan

import (
	"slices"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// MaxPause limits a long pause, because a session timeout may be half an hour.
const MaxPause = time.Minute

// SessionTimeout returns the session timeout of the program's group, or 0 if it joins none.
func (l *Learned) SessionTimeout() time.Duration { return time.Duration(l.Session) * time.Millisecond }

// LongPause returns the duration of a LongPause failure.
func (l *Learned) LongPause() time.Duration { return min(l.SessionTimeout(), MaxPause) }

// longPauses repeats those of the planned short pauses before which the program may have taken a lock or set a mark in a
// service of --uses. If none is at a commit, it adds a pause at the next record, when the work on the first is complete.
// A pause at the commit also stands for a crash there.
//
// The short pauses stay, because a long one fires the program's timers, which can hide a duplicate.
func longPauses(l *Learned, s *config.Settings, planned []Failure) (all []Failure) {
	if len(s.Uses) == 0 || len(l.ServiceSteps) == 0 || l.Session == 0 {
		return nil
	}
	pauses, atCommit := false, false
	for _, f := range planned {
		if f.Act != Pause {
			continue
		}
		pauses = true
		isCommit := f.Step.Service == "" && f.Step.API != "Produce"
		if isCommit && atCommit || l.opensWork(f.Step) {
			continue
		}
		atCommit = atCommit || isCommit
		all = append(all, Failure{Act: LongPause, Step: f.Step})
	}
	next := slices.IndexFunc(l.ServiceSteps, func(step ServiceStep) bool {
		return step.Round > 0 && step.Kind() == l.mainStep(step.Service).Kind()
	})
	if pauses && !atCommit && next >= 0 {
		all = append(all, Failure{Act: LongPause, Step: l.ServiceSteps[next].Step})
	}
	return all
}

// opensWork reports whether step is the first request for a record at any service of --uses.
func (l *Learned) opensWork(step story.Step) bool {
	return slices.ContainsFunc(l.ServiceSteps, func(s ServiceStep) bool { return s.Opens && (s.Step == step || s.AnyTarget() == step) })
}
