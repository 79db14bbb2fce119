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

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// errSlow ends a run without a failure that would take too long for its backlog.
var errSlow = errors.New("the program does not finish them in time")

// runBacklog is runOne for the failure plan.Backlog. If f has no size yet, it chooses one.
func (s *session) runBacklog(ctx context.Context, dir string, n int, f plan.Failure) (r verdict.Run) {
	began := time.Now()
	defer func() { r.Seconds = time.Since(began).Seconds() }()
	b, err := s.learnBacklog(ctx, dir, f)
	f.Records = b.Settings.Records
	if err == nil {
		r = b.runWithSituation(ctx, dir, n, f)
	}
	if err == nil && r.Outcome != verdict.Kept && r.Outcome != verdict.Missed { // Equal results have already shown that they are repeatable.
		var variesMore bool
		if variesMore, err = b.checkRepeatable(ctx, filepath.Join(dir, "control"), n); variesMore {
			r = b.runWithSituation(ctx, dir, n, f)
		}
	}
	if err != nil {
		problem := fmt.Sprintf("%d records give no repeatable result without a failure: %v", f.Records, err)
		return verdict.Run{N: n, Failure: f, What: f.String(), Outcome: verdict.Untried, Problem: problem, Unrepeatable: true}
	}
	return r
}

// learnBacklog returns a session for the input of f, which has performed its baseline run below dir. That session is never nil.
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
	if causes := t.evidence().HarmWithoutFailure(0); len(causes) > 0 {
		return errors.New("the program loses records")
	}
	t.learnState(l)
	l.StartsAtEnd = small.StartsAtEnd
	s.result.Learned = *l
	return nil
}

// checkRepeatable performs the control run of a backlog in dir, and returns an error unless it has the results of the baseline run.
// variesMore reports that it has found fields or aggregates that vary only with this input; later runs then allow for them.
func (s *session) checkRepeatable(ctx context.Context, dir string, n int) (variesMore bool, err error) {
	l := &s.result.Learned
	aggregates := len(l.Aggregates)
	r := s.runOnce(ctx, dir, n, plan.Failure{Act: plan.Nothing}, false)
	if r.Outcome != verdict.Kept || len(r.BaselineCauses) > 0 {
		return false, fmt.Errorf("in a second run, %s", r.Result())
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
