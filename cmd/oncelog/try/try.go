package try

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol"
)

// Options of a try.
type Options struct {
	Settings Settings
	Input    []*kgo.Record // for each topic of Settings.Inputs; nil: some are generated
	Store    Store
	Progress func(Progress) // is told how the try goes on, one call at a time; may be nil
}

// Progress is how far a try is.
type Progress struct {
	Learned *Learned
	Total   int  // runs with a failure, if the budget lasts
	Done    int  // of those
	Run     *Run // that has just ended; nil: they begin

	BadRecords bool // the run with bad records begins, after the others
}

// errLate ends a run that takes too long.
var errLate = errors.New("the run took too long")

// isLate says that a run took too long, whatever it was doing then.
func isLate(err error) bool {
	return errors.Is(err, errLate) || errors.Is(err, context.DeadlineExceeded)
}

// A session is one try while it goes on.
type session struct {
	Options
	result  *Result
	guard   *guard
	earlier trace // of the run that is repeated
	beside  bool  // several runs go on at once
}

func open(o Options, name string) *session {
	if o.Input == nil {
		o.Input = generate(o.Settings.Inputs, cmp.Or(o.Settings.Records, 24))
	}
	result := &Result{Try: name, Began: time.Now(), Settings: o.Settings, Tried: []Run{}, Effects: []Effect{}}
	return &session{Options: o, result: result, guard: startGuard()}
}

// Do tries a program. An error says that the try came to nothing; the result then has what
// is known until there.
func Do(ctx context.Context, o Options) (*Result, error) {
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
	if err != nil && (ctx.Err() == nil || len(s.result.Effects) == 0) { // what was found out before an interruption counts
		s.result.Problem = err.Error()
	}
	s.result.Seconds = time.Since(s.result.Began).Seconds()
	return s.result, errors.Join(err, removeLogin(), o.Store.save(s.result), o.Store.trim(maxStore))
}

// generate makes records with distinct keys: order-1, order-2 and so on for orders.
func generate(topics []string, n int) (all []*kgo.Record) {
	if len(topics) == 0 {
		return nil
	}
	name := strings.TrimSuffix(topics[0], "s")
	for i := range n {
		key := fmt.Sprintf("%s-%d", name, i+1)
		value := fmt.Sprintf(`{"id":%q,"number":%d,"amount":%d}`, key, i+1, 100*(i+1))
		all = append(all, &kgo.Record{Key: []byte(key), Value: []byte(value)})
	}
	return all
}

// conclude judges all runs.
func (s *session) conclude() error {
	r := s.result
	if second := &r.Tried[0]; second.Outcome != Kept { // it had no failure, like run 0
		return second.unlike(&r.Settings, s.Store.RunFolder(r.Try, second.N))
	}
	r.Learned.NeverCommits = r.Tried[0].neverCommits
	r.explainRestarts()
	r.Effects, r.Runs = judge(r.Learned.Yields, r.Tried)
	r.leaveOpen()
	r.Notes = notes(r)
	switch {
	case r.Runs == 0:
		return errors.New("no run could be judged; oncelog try show 1 has what the program said")
	case r.hasTooFewRuns():
		return fmt.Errorf("no record was lost or duplicated, but %s tells too little: the time was over after %d of %d failures. "+
			"Allow more time with --budget, such as --budget 5m", protocol.Count(r.Runs, "run"), r.Planned-r.Untried, r.Planned)
	}
	return nil
}

func (s *session) tell(p Progress) {
	if s.Progress != nil {
		p.Learned = &s.result.Learned
		s.Progress(p)
	}
}

// trial is a run that has not begun. Run 0 is the one that learns.
func (s *session) trial(n int, begins phase) *trial {
	return &trial{
		settings: &s.result.Settings, input: s.Input, guard: s.guard, beside: s.beside,
		dir: s.Store.RunFolder(s.result.Try, n), phase: begins,
	}
}

// one runs the program with one failure, and judges what it did. Its files are in dir.
func (s *session) one(ctx context.Context, dir string, n int, f Failure) (r Run) {
	learned := &s.result.Learned
	t := s.trial(n, working)
	if learned.StartsAtEnd {
		t.phase = unwritten
	}
	t.learned = learned
	t.dir = dir
	t.earlier = s.earlier
	r = Run{N: n, Failure: f, What: f.String()}
	began := time.Now()
	defer func() { r.Seconds = time.Since(began).Seconds() }()
	within, cancel := s.Settings.bound(ctx, learned)
	defer cancel()
	yields, came, err := t.play(within, f)
	if came && err == nil {
		err = t.saveSnapshot(within, yields)
	}
	err = errors.Join(err, t.close())
	switch {
	case errors.Is(err, errDiverged):
		r.Outcome = Missed
		r.Problem = err.Error()
		r.diverged = true
	case err != nil && isLate(errors.Join(err, context.Cause(within))):
		r.Outcome = Late
		r.Problem = "the run did not end: " + t.whyLate()
	case err != nil:
		r.Outcome = Crashed
		r.Problem = err.Error()
	case !came:
		r.Outcome = Missed
		r.Problem = "the program did not come to this step"
	default:
		r.Outcome = Kept
		r.Effects = compare(learned.Yields, yields)
		if t.phase == gaveUp {
			r.Effects = t.evidence().promised(r.Effects)
		}
		if slices.ContainsFunc(r.Effects, Wrong.broken) {
			r.Outcome = Broken
			r.Causes = t.evidence().causes(n, r.Effects)
		}
		r.neverCommits = f.Act == Nothing && t.evidence().neverCommits(learned)
	}
	if t.noCommit {
		r.What = fmt.Sprintf("killed while %s was under way, after %.0f s without a commit", f.Step, autoCommit.Seconds())
	}
	r.crowded = t.beside && !t.failed && (r.Outcome == Crashed || r.Outcome == Late)
	return r
}

// play runs the program, has the failure happen, and counts the effects. Where some are
// missing, the program is started once more: what it does then was not lost.
func (t *trial) play(ctx context.Context, f Failure) (yields []Yield, came bool, err error) {
	if err := t.open(ctx); err != nil {
		return nil, false, err
	}
	if came, err = t.perform(ctx, f); !came || err != nil {
		return nil, came, err
	}
	for rechecked := false; ; rechecked = true {
		if _, err := t.wait(ctx, nil); err != nil {
			return nil, true, err
		}
		if f.Act == Nothing {
			if err := t.awaitCommit(ctx); err != nil {
				return nil, true, err
			}
		}
		if _, err := t.stop(ctx); err != nil {
			return nil, true, err
		}
		if yields, err = t.yields(ctx); err != nil {
			return nil, true, err
		}
		lacks := slices.ContainsFunc(compare(t.learned.Yields, yields), func(w Wrong) bool { return len(w.Lost) > 0 })
		if !lacks || rechecked || len(t.settings.Inputs) == 0 {
			return yields, true, nil
		}
		t.phase = rechecking
		if _, err := t.start(); err != nil {
			return nil, true, err
		}
	}
}

func (t *trial) evidence() *evidence {
	e := &evidence{
		story:    t.cluster.traffic.story(),
		input:    t.input,
		outputs:  t.settings.Outputs,
		fromEnd:  t.cluster.traffic.any((*Line).asksForEnd),
		producer: len(t.settings.Inputs) == 0,
	}
	if t.learned != nil {
		e.commitsEarly = t.learned.CommitsFirst
		e.commitsNever = t.learned.NeverCommits
		e.client = t.learned.Client.Name
	}
	return e
}
