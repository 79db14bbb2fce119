package conformance

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"
)

const (
	// shortenedPerKind is how many failures of one kind a run shortens. One bug can fail most seeds.
	shortenedPerKind = 3
	// shortPatience replaces waitTime while steps are dropped. The result must fail with the whole wait too.
	shortPatience = time.Second
)

// failureKinds counts the failed sequences of a run. It is safe for concurrent use.
type failureKinds struct {
	mu     sync.Mutex // guards counts
	counts map[string]int
}

// add returns the number of failures of this kind so far.
func (f *failureKinds) add(kind string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.counts == nil {
		f.counts = map[string]int{}
	}
	f.counts[kind]++
	return f.counts[kind]
}

// kindOf returns what the failed check of a sequence has in common with those of other sequences with the same fault.
func kindOf(c Check) string {
	return cmp.Or(c.Class, withoutNumbers(stableText(c.What+": "+c.Want+", "+c.Got)))
}

// failure returns the first failed check of the case, and reports whether there is one.
func (t *T) failure() (Check, bool) {
	if i := slices.IndexFunc(t.checks, func(c Check) bool { return !c.OK }); i >= 0 {
		return t.checks[i], true
	}
	return Check{}, false
}

// bugReport returns the story of a failed sequence with its failure.
func (s *sequence) bugReport() []string {
	c, _ := s.t.failure()
	story := append(slices.Clone(s.story), fmt.Sprintf("Expected %s, but got %s (%s).", c.Want, c.Got, stableText(c.What)))
	if s.afterword != "" {
		story = append(story, s.afterword)
	}
	return story
}

// shortest returns the shortest part of a failed sequence that it finds, within the time of a case, to fail in the same
// way without a restart. It returns the sequence itself if there is none.
func (s *suite) shortest(ctx context.Context, a *attempt) *sequence {
	failed, _ := a.t.failure()
	if failed.Setup {
		return a.t.sequence
	}
	if s.failureKinds.add(kindOf(failed)) > shortenedPerKind {
		if !a.t.sequence.restarted {
			a.t.sequence.afterword = "A rerun of this case alone shortens these steps."
		}
		return a.t.sequence
	}
	try := func(steps []step, patience time.Duration) *sequence {
		other := &attempt{Case: a.Case, t: s.newT(ctx, a.ID)}
		other.run(ctx, s.timeLimit(a.Case), func(t *T) { t.runSteps(steps, patience) })
		c, fails := other.t.failure()
		s.cleanUp(ctx, other.t)
		if !fails || kindOf(c) != kindOf(failed) || ctx.Err() != nil {
			return nil
		}
		return other.t.sequence
	}
	steps := a.t.sequence.steps[:a.t.sequence.begun]
	if try(steps, shortPatience) == nil {
		return a.t.sequence
	}
	limit, cancel := context.WithTimeout(ctx, s.config.Timeout)
	defer cancel()
	steps = shorten(steps, func(part []step) bool { return limit.Err() == nil && try(part, shortPatience) != nil })
	if confirmed := try(steps, waitTime); confirmed != nil {
		return confirmed
	}
	return a.t.sequence
}

// shorten drops runs of steps, the longest first, while the rest fails. No single step can be dropped from its result.
func shorten[E any](steps []E, fails func([]E) bool) []E {
	for size := max(1, len(steps)/2); size > 0; {
		before := len(steps)
		for end := len(steps); end > 0; end -= size {
			if rest := slices.Concat(steps[:max(0, end-size)], steps[end:]); fails(rest) {
				steps = rest
			}
		}
		if size > 1 || len(steps) == before {
			size /= 2
		}
	}
	return steps
}
