package check

import (
	"context"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance/nemesis"
)

func verifyAcks(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "acks",
		Short: "Show what acks=1 loses when the leader is replaced",
		Long: `Start three brokers, each in its own process. A producer with acks=1 and one with
acks=all write to the same leader. First the leader is cut off from its followers until
they elect another one; then a leader is killed while its followers are behind. At the
end, all acknowledged records are read back, and the lost ones are counted.

Exit codes: 0: acks=1 lost records and acks=all lost none. 1: acks=all lost records.
4: acks=1 lost nothing, so the run showed no difference, or an error ended the run.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return unlessBroken(cmd.Context(), compareAcks(cmd.Context(), a))
		},
	}
}

func compareAcks(ctx context.Context, a *cli.App) (err error) {
	dir, err := os.MkdirTemp("", "oncelog-acks-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	var results []nemesis.AcksResult
	err = withBrokers(ctx, a, dir, map[string]string{}, func(c *chaosBrokers) (err error) {
		results, err = nemesis.CompareAcks(ctx, c, "acks", progress(a))
		return err
	})
	if err != nil {
		return chaosError(ctx, cli.ExitIncomplete, err)
	}
	var rows [][]string
	for _, r := range results {
		rows = append(rows, cli.Cells(r.Fault, r.Acks, r.Acked, r.Lost))
	}
	if err := a.Print(results, []string{"FAULT", "ACKS", "ACKNOWLEDGED", "LOST"}, rows); err != nil {
		return err
	}
	return judgeAcks(results)
}

// judgeAcks returns the exit error of verify acks. A loss with acks=all takes precedence over an inconclusive result.
func judgeAcks(results []nemesis.AcksResult) error {
	for _, r := range results {
		if r.Acks == "all" && r.Lost > 0 {
			return cli.Failed(cli.ExitFailed, "%w: %s: %d records were lost although acks=all acknowledged them: %v",
				errBroken, r.Fault, r.Lost, r.Gone)
		}
	}
	for _, r := range results {
		switch {
		case r.Acked == 0:
			return cli.Failed(cli.ExitIncomplete, "%s: acks=%s acknowledged nothing, so nothing was compared; run it again", r.Fault, r.Acks)
		case r.Acks == "1" && r.Lost == 0:
			return cli.Failed(cli.ExitIncomplete, "%s: acks=1 lost nothing this time, so the run showed no difference; run it again", r.Fault)
		}
	}
	return nil
}
