package try

import (
	"context"
	"time"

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
