package try

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/procgroup"
)

// errDiverged ends a repeated run that does not reach the point at which the original run failed.
var errDiverged = errors.New("the program did not come to this step as it did before")

// Again repeats run n (from 1) of an earlier oncelog try: it runs the program under test with the same injected
// failure, in several attempts if necessary, and returns the result. Options.Progress is called at the start of each
// attempt: Done is the number of earlier attempts, and Total the maximum. An attempt that cannot be judged is retried.
// The count restarts if Again switches to another failure.
func Again(ctx context.Context, o Options, earlier *verdict.Result, n int) (verdict.Run, error) {
	if earlier.IsDuplicateEvent(n) {
		return duplicateEventAgain(ctx, o, earlier)
	}
	if n < 1 || n > len(earlier.Tried) {
		return verdict.Run{}, fmt.Errorf("%s has no run %d (it has 1-%d)", earlier.Try, n, len(earlier.Tried))
	}
	if k, err := plan.KindOf(earlier.Tried[n-1].Failure.Act); err == nil && k.Signals && !procgroup.HasSignals {
		return verdict.Run{}, fmt.Errorf("run %d pauses the program or asks it to end, which is not supported on Windows", n)
	}
	story, err := o.Store.Story(earlier.Try, n)
	if err != nil {
		return verdict.Run{}, err
	}
	usual, err := o.Store.Story(earlier.Try, 0)
	if err != nil {
		return verdict.Run{}, err
	}
	s, dir, end, err := reopen(ctx, o, earlier)
	if err != nil {
		return verdict.Run{}, errors.Join(err, end())
	}
	was := earlier.Tried[n-1]
	failure := was.Failure
	if !failure.Kind().Closing { // These depend on the program's progress, or hit its first write.
		s.earlier = traceOf(story, usual)
		failure = atSameRequest(failure, story, usual)
	}
	r, err := s.repetition(ctx, dir, &was).repeat(ctx, failure, atCommit(failure, was.Effects, &s.earlier, usual))
	return r, errors.Join(err, context.Cause(ctx), end())
}

// reopen creates a session with the settings of an earlier oncelog try, to repeat one of its runs of the program under
// test. It also returns the cleared directory for that run's files, and a cleanup function that the caller must call
// even after an error.
func reopen(ctx context.Context, o Options, earlier *verdict.Result) (s *session, dir string, end func() error, err error) {
	o.Settings = earlier.Settings
	if err := o.resolveWith(ctx, o.Settings.Reopen); err != nil {
		return nil, "", func() error { return nil }, err
	}
	forwarder, err := listen(o.Settings.Listen)
	if err != nil {
		return nil, "", func() error { return nil }, err
	}
	s = open(o, earlier.Try)
	s.forwarder = forwarder
	s.result.Learned = earlier.Learned
	dir = filepath.Join(o.Store.Dir, earlier.Try, verdict.AgainFolder)
	removeLogin, err := openLogin(&s.result.Settings)
	end = func() error {
		s.guard.Close()
		return errors.Join(forwarder.close(), removeLogin())
	}
	return s, dir, end, errors.Join(err, os.RemoveAll(dir)) // it may contain files that this run will not overwrite
}

// atSameRequest returns the injected failure f with its target narrowed to the request that it hit in run, the request
// log of an earlier run, so that a repetition hits the same one. With several producers or partitions, the order of
// requests varies. So the target names the transactional ID and the partition, provided that usual, the log of the run
// without failures, has the same request. It does not if the ID changes at each start, or if the client batches records
// as they arrive.
func atSameRequest(f plan.Failure, run, usual []story.Line) plan.Failure {
	run, usual = story.Join(run), story.Join(usual)
	hit := slices.IndexFunc(run, func(l story.Line) bool { return l.Act != "" && l.StepAPI() == f.Step.API })
	if hit < 0 || f.Step.Service != "" { // a service step is identified by its name
		return f
	}
	f.Step.Txid = knownTxid(run[hit].Txid, usual)
	f.Step.Nth = f.Step.Count(run[:hit+1])
	if f.Step.API != "Produce" || len(run[hit].Parts) != 1 {
		return f
	}
	exact := f
	exact.Step.Partition = run[hit].Parts[0].Partition + 1
	exact.Step.Nth = exact.Step.Count(run[:hit+1])
	for i := range usual {
		same := exact.Step.Is(&usual[i]) && exact.Step.Count(usual[:i+1]) == exact.Step.Nth
		if same && slices.Equal(usual[i].Parts[0].Keys, run[hit].Parts[0].Keys) {
			return exact
		}
	}
	return f
}

// atCommit converts f, a timing-dependent kill of the program under test, into a kill at a commit, which does the same
// harm deterministically. If effects, the wrong outputs that f caused, has duplicates, the kill comes before the next
// commit, when the work is done but not committed. Otherwise it comes after the last commit, when the offset is
// committed but the work is not done. A kill depends on timing if it follows a response after a delay, or if it depends
// on how the client batched its Produce requests. A failure at TxnOffsetCommit moves to EndTxn, and others are returned
// unchanged.
func atCommit(f plan.Failure, effects []judge.Wrong, t *trace, usual []story.Line) plan.Failure {
	if f.Step.API == "TxnOffsetCommit" {
		return atEnd(f, t)
	}
	doubled := slices.ContainsFunc(effects, func(w judge.Wrong) bool { return len(w.Binding().Doubled) > 0 })
	packed := f.Step.API == "Produce" && (f.Act == plan.KillBefore || f.Act == plan.KillApplied)
	if f.Act != plan.KillAnswered && !(packed && doubled) || f.Step.Service != "" {
		return f
	}
	seen := make([]int, len(t.inAll))
	for i := range usual {
		for j, kind := range t.inAll {
			if !kind.Is(&usual[i]) || kind.API == "Produce" {
				continue
			}
			switch seen[j]++; {
			case seen[j] == kind.Nth && !doubled:
				f = plan.Failure{Act: plan.KillApplied, Step: kind.Step}
			case seen[j] > kind.Nth && doubled:
				kind.Nth++
				return plan.Failure{Act: plan.KillBefore, Step: kind.Step}
			}
		}
	}
	return f
}

// atEnd returns the injected failure f with its target moved from a TxnOffsetCommit to the EndTxn of the same
// transaction. Clients commit offsets before or after they send the records, but EndTxn is always last.
func atEnd(f plan.Failure, t *trace) plan.Failure {
	end := story.Step{API: "EndTxn", Txid: f.Step.Txid, Nth: 1}
	for _, then := range t.untilFailure {
		if then.API == end.API && then.Txid == end.Txid {
			end.Nth += then.Nth
		}
	}
	f.Step = end
	return f
}
