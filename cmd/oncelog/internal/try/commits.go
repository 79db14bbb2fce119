package try

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// slowestTimer is slightly more than the longest default auto-commit interval: 10 s for Pekko Connectors, 5 s for most
// other clients.
const slowestTimer = 11 * time.Second

// awaitCommit waits up to slowestTimer for an offset commit, if the program under test is running, is in a group and
// has never committed. Most clients commit on a timer whose interval is longer than a run.
func (t *trial) awaitCommit(ctx context.Context) error {
	committed := t.cluster.traffic.watch((*story.Line).Commits)
	if len(t.programs) == 0 || !t.evidence().NeverCommits() {
		return nil
	}
	_, err := waitFor(ctx, slowestTimer, committed)
	return err
}

// awaitTimerIfMissing gives an idle program up to slowestTimer to commit its input, if results or writes are missing. An earlier
// restart would repair a loss that this commit makes final. For a program that commits last, settle has already waited.
func (t *trial) awaitTimerIfMissing(ctx context.Context) error {
	traffic := t.cluster.traffic
	mayCommit := func() bool {
		return len(t.programs) > 0 && !traffic.committed(t.cluster.ends) && !traffic.inTransaction()
	}
	if t.learned.CommitsLast || len(t.learned.Groups) == 0 || !mayCommit() || t.evidence().InShareGroup() {
		return nil
	}
	// The program may have locked its database. If the error lasts, the final count reports it.
	if yields, err := t.count(ctx, kgo.ReadUncommitted()); err == nil {
		if missing, err := t.missing(ctx, yields); err != nil || len(missing)+len(t.evidence().SkippedWrites()) == 0 {
			return err
		}
	}
	for until := time.Now().Add(slowestTimer); mayCommit() && time.Now().Before(until); {
		if open, known, err := t.hasOpenInput(ctx); err != nil || known && !open {
			return err
		}
		if err := t.pause(ctx); err != nil {
			return err
		}
	}
	return nil
}
