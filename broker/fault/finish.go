package fault

import (
	"context"
	"fmt"
	"slices"
)

// Finish ends the rule id at the end of the test that added it. It removes the rule, cuts its delays short, and waits
// until its faults are over. It returns an error if no fault of the rule was carried out, because the test then has not
// checked what it was written for. The rule may have been removed before, as a reset does; the error wraps ErrNoRule
// if the set does not remember it.
func (s *Set) Finish(ctx context.Context, id string) error {
	r, wasActive := s.end(id)
	if r == nil {
		return fmt.Errorf("rule %q: %w", shorten(id), ErrNoRule)
	}
	for {
		s.mu.Lock()
		over, verdict := r.undone == 0 && r.Lasting == 0, r.checkHappened(wasActive)
		moved := s.changedLocked()
		s.mu.Unlock()
		if over {
			return verdict
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return fmt.Errorf("the fault %q has not ended yet: %w", r.Line, ctx.Err())
		}
	}
}

// end removes the rule id if it is active, and signals its hits that it is finished. It returns nil if the rule is unknown.
func (s *Set) end(id string) (r *activeRule, wasActive bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := s.findLocked(id); at >= 0 {
		s.removeLocked(at)
		wasActive = true
	}
	at := slices.IndexFunc(s.removed, func(r *activeRule) bool { return r.ID == id })
	if at < 0 {
		return nil, false
	}
	r = s.removed[at]
	select {
	case <-r.ended:
	default:
		close(r.ended)
	}
	return r, wasActive
}

// checkHappened returns an error that names the reason if no fault of r was carried out. wasActive is false if the rule
// was removed before its test ended.
func (r *activeRule) checkHappened(wasActive bool) error {
	var reason string
	switch {
	case r.Hits > r.failed:
		return nil
	case r.failed > 0:
		reason = r.reason
	case !wasActive:
		reason = "the rule was removed before the test ended. A reset removes all rules, so add the fault after it"
	case r.Matched > 0:
		reason = fmt.Sprintf("the rule matched %d of the requests, but nth= or chance= selected none, or an earlier rule took them", r.Matched)
	default:
		reason = "no request matched the rule. Check its names, and add it before the client sends the request"
	}
	return fmt.Errorf("the fault %q never happened: %s", r.Line, reason)
}

// Finished returns a channel that is closed when Set.Finish ends the rule of h. A fault that waits for a time stops
// waiting then, so that it does not reach the next test.
func (h *Hit) Finished() <-chan struct{} { return h.rule.ended }
