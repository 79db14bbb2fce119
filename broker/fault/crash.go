package fault

import "errors"

var errNoService = errors.New("then=crash needs a service to kill: start it with run, or with oncelog run, before you add the rule")

// Crashes reports whether a hit of r kills the service under test.
func (r *Rule) Crashes() bool { return r.Then == "crash" }

// Hangs reports whether the connection of a hit stays open without a response. That of a crash does so until the kill.
func (r *Rule) Hangs() bool { return r.Then == "hang" || r.Crashes() }

// Crashes returns the hits of the rules with then=crash, for the one caller that kills the service. Add accepts such rules
// only until stop is called. The channel holds one hit, and drops further ones, because the same kill serves them.
func (s *Set) Crashes() (hits <-chan Hit, stop func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.crashes = make(chan Hit, 1)
	return s.crashes, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.crashes = nil
	}
}

// crashLocked passes h to the caller of Crashes. If there is none any more, the fault has not happened.
func (s *Set) crashLocked(h *Hit) {
	if s.crashes == nil {
		h.rule.failed++
		h.rule.reason = "the service had ended before the hit"
		return
	}
	select {
	case s.crashes <- *h:
	default:
	}
}
