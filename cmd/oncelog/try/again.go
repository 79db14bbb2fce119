package try

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// What a program does beside its requests takes a different time in each run. So a run that had
// broken a guarantee, and does not do so again, begins anew.
const (
	maxAttempts = 3  // runs in which the failure happened
	maxRaces    = 25 // the same, if the harm needs a race in the client, which most runs do not have
	maxDiverged = 3  // runs in which the program did not come to the same point
	maxMoved    = 3  // runs that missed the step, after which another one is chosen
)

// errDiverged ends a run that does not come to the point at which the first one failed.
var errDiverged = errors.New("the program did not come to this step as it did before")

// Again repeats a run of an earlier try. Options.Progress is told of each attempt when it begins: Done is how many came
// before it, and Total how many there are at most. One that does not hit the same request is made again.
func Again(ctx context.Context, o Options, earlier *Result, n int) (Run, error) {
	if n < 1 || n > len(earlier.Tried) {
		return Run{}, fmt.Errorf("%s has no run %d (it has 1-%d)", earlier.Try, n, len(earlier.Tried))
	}
	story, err := o.Store.Story(earlier.Try, n)
	if err != nil {
		return Run{}, err
	}
	usual, err := o.Store.Story(earlier.Try, 0)
	if err != nil {
		return Run{}, err
	}
	s, dir, end, err := reopen(o, earlier)
	if err != nil {
		return Run{}, errors.Join(err, end())
	}
	was := earlier.Tried[n-1]
	s.earlier = traceOf(story, usual)
	failure := was.Failure.atSameRequest(story, usual)
	r := s.repeat(ctx, dir, &was, failure, failure.atCommit(was.Effects, &s.earlier, usual))
	return r, errors.Join(context.Cause(ctx), end())
}

// reopen opens an earlier try to repeat one of its runs, whose files will be in dir.
func reopen(o Options, earlier *Result) (s *session, dir string, end func() error, err error) {
	o.Settings = earlier.Settings
	s = open(o, earlier.Try)
	s.result.Learned = earlier.Learned
	dir = filepath.Join(o.Store.Dir, earlier.Try, AgainFolder)
	removeLogin, err := s.result.Settings.openLogin()
	end = func() error {
		s.guard.close()
		return removeLogin()
	}
	return s, dir, end, errors.Join(err, os.RemoveAll(dir)) // it may have what this run will not write
}

// repeat causes the failure f again. If f is a timed kill, it causes atCommit instead. A program that commits
// by a timer may never send that commit: then repeat causes f itself.
func (s *session) repeat(ctx context.Context, dir string, was *Run, f, atCommit Failure) Run {
	past := s.earlier
	past.untilFailure = slices.Clone(past.untilFailure) // retarget changes it
	first := f
	if f.Act == KillAnswered && atCommit != f {
		first = atCommit
		s.earlier = trace{} // it needs nothing but its step
	}
	r := s.attempt(ctx, dir, was, first, atCommit)
	replaced := r.Failure.Act != f.Act || r.Failure.Step.API != f.Step.API
	if r.Outcome != Missed || !replaced {
		return r
	}
	s.earlier = past
	return s.attempt(ctx, dir, was, f, f)
}

// attempt runs the program until it breaks the same guarantee as in the run that is repeated,
// or has shown that it does not. If it does not come to the same point, the failure at the
// commit takes the place of f.
func (s *session) attempt(ctx context.Context, dir string, was *Run, f, atCommit Failure) (r Run) {
	var attempts, diverged, moved int
	total := was.attempts()
	harmed := false // an attempt did harm, but not that of the race: then more attempts look for it again
	for attempts < total || harmed && attempts < 2*total {
		s.tell(Progress{Total: max(total, attempts+1), Done: attempts})
		s.earlier.strict = was.Outcome == Broken && diverged < maxDiverged
		r = s.one(ctx, dir, was.N, f)
		switch {
		case was.Outcome != Broken || r.repeats(was, total-attempts) || ctx.Err() != nil:
			return r
		case r.diverged:
			diverged++
			if diverged == maxDiverged && atCommit != f {
				f = atCommit
				s.earlier = trace{}
			}
			continue
		}
		harmed = harmed || alike(r.Effects, was.Effects)
		lines, err := readStory(dir)
		if err != nil {
			r.Outcome = Crashed
			r.Problem = cmp.Or(r.Problem, err.Error())
			return r
		}
		at, missed := f.Step, r.Outcome == Missed
		s.earlier.retarget(&f.Step, lines, missed)
		if missed && f.Step != at && moved < maxMoved {
			moved++
		} else {
			attempts++
		}
	}
	return r
}

// attempts is how often a run is repeated at most.
func (r *Run) attempts() int {
	switch {
	case r.Outcome != Broken:
		return 1
	case r.raced():
		return maxRaces
	}
	return maxAttempts
}

// raced says that a race in the client has done harm.
func (r *Run) raced() bool {
	return slices.ContainsFunc(r.Causes, func(c Cause) bool { return c.Name == reusedSequence })
}

// repeats says that a run shows the harm of another. If that had a race, other harm counts only in the last attempts.
func (r *Run) repeats(was *Run, attemptsLeft int) bool {
	return alike(r.Effects, was.Effects) && (r.raced() || !was.raced() || attemptsLeft <= maxAttempts)
}

// again is the command that repeats a run. It names the users, whose passwords are not stored.
func (s *Settings) again(run int) string {
	command := fmt.Sprintf("oncelog try again %d", run)
	for _, user := range s.Users {
		command += fmt.Sprintf(" --user %s:PASSWORD", user.Name)
	}
	return command
}

// atSameRequest is the failure at the request that it hit in a run. Where a program has several
// producers, or writes to several partitions, which of them comes first differs: so they are
// named, if the run without failures, usual, has the same request. It has not where an id is
// new at each start, or the client packs records into requests as they come.
func (f Failure) atSameRequest(run, usual []Line) Failure {
	hit := slices.IndexFunc(run, func(l Line) bool { return l.Act != "" && l.stepAPI() == f.Step.API })
	if hit < 0 {
		return f
	}
	f.Step.Txid = knownTxid(run[hit].Txid, usual)
	f.Step.Nth = f.Step.count(run[:hit+1])
	if f.Step.API != "Produce" || len(run[hit].Parts) != 1 {
		return f
	}
	exact := f
	exact.Step.partition = run[hit].Parts[0].Partition + 1
	exact.Step.Nth = exact.Step.count(run[:hit+1])
	for i := range usual {
		same := exact.Step.is(&usual[i]) && exact.Step.count(usual[:i+1]) == exact.Step.Nth
		if same && slices.Equal(usual[i].Parts[0].Keys, run[hit].Parts[0].Keys) {
			return exact
		}
	}
	return f
}

// atCommit is a kill that depends on the time as one at a commit, with the same effect each
// time. A record is doubled if its work is done and not committed: before the next commit. It
// is lost if it is committed and its work not done: after the last one. The time is that since
// an answer, or what the client had fetched and packed into its Produce requests until then.
func (f Failure) atCommit(effects []Wrong, t *trace, usual []Line) Failure {
	if f.Step.API == "TxnOffsetCommit" {
		return f.atEnd(t)
	}
	doubled := slices.ContainsFunc(effects, func(w Wrong) bool { return len(w.Doubled) > 0 })
	packed := f.Step.API == "Produce" && (f.Act == KillBefore || f.Act == KillApplied)
	if f.Act != KillAnswered && !(packed && doubled) {
		return f
	}
	seen := make([]int, len(t.inAll))
	for i := range usual {
		for j, kind := range t.inAll {
			if !kind.is(&usual[i]) || kind.API == "Produce" {
				continue
			}
			switch seen[j]++; {
			case seen[j] == kind.Nth && !doubled:
				f = Failure{Act: KillApplied, Step: kind.Step}
			case seen[j] > kind.Nth && doubled:
				kind.Nth++
				return Failure{Act: KillBefore, Step: kind.Step}
			}
		}
	}
	return f
}

// atEnd moves a failure from the commit of offsets to the end of the same transaction. Clients
// send the commit before the records or after them; the end is always last.
func (f Failure) atEnd(t *trace) Failure {
	end := Step{API: "EndTxn", Txid: f.Step.Txid, Nth: 1}
	for _, then := range t.untilFailure {
		if then.API == end.API && then.Txid == end.Txid {
			end.Nth += then.Nth
		}
	}
	f.Step = end
	return f
}
