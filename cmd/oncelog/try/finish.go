package try

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// play runs the program, has the failure happen, and counts the effects.
func (t *trial) play(ctx context.Context, f Failure) (yields []Yield, came bool, err error) {
	t.calm = f.Act == Nothing
	if k, err := kindOf(f.Act); err == nil && k.arriving {
		t.withheld = len(t.input) * 2 / 3
	}
	if err := t.open(ctx); err != nil {
		return nil, false, err
	}
	if came, err = t.perform(ctx, f); !came || err != nil {
		return nil, came, err
	}
	yields, err = t.finish(ctx)
	return yields, true, err
}

// canRestart reports whether the program continues its work when it is started again, and does not begin anew.
func (t *trial) canRestart() bool { return restartable(nil, t.learned, t.settings) }

// finish lets the program work to its end. If results are missing or the program makes no progress, it is started once more:
// what it does then was not lost. If it then still makes no progress, t.stopped describes that.
func (t *trial) finish(ctx context.Context) ([]Yield, error) {
	var earlier []Yield // before the last restart
	for restarted := false; ; restarted = true {
		stalled, err := t.workToEnd(ctx, restarted)
		if err != nil {
			return nil, err
		}
		if _, err := t.stop(ctx); err != nil {
			return nil, err
		}
		yields, err := t.yields(ctx)
		if err != nil || !t.canRestart() {
			return yields, err
		}
		missing, err := t.missing(ctx, yields)
		switch {
		case err != nil || !stalled && (restarted || len(missing) == 0):
			return yields, err
		case stalled && restarted && sameResults(earlier, yields):
			return yields, t.noteStop(ctx, missing, yields)
		}
		earlier = yields
		t.phase = rechecking
		if _, err := t.start(); err != nil {
			return nil, err
		}
	}
}

// workToEnd waits until the program has done all that it will do. stalled reports that it has not come to the end of its input.
func (t *trial) workToEnd(ctx context.Context, restarted bool) (stalled bool, err error) {
	if !t.calm && t.canRestart() {
		t.watchProgress()
	}
	switch err := t.settle(ctx); {
	case errors.Is(err, errStalled):
		return true, nil
	case err != nil:
		return false, err
	case t.calm:
		return false, t.awaitCommit(ctx)
	case restarted:
		return t.hangs(ctx)
	}
	return false, nil
}

// settle waits until the run is over. Steps that name no record may be polls or work, so while there are some, the results
// must also have stopped changing.
func (t *trial) settle(ctx context.Context) error {
	var earlier []Yield
	for first := true; ; first = false {
		if len(t.programs) == 0 {
			return nil
		}
		if _, err := t.wait(ctx, nil); err != nil {
			return err
		}
		if len(t.programs) == 0 || !t.cluster.traffic.usedServiceWithin(t.settings.Quiet) {
			return nil
		}
		now, err := t.count(ctx, kgo.ReadUncommitted())
		if err != nil || !first && sameResults(earlier, now) {
			return err
		}
		earlier = now
		if _, err := waitFor(ctx, t.settings.Quiet, nil); err != nil {
			return err
		}
	}
}

func sameResults(a, b []Yield) bool {
	sameTexts := func(a, b []string) bool {
		return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
	}
	return slices.EqualFunc(a, b, func(a, b Yield) bool {
		// What a program prints about its retries is no progress.
		return a.printed && len(a.Counts) == len(b.Counts) || maps.Equal(a.Counts, b.Counts) && maps.EqualFunc(a.Values, b.Values, sameTexts)
	})
}

// missing returns the keys whose results are not complete. A value that differs may be one that is not final yet.
func (t *trial) missing(ctx context.Context, yields []Yield) (keys []string, err error) {
	wrong, err := t.assess(ctx, yields)
	for _, w := range wrong {
		keys = slices.Concat(keys, w.Lost, w.Differs)
	}
	return keys, err
}

// hangs reports whether a program that is quiet has neither processed nor committed some records. It may retry one of them
// for ever, without a request that oncelog sees. A commit by a timer is waited for.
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
		if err != nil || len(t.among(missing, open)) == 0 {
			return false, err
		}
		if time.Since(began) > slowestTimer {
			return true, nil
		}
		if _, err := waitFor(ctx, max(interval, t.settings.Quiet), nil); err != nil {
			return false, err
		}
	}
}

// salvage returns the duplicates of a run that failed to end: a run that cannot be judged must not hide them.
func (t *trial) salvage(ctx context.Context) []Wrong {
	ctx, cancel := context.WithTimeout(ctx, closeTime)
	defer cancel()
	for _, p := range t.programs {
		p.process.kill()
	}
	yields, err := t.yields(ctx)
	if err != nil { // the run is reported with its first error, and counts as not judged
		return nil
	}
	wrong, err := t.assess(ctx, yields)
	if err != nil {
		return nil
	}
	return onlyDoubled(wrong)
}

// onlyDoubled leaves out what is missing or different, which says nothing if the program has not finished.
func onlyDoubled(all []Wrong) (doubled []Wrong) {
	for _, w := range all {
		if len(w.Doubled) > 0 {
			numbers := slices.DeleteFunc(w.Values, func(v Value) bool { return v.Harm != Doubled })
			doubled = append(doubled, Wrong{Effect: w.Effect, Doubled: w.Doubled, Values: numbers})
		}
	}
	return doubled
}
