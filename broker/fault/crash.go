package fault

import (
	"errors"
	"time"
)

var errNoService = errors.New("then=crash needs a service to kill: start it with run, or with oncelog run, before you add the rule")

// Crashes reports whether a hit of r kills the service under test.
func (r *Rule) Crashes() bool { return r.Then == "crash" }

// Hangs reports whether the connection of a hit stays open without a response. That of a crash does so until the kill.
func (r *Rule) Hangs() bool { return r.Then == "hang" || r.Crashes() }

// crashes passes the hits of the rules with then=crash on, one at a time. hits has a hit only while isDue is true.
type crashes struct {
	hits  chan Hit  // nil unless a service runs
	isDue bool      // from a hit until CrashDone
	done  time.Time // of the last CrashDone
}

// Crashes returns the hits of the rules with then=crash, for the one caller that kills the service, and then calls CrashDone.
// Add accepts such rules only until stop is called.
func (s *Set) Crashes() (hits <-chan Hit, stop func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.crashes = crashes{hits: make(chan Hit, 1)}
	return s.crashes.hits, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.crashes = crashes{}
	}
}

// IsCrashDue reports whether a rule with then=crash has hit, and CrashDone has not followed yet.
func (s *Set) IsCrashDue() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.crashes.isDue
}

// CrashDone records that the service of the last hit is dead. Only later requests can cause the next crash.
func (s *Set) CrashDone() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.crashes.isDue = false
	s.crashes.done = time.Now()
}

// crashLocked passes h to the caller of Crashes. If h cannot get a kill of its own, its fault has not happened.
func (s *Set) crashLocked(h *Hit) {
	switch {
	case s.crashes.hits == nil:
		h.rule.failed++
		h.rule.reason = "the service had ended before the hit"
	case s.crashes.isDue || h.At.Before(s.crashes.done):
		h.rule.failed++
		h.rule.reason = "it has hit only a process that was killed for an earlier hit"
		h.rule.countFor(&h.Event).hits-- // so that it hits the next process
	default:
		s.crashes.isDue = true
		s.crashes.hits <- *h
	}
}
