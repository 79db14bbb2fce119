package try

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
)

// What a program does beside its requests takes a different time in each run. So a run that had
// broken a guarantee, and does not do so again, begins anew.
const (
	maxAttempts = 3   // runs that were judged
	maxRaces    = 100 // the same, for a reused sequence: in Sarama it needs a race, which may come in one run of twenty
	maxUnjudged = 3   // runs in a row that missed the step, crashed or did not end
	maxDiverged = 3   // runs in which the program did not come to the same point
	maxMoved    = 3   // runs that missed the step, after which another one is chosen
)

// A repetition makes the attempts to repeat one run.
type repetition struct {
	*session
	was    *Run
	dir    string            // has the files of the latest attempt
	run    func(Failure) Run // makes one attempt
	judged int               // attempts that were judged, also those before cause turned to another failure
	other  *Run              // the first attempt that did other harm than was; its files are in aside()
}

func (s *session) repetition(ctx context.Context, dir string, was *Run) *repetition {
	return &repetition{session: s, was: was, dir: dir, run: func(f Failure) Run { return s.one(ctx, dir, was.N, f) }}
}

func (p *repetition) aside() string { return p.dir + "-aside" }

// repeat returns the attempt that did the same harm again, or else one that did other harm, or else the last one.
// The files of that attempt are in dir.
func (p *repetition) repeat(ctx context.Context, f, atCommit Failure) (Run, error) {
	r := p.cause(ctx, f, atCommit)
	if r.repeats(p.was) || p.other == nil {
		r.Attempts = p.judged
		return r, os.RemoveAll(p.aside())
	}
	p.other.Attempts = p.judged
	return *p.other, replaceFolder(p.dir, p.aside())
}

// cause causes the failure f again. If f is a timed kill, it causes atCommit instead. A program that commits
// by a timer may never send that commit: then it causes f itself.
func (p *repetition) cause(ctx context.Context, f, atCommit Failure) Run {
	past := p.earlier
	past.untilFailure = slices.Clone(past.untilFailure) // retarget changes it
	first := f
	if f.Act == KillAnswered && atCommit != f {
		first = atCommit
		p.earlier = trace{} // it needs nothing but its step
	}
	r := p.attempt(ctx, first, atCommit)
	replaced := r.Failure.Act != f.Act || r.Failure.Step.API != f.Step.API
	if r.Outcome != Missed || !replaced {
		return r
	}
	p.earlier = past
	return p.attempt(ctx, f, f)
}

// attempt runs the program until it breaks the same guarantee as in the run that is repeated,
// or has shown that it does not. If it does not come to the same point, the failure at the
// commit takes the place of f.
func (p *repetition) attempt(ctx context.Context, f, atCommit Failure) (r Run) {
	var judged, unjudged, diverged, moved int
	for total := p.was.attempts(); judged < total && unjudged < maxUnjudged; {
		p.tell(Progress{Total: total, Done: judged})
		p.earlier.strict = p.was.Outcome == Broken && diverged < maxDiverged
		r = p.run(f)
		counts := r.Outcome == Kept || r.Outcome == Broken // also without a failure
		if counts {
			p.judged++
		}
		switch {
		case p.was.Outcome != Broken || r.repeats(p.was) || ctx.Err() != nil:
			return r
		case r.diverged:
			diverged++
			if diverged == maxDiverged && atCommit != f {
				f = atCommit
				p.earlier = trace{}
			}
			continue
		}
		lines, err := readStory(p.dir)
		if err = errors.Join(err, p.keepHarm(r)); err != nil {
			r.Outcome = Crashed
			r.Problem = cmp.Or(r.Problem, err.Error())
			return r
		}
		at := f.Step
		p.earlier.retarget(&f.Step, lines, r.Outcome == Missed)
		switch {
		case counts:
			judged++
			unjudged = 0
		case r.Outcome == Missed && f.Step != at && moved < maxMoved:
			moved++
		default:
			unjudged++
		}
	}
	return r
}

// keepHarm remembers the first attempt that broke a guarantee, so that later attempts cannot hide it.
func (p *repetition) keepHarm(r Run) error {
	if r.Outcome != Broken || p.other != nil {
		return nil
	}
	if err := replaceFolder(p.aside(), p.dir); err != nil {
		return err
	}
	p.other = &r
	return nil
}

func replaceFolder(old, with string) error {
	if err := os.RemoveAll(old); err != nil {
		return err
	}
	return os.Rename(with, old)
}

// attempts is how many runs are judged at most to repeat this one.
func (r *Run) attempts() int {
	switch {
	case r.Outcome != Broken:
		return 1
	case r.reusedSequence():
		return maxRaces
	}
	return maxAttempts
}

func (r *Run) reusedSequence() bool {
	return slices.ContainsFunc(r.Causes, func(c Cause) bool { return c.Name == reusedSequence })
}

// repeats says that a run shows the harm of another. Only a loss repeats a reused sequence: duplicates come without it, too.
func (r *Run) repeats(was *Run) bool {
	return r.Stops != nil && was.Stops != nil || alike(r.Effects, was.Effects) && (r.lost() || !was.reusedSequence())
}

func (r *Run) lost() bool {
	return slices.ContainsFunc(r.Effects, func(w Wrong) bool { return len(w.Lost) > 0 })
}
