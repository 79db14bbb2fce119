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

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/procgroup"
	"github.com/oncelog/oncelog/internal/schema/serde"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// Options configures a try.
type Options struct {
	Settings config.Settings
	Input    []*kgo.Record     // for each topic of Settings.Inputs; if nil, records are generated
	Fixture  *fixture.Prepared // if not nil, it provides the input, the topics and the schemas
	Encoder  Encoder           // for Settings.Schema
	Store    verdict.Store
	Progress func(Progress) // receives progress updates, one call at a time; may be nil
	Advise   func(string)   // receives advice while the baseline run seems stuck; may be nil

	schemas []*kgo.Record // of the fixture
}

// An Encoder registers a schema for the values of a topic, and returns a function that converts JSON to such a value.
type Encoder func(ctx context.Context, registry *serde.Client, topic string) (func(json []byte) ([]byte, error), error)

// Progress describes how far a try has advanced.
type Progress struct {
	Learned *plan.Learned
	Total   int          // runs with a failure, if the budget lasts
	Done    int          // of those
	Run     *verdict.Run // the run that has just ended, or nil
	Ended   bool         // no more failures will be tried

	Paused int // runs with a long pause that are under way; the start of each is an update

	BadRecords bool // the run with bad records begins, after the others
	StartsOver bool // the baseline run is repeated, and the runs so far do not count
}

// errLate ends a run that takes too long.
var errLate = errors.New("the run took too long")

// errUnplanned ends a run whose failure did not happen as planned, so that it does not count as tried.
var errUnplanned = errors.New("the failure did not happen as planned")

// isLate reports whether err is errLate or a context deadline, which both mean that the run timed out.
func isLate(err error) bool {
	return errors.Is(err, errLate) || errors.Is(err, context.DeadlineExceeded)
}

// A session is a try in progress.
type session struct {
	Options
	result     *verdict.Result
	guard      *procgroup.Guard
	forwarder  *forwarder // nil without --listen
	earlier    trace      // of the run that is repeated
	concurrent bool       // several runs execute concurrently
	hasBacklog bool       // it performs only the runs of plan.Backlog, for another session
	slots      int        // the number of runs that can each have their own services; 0 if they share them
	freeSlots  slotPool
	initial    map[string]*initialRows // by output

	first     *trial   // the baseline run, once it has ended
	discarded []*trial // earlier baseline runs, which have lacked a topic
	suspects  []string // see suspectTopics

	foundTopics bool // the user has named no output, so Settings.Outputs has the topics that the baseline run wrote to

	observed *judge.Observation // with hasBacklog: of its last run that was judged

	endedRuns func() []verdict.Run // returns the runs of the try that have ended; nil if it repeats a single run

	controlDone chan struct{} // closed when run 1 has ended; nil if it is not part of the session
	single      atomic.Bool   // a second instance has exited, and no run has had two
	paired      atomic.Bool   // a run with two instances was judged
}

func open(o Options, name string) *session {
	if o.Input == nil {
		o.Input = generate(&o.Settings)
	}
	result := &verdict.Result{Try: name, Began: time.Now(), Settings: o.Settings, Tried: []verdict.Run{}, Effects: []verdict.Effect{}}
	return &session{Options: o, result: result, guard: procgroup.StartGuard()}
}

// resolve unpacks the fixture, reads the --uses variables, compiles the --ignore patterns, and checks that the services
// of --uses accept connections.
func (o *Options) resolve(ctx context.Context) error { return o.resolveWith(ctx, o.Settings.Resolve) }

// resolveWith is like resolve, and completes the settings with complete, which gets the input.
func (o *Options) resolveWith(ctx context.Context, complete func([]*kgo.Record) error) error {
	if err := o.unpack(ctx); err != nil {
		return err
	}
	input := o.Input
	if input == nil {
		input = generate(&o.Settings)
	}
	if err := complete(input); err != nil {
		return err
	}
	return checkServices(&o.Settings, ctx)
}

// Do tests a program's delivery guarantees: it runs the program without a failure and then once for each chosen
// failure, and saves and returns the verdict. After an error, the result holds what is known so far, and is nil if
// nothing was started.
func Do(ctx context.Context, o Options) (*verdict.Result, error) {
	if err := o.resolve(ctx); err != nil {
		return nil, err
	}
	if err := o.checkBadInput(); err != nil {
		return nil, err
	}
	forwarder, err := listen(o.Settings.Listen)
	if err != nil {
		return nil, err
	}
	name, err := o.Store.Create(time.Now())
	if err != nil {
		return nil, errors.Join(err, forwarder.close())
	}
	s := open(o, name)
	s.forwarder = forwarder
	defer s.guard.Close()
	removeLogin, err := openLogin(&s.result.Settings)
	if err == nil {
		err = s.learn(ctx)
	}
	if err == nil {
		err = s.tryFailures(ctx)
	}
	if err == nil {
		err = s.tryOtherInput(ctx)
	}
	if err != nil && (ctx.Err() == nil || len(s.result.Effects) == 0) { // findings from before an interruption count
		s.result.Problem = err.Error()
	}
	s.result.Seconds = time.Since(s.result.Began).Seconds()
	return s.result, errors.Join(err, forwarder.close(), removeLogin(), o.Store.Save(s.result), o.Store.Trim(verdict.MaxStore))
}

// tryFailures chooses the failures and tries them. It starts over if the control run shows that a missing topic has spoiled
// the baseline run.
func (s *session) tryFailures(ctx context.Context) error {
	for {
		err := s.tryAll(ctx, plan.Choose(&s.result.Learned, &s.result.Settings))
		isSpoiled := errors.Is(err, errRefuted) || err != nil && s.canRepeatBaseline() && s.controlBlamesTopics()
		if !isSpoiled || ctx.Err() != nil {
			return err
		}
		s.reportProgress(Progress{StartsOver: true})
		if err := s.discardBaseline(); err != nil {
			return err
		}
		if err := s.learnBaseline(ctx); err != nil {
			return err
		}
	}
}

// mustHaveResults reports whether the user has named the output to get a verdict on it. A service that gets requests may only be
// there because the program needs it.
func (s *session) mustHaveResults(output string) bool {
	if slices.Contains(s.Settings.Outputs, output) {
		return !s.foundTopics && output != s.Settings.DeadLetterTopic
	}
	return !slices.Contains(s.Settings.Calls, output) || !s.first.cluster.traffic.any(func(l *story.Line) bool { return l.Service == output })
}

// conclude derives the verdict and the notes from all runs, and stores them in s.result. It returns an error if the two
// runs without a failure (the baseline and the control run) differ, too few runs were judged, or the verdict would
// hide the harm of a discarded baseline run.
func (s *session) conclude() error {
	r := s.result
	if err := r.RejectBaseline(r.Tried[0].BaselineCauses); err != nil {
		return err
	}
	if second := &r.Tried[0]; second.Outcome != verdict.Kept { // it had no failure, like run 0
		return mismatchError(second, &r.Settings, s.Store.RunFolder(r.Try, second.N))
	}
	r.Learned.NeverCommits = r.Tried[0].NeverCommits
	r.ExplainRestarts()
	r.Effects, r.Runs = verdict.Tally(r.Learned.JudgedYields(), r.Tried)
	r.LeaveOpen()
	r.RequireEvidence()
	for i := range r.Learned.Yields {
		if y := &r.Learned.Yields[i]; y.IsEmpty() && !y.Inferred {
			r.Empty = append(r.Empty, y.Effect)
			if s.mustHaveResults(y.Effect) {
				r.Unseen = append(r.Unseen, y.Effect)
			}
		}
	}
	r.Notes = verdict.Notes(r)
	r.Qualify()
	r.NoteCalls()
	if err := s.judgeDiscarded(); err != nil {
		r.Effects = []verdict.Effect{}
		return err
	}
	if r.HasNoRun() || r.HasTooFewRuns() {
		for i := range r.Effects {
			r.Effects[i].Guarantee = ""
		}
	}
	switch {
	case r.HasTooFewRuns() && r.Interrupted():
		return fmt.Errorf("the try was interrupted after %s, which is too early for a verdict", phrase.Count(r.Runs, "run"))
	case r.HasNoRun():
		return errors.New("no run could be judged; oncelog try show 1 has what the program said")
	case r.HasTooFewRuns() && !r.CutShort:
		return fmt.Errorf("no record was lost or duplicated, but %s tells too little. %s",
			phrase.Count(r.Runs, "run"), strings.Join(r.Notes, " "))
	case r.HasTooFewRuns():
		return fmt.Errorf("no record was lost or duplicated, but %s tells too little: the time was over after %d of %d failures. "+
			"Allow more time with --budget, such as --budget 5m", phrase.Count(r.Runs, "run"), r.Planned-r.Untried, r.Planned)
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
		dir: s.Store.RunFolder(s.result.Try, n), phase: begins, forwarder: s.forwarder, schemas: s.schemas,
		baseline: baselineState{advise: s.Advise, initial: s.initial, repeats: s.lastDiscarded()},
		slot:     firstSlot, hasBacklog: s.hasBacklog,
	}
}

// laterTrial returns the state for a new, unstarted run that has its files in dir and uses what was learned from the
// baseline run (the first, without a failure).
func (s *session) laterTrial(dir string) *trial {
	t := s.trial(0, working)
	t.learned = &s.result.Learned
	t.sent, t.places = t.learned.Sent, t.learned.Places
	t.dir = dir
	t.earlier = s.earlier
	t.controlDone, t.hasSuspects = s.controlDone, len(s.suspects) > 0
	if t.learned.StartsAtEnd {
		t.phase = unwritten
	}
	if t.settings.Post != "" || t.learned.ConnectsLate {
		t.startup = startupLimit(t.learned, t.settings)
	}
	return t
}

// extraTime returns how long the failure f and the waits for commits and for a relay extend the timeout of a run.
// An outage extends only the default timeout.
func (t *trial) extraTime(f plan.Failure) (extra time.Duration) {
	if t.learned.CommitsLate || t.learned.Kinds["EndTxn"] > 0 { // The run may wait after the failure, the retry and the withheld input.
		extra = 3 * t.settings.Patience()
	}
	if t.mayRelay() { // The run may wait before and after its last restart.
		extra += 2 * t.settings.RelayPatience()
	}
	switch {
	case f.Act == plan.LongPause:
		extra += t.learned.LongPause()
	case f.Act == plan.Backlog: // The program may start again after each rejected write, and repeat its work.
		extra += t.settings.Outage() + time.Duration(maxRejections*t.learned.Seconds*float64(time.Second))
	case f.Act == plan.QuietRestart:
		extra += 2 * slowestTimer
	case f.Kind().Long && t.settings.TimeoutIsLeast:
		extra += t.settings.Outage()
	}
	return extra
}

// runOne runs the program with the failure f, as run n with its files in dir, and returns the judged run.
func (s *session) runOne(ctx context.Context, dir string, n int, f plan.Failure) verdict.Run {
	if f.Act == plan.Backlog {
		return s.runBacklog(ctx, dir, n, f)
	}
	return s.runWithSituation(ctx, dir, n, f)
}

// runWithSituation is like runOne with the input of s. It repeats a harmless run once if its situation has not occurred,
// or if its failure has by chance hit a record that no other can overtake.
func (s *session) runWithSituation(ctx context.Context, dir string, n int, f plan.Failure) verdict.Run {
	r := s.runOnce(ctx, dir, n, f, false)
	if r.LacksSituation() || r.HitLastRecords && !r.HasLoss() {
		return s.runOnce(ctx, dir, n, f, true)
	}
	return r
}

// runOnce makes one attempt at a run. isSecond means that an earlier one has lacked its situation.
func (s *session) runOnce(ctx context.Context, dir string, n int, f plan.Failure, isSecond bool) (r verdict.Run) {
	t := s.laterTrial(dir)
	if isSecond {
		t.holdCommits(f)
	}
	r = verdict.Run{N: n, Failure: f, What: f.String()}
	if err := t.awaitTurn(ctx, f); err != nil {
		r.Outcome, r.Problem = verdict.Untried, err.Error()
		return r
	}
	slot, release := s.freeSlots.take()
	defer release()
	t.slot = slot
	began := time.Now()
	defer func() { r.Seconds, r.Beside = time.Since(began).Seconds(), f.IsBeside(t.settings) }()
	within, cancel := boundRun(ctx, &s.Settings, t.learned, t.extraTime(f))
	defer cancel()
	yields, came, err := t.play(within, f)
	if came && err == nil {
		err = t.judgeRun(within, &r, yields)
		if s.hasBacklog {
			s.observed = t.observed
		}
		r.HandlerWrites = t.learned.HandlerWrites(t.cluster.traffic.story())
	}
	if r.Outcome != verdict.Kept && ctx.Err() == nil {
		if down := checkServices(t.settings, ctx); down != nil { // so the program is not to blame
			problem := errors.Join(down, t.close()).Error()
			return verdict.Run{N: n, Failure: f, What: r.What, Outcome: verdict.Crashed, Problem: problem, Unfinished: t.failure.happened}
		}
	}
	switch {
	case errors.Is(err, errDiverged):
		r.Outcome, r.Problem = verdict.Missed, err.Error()
		r.Diverged = true
	case errors.Is(err, errUnplanned):
		r.Outcome, r.Problem = verdict.Missed, err.Error()
	case errors.Is(err, errOpenTransaction):
		r.Outcome, r.Problem = verdict.Untried, err.Error()
	case errors.Is(err, errSingle):
		r.Outcome, r.Problem = verdict.Untried, err.Error()
		r.Single = true
	case err != nil && isLate(errors.Join(err, context.Cause(within))):
		r.Outcome, r.Problem = verdict.Late, "the run did not end: "+t.whyLate()
	case err != nil:
		r.Outcome, r.Problem = verdict.Crashed, err.Error()
	case !came:
		r.Outcome, r.Problem = verdict.Missed, "the program did not come to this step"
	case r.Outcome == verdict.Kept && f.Kind().Transactional && len(t.aborted) == 0:
		r.Outcome, r.Problem = verdict.Untried, noAbortedRecord
	}
	r.Unfinished = t.failure.happened && (r.Outcome == verdict.Late || r.Outcome == verdict.Crashed)
	if r.Unfinished && ctx.Err() == nil {
		t.salvage(ctx, &r)
	}
	if err := t.close(); err != nil && r.Problem == "" {
		r.Problem = err.Error()
		if r.Outcome != verdict.Broken {
			r.Outcome = verdict.Crashed
		}
	}
	r.Outlasted, r.Outage = t.failure.outlasted > 0, t.failure.outlasted.Seconds()
	r.Revived = t.recovery.revived && !f.Kind().Long // after a long outage, a back-off may pause for as long again
	r.WaitCutShort = t.recovery.waitCutShort
	t.describeFailure(&r)
	r.Crowded = t.concurrent && !f.IsBeside(t.settings) && !t.failure.happened &&
		(r.Outcome == verdict.Crashed || r.Outcome == verdict.Late || r.Outcome == verdict.Broken)
	return r
}

// describeFailure stores in r how its failure went, where that is not known in advance.
func (t *trial) describeFailure(r *verdict.Run) {
	switch f := r.Failure; {
	case t.failure.noCommit:
		r.What = fmt.Sprintf("killed while %s was under way, after %.0f s without a commit", f.Step, (autoCommit + t.usualPause()).Seconds())
	case t.failure.killedAtOvertake:
		r.What = fmt.Sprintf("the broker rejected %s, and the program was killed when a commit had passed that record", f.Step)
	case t.failure.markersMs > 0:
		r.LateMarkers = true
		r.What = "killed after a commit, and restarted before the markers of that transaction were written"
	case f.Act == plan.Backlog && t.failure.happened:
		r.Rejected = t.failure.rejected
		r.What = fmt.Sprintf("the broker rejected %s to %s amid a backlog of %d records",
			phrase.Count(r.Rejected, "write"), f.Step.Topic, f.Records)
	}
}
