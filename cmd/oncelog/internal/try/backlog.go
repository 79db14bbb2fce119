package try

// This file performs the run with a backlog. It has a larger input than the others, and so needs its own runs without a failure.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

var (
	// errSlow ends a run without a failure that would take too long for its backlog.
	errSlow = errors.New("the program does not finish them in time")
	// errVaries means that the control run of a backlog has ended in another way than its baseline run.
	errVaries = errors.New("in a second run")
)

// A provenLoss ends a run with a backlog, because the requests of a run without a failure prove that records are lost.
type provenLoss struct {
	dir    string // of that run
	wrong  []judge.Wrong
	causes []judge.Cause
}

func (*provenLoss) Error() string { return "the program loses records" }

// runBacklog is runOne for the failure plan.Backlog. If f has no size yet, it chooses one.
func (s *session) runBacklog(ctx context.Context, dir string, n int, f plan.Failure) (r verdict.Run) {
	began := time.Now()
	defer func() { r.Seconds = time.Since(began).Seconds() }()
	b, err := s.learnBacklog(ctx, dir, f)
	f.Records = b.Settings.Records
	if err != nil {
		return withoutBaseline(dir, n, f, err)
	}
	r = b.runWithSituation(ctx, dir, n, f)
	if r.Outcome != verdict.Broken { // Equal results are repeatable, so only a deviation needs a control run.
		return r
	}
	if r.Unconfirmed = s.endedRuns != nil && !r.Unfinished && r.AddsNothingTo(s.endedRuns()); r.Unconfirmed {
		return r
	}
	observed := b.observed
	variesMore, err := b.checkRepeatable(ctx, filepath.Join(dir, "control"), n)
	switch {
	case err != nil:
		return withoutBaseline(dir, n, f, err)
	case variesMore && r.Unfinished: // It has shown no loss.
		return b.runWithSituation(ctx, dir, n, f)
	case variesMore:
		b.judgeAgain(&r, observed, dir)
	}
	return r
}

// withoutBaseline returns run n of the failure f, which is not judged because a run without a failure has ended with err.
// A proven loss counts, and the files of its run move to dir.
func withoutBaseline(dir string, n int, f plan.Failure, err error) verdict.Run {
	r := verdict.Run{N: n, Failure: f, What: f.String(), Outcome: verdict.Untried}
	var loss *provenLoss
	var own *programError
	switch {
	case errors.As(err, &loss):
		r.What = fmt.Sprintf("a backlog of %d records, without any failure", f.Records)
		r.Outcome, r.Effects, r.Causes, r.Lacks = verdict.Broken, loss.wrong, loss.causes, "oncelog rejected no write"
		for i := range r.Causes {
			r.Causes[i].Run = n
		}
		if err := moveFiles(loss.dir, dir); err != nil {
			r.Problem = err.Error()
		}
	case errors.Is(err, errVaries), errors.As(err, &own):
		r.Problem, r.Unrepeatable = fmt.Sprintf("%d records give no repeatable result without a failure: %v", f.Records, err), true
	default:
		r.Problem = fmt.Sprintf("with %d records and no failure, %v", f.Records, err)
	}
	return r
}

// moveFiles moves the files of one run to the directory of another, and removes its own.
func moveFiles(from, to string) error {
	entries, err := os.ReadDir(from)
	for _, e := range entries {
		target := filepath.Join(to, e.Name())
		err = errors.Join(err, os.RemoveAll(target), os.Rename(filepath.Join(from, e.Name()), target))
	}
	return errors.Join(err, os.Remove(from))
}

// judgeAgain judges the run r in dir anew from its observation e, and allows for what the control run has found to vary.
func (s *session) judgeAgain(r *verdict.Run, e *judge.Observation, dir string) {
	l := &s.result.Learned
	e.Unstable, e.Unordered, e.Aggregates = l.Unstable, l.Unordered, l.Aggregates
	r.Outcome = verdict.Kept
	r.Apply(e)
	r.RequireSituation(e)
	report.AddSteps(r, e.Story)
	if err := verdict.SaveObservation(dir, e); err != nil {
		r.Problem = err.Error()
	}
}

// learnBacklog returns a session for the input of f, which has performed its baseline run below dir. That session is never nil.
// It measures how many records fit, because the first run cannot tell a slow program from one that waits for a timer.
func (s *session) learnBacklog(ctx context.Context, dir string, f plan.Failure) (*session, error) {
	small, first := &s.result.Learned, s.laterTrial(dir)
	b := s.withRecords(cmp.Or(f.Records, plan.BacklogRecords))
	if err := first.awaitTurn(ctx, f); err != nil {
		return b, err
	}
	dir = filepath.Join(dir, "baseline")
	q := newQuota(small, b.Settings.Records)
	if f.Records == 0 {
		q.limit = b.Settings.Patience() + time.Duration(small.Pause*float64(time.Second))
	}
	err := b.learnWithin(ctx, dir, small, q)
	if errors.Is(err, errSlow) && f.Records == 0 {
		b = s.withRecords(q.recordsThatFit(small, b.Settings.Patience(), b.Settings.Quiet))
		err = b.learnWithin(ctx, dir, small, newQuota(small, b.Settings.Records))
	}
	if err == nil {
		err = first.awaitControl(ctx)
	}
	if err == nil {
		l := &b.result.Learned
		l.Unstable, l.Unordered, l.Aggregates, l.NeverCommits = small.Unstable, small.Unordered, small.Aggregates, small.NeverCommits
	}
	return b, err
}

// withRecords returns a session for the same program with n generated records.
func (s *session) withRecords(n int) *session {
	o := s.Options
	o.Settings, o.Progress, o.Advise = s.result.Settings, nil, nil
	o.Settings.Records = n
	o.Input = generate(&o.Settings)
	return &session{
		Options: o, result: &verdict.Result{Try: s.result.Try, Settings: o.Settings}, guard: s.guard, forwarder: s.forwarder,
		concurrent: s.concurrent, freeSlots: s.freeSlots, hasBacklog: true,
	}
}

// learnWithin performs the baseline run of a backlog in dir. small describes the one with the usual input. It returns errSlow
// if the program does not meet q.
func (s *session) learnWithin(ctx context.Context, dir string, small *plan.Learned, q *quota) error {
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	t := s.trial(0, working)
	if t.dir, t.baseline.quota = dir, q; small.StartsAtEnd {
		t.phase = unwritten
	}
	l, err := s.observe(ctx, t)
	if t.cluster != nil {
		q.wrote = t.cluster.traffic.wrote()
	}
	if err != nil {
		return err
	}
	// A program that keeps running, and gets no limit, has had the time that it needs. It may filter more than the first run has shown.
	if finished := q.wrote >= q.writes || t.cluster.traffic.committed(t.cluster.ends); !finished && (q.limit > 0 || !l.Stays) {
		return errSlow
	}
	e := t.evidence()
	e.Client = l.Client.Name
	if causes := e.HarmWithoutFailure(0); len(causes) > 0 {
		hasPassed := t.cluster.traffic.committed(t.cluster.ends) || !small.Commits() // or else it may still repeat the write
		if lost := e.LostWithoutFailure(l.Yields); len(lost) > 0 && hasPassed {
			return &provenLoss{dir, lost, causes}
		}
		return errors.New("a write of the program failed, and was not made up for")
	}
	t.learnState(l)
	l.StartsAtEnd = small.StartsAtEnd
	s.result.Learned = *l
	return nil
}

// checkRepeatable performs the control run of a backlog in dir, and returns an error unless it has the results of the baseline run.
// variesMore reports that it has found fields or aggregates that vary only with this input; the run must then allow for them.
func (s *session) checkRepeatable(ctx context.Context, dir string, n int) (variesMore bool, err error) {
	l := &s.result.Learned
	aggregates := len(l.Aggregates)
	r := s.runOnce(ctx, dir, n, plan.Failure{Act: plan.Nothing}, false)
	switch {
	case len(r.BaselineCauses) > 0 && r.HasLoss():
		return false, &provenLoss{dir, r.Effects, r.BaselineCauses}
	case r.Outcome == verdict.Broken, r.Outcome == verdict.Crashed:
		return false, fmt.Errorf("%w, %s", errVaries, r.Result())
	case r.Outcome != verdict.Kept, len(r.BaselineCauses) > 0:
		return false, fmt.Errorf("a second run could not confirm the first: %s", r.Result())
	}
	unstable := map[string][]string{}
	maps.Copy(unstable, l.Unstable)
	for output, labels := range r.Unstable {
		unstable[output] = slices.Compact(slices.Sorted(slices.Values(slices.Concat(unstable[output], labels))))
		variesMore = variesMore || len(unstable[output]) > len(l.Unstable[output])
	}
	l.Unstable, l.Unordered = unstable, slices.Concat(l.Unordered, r.Unordered)
	return variesMore || len(l.Aggregates) > aggregates, nil
}

// maxExtensions limits how often the time for a backlog begins again because the machine was busy, perhaps only with the other
// runs of the try. A program that has not done a tenth of its work by then gets no extension.
const maxExtensions = 2

// A quota is the work that a program must do on a backlog, and the time that it has for that.
type quota struct {
	writes int           // records, to any topic
	limit  time.Duration // from the first delivery; 0 for none

	began      load // at the first delivery, or the last extension
	extensions int
	wrote      int // when the run ended
}

// newQuota returns a quota without a limit for an input of n records. It expects nearly as many writes for each record as small has.
func newQuota(small *plan.Learned, n int) *quota {
	return &quota{writes: small.Written * n / small.In * 9 / 10}
}

// checkQuota returns errSlow if the time of the run's quota is over, and the program has not finished its input.
func (t *trial) checkQuota() error {
	q, traffic := t.baseline.quota, t.cluster.traffic
	switch {
	case q == nil || q.limit == 0:
	case q.began.at.IsZero():
		if traffic.any((*story.Line).HasRecords) {
			q.began = readLoad()
		}
	case time.Since(q.began.at) < q.limit, traffic.wrote() >= q.writes:
	case q.extensions < maxExtensions && 10*traffic.wrote() >= q.writes && readLoad().busySince(q.began):
		q.began, q.extensions = readLoad(), q.extensions+1
	case !traffic.committed(t.cluster.ends) || traffic.idle() < t.settings.Quiet: // It may commit before its work.
		return errSlow
	}
	return nil
}

// recordsThatFit returns the size of an input that a program which has missed q can finish in time. If it has written nothing,
// its pace follows from small, in which it needed at most the quiet period or its longest pause for all records.
func (q *quota) recordsThatFit(small *plan.Learned, limit, quiet time.Duration) int {
	n := q.wrote * small.In / max(small.Written, 1)
	if q.wrote == 0 {
		n = int(float64(small.In) * limit.Seconds() / max(small.Pause, quiet.Seconds()))
	}
	return max(min(n, plan.BacklogRecords)*4/5, small.In)
}
