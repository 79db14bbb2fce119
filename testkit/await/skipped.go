package await

import (
	"context"
	"slices"
	"time"

	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/idle"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// doneOrSkipped is like done, but returns the error of a timeout early if the group has skipped all records that it has left.
func (r *reading) doneOrSkipped(ctx context.Context) (bool, error) {
	done, err := r.done(ctx)
	if r.checked.IsZero() {
		r.checked = time.Now()
	}
	if done || err != nil || r.Gone != "" || time.Since(r.checked) < idle.SeekTime {
		return done, err
	}
	if r.checked = time.Now(); r.hasSkippedRest(ctx) {
		return false, &MissingError{r.missing(ctx)}
	}
	return false, nil
}

// hasSkippedRest reports whether the history of fetches shows that the group will get no further record. It reports false
// after an error, because other brokers have no such history.
func (r *reading) hasSkippedRest(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, stallTime)
	defer cancel()
	left, err := r.Backlog(ctx)
	if err != nil || len(left.Unread) == 0 || len(left.Blocked) > 0 {
		return false
	}
	partitions := map[progress.Place]*idle.Partition{}
	for _, p := range left.Unread {
		partitions[p] = &idle.Partition{Start: left.Starts[p.Topic][p.Partition].Offset, End: r.Ends[p]}
	}
	historyOf := func(map[progress.Place]bool) *history.History { return r.cluster.history(ctx) }
	if addFetches(ctx, r.cluster, partitions, historyOf) != nil {
		return false
	}
	for place, p := range partitions {
		gaps := slices.DeleteFunc(p.Gaps(r.Group, r.At[place]), func(g idle.Gap) bool { return !g.IsFinal(time.Now()) })
		if hasMore, err := hasRecordBeyond(ctx, r.Reading, place, gaps); hasMore || err != nil {
			return false
		}
	}
	return true
}
