package try

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// errDiverged ends a run that does not come to the point at which the first one failed.
var errDiverged = errors.New("the program did not come to this step as it did before")

// Again repeats a run of an earlier try. Options.Progress is told of each attempt when it begins: Done is how many came
// before it, and Total how many there are at most. One that cannot be judged is made again.
// The count begins anew if Again turns to another failure.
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
	s, dir, end, err := reopen(ctx, o, earlier)
	if err != nil {
		return Run{}, errors.Join(err, end())
	}
	was := earlier.Tried[n-1]
	s.earlier = traceOf(story, usual)
	failure := was.Failure.atSameRequest(story, usual)
	r, err := s.repetition(ctx, dir, &was).repeat(ctx, failure, failure.atCommit(was.Effects, &s.earlier, usual))
	return r, errors.Join(err, context.Cause(ctx), end())
}

// reopen opens an earlier try to repeat one of its runs, whose files will be in dir.
func reopen(ctx context.Context, o Options, earlier *Result) (s *session, dir string, end func() error, err error) {
	o.Settings = earlier.Settings
	if err := o.resolve(ctx); err != nil {
		return nil, "", func() error { return nil }, err
	}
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
	if hit < 0 || f.Step.Service != "" { // which is found by its name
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
	if f.Act != KillAnswered && !(packed && doubled) || f.Step.Service != "" {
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
