package try

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// handlerFailures returns a failure for each write that the program made only after an error, such as one to a dead-letter
// topic. It repeats the error of one of the runs, and lets that write fail too.
func handlerFailures(runs []*verdict.Run) (all []plan.Failure) {
	survived := slices.DeleteFunc(slices.Clone(runs), func(r *verdict.Run) bool {
		return r == nil || !r.Judged() || !r.Failure.Kind().Survived
	})
	slices.SortStableFunc(survived, func(a, b *verdict.Run) int { return handlerRank(a.Failure) - handlerRank(b.Failure) })
	for _, r := range survived {
		for _, write := range r.HandlerWrites {
			if !slices.ContainsFunc(all, func(f plan.Failure) bool { return f.Handler == write }) {
				all = append(all, plan.Failure{Act: r.Failure.Act, Step: r.Failure.Step, Handler: write})
			}
		}
	}
	return all
}

// handlerRank returns how well the error f tests an error handler. The best rank is 0.
func handlerRank(f plan.Failure) (rank int) {
	if !f.LeavesWorkUndone() {
		rank += 2 // The record may have its result already, and then the handler cannot lose it.
	}
	if f.Kind().Long {
		rank++
	}
	return rank
}

// performWithHandler is like perform, and also lets the writes of f.Handler fail, until downtime after the failure itself.
func (t *trial) performWithHandler(ctx context.Context, f plan.Failure) (came bool, err error) {
	if f.Handler.API == "" {
		return t.perform(ctx, f)
	}
	in, err := t.inject(ctx, plan.Failure{Step: f.Handler}, f.HandlerRule())
	if err != nil {
		return false, err
	}
	defer in.stop()
	if came, err = t.perform(ctx, f); !came || err != nil {
		return came, err
	}
	if _, err := t.wait(ctx, in.reached); err != nil {
		return false, err
	}
	if !isClosed(in.reached) {
		return false, fmt.Errorf("%w: the program did not send %s", errUnplanned, f.Handler)
	}
	if len(t.programs) > 0 {
		err = t.outlast(ctx, t.programs[0], in)
	}
	return true, errors.Join(err, in.release())
}
