package try

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

const (
	// arrivalInterval is the time between two writes of input during a rebalance.
	arrivalInterval = 40 * time.Millisecond
	// arrivals is the number of writes into which the withheld input is divided. The last lateArrivals of them come after
	// the partitions have moved.
	arrivals, lateArrivals = 16, 3
	// maxHeldArrivals limits the number of writes for which a heartbeat is held, if the program shows no work on them.
	maxHeldArrivals = 6
)

// errSingle ends a run whose failure needs a second instance.
var errSingle = errors.New("the second instance exited")

// secondExited returns errSingle with the last error that the program has printed, if there is one.
func (t *trial) secondExited() error {
	last, _, err := t.printed.lastError()
	if err != nil || last == "" {
		return cmp.Or(err, errSingle)
	}
	return fmt.Errorf("%w (last error: %s)", errSingle, last)
}

// joinSecond starts a second instance of the program under test, and waits up to half the run's timeout until it joins
// the group, or fetches if the program joins none. It returns errSingle if the instance exits before that.
func (t *trial) joinSecond(ctx context.Context, first *program) error {
	joins := t.cluster.traffic.watch(func(l *story.Line) bool {
		return l.Program != first.number && (l.Joins || len(t.learned.Groups) == 0 && story.IsFetch(l.API))
	})
	second, err := t.start()
	if err != nil {
		return err
	}
	began := readLoad()
	extends := func() bool { return t.settings.TimeoutIsLeast && readLoad().busySince(began) }
	patience, cancel := withLoadTimeout(context.WithoutCancel(ctx), runLimit(t.settings, t.learned)/2, extends)
	defer cancel()
	select {
	case <-second.process.Done():
		if !isClosed(joins) {
			return t.secondExited()
		}
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-joins:
	case <-patience.Done():
		return fmt.Errorf("%w: the second instance did not join the group", errUnplanned)
	}
	return nil
}

// noteSecond records what r shows about a second instance, and returns r. If that instance has exited although another run
// had two, the run has only missed its failure.
func (s *session) noteSecond(r verdict.Run) verdict.Run {
	if r.Failure.Kind().Second && (r.Outcome == verdict.Kept || r.Outcome == verdict.Broken) {
		s.paired.Store(true)
	}
	if r.Single {
		s.single.Store(true)
	}
	if s.paired.Load() {
		s.single.Store(false)
		if r.Single {
			r.Outcome, r.Single = verdict.Missed, false
		}
	}
	return r
}

// rebalance starts a second instance of the program under test while a fault rule holds a request of the first, p. It
// waits until p learns of the group rebalance, and then releases the request.
func (t *trial) rebalance(ctx context.Context, p *program, in *injection) error {
	if err := t.joinSecond(ctx, p); err != nil {
		return err
	}
	heard := t.cluster.traffic.watch(func(l *story.Line) bool {
		return l.Program == p.number && (l.Joins || l.Rebalances || slices.Contains(l.Codes, "REBALANCE_IN_PROGRESS"))
	})
	if _, err := waitFor(ctx, heartbeat, heard); err != nil {
		return err
	}
	return in.release()
}

// rebalanceAtWrite is like rebalance, and first writes more input, because the held write may have all records that p has got.
func (t *trial) rebalanceAtWrite(ctx context.Context, p *program, in *injection) error {
	if err := t.feedWithheld(ctx, len(t.withheld)); err != nil {
		return err
	}
	return t.rebalance(ctx, p, in)
}

// rebalancePastWrite is like rebalanceAtWrite, but holds the write until the second instance fetches. If p keeps its partitions
// until its work is done, that cannot happen, so the wait is bounded.
func (t *trial) rebalancePastWrite(ctx context.Context, p *program, in *injection) error {
	if err := t.feedWithheld(ctx, len(t.withheld)); err != nil {
		return err
	}
	moved := t.watchTakeover(p)
	if err := t.joinSecond(ctx, p); err != nil {
		return err
	}
	if _, err := waitFor(ctx, heartbeat, moved); err != nil {
		return err
	}
	return in.release()
}

// watchTakeover returns a channel that is closed when another instance than p fetches.
func (t *trial) watchTakeover(p *program) <-chan struct{} {
	return t.cluster.traffic.watch(func(l *story.Line) bool { return l.Program != p.number && story.IsFetch(l.API) })
}

// rebalanceAmidInput has a second instance join while input arrives. It holds the heartbeat by which the first instance
// learns of the rebalance until that instance works on new records, so its transaction is open when it loses partitions.
func (t *trial) rebalanceAmidInput(ctx context.Context, p *program, _ *injection) error {
	if err := t.joinSecond(ctx, p); err != nil {
		return err
	}
	traffic := t.cluster.traffic
	moved := t.watchTakeover(p)
	held, err := t.injectRule(ctx, p.faults, "hold api=Heartbeat,ConsumerGroupHeartbeat,ShareGroupHeartbeat")
	if err != nil {
		return err
	}
	defer held.stop()
	if _, err := waitFor(ctx, heartbeat, held.reached); err != nil {
		return err
	}
	works := traffic.watch(func(l *story.Line) bool { return l.Program == p.number && (l.API == "Produce" || l.Record != "") })
	size := (len(t.withheld) + arrivals - 1) / arrivals
	for n := range arrivals - lateArrivals {
		if err := t.feedWithheld(ctx, size); err != nil {
			return err
		}
		if _, err := waitFor(ctx, arrivalInterval, nil); err != nil {
			return err
		}
		if n == maxHeldArrivals || n > 1 && isClosed(works) { // several records, so that each partition has one
			if err := held.release(); err != nil && !errors.Is(err, fault.ErrNoRule) {
				return err
			}
		}
	}
	if _, err := waitFor(ctx, heartbeat, moved); err != nil {
		return err
	}
	return t.feedWithheld(ctx, len(t.withheld))
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// replace makes p, a suspended instance of the program under test, a zombie: it removes p from its group, lets a
// second instance do the work, and then resumes p and releases its held request. Withheld input arrives during
// the pause, so that the work of p is out of date.
func (t *trial) replace(ctx context.Context, p *program, in *injection) error {
	if err := t.cluster.removeMembers(ctx, t.cluster.traffic.forget(p.number)); err != nil {
		return err
	}
	if lock := t.cluster.traffic.lockTime(); lock > 0 { // the program still holds its records
		if err := t.cluster.expire(ctx, lock); err != nil {
			return err
		}
	}
	if err := t.feedWithheld(ctx, 1); err != nil { // ends a pending fetch of p, which would otherwise get the rest too
		return err
	}
	if err := t.joinSecond(ctx, p); err != nil {
		return err
	}
	if err := t.feedWithheld(ctx, len(t.withheld)); err != nil {
		return err
	}
	// The second instance may wait for a lock of the first. That does not count as a stop, because the failure has not ended.
	t.watchProgress()
	_, err := t.wait(ctx, nil)
	if err != nil && !errors.Is(err, errStalled) {
		return err
	}
	if err != nil && len(t.programs) == 1 && !t.cluster.traffic.any(func(l *story.Line) bool {
		return l.Program > p.number &&
			l.HasRecords()
	}) {
		return t.secondExited()
	}
	t.cluster.traffic.note(p.number, story.Resumed, "SIGCONT")
	p.paused = false
	p.process.Resume()
	return errors.Join(in.release(), t.held.release())
}
