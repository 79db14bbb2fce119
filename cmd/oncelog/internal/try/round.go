package try

import (
	"cmp"
	"context"
	"errors"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/memory"
)

// errSettled ends the run with a backlog when the verdict cannot get worse. It is the only run that is worth ending.
var errSettled = errors.New(verdict.Settled)

// A round performs the runs that a schedule lacks, concurrently.
type round struct {
	*session
	q          *schedule
	stop       context.CancelCauseFunc // ends all runs
	endBacklog context.CancelCauseFunc

	mu     sync.Mutex // guards paused, and the handling of a finished run
	paused int        // the runs with a long pause that are under way
}

// runMissing performs the runs that q lacks, at most concurrency at a time, apart from those in spare slots. When the time
// is over, it starts only the control run. When the verdict is settled, it starts only the runs that --transactional-input asks for.
func (s *session) runMissing(ctx context.Context, q *schedule, concurrency int) error {
	pausing, waiting := q.spareSlots(concurrency, s.slots, s.mostRuns(runtime.GOMAXPROCS(0), memory.Free(os.DirFS("/"))))
	s.concurrent = concurrency > 1
	s.freeSlots = newSlotPool(concurrency + pausing + waiting)
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	unsettled, endBacklog := context.WithCancelCause(ctx)
	defer endBacklog(nil)
	r := &round{session: s, q: q, stop: stop, endBacklog: endBacklog}
	s.endedRuns = r.listEnded
	admitted := newAdmission(concurrency, pausing, waiting, time.Duration(s.result.Learned.Seconds*float64(time.Second)))
	var all sync.WaitGroup
	for _, i := range q.order(concurrency + waiting) {
		if q.runs[i] != nil {
			continue
		}
		within := ctx
		if q.failures[i].Act == plan.Backlog {
			within = unsettled
		}
		semaphore := admitted.admit(q.failures[i].Act == plan.LongPause)
		if ctx.Err() != nil {
			break
		}
		if !r.begin(i) {
			<-semaphore
			continue
		}
		done := make(chan struct{})
		all.Go(func() { admitted.release(semaphore, done) })
		all.Go(func() {
			defer close(done)
			r.finish(within, i, s.runIfPossible(within, i+1, q.failures[i]))
		})
	}
	all.Wait()
	return context.Cause(ctx)
}

// begin reports whether the failure with index i is still wanted, and reports the start of a long pause.
func (r *round) begin(i int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	f := r.q.failures[i]
	requested := r.Settings.TransactionalInput && f.Kind().Transactional
	if !requested && r.q.isSettled(r.result) || i > 0 && r.q.isLate() {
		return false
	}
	if f.Act == plan.LongPause {
		r.paused++
		r.report(nil)
	}
	return true
}

// finish stores run, which has ended, for the failure with index i. It drops a run whose context ctx was canceled.
func (r *round) finish(ctx context.Context, i int, run verdict.Run) {
	r.mu.Lock()
	defer r.mu.Unlock()
	act := r.q.failures[i].Act
	if act == plan.LongPause {
		r.paused--
	}
	switch {
	case errors.Is(context.Cause(ctx), errSettled):
		if err := os.RemoveAll(r.Store.RunFolder(r.result.Try, i+1)); err != nil {
			r.stop(err)
		}
		return
	case ctx.Err() != nil:
		return
	case run.Crowded:
		r.result.Apart = cmp.Or(run.Problem, run.Result())
		r.stop(errCrowded)
		return
	case act == plan.Nothing && r.controlRefutes(&run):
		r.stop(errRefuted)
		return
	case act == plan.Nothing && run.Outcome != verdict.Kept:
		r.stop(errUnlike)
	case act == plan.Nothing:
		r.result.Learned.Unstable, r.result.Learned.Unordered = run.Unstable, run.Unordered
		for _, w := range run.Varying {
			r.result.Learned.Unjudged = append(r.result.Learned.Unjudged, w.Effect)
		}
		close(r.controlDone)
	}
	r.q.runs[i] = &run
	if err := checkAble(r.q.runs[:i+1]); err != nil {
		r.stop(err)
	}
	if r.q.isSettled(r.result) {
		r.endBacklog(errSettled)
	}
	if !run.Beside {
		r.report(&run)
	}
}

// report sends the progress, with the run that has just ended, if there is one.
func (r *round) report(run *verdict.Run) {
	r.reportProgress(Progress{Total: len(r.counted(r.q.failures)), Done: countEnded(r.q.runs), Run: run, Paused: r.paused})
}

func (r *round) listEnded() []verdict.Run {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.q.listed("")
}
