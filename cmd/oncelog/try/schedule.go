package try

import (
	"cmp"
	"context"
	"errors"
	"math"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

var (
	// errCrowded ends runs that go on at once, as the program fails beside itself: it may open a port.
	errCrowded = errors.New("the program fails beside another run")
	// errUnlike ends a try whose program fails without a failure.
	errUnlike = errors.New("the program does not do the same twice")
)

// tryAll runs the failures until the budget is used up: several at once, if the program can be.
func (s *session) tryAll(ctx context.Context, failures []Failure) error {
	s.tell(Progress{Total: len(failures) - 1}) // the first run has none
	runs := make([]*Run, len(failures))
	s.calmEnded = make(chan struct{})
	until := time.Now().Add(s.Settings.Budget)
	err := s.runMissing(ctx, failures, runs, until, s.atOnce())
	if errors.Is(err, errCrowded) { // the time until now has shown nothing
		for i, r := range runs {
			if r != nil && (r.Stops != nil || r.Unfinished || runs[0] == nil) { // another run may have caused that
				runs[i] = nil
			}
		}
		until = time.Now().Add(s.Settings.Budget)
		err = s.runMissing(ctx, failures, runs, until, 1)
	}
	interrupted := ctx.Err() != nil && runs[0] != nil && countEnded(runs) > 0 // then the runs that have ended are still reported
	if err != nil && !errors.Is(err, errUnlike) && !interrupted {
		return err
	}
	s.result.Tried = listed(failures, runs)
	s.result.cutShort = slices.Contains(runs, nil)
	s.result.outOfTime = s.result.cutShort && err == nil
	s.result.Single = s.single.Load()
	s.result.Planned = planned(&s.result.Learned, &s.result.Settings)
	return errors.Join(s.conclude(), context.Cause(ctx))
}

// runMissing runs the failures that have no run yet.
func (s *session) runMissing(ctx context.Context, failures []Failure, runs []*Run, until time.Time, atOnce int) error {
	s.beside = atOnce > 1
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	room := make(chan struct{}, atOnce)
	var all sync.WaitGroup
	var mu sync.Mutex // guards what is done with the end of a run
	for i, f := range failures {
		if runs[i] != nil {
			continue
		}
		room <- struct{}{}
		if i > 0 && time.Now().After(until) || ctx.Err() != nil {
			break
		}
		all.Go(func() {
			defer func() { <-room }()
			r := s.oneIfPossible(ctx, i+1, f)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case ctx.Err() != nil: // it was ended with the others
				return
			case r.crowded:
				s.result.Apart = cmp.Or(r.Problem, r.Result())
				stop(errCrowded)
				return
			case f.Act == Nothing && r.Outcome != Kept:
				stop(errUnlike)
			case f.Act == Nothing:
				s.result.Learned.Unstable, s.result.Learned.Unordered = r.unstable, r.unordered
				close(s.calmEnded)
			}
			runs[i] = &r
			s.tell(Progress{Total: len(failures) - 1, Done: countEnded(runs), Run: &r})
		})
	}
	all.Wait()
	return context.Cause(ctx)
}

// oneIfPossible leaves out failures that need two instances if there can be only one. The first
// of these failures shows that.
func (s *session) oneIfPossible(ctx context.Context, n int, f Failure) Run {
	if k, err := kindOf(f.Act); err == nil && k.second && s.single.Load() {
		return Run{N: n, Failure: f, What: f.String(), Outcome: Untried, Problem: errSingle.Error()}
	}
	r := s.one(ctx, s.Store.RunFolder(s.result.Try, n), n, f)
	if r.single {
		s.single.Store(true)
	}
	return r
}

// countEnded counts the runs with a failure that have ended.
func countEnded(runs []*Run) (n int) {
	for _, r := range runs {
		if r != nil && r.Failure.Act != Nothing {
			n++
		}
	}
	return n
}

// listed are the runs up to the last one that has ended. Where others were ended before, there
// may have been no time left for one between.
func listed(failures []Failure, runs []*Run) (all []Run) {
	for len(runs) > 0 && runs[len(runs)-1] == nil {
		runs = runs[:len(runs)-1]
	}
	for i, r := range runs {
		if r == nil {
			r = &Run{N: i + 1, Failure: failures[i], What: failures[i].String(), Outcome: Untried, Problem: "there was no time left for it"}
		}
		all = append(all, *r)
	}
	return all
}

// atOnce is how many runs fit beside each other.
func (s *session) atOnce() int {
	outside := slices.ContainsFunc(s.Settings.Effects, func(e string) bool { return e != "stdout" })
	port := s.Settings.Post != "" && !strings.Contains(s.Settings.Post, portPlaceholder)
	if (s.Settings.Before != "" || outside) && !s.Settings.OwnFolder || len(s.Settings.Uses) > 0 || port {
		return 1 // they share a database, a file or a port
	}
	size := 1
	for _, r := range s.Input {
		size += (len(r.Key) + len(r.Value)) * max(len(s.Settings.Inputs), 1)
	}
	return min(s.result.Learned.fit(runtime.GOMAXPROCS(0), s.Settings.limit(&s.result.Learned)), max(maxInputAtOnce/size, 1))
}

// maxInputAtOnce bounds the bytes of input of the runs that go on at once. Their brokers keep it in memory, and the output too.
const maxInputAtOnce = 32 << 20

// fairShare is how much of a processor a program gets at least, however busy the machine is.
const fairShare = 0.1

// maxWaiting is how many runs there are at most for each processor, if the program only waits: they need memory, too.
const maxWaiting = 6

// fit is how many runs the processors can serve at once. They should take about what there is: one program waits for its
// session to time out while another one starts. On a busy machine, where a run gets less than it could use, they must all
// get what they need in half of their time.
func (l *Learned) fit(processors int, limit time.Duration) int {
	share := max(l.CPUShare, 0.01)
	needs := share * max(l.Seconds, 0.01)
	gets := min(max(share+l.FreeProcessors, fairShare), float64(processors))
	most := min(math.Round(0.8*float64(processors)/share), limit.Seconds()/2*gets/needs)
	return min(max(int(most), 1), maxWaiting*processors)
}

// limit is how long a run may take. If the first one was slow, so are the others.
func (s *Settings) limit(l *Learned) time.Duration {
	if !s.TimeoutIsLeast {
		return s.Timeout
	}
	return max(s.Timeout, time.Duration(5*l.Seconds*float64(time.Second)))
}

// bound ends a run when its time is over.
func (s *Settings) bound(ctx context.Context, l *Learned) (context.Context, context.CancelFunc) {
	if !s.TimeoutIsLeast {
		return context.WithTimeoutCause(ctx, s.Timeout, errLate)
	}
	began := readLoad()
	return patiently(ctx, s.limit(l), func() bool { return readLoad().busySince(began) })
}
