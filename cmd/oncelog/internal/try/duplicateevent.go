package try

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// tryOtherInput performs the runs that change the input and inject no failure. Their numbers follow those of Result.Tried.
func (s *session) tryOtherInput(ctx context.Context) (err error) {
	r := s.result
	if len(r.Settings.Inputs) == 0 {
		return nil
	}
	defer r.UpdateHazards()
	s.concurrent = false
	nextDir := func() string { return s.Store.RunFolder(r.Try, r.LastRun()+1) }
	if s.Settings.BadRecords {
		s.reportProgress(Progress{BadRecords: true})
		if r.BadRecords, err = s.tryBadRecords(ctx, nextDir(), r.LastRun()+1, false); err != nil {
			return err
		}
		if r.Tombstone, err = s.tryBadRecords(ctx, nextDir(), r.LastRun()+1, true); err != nil {
			return err
		}
	}
	if why := whyNoDuplicateEvent(r); why != "" {
		r.DuplicateEvent = newDuplicateRun(0)
		r.DuplicateEvent.Problem = why
		return nil
	}
	r.DuplicateEvent, err = s.tryDuplicateEvent(ctx, nextDir(), r.LastRun()+1)
	return err
}

// whyNoDuplicateEvent returns the reason to omit the run with a duplicate event, or "" if there is none.
func whyNoDuplicateEvent(r *verdict.Result) string {
	outOfRuns := r.Settings.Runs > 0 && r.Untried > 0
	outOfTime := r.OutOfTime && !r.Settings.BudgetIsLeast
	switch {
	case !r.HasGuaranteeLeft():
		return "no output has a guarantee"
	case outOfRuns, outOfTime:
		return "--runs or --budget left no run for it"
	}
	return ""
}

func newDuplicateRun(n int) *verdict.Run {
	return &verdict.Run{
		N: n, Failure: plan.Failure{Act: plan.Nothing}, What: "the same event was in the input twice", Outcome: verdict.Untried, Beside: true,
	}
}

// duplicateEventAgain repeats the run of an earlier try that had the same event twice in its input.
func duplicateEventAgain(ctx context.Context, o Options, earlier *verdict.Result) (verdict.Run, error) {
	s, dir, end, err := reopen(ctx, o, earlier)
	if err != nil {
		return verdict.Run{}, errors.Join(err, end())
	}
	r, err := s.tryDuplicateEvent(ctx, dir, earlier.DuplicateEvent.N)
	if err != nil {
		return verdict.Run{}, errors.Join(err, end())
	}
	return *r, end()
}

// tryDuplicateEvent performs run n, with its files in dir. The error is non-nil only if ctx ends.
func (s *session) tryDuplicateEvent(ctx context.Context, dir string, n int) (*verdict.Run, error) {
	t, r, began := s.laterTrial(dir), newDuplicateRun(n), time.Now()
	within, cancel := boundRun(ctx, &s.Settings, t.learned, 0)
	defer cancel()
	err := errors.Join(t.playDuplicates(within, r), t.close())
	if err == nil && r.Outcome == verdict.Broken {
		err = checkServices(t.settings, ctx) // The program is not to blame if its database has died.
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		r = newDuplicateRun(n)
		r.Outcome, r.Problem = verdict.Crashed, err.Error()
		if isLate(err) {
			r.Outcome = verdict.Late
		}
	}
	r.Seconds = time.Since(began).Seconds()
	return r, nil
}

// playDuplicates runs the program with copies of input records, and stores in r how its results deviate from the usual ones.
//
// A program that commits a record before it works on it can hang at the last copy unnoticed.
func (t *trial) playDuplicates(ctx context.Context, r *verdict.Run) error {
	if err := t.prepare(ctx); err != nil {
		return err
	}
	t.duplicates = chooseDuplicates(t.input, t.evidence().WithoutResult(t.learned.Yields...))
	if t.learned.Stays && len(t.duplicates) > 1 {
		// Some programs detect a duplicate only within a batch, and others only across batches.
		t.duplicates, t.withheld = t.duplicates[:1], t.duplicates[1:]
	}
	if t.phase == working {
		if err := t.feed(ctx); err != nil {
			return err
		}
	}
	if _, err := t.start(); err != nil {
		return err
	}
	yields, err := t.finish(ctx)
	if err != nil {
		return err
	}
	e, err := t.observe(ctx, yields)
	if err != nil {
		return err
	}
	r.ApplyDuplicates(e)
	open, known, err := t.hasOpenInput(ctx) // A fetch proves nothing, because clients fetch in the background.
	if r.Outcome == verdict.Kept && (open || !known) {
		r.Outcome, r.Problem = verdict.Missed, "no request shows that the program has finished the duplicate"
	}
	return errors.Join(err, verdict.SaveObservation(t.dir, e))
}

// chooseDuplicates returns copies of up to two input records. Each is the last of its key, so that it overwrites no newer
// state. withoutResult has a key for each record that has no result; the program may ignore such keys, so they come last.
func chooseDuplicates(input []*kgo.Record, withoutResult []string) []*kgo.Record {
	const wanted = 2
	records, lacking := map[string]int{}, map[string]int{}
	for _, key := range withoutResult {
		lacking[key]++
	}
	var last []*kgo.Record
	for _, r := range slices.Backward(input) {
		key := story.Identity(r.Key, r.Value)
		if records[key]++; records[key] == 1 {
			one := *r
			last = append(last, &one)
		}
	}
	if len(withoutResult) < len(input) {
		last = slices.DeleteFunc(last, func(r *kgo.Record) bool {
			key := story.Identity(r.Key, r.Value)
			return lacking[key] == records[key]
		})
	}
	lacks := func(r *kgo.Record) int { return min(lacking[story.Identity(r.Key, r.Value)], 1) }
	slices.SortStableFunc(last, func(a, b *kgo.Record) int { return lacks(a) - lacks(b) })
	return last[:min(len(last), wanted)]
}
