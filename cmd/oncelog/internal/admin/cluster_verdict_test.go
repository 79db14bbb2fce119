package admin

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/testkit/explain"
)

func TestStatusWaitsForAnElectionAndThenJudges(t *testing.T) {
	const election = 5 * time.Second
	leaderless := ClusterStatus{Leaderless: []string{"orders-0"}}
	for name, test := range map[string]struct {
		status       ClusterStatus
		lasts, takes time.Duration
		code         int
	}{
		"an election":          {leaderless, time.Second, time.Second, cli.ExitOK},
		"no leader":            {leaderless, time.Hour, election, cli.ExitFailed},
		"no majority":          {ClusterStatus{WithoutMajority: []explain.Stopped{{}}}, time.Hour, election, cli.ExitFailed},
		"none of the metadata": {ClusterStatus{NoMajority: "down", Silent: []int32{2}}, time.Hour, 0, cli.ExitFailed},
		"a silent broker":      {ClusterStatus{Silent: []int32{2}}, time.Hour, election, cli.ExitIncomplete},
		"a harm and a doubt":   {ClusterStatus{Leaderless: []string{"a-0"}, Silent: []int32{2}}, time.Hour, election, cli.ExitFailed},
		"a rejected request":   {ClusterStatus{refused: kerr.ClusterAuthorizationFailed}, time.Hour, 0, cli.ExitIncomplete},
		"a replica is behind":  {ClusterStatus{UnderReplicated: []string{"orders-0"}}, time.Hour, 0, cli.ExitOK},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			status, err := settledStatus(t.Context(), election, func() (ClusterStatus, error) {
				if time.Since(began) < test.lasts {
					return test.status, nil
				}
				return ClusterStatus{}, nil
			})
			code, verdict := cli.ExitOK, status.verdict()
			if verdict != nil {
				code = cli.ExitCode(t.Context(), verdict)
			}
			if took := time.Since(began); err != nil || took != test.takes || code != test.code || cli.IsTransient(verdict) {
				t.Errorf("%s: exit code %d after %v: %v, %v", name, code, took, verdict, err)
			}
		})
	}
}
