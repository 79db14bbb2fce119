package try

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/registry/serde"
	"github.com/oncelog/oncelog/protocol"
)

// Options configures a try.
type Options struct {
	Settings Settings
	Input    []*kgo.Record // for each topic of Settings.Inputs; if nil, records are generated
	Encoder  Encoder       // for Settings.Schema
	Store    Store
	Progress func(Progress) // receives progress updates, one call at a time; may be nil
}

// An Encoder registers a schema for the values of a topic, and returns a function that converts JSON to such a value.
type Encoder func(ctx context.Context, registry *serde.Client, topic string) (func(json []byte) ([]byte, error), error)

// Progress describes how far a try has advanced.
type Progress struct {
	Learned *Learned
	Total   int  // runs with a failure, if the budget lasts
	Done    int  // of those
	Run     *Run // the run that has just ended; nil at the start

	BadRecords bool // the run with bad records begins, after the others
}

// errLate ends a run that takes too long.
var errLate = errors.New("the run took too long")

// isLate reports whether err is errLate or a context deadline, which both mean that the run timed out.
func isLate(err error) bool {
	return errors.Is(err, errLate) || errors.Is(err, context.DeadlineExceeded)
}

// A session is a try in progress.
type session struct {
	Options
	result     *Result
	guard      *guard
	earlier    trace // of the run that is repeated
	concurrent bool  // several runs execute concurrently

	controlDone chan struct{} // closed when run 1 has ended; nil if it is not part of the session
	single      atomic.Bool   // a second instance cannot run
}

func open(o Options, name string) *session {
	if o.Input == nil {
		o.Input = generate(&o.Settings)
	}
	result := &Result{Try: name, Began: time.Now(), Settings: o.Settings, Tried: []Run{}, Effects: []Effect{}}
	return &session{Options: o, result: result, guard: startGuard()}
}

// resolve reads the --uses variables and compiles the --ignore patterns of o.Settings, and checks that the services of
// --uses accept connections.
func (o *Options) resolve(ctx context.Context) error {
	input := o.Input
	if input == nil {
		input = generate(&o.Settings)
	}
	if err := o.Settings.resolve(input); err != nil {
		return err
	}
	return o.Settings.checkServices(ctx)
}

// Do tests a program's delivery guarantees: it runs the program without a failure and then once for each chosen
// failure, and saves and returns the verdict. After an error, the result holds what is known so far, and is nil if
// nothing was started.
func Do(ctx context.Context, o Options) (*Result, error) {
	if err := o.resolve(ctx); err != nil {
		return nil, err
	}
	name, err := o.Store.create(time.Now())
	if err != nil {
		return nil, err
	}
	s := open(o, name)
	defer s.guard.close()
	removeLogin, err := s.result.Settings.openLogin()
	if err == nil {
		err = s.learn(ctx)
	}
	if err == nil {
		err = s.tryAll(ctx, choose(&s.result.Learned, &s.result.Settings))
	}
	if err == nil && s.Settings.BadRecords {
		n := len(s.result.Tried) + 1
		s.result.BadRecords, err = s.tryBadRecords(ctx, s.Store.RunFolder(name, n), n)
	}
	if err != nil && (ctx.Err() == nil || len(s.result.Effects) == 0) { // findings from before an interruption count
		s.result.Problem = err.Error()
	}
	s.result.Seconds = time.Since(s.result.Began).Seconds()
	return s.result, errors.Join(err, removeLogin(), o.Store.save(s.result), o.Store.trim(maxStore))
}

// conclude derives the verdict and the notes from all runs, and stores them in s.result. It returns an error if the two
// runs without a failure (the baseline and the control run) differ, or too few runs were judged.
func (s *session) conclude() error {
	r := s.result
	if second := &r.Tried[0]; second.Outcome != Kept { // it had no failure, like run 0
		return second.mismatchError(&r.Settings, s.Store.RunFolder(r.Try, second.N))
	}
	r.Learned.NeverCommits = r.Tried[0].neverCommits
	r.explainRestarts()
	r.Effects, r.Runs = judge(r.Learned.Yields, r.Tried)
	r.leaveOpen()
	for i := range r.Learned.Yields {
		if y := &r.Learned.Yields[i]; y.isEmpty() {
			r.Empty = append(r.Empty, y.Effect)
		}
	}
	r.Notes, r.Unchecked = notes(r), unchecked(r)
	if r.Runs == 0 || r.hasTooFewRuns() {
		for i := range r.Effects {
			r.Effects[i].Guarantee = ""
		}
	}
	switch {
	case r.Runs == 0:
		return errors.New("no run could be judged; oncelog try show 1 has what the program said")
	case r.hasTooFewRuns() && !r.cutShort:
		return fmt.Errorf("no record was lost or duplicated, but %s tells too little. %s",
			protocol.Count(r.Runs, "run"), strings.Join(r.Notes, " "))
	case r.hasTooFewRuns():
		return fmt.Errorf("no record was lost or duplicated, but %s tells too little: the time was over after %d of %d failures. "+
			"Allow more time with --budget, such as --budget 5m", protocol.Count(r.Runs, "run"), r.Planned-r.Untried, r.Planned)
	}
	return nil
}

func (s *session) reportProgress(p Progress) {
	if s.Progress != nil {
		p.Learned = &s.result.Learned
		s.Progress(p)
	}
}

// trial returns the state for run n of the program under test, not yet started, with begins as its initial phase. Run 0
// is the baseline run, which has no failure.
func (s *session) trial(n int, begins phase) *trial {
	return &trial{
		settings: &s.result.Settings, plain: s.Input, input: s.Input, encoder: s.Encoder, guard: s.guard, concurrent: s.concurrent,
		dir: s.Store.RunFolder(s.result.Try, n), phase: begins,
	}
}

// laterTrial returns the state for a new, unstarted run that has its files in dir and uses what was learned from the
// baseline run (the first, without a failure).
func (s *session) laterTrial(dir string) *trial {
	t := s.trial(0, working)
	t.learned = &s.result.Learned
	t.sent = t.learned.Sent
	t.dir = dir
	t.earlier = s.earlier
	t.controlDone = s.controlDone
	if t.learned.StartsAtEnd {
		t.phase = unwritten
	}
	if t.settings.Post != "" || t.learned.ConnectsLate {
		t.startup = t.learned.startupLimit(t.settings)
	}
	return t
}

// runOne runs the program with the failure f, as run n with its files in dir, and returns the judged run.
func (s *session) runOne(ctx context.Context, dir string, n int, f Failure) (r Run) {
	t := s.laterTrial(dir)
	r = Run{N: n, Failure: f, What: f.String()}
	began := time.Now()
	defer func() { r.Seconds = time.Since(began).Seconds() }()
	within, cancel := s.Settings.bound(ctx, t.learned)
	defer cancel()
	yields, came, err := t.play(within, f)
	if came && err == nil {
		err = t.judgeRun(within, &r, yields)
	}
	switch {
	case errors.Is(err, errDiverged):
		r.Outcome, r.Problem = Missed, err.Error()
		r.diverged = true
	case errors.Is(err, errSingle):
		r.Outcome, r.Problem = Untried, err.Error()
		r.single = true
	case err != nil && isLate(errors.Join(err, context.Cause(within))):
		r.Outcome, r.Problem = Late, "the run did not end: "+t.whyLate()
	case err != nil:
		r.Outcome, r.Problem = Crashed, err.Error()
	case !came:
		r.Outcome, r.Problem = Missed, "the program did not come to this step"
	}
	if r.Unfinished = t.failed && (r.Outcome == Late || r.Outcome == Crashed); r.Unfinished && ctx.Err() == nil {
		t.setWrong(&r, t.salvage(ctx))
	}
	if err := t.close(); err != nil && r.Problem == "" {
		r.Problem = err.Error()
		if r.Outcome != Broken {
			r.Outcome = Crashed
		}
	}
	if t.noCommit {
		r.What = fmt.Sprintf("killed while %s was under way, after %.0f s without a commit", f.Step, autoCommit.Seconds())
	}
	r.crowded = t.concurrent && !t.failed && (r.Outcome == Crashed || r.Outcome == Late || r.Outcome == Broken)
	return r
}

// judgeRun compares yields, the outputs of a finished run, with those of the run without failures, sets the outcome and
// the causes in r, and saves a snapshot of the brokers if the run broke a guarantee.
func (t *trial) judgeRun(ctx context.Context, r *Run, yields []Yield) error {
	wrong, err := t.assess(ctx, yields)
	if err != nil {
		return err
	}
	switch {
	case t.stopped != nil:
		wrong = onlyDoubled(wrong)
	case t.phase == gaveUp:
		wrong = t.evidence().withoutReportedLosses(wrong)
	case t.control:
		r.neverCommits = t.evidence().neverCommits(t.learned)
		r.unstable, r.unordered = t.findUnstable(yields)
	}
	r.Outcome = Kept
	t.setWrong(r, wrong)
	if r.Stops = t.stopped; r.Stops != nil {
		r.Outcome = Broken
		r.Causes = append(r.Causes, t.evidence().causeOfStop(r.N, r.Stops))
	}
	return t.saveSnapshot(ctx, r, yields)
}

// setWrong stores the deviations wrong in r. If they include a loss, a duplicate or a changed value, it marks r as
// Broken and sets its causes.
func (t *trial) setWrong(r *Run, wrong []Wrong) {
	r.Effects = wrong
	if slices.ContainsFunc(wrong, func(w Wrong) bool { return w.broken() || len(w.Differs) > 0 }) {
		r.Outcome = Broken
		r.Causes = t.evidence().causes(r.N, wrong)
	}
}

func (t *trial) evidence() *evidence {
	e := &evidence{
		story:    t.cluster.traffic.story(),
		input:    t.input,
		outputs:  t.settings.Outputs,
		fromEnd:  t.cluster.traffic.any((*Line).asksForEnd),
		producer: len(t.settings.Inputs) == 0,
		posted:   t.settings.Post != "",
		topics:   len(t.settings.Inputs),
	}
	if t.learned != nil {
		e.commitsEarly = t.learned.CommitsFirst
		e.commitsNever = t.learned.NeverCommits
		e.remembers = t.learned.Remembers
		e.client = t.learned.Client.Name
	}
	return e
}
