package try

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

var (
	// errCrowded ends concurrent runs when the program fails beside another copy of itself, for example because it opens a port.
	errCrowded = errors.New("the program fails beside another run")
	// errUnlike ends a try whose control run differs from its baseline run.
	errUnlike = errors.New("the program does not do the same twice")
	// errUnable ends a try whose runs no longer get to their failures, for example because the database has died.
	errUnable = errors.New("the try cannot go on")
)

// maxUnable is the number of consecutive runs that must crash before their failure to end the try.
const maxUnable = 3

// A schedule holds the failures of a try and their runs. The first is the control run.
type schedule struct {
	failures  []plan.Failure
	runs      []*verdict.Run // for each failure; nil until it has ended
	until     time.Time      // no run starts later; zero if there is no limit
	endsEarly bool           // when no output has a guarantee left
}

func (q *schedule) add(failures []plan.Failure) {
	q.failures, q.runs = append(q.failures, failures...), append(q.runs, make([]*verdict.Run, len(failures))...)
}

func (q *schedule) isLate() bool { return !q.until.IsZero() && time.Now().After(q.until) }

// isSettled reports whether the try needs no more failures, because each output has both lost and duplicated records.
// The loss of a new group is not enough, because it may hide a likelier one.
func (q *schedule) isSettled(try *verdict.Result) bool {
	if !q.endsEarly || q.runs[0] == nil {
		return false
	}
	r := verdict.Result{Settings: try.Settings, Learned: try.Learned, Tried: q.listed("")}
	r.Effects, _ = verdict.Tally(r.Learned.JudgedYields(), r.Tried)
	r.RequireEvidence()
	return len(r.Effects) > 0 && !slices.ContainsFunc(r.Effects, func(e verdict.Effect) bool {
		return e.Guarantee != verdict.None || e.Aborted == 0 && r.Tried[e.LostRun-1].HasNewGroup()
	})
}

// order returns the indexes of the failures in the order of their start. A long pause, or a kind that starts early, takes
// as long as many other runs, so it starts right after the control run if enough of them can go on beside it, and it uses up no budget.
func (q *schedule) order(concurrency int) []int {
	var pauses, outages, others []int
	for i, f := range q.failures {
		switch {
		case f.Act == plan.LongPause && concurrency > 1 && (q.until.IsZero() || time.Until(q.until) > plan.MaxPause):
			pauses = append(pauses, i)
		case f.Kind().StartsEarly && concurrency > 2 && q.until.IsZero():
			outages = append(outages, i)
		default:
			others = append(others, i)
		}
	}
	return slices.Insert(others, min(1, len(others)), append(pauses, outages...)...)
}

// spareSlots returns how many runs can go on in addition to concurrency others, because they need little CPU time: of the long pauses
// that q lacks, and of the other runs, once they mostly wait. A paused program needs only one of the slots. The waiting runs get what
// is left of most, the limit for all runs.
func (q *schedule) spareSlots(concurrency, slots, most int) (pausing, waiting int) {
	if concurrency == 1 {
		return 0, 0
	}
	for i, f := range q.failures {
		if f.Act == plan.LongPause && q.runs[i] == nil && concurrency+pausing < slots {
			pausing++
		}
	}
	return pausing, max(most-concurrency-pausing, 0)
}

// tryAll runs the program under test once for each of the chosen failures, and stores the verdict in s.result. The default plan
// comes first, then the failures of the error handlers that it has shown, and then the rest. If --runs or --budget may cut the
// try short, the closing failures of the default plan follow those of the handlers.
func (s *session) tryAll(ctx context.Context, chosen []plan.Failure) error {
	planned := plan.Planned(&s.result.Learned, &s.result.Settings)
	first := chosen[:min(len(chosen), 1+len(planned))]
	rest := chosen[len(first):]
	var closing []plan.Failure
	if s.Settings.Runs > 0 || !s.Settings.BudgetIsLeast {
		first, closing = splitClosing(first)
	}
	s.reportProgress(Progress{Total: len(s.counted(first))})
	s.controlDone = make(chan struct{})
	q := &schedule{endsEarly: s.Settings.Runs == 0 && len(rest) == 0}
	if !s.Settings.BudgetIsLeast {
		q.until = time.Now().Add(s.Settings.Budget)
	}
	err := s.runAll(ctx, q, first)
	handlers := handlerFailures(q.runs)
	planned = append(planned, handlers...)
	if err == nil {
		err = s.runAll(ctx, q, s.thatFit(slices.Concat(handlers[:min(len(handlers), plan.MaxTargets)], closing), q.failures))
	}
	if required := len(q.runs); err == nil && len(rest) > 0 {
		err = s.runRest(ctx, q, rest)
		planned = append(planned, q.failures[required:]...)
	}
	runs, settled, whyUntried := q.runs, q.isSettled(s.result), "there was no time left for it"
	if settled {
		whyUntried = verdict.Settled
	} else if ctx.Err() != nil {
		whyUntried = "the try was interrupted"
	}
	s.reportProgress(Progress{Total: len(s.counted(q.failures)), Done: countEnded(runs), Ended: true})
	if errors.Is(err, errUnlike) {
		err = cmp.Or(checkServices(&s.Settings, ctx), err)
	}
	if errors.Is(err, errUnable) {
		s.result.Tried = q.listed("the try could not go on")
	}
	interrupted := ctx.Err() != nil && runs[0] != nil && countEnded(runs) > 0 // then the runs that have ended are still reported
	if err != nil && !errors.Is(err, errUnlike) && !interrupted {
		return err
	}
	s.result.Tried = q.listed(whyUntried)
	s.result.CutShort = slices.Contains(runs, nil) && !settled
	s.result.OutOfTime = s.result.CutShort && err == nil
	s.result.Single = s.single.Load()
	if slices.ContainsFunc(s.result.Tried, func(r verdict.Run) bool { return r.Unrepeatable }) { // No further run could make up for it.
		planned = slices.DeleteFunc(planned, func(f plan.Failure) bool { return f.Act == plan.Backlog })
	}
	s.result.SetPlan(s.counted(planned))
	s.result.SetTransactions(planned)
	return errors.Join(s.conclude(), context.Cause(ctx))
}

// splitClosing returns the closing failures of all separately from the others.
func splitClosing(all []plan.Failure) (others, closing []plan.Failure) {
	for _, f := range all {
		if f.Kind().Closing {
			closing = append(closing, f)
		} else {
			others = append(others, f)
		}
	}
	return others, closing
}

// counted returns those of the failures that count in the verdict.
func (s *session) counted(failures []plan.Failure) []plan.Failure {
	return slices.DeleteFunc(slices.Clone(failures), func(f plan.Failure) bool { return f.Act == plan.Nothing || f.IsBeside(&s.Settings) })
}

// thatFit returns as many of the failures in more as --runs allows after the others.
func (s *session) thatFit(more, others []plan.Failure) []plan.Failure {
	if s.Settings.Runs == 0 {
		return more
	}
	return more[:min(len(more), max(s.Settings.Runs-len(s.counted(others)), 0))]
}

// runRest tries failures beyond the default plan. Unless --runs has asked for them, it removes those from q for which
// there was no time, because the verdict is final without them.
func (s *session) runRest(ctx context.Context, q *schedule, rest []plan.Failure) error {
	if q.until.IsZero() {
		q.until = time.Now().Add(s.Settings.Budget)
	}
	required := len(q.runs)
	err := s.runAll(ctx, q, s.thatFit(rest, q.failures))
	if s.Settings.Runs == 0 {
		n := max(required, len(q.listed("")))
		q.failures, q.runs = q.failures[:n], q.runs[:n]
	}
	return err
}

// runAll adds the failures to q and tries them, concurrently if the program allows that.
func (s *session) runAll(ctx context.Context, q *schedule, failures []plan.Failure) error {
	q.add(failures)
	if s.result.Apart != "" {
		return s.runMissing(ctx, q, 1)
	}
	err := s.runMissing(ctx, q, s.concurrency())
	if err == nil && s.concurrent && s.slots > 0 {
		return s.repeatPairsAlone(ctx, q, len(failures))
	}
	if !errors.Is(err, errCrowded) {
		return err
	}
	for i, r := range q.runs {
		suspect := r != nil && (r.Stops != nil || r.Unfinished || r.Unrepeatable) // another run may have caused that
		if suspect || q.runs[0] == nil {
			q.runs[i] = nil
		}
	}
	if !q.until.IsZero() { // start over with a full budget
		q.until = time.Now().Add(s.Settings.Budget)
	}
	return s.runMissing(ctx, q, 1)
}

// repeatPairsAlone repeats, one after the other, those of the last n runs that needed a second instance and did not get to their
// failure. The concurrent runs may have used up the connections of their common database server.
func (s *session) repeatPairsAlone(ctx context.Context, q *schedule, n int) error {
	if q.isLate() || q.isSettled(s.result) {
		return nil
	}
	for i := len(q.runs) - n; i < len(q.runs); i++ {
		r := q.runs[i]
		if r != nil && r.Failure.Kind().Second && (r.Outcome == verdict.Untried || r.Outcome == verdict.Missed && !r.LacksSituation()) {
			if err := os.RemoveAll(s.Store.RunFolder(s.result.Try, r.N)); err != nil {
				return err
			}
			q.runs[i] = nil
			s.single.Store(false)
		}
	}
	return s.runMissing(ctx, q, 1)
}

// checkAble returns errUnable if the last maxUnable runs that have ended all crashed before their failure.
func checkAble(runs []*verdict.Run) error {
	ended := slices.DeleteFunc(slices.Clone(runs), func(r *verdict.Run) bool { return r == nil || r.Beside })
	able := func(r *verdict.Run) bool { return r.Outcome != verdict.Crashed || r.Unfinished }
	if len(ended) < maxUnable || slices.ContainsFunc(ended[len(ended)-maxUnable:], able) {
		return nil
	}
	last := ended[len(ended)-1]
	return fmt.Errorf("%w: %d runs in a row ended before their failure. In run %d: %s", errUnable, maxUnable, last.N, last.Problem)
}

// runIfPossible performs run number n of the program under test with the failure f injected. It returns an Untried run
// instead if f needs signals that the system lacks, or a second instance of a program that has shown that there can be only one.
// A failure at the first step of its kind gets a second attempt if it does not happen, because no other run replaces it.
func (s *session) runIfPossible(ctx context.Context, n int, f plan.Failure) verdict.Run {
	if why := s.whyImpossible(f); why != "" {
		return verdict.Run{N: n, Failure: f, What: f.String(), Outcome: verdict.Untried, Problem: why, Beside: f.IsBeside(&s.Settings)}
	}
	dir := s.Store.RunFolder(s.result.Try, n)
	r := s.noteSecond(s.runOne(ctx, dir, n, f))
	if r.Outcome == verdict.Missed && !r.LacksSituation() && s.result.Learned.IsFirst(f.Step) {
		if err := os.RemoveAll(dir); err != nil {
			r.Problem += "; " + err.Error()
			return r
		}
		r = s.noteSecond(s.runOne(ctx, dir, n, f))
	}
	return r
}

// whyImpossible returns why the failure f cannot be tried, or "" if it can.
func (s *session) whyImpossible(f plan.Failure) string {
	switch k := f.Kind(); {
	case k.Signals && s.result.Learned.NoSignals:
		return verdict.NoSignals
	case k.Second && s.single.Load():
		return "a second instance cannot run beside the first"
	}
	return ""
}

// countEnded counts the runs that have ended (are not nil), except for the control run and those beside the verdict.
func countEnded(runs []*verdict.Run) (n int) {
	for _, r := range runs {
		if r != nil && r.Failure.Act != plan.Nothing && !r.Beside {
			n++
		}
	}
	return n
}

// listed returns the runs up to the last non-nil one. A nil entry before it becomes an Untried run with the problem why.
func (q *schedule) listed(why string) (all []verdict.Run) {
	failures, runs := q.failures, q.runs
	for len(runs) > 0 && runs[len(runs)-1] == nil {
		runs = runs[:len(runs)-1]
	}
	for i, r := range runs {
		if r == nil {
			r = &verdict.Run{N: i + 1, Failure: failures[i], What: failures[i].String(), Outcome: verdict.Untried, Problem: why}
		}
		all = append(all, *r)
	}
	return all
}

// concurrency returns the number of runs that may work concurrently.
func (s *session) concurrency() int {
	l := &s.result.Learned
	return min(runsThatFit(l, runtime.GOMAXPROCS(0), runLimit(&s.Settings, l), 0), s.runsWithResources())
}

// mostRuns returns the number of concurrent runs that fit if each also waits for a timer, given the free bytes of memory. They may use
// half of these, and each may have two instances. It returns 0 if the program's need for memory is not known.
func (s *session) mostRuns(processors int, free int64) int {
	l := &s.result.Learned
	if l.PeakMemory == 0 {
		return 0
	}
	return min(runsThatFit(l, processors, runLimit(&s.Settings, l), autoCommit), s.runsWithResources(), int(free/2/(2*l.PeakMemory)))
}

// runsWithResources returns the number of concurrent runs that the resources which they share, and the size of the input, allow.
func (s *session) runsWithResources() int {
	outside := s.Settings.Before != "" || slices.ContainsFunc(s.Settings.Effects, config.IsOutside)
	shared := outside && !s.Settings.OwnFolder || len(s.Settings.Uses) > 0 || s.Settings.HasSlots() // a database or a file
	if shared && s.slots == 0 || hasFixedPort(&s.Settings) {
		return 1
	}
	size := 1
	for _, r := range s.Input {
		size += (len(r.Key) + len(r.Value)) * max(s.Settings.Copies(), 1)
	}
	return min(max(maxConcurrentInput/size, 1), cmp.Or(s.slots, math.MaxInt))
}

// hasFixedPort reports whether all runs need the same port, for --post or --listen.
func hasFixedPort(s *config.Settings) bool {
	return s.Post != "" && !strings.Contains(s.Post, config.PortPlaceholder) || s.Listen > 0
}

// maxConcurrentInput limits the total input bytes of concurrent runs. Their brokers keep the input in memory, and the output too.
const maxConcurrentInput = 32 << 20

// fairShare is the minimum fraction of a processor that a program gets, however busy the machine is.
const fairShare = 0.1

// maxWaiting limits the concurrent runs per processor for a program that mostly waits, because runs need memory, too.
const maxWaiting = 6

// runsThatFit returns the number of concurrent runs that the processors can serve, at least 1, based on the tested program's
// CPU use in the baseline run (the one without failures). Each run is assumed to be idle for the time wait after such work.
// The runs should use about all processors. On a busy machine, each must still get the CPU time that it needs within half of
// limit, the timeout of a run.
func runsThatFit(l *plan.Learned, processors int, limit, wait time.Duration) int {
	share, seconds := max(l.CPUShare, 0.01), max(l.Seconds, 0.01)
	needs := share * seconds
	gets := min(max(share+l.FreeProcessors, fairShare), float64(processors))
	most := min(math.Round(0.8*float64(processors)*(seconds+wait.Seconds())/needs), limit.Seconds()/2*gets/needs)
	return min(max(int(most), 1), maxWaiting*processors)
}

// runLimit returns the timeout of a run: s.Timeout or, if TimeoutIsLeast is set, five times the duration of the baseline
// run if that is longer.
func runLimit(s *config.Settings, l *plan.Learned) time.Duration {
	if !s.TimeoutIsLeast {
		return s.Timeout
	}
	return max(s.Timeout, time.Duration(5*l.Seconds*float64(time.Second)))
}

// boundRun returns a context that is canceled with errLate when a run's timeout and the time extra have passed. If TimeoutIsLeast
// is set, that time doubles on a busy machine.
func boundRun(ctx context.Context, s *config.Settings, l *plan.Learned, extra time.Duration) (context.Context, context.CancelFunc) {
	if !s.TimeoutIsLeast {
		return context.WithTimeoutCause(ctx, s.Timeout+extra, errLate)
	}
	began := readLoad()
	return withLoadTimeout(ctx, runLimit(s, l)+extra, func() bool { return readLoad().busySince(began) })
}
