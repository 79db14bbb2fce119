package fault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/traffic"
)

// Finish ends the rule id at the end of the test that added it. It removes the rule, cuts its delays short, and waits
// until its faults are over. It returns an error if its fault has not happened as often as the rule
// says, or has hit only idle requests, because the test then has not checked what it was written for.
// The rule may have been removed before, as a reset does; the error wraps ErrNoRule if the set does
// not remember it. Finish can be repeated.
func (s *Set) Finish(ctx context.Context, id string) error { return s.finish(ctx, id, false) }

// FinishEarly is like Finish, for a test that goes on. Clients then still wait for a broker that the rule has broken.
// The test must call Finish or Judge for the rule at its end.
func (s *Set) FinishEarly(ctx context.Context, id string) error { return s.finish(ctx, id, true) }

// HasEndedEarly reports whether a test goes on that has called FinishEarly. The effects of its rule can still follow.
func (s *Set) HasEndedEarly() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.removed, func(r *activeRule) bool { return r.endedEarly })
}

func (s *Set) finish(ctx context.Context, id string, early bool) error {
	r, wasActive := s.end(id, early)
	if r == nil {
		return fmt.Errorf("rule %q: %w", phrase.Shorten(id, maxQuoted), ErrNoRule)
	}
	for {
		s.mu.Lock()
		over, verdict := r.undone == 0 && r.Lasting == 0 && r.behind == 0, r.checkHappened(wasActive)
		moved := s.changedLocked()
		s.mu.Unlock()
		if over {
			return cmp.Or(verdict, s.checkContents(r))
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return fmt.Errorf("the fault %q has not ended yet: %w", r.Rule, ctx.Err())
		}
	}
}

// Judge returns the verdict on the rule id at the end of its test, given the result of Finish and
// whether it is certain that no client has ever connected. The error fails the test, also if the
// rule does not pass Rule.CheckForTest. The notes say why the fault may have tested nothing.
func (s *Set) Judge(id string, finished error, isUnused bool) (notes []string, err error) {
	r, _ := s.end(id, false)
	if r == nil {
		return nil, finished
	}
	if err := r.Rule.CheckForTest(); err != nil {
		return nil, errors.Join(fmt.Errorf("the fault %q: %w", r.Rule, err), finished)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	note, _ := traffic.Of(s).Contents.Judge(id) // Finish has returned the error
	switch {
	case finished != nil && isUnused:
		return nil, fmt.Errorf("%w. Also, %s", finished, traffic.NoClient)
	case finished != nil:
		return nil, finished
	case r.brokeBroker && isUnused:
		return nil, fmt.Errorf("the fault %q has tested nothing: %s", r.Rule, traffic.NoClient)
	case r.brokeBroker && traffic.Of(s).Progress.Steps() == r.progressThen:
		note = "may have tested nothing: " + traffic.NoProgress
	case note == "":
		return nil, nil
	}
	return []string{fmt.Sprintf("rule %s (%s) %s", id, r.Rule.Act, note)}, nil
}

// checkContents returns an error if r has hit only idle requests.
func (s *Set) checkContents(r *activeRule) error {
	if _, err := traffic.Of(s).Contents.Judge(r.ID); err != nil {
		return fmt.Errorf("the fault %q %w", r.Rule, err)
	}
	return nil
}

// end removes the rule id if it is active, and signals its hits that it is finished. It returns nil if the rule is unknown.
// early is true if its test goes on.
func (s *Set) end(id string, early bool) (r *activeRule, wasActive bool) {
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
	s.removed[at].endLocked(early)
	return s.removed[at], wasActive
}

// endLocked signals the hits of r that it is finished and, unless early is true, that its test is too.
func (r *activeRule) endLocked(early bool) {
	select {
	case <-r.testEnded:
		return
	default:
	}
	if !r.endedEarly {
		close(r.ended)
	}
	r.endedEarly = early
	if !early {
		close(r.testEnded)
	}
}

// checkHappened returns an error that names the reason if the fault of r has not happened as often as it says.
// wasActive is false if the rule was removed before its test ended.
func (r *activeRule) checkHappened(wasActive bool) error {
	switch happened := r.Hits - r.failed; {
	case happened > 0 && happened < r.Rule.Times && r.Rule.Chance == 0:
		return fmt.Errorf("the fault %q happened only %d of %d times. For any number of times, write times=all", r.Rule, happened, r.Rule.Times)
	case happened > 0:
		return nil
	}
	return fmt.Errorf("the fault %q never happened: %s", r.Rule, r.whyNever(wasActive))
}

// whyNever returns the reason why the fault of r has not happened once.
func (r *activeRule) whyNever(wasActive bool) (reason string) {
	switch {
	case r.failed > 0:
		reason = r.reason
	case !wasActive:
		reason = "the rule was removed before the test ended. A reset removes all rules, so add the fault after it"
	case r.Matched > 0:
		reason = fmt.Sprintf("the rule matched %d of the requests, but nth= or chance= selected none, or earlier rules hit them", r.Matched)
	default:
		reason = "no request matched the rule. " + r.missed.reason(&r.Rule)
	}
	return reason
}

// Finished returns a channel that is closed when Set.Finish, Set.FinishEarly or Set.End ends the rule of h. A fault that waits
// for a time stops waiting then, so that it does not reach the next test.
func (h *Hit) Finished() <-chan struct{} { return h.rule.ended }

// TestEnded is like Finished, but its channel stays open after Set.FinishEarly.
func (h *Hit) TestEnded() <-chan struct{} { return h.rule.testEnded }

// Miss records that h has acted, but without the effect that its rule describes, such as a request that no other has
// overtaken. It is like Done, except that Set.Finish does not count it as a fault that has happened.
func (h *Hit) Miss(outcome string) {
	h.missed = true
	h.finish(outcome)
}

// HoldBack records that h keeps a request from the broker for a while. Set.Finish and Set.End then wait until the caller
// calls executed, so that the request does not take effect in the next test.
func (h *Hit) HoldBack() (executed func()) {
	add := func(n int) {
		h.set.mu.Lock()
		defer h.set.mu.Unlock()
		h.rule.behind += n
		h.set.lasts += n
		h.set.signalChangeLocked()
	}
	add(1)
	return sync.OnceFunc(func() { add(-1) })
}
