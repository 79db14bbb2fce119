package try

import (
	"context"
	"time"
)

// An admission limits the concurrent runs of a round. Each run under way holds exactly one place in one of its semaphores, so
// their capacities together bound the runs, and that of working bounds the programs that make their first start.
type admission struct {
	working chan struct{} // runs that need a processor
	pausing chan struct{} // runs with a long pause
	waiting chan struct{} // runs that have lasted longer than work, and so mostly wait for timers
	work    time.Duration // of the baseline run
}

func newAdmission(working, pausing, waiting int, work time.Duration) *admission {
	return &admission{
		working: make(chan struct{}, working), pausing: make(chan struct{}, pausing), waiting: make(chan struct{}, waiting), work: work,
	}
}

// admit waits until a run may begin, and returns the semaphore in which it has a place. Only one goroutine may call it.
func (a *admission) admit(isLongPause bool) (held chan struct{}) {
	held = a.working
	if isLongPause && len(a.pausing) < cap(a.pausing) {
		held = a.pausing
	}
	held <- struct{}{}
	return held
}

// release frees the place of a run in held when done is closed. If the run lasts, it first moves it from working to waiting.
func (a *admission) release(held chan struct{}, done <-chan struct{}) {
	ended, _ := waitFor(context.Background(), a.work, done) // That context has no error.
	if !ended && held == a.working {
		select {
		case a.waiting <- struct{}{}:
			<-a.working
			held = a.waiting
		case <-done:
		}
	}
	<-done
	<-held
}
