package try

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// play starts the brokers and the program under test, injects the failure f, lets the program finish, and returns its
// results. came is false if the program never sent the request at which f was to be injected.
func (t *trial) play(ctx context.Context, f plan.Failure) (yields []judge.Yield, came bool, err error) {
	t.control = f.Act == plan.Nothing
	if err := t.open(ctx, f); err != nil {
		return nil, false, err
	}
	if came, err = t.performWithHandler(ctx, f); !came || err != nil {
		return nil, came, err
	}
	yields, err = t.finish(ctx)
	return yields, true, err
}

// canRestart reports whether the program continues its work after a restart, instead of starting over.
func (t *trial) canRestart() bool { return plan.Restartable(nil, t.learned, t.settings) }

// finish lets the program work to its end, stops it, and returns its results. If results are missing or the program
// makes no progress, it is restarted once more: work that it does then was not lost. If it still makes no progress,
// finish sets t.recovery.stopped.
func (t *trial) finish(ctx context.Context) ([]judge.Yield, error) {
	t.recovery.since = time.Now()
	var earlier []judge.Yield // before the last restart
	var incomplete []string   // the keys whose results were missing then, although the program was running
	for restarted := false; ; restarted = true {
		stalled, err := t.workToEnd(ctx, restarted)
		if err != nil {
			return nil, err
		}
		running := len(t.programs) > 0 && !t.cluster.traffic.joining() // or else it waits for the broker
		interrupted := t.recovery.timerPending && t.holdsTransaction()
		if stalled && len(t.programs) > 0 {
			t.cluster.traffic.note(t.starts, story.Stalled, "SIGTERM")
		}
		if _, err := t.stop(ctx); err != nil {
			return nil, err
		}
		yields, err := t.yields(ctx)
		if err != nil || !t.canRestart() {
			return yields, err
		}
		missing, err := t.missing(ctx, yields)
		t.recovery.revived = !stalled && len(missing) < len(incomplete)
		abortedResults := interrupted && len(missing) > 0 && t.cluster.traffic.holdsTransaction(t.starts)
		switch {
		case err == nil && restarted && !stalled && abortedResults:
			t.recovery.waitCutShort = true
			return nil, errOpenTransaction
		case err != nil || !stalled && (restarted || len(missing) == 0):
			return yields, err
		case stalled && restarted && sameResults(earlier, yields):
			return yields, t.noteStop(ctx, missing, yields)
		}
		if earlier = yields; running && !interrupted {
			incomplete = missing
		}
		t.recovery.waitCutShort = t.recovery.waitCutShort || t.recovery.timerPending && len(missing) > 0
		t.phase = rechecking
		if _, err := t.start(); err != nil {
			return nil, err
		}
	}
}

// workToEnd waits until the program under test has done all the work that it will do. stalled reports that it stopped
// making progress before the end of its input. restarted must be true after the final restart, and enables the check
// for a silent hang.
func (t *trial) workToEnd(ctx context.Context, restarted bool) (stalled bool, err error) {
	if !t.control && t.canRestart() {
		t.watchProgress()
	}
	for len(t.withheld) > 0 { // only a later commit shows that the program has passed over a record
		n := len(t.withheld)
		if err = t.finishBatch(ctx); err == nil && t.cluster.traffic.abortedLast() && !t.holdsTransaction() {
			n = (n + 1) / 2 // The next transaction may fail too, because of the sequence numbers of the aborted one.
		}
		if failed := t.feedWithheld(ctx, n); failed != nil {
			return false, failed
		}
	}
	if err == nil {
		err = t.settle(ctx)
	}
	if err == nil {
		err = t.awaitRelay(ctx)
	}
	switch {
	case errors.Is(err, errStalled):
		stalled, err = true, nil
	case err != nil:
	case t.control:
		err = t.awaitCommit(ctx)
	case restarted:
		stalled, err = t.hangs(ctx)
	}
	if err == nil {
		err = t.awaitTimer(ctx, t.lacksResults)
	}
	if errors.Is(err, errStalled) {
		return true, nil
	}
	return stalled, err
}

// finishBatch waits until the program is done with its input so far. A program with a timer may handle a failure only when
// that fires, and would drop further input together with the failed records.
func (t *trial) finishBatch(ctx context.Context) error {
	if len(t.programs) == 0 {
		return nil
	}
	if _, err := t.wait(ctx, nil); err != nil {
		return err
	}
	if commitsAtOnce := t.learned.CommitsLast && !t.learned.CommitsLate; commitsAtOnce && !t.holdsTransaction() {
		return nil
	}
	return t.awaitTimer(ctx, func(ctx context.Context) (bool, error) {
		if t.cluster.traffic.abortedLast() { // It has handled the failure.
			return false, nil
		}
		return t.lacksResults(ctx)
	})
}

// awaitTimer waits for a commit that the program may still make, and notes if that wait was cut short.
func (t *trial) awaitTimer(ctx context.Context, lacksResults func(context.Context) (bool, error)) error {
	cutShort, err := t.awaitPendingCommit(ctx, lacksResults)
	t.recovery.timerPending = t.recovery.timerPending || cutShort
	return err
}

func sameResults(a, b []judge.Yield) bool {
	sameTexts := func(a, b []string) bool {
		return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
	}
	return slices.EqualFunc(a, b, func(a, b judge.Yield) bool {
		mayLogRetries := a.Printed || a.Inferred // which are not progress
		return mayLogRetries && len(a.Counts) == len(b.Counts) || maps.Equal(a.Counts, b.Counts) && maps.EqualFunc(a.Values, b.Values, sameTexts)
	})
}

// missing returns the keys of the input records whose results in yields are lost or differ from those of the run
// without failures. A value that differs may not be final yet. Before the last restart, neither is a record that was put
// aside but not committed.
func (t *trial) missing(ctx context.Context, yields []judge.Yield) (keys []string, err error) {
	e, err := t.observe(ctx, yields)
	if err != nil {
		return nil, err
	}
	var aside []string
	for _, w := range e.Assess() {
		keys = slices.Concat(keys, w.Lost, w.Differs)
		aside = append(aside, w.Aside...)
	}
	if len(aside) == 0 || t.phase == rechecking || !t.learned.CommitsLast {
		return keys, nil
	}
	open, _, err := t.uncommitted(ctx)
	return append(keys, e.Among(aside, open)...), err
}

// hangs reports whether an idle program has left some records both unprocessed and uncommitted. It may be retrying one
// forever, without a request that oncelog sees. hangs waits up to slowestTimer for an auto-commit before it returns
// true.
func (t *trial) hangs(ctx context.Context) (bool, error) {
	const interval = 250 * time.Millisecond
	if len(t.programs) == 0 {
		return false, nil
	}
	for began := time.Now(); ; {
		open, known, err := t.uncommitted(ctx)
		if err != nil || !known || len(open) == 0 {
			return false, err
		}
		yields, err := t.count(ctx, kgo.ReadUncommitted())
		if err != nil {
			return false, err
		}
		missing, err := t.missing(ctx, yields)
		if err != nil || len(t.evidence().Among(missing, open)) == 0 {
			return false, err
		}
		if time.Since(began) > slowestTimer && !t.mayAwaitLock() {
			return true, nil
		}
		if _, err := waitFor(ctx, max(interval, t.settings.Quiet), nil); err != nil {
			return false, err
		}
	}
}
