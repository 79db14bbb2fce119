package admin

import (
	"context"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/internal/sleep"
)

// statusPause is the delay before cluster status looks again for the result of an election.
const statusPause = 250 * time.Millisecond

// settledStatus calls fetch until no election can be under way, or the duration election has passed, and returns the newest status.
func settledStatus(ctx context.Context, election time.Duration, fetch func() (ClusterStatus, error)) (ClusterStatus, error) {
	end := time.Now().Add(election)
	status, err := fetch()
	for err == nil && status.mayBeElecting() && time.Now().Before(end) && sleep.For(ctx, statusPause) {
		next, failure := fetch()
		if ctx.Err() != nil {
			break // the earlier status is more informative
		}
		status, err = next, failure
	}
	return status, err
}

// mayBeElecting reports whether s shows what an election can repair. A broker that has just failed is silent until it is fenced.
func (s *ClusterStatus) mayBeElecting() bool {
	return s.NoMajority == "" && len(s.Leaderless)+len(s.WithoutMajority)+len(s.Silent) > 0
}

// verdict returns the error with the exit code for s, or nil if the cluster serves all its partitions.
func (s *ClusterStatus) verdict() error {
	switch {
	case s.NoMajority != "":
		return cli.Failed(cli.ExitFailed, "the metadata has no majority: %s", s.NoMajority)
	case len(s.WithoutMajority) > 0:
		first := s.WithoutMajority[0]
		return cli.Failed(cli.ExitFailed, "partitions of %s have no majority; start or reconnect %s", first.Topic, first.Needs)
	case len(s.Leaderless) > 0: // with %v, so that the command does not wait again
		return cli.Failed(cli.ExitFailed, "%v; start or reconnect the brokers with the replicas", leaders.MissingError(s.Leaderless))
	case len(s.Silent) > 0:
		return cli.Failed(cli.ExitIncomplete, "the status is incomplete, because the brokers %v did not respond", s.Silent)
	case s.refused != nil:
		return cli.Failed(cli.ExitIncomplete, "the status is incomplete: %v", s.refused)
	}
	return nil
}
