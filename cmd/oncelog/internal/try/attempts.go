package try

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// Limits on the attempts to repeat a run. A program's timing varies between runs, so a run that once broke a guarantee
// is retried if it does not break it again.
const (
	maxAttempts = 3   // judged runs
	maxRaces    = 100 // judged runs for a reused sequence: Sarama needs a race for it, which may occur in one run of twenty
	maxUnjudged = 3   // consecutive runs that missed the step, crashed or did not end
	maxDiverged = 3   // runs in which the program did not reach the same point
	maxMoved    = 3   // runs that missed the step, after which another step is chosen
)

// A repetition holds the state of the attempts to repeat one run.
type repetition struct {
	*session
	was    *verdict.Run
	dir    string                         // contains the files of the latest attempt
	run    func(plan.Failure) verdict.Run // runs one attempt
	judged int                            // judged attempts, including those before reproduce switched to another failure
	other  *verdict.Run                   // the result if no later attempt repeats the harm of was; its files are in asideDir()
	forced *plan.Failure                  // a rebalance during a held write, to try if the original rebalance does no harm; may be nil
}

func (s *session) repetition(ctx context.Context, dir string, was *verdict.Run) *repetition {
	return &repetition{
		session: s, was: was, dir: dir, run: func(f plan.Failure) verdict.Run { return s.runOne(ctx, dir, was.N, f) },
		forced: plan.ForcedRebalance(was.Failure, &s.result.Learned, &s.result.Settings),
	}
}

func (p *repetition) asideDir() string { return p.dir + "-aside" }

// repeat reruns the program under test with the injected failure f, or with its fallback atCommit, and with p.forced if
// these do no harm. It returns the attempt that reproduced the original harm, such as lost or duplicate records, or else
// the first that did other harm, or else the last one of f. The files of that attempt are left in p.dir.
func (p *repetition) repeat(ctx context.Context, f, atCommit plan.Failure) (verdict.Run, error) {
	r := p.reproduce(ctx, f, atCommit)
	isHarmless := r.Outcome == verdict.Kept && p.other == nil
	if isHarmless && p.was.Outcome == verdict.Broken && p.forced != nil {
		if err := p.setAside(r); err != nil {
			return r, err
		}
		judged := p.judged
		if r = p.attempt(ctx, *p.forced, *p.forced); !repeats(&r, p.was) {
			p.judged = judged // Attempts counts only those with f.
		}
	}
	if repeats(&r, p.was) || p.other == nil {
		r.Attempts = p.judged
		return r, os.RemoveAll(p.asideDir())
	}
	p.other.Attempts = p.judged
	return *p.other, replaceDir(p.dir, p.asideDir())
}

// reproduce reruns the program under test with the injected failure f and returns the last attempt. If f is a timed
// kill, it first tries atCommit, the equivalent kill at an offset commit. A program that commits on a timer may never
// send that commit; reproduce then falls back to f.
func (p *repetition) reproduce(ctx context.Context, f, atCommit plan.Failure) verdict.Run {
	past := p.earlier
	past.untilFailure = slices.Clone(past.untilFailure) // retarget modifies it
	first := f
	if f.Act == plan.KillAnswered && atCommit != f {
		first = atCommit
		p.earlier = trace{} // this failure depends only on its step
	}
	r := p.attempt(ctx, first, atCommit)
	replaced := r.Failure.Act != f.Act || r.Failure.Step.API != f.Step.API
	if r.Outcome != verdict.Missed || !replaced {
		return r
	}
	p.earlier = past
	return p.attempt(ctx, f, f)
}

// attempt runs the program under test with the injected failure f until it breaks the same delivery guarantee as the
// original run, or the attempts are used up, and returns the last run. If the program repeatedly fails to reach the
// same point, the failure atCommit replaces f.
func (p *repetition) attempt(ctx context.Context, f, atCommit plan.Failure) (r verdict.Run) {
	var judged, unjudged, diverged, moved int
	for total := attemptsFor(p.was); judged < total && unjudged < maxUnjudged; {
		p.reportProgress(Progress{Total: total, Done: judged})
		p.earlier.strict = p.was.Outcome == verdict.Broken && diverged < maxDiverged
		r = p.run(f)
		counts := r.Outcome == verdict.Kept || r.Outcome == verdict.Broken // even if the run had no failure
		if counts {
			p.judged++
		}
		switch {
		case r.Outcome == verdict.Missed && !r.Diverged && f.Step.Partition > 0: // the client may choose partitions at random
			f.Step = p.was.Failure.Step
			continue
		case p.was.Outcome != verdict.Broken || repeats(&r, p.was) || ctx.Err() != nil:
			return r
		case r.Diverged:
			diverged++
			if diverged == maxDiverged && atCommit != f {
				f = atCommit
				p.earlier = trace{}
			}
			continue
		}
		lines, err := verdict.ReadStory(p.dir)
		if err = errors.Join(err, p.keepHarm(r)); err != nil {
			r.Outcome = verdict.Crashed
			r.Problem = cmp.Or(r.Problem, err.Error())
			return r
		}
		at := f.Step
		p.earlier.retarget(&f.Step, lines, r.Outcome == verdict.Missed)
		switch {
		case counts:
			judged++
			unjudged = 0
		case r.Outcome == verdict.Missed && f.Step != at && moved < maxMoved:
			moved++
		default:
			unjudged++
		}
	}
	return r
}

// keepHarm saves r and its files if it is the first attempt in which the program under test broke a delivery guarantee,
// so that later attempts cannot hide it.
func (p *repetition) keepHarm(r verdict.Run) error {
	if r.Outcome != verdict.Broken || p.other != nil && p.other.Outcome == verdict.Broken {
		return nil
	}
	return p.setAside(r)
}

// setAside saves r, the latest attempt, and its files from later attempts.
func (p *repetition) setAside(r verdict.Run) error {
	if err := replaceDir(p.asideDir(), p.dir); err != nil {
		return err
	}
	p.other = &r
	return nil
}

func replaceDir(old, with string) error {
	if err := os.RemoveAll(old); err != nil {
		return err
	}
	return os.Rename(with, old)
}

// attemptsFor returns how many runs with a verdict may be made to reproduce r: 1 if r broke no guarantee, maxRaces if a
// reused producer sequence number caused the harm, and otherwise maxAttempts.
func attemptsFor(r *verdict.Run) int {
	switch {
	case r.Outcome != verdict.Broken:
		return 1
	case hasReusedSequence(r):
		return maxRaces
	}
	return maxAttempts
}

func hasReusedSequence(r *verdict.Run) bool {
	return slices.ContainsFunc(r.Causes, func(c judge.Cause) bool { return c.Name == judge.ReusedSequence })
}

// repeats reports whether the run r shows the same kind of harm (losses, duplicates or a stalled program) as the
// earlier run was. A reused producer sequence number is reproduced only by a loss, because duplicates also occur
// without it.
func repeats(r *verdict.Run, was *verdict.Run) bool {
	return r.Stops != nil && was.Stops != nil || verdict.Alike(r.Effects, was.Effects) && (r.HasLoss() || !hasReusedSequence(was))
}
