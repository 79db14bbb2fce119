package control

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
)

// ClockCommand returns the command "oncelog clock".
func ClockCommand(a *cli.App) *cobra.Command {
	var f cli.ControlFlags // address and token of the console page
	cmd := &cobra.Command{
		Use:   "clock [+TIME]",
		Short: "Let an hour or a week go by at once in a development broker",
		Long: `Move the clock of a broker or cluster that oncelog dev runs, so that a test need not wait.
Records, committed offsets, transactions, transactional ids and producer ids expire as if the
time had passed. Members of groups that are alive stay, and new records are new. The command
ends when the brokers have expired and compacted what is due.

As in Kafka, the newest segment of a partition is never compacted. To test compaction, move
the clock past segment.ms (7 days by default), write a record with another key to each
partition, and move the clock again. The last three examples do that.

Without TIME, it prints how far the clock is ahead. oncelog reset sets it back.

oncelog serve refuses this, unless it is started with oncelog.reset.enable=true and --http.

A program can send POST /api/clock with {"by": "1h"} to the console's port instead.`,
		Example: `  oncelog clock
  oncelog clock +1h -b localhost:9192
  oncelog clock +8d
  echo 0 | oncelog produce prices -p 0 -k other
  oncelog clock +1s`,
		Args: cli.AtMostOne("+TIME"),
		RunE: func(cmd *cobra.Command, args []string) error { return clock(cmd.Context(), a, &f, args) },
	}
	cmd.Flags().StringVarP(&f.Address, "console", "b", cli.DefaultConsole, "address of the console or of the broker, host:port")
	f.TokenFlag.On(cmd, "that the console needs beyond its own machine")
	return cmd
}

func clock(ctx context.Context, a *cli.App, f *cli.ControlFlags, args []string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*local.ResetTime)
	defer cancel()
	method, body := http.MethodGet, []byte(nil)
	if len(args) > 0 {
		by, err := local.ParseTime(args[0])
		if err != nil {
			return cli.Usage("%w", err)
		}
		method, body = http.MethodPost, fmt.Appendf(nil, `{"by":%q}`, by)
	}
	response, err := f.RequestPage(ctx, method, "/api/clock", body)
	if err != nil {
		return err
	}
	var clock local.Clock
	if err := cli.DecodeResponse(response, &clock); err != nil {
		return fmt.Errorf("the response from %s: %w", f.Address, err)
	}
	ahead, err := time.ParseDuration(clock.Ahead)
	if err != nil {
		return fmt.Errorf("the response from %s: %w", f.Address, err)
	}
	if ahead == 0 {
		_, err = fmt.Fprintln(a.Out, "The clock is not ahead.")
		return err
	}
	_, err = fmt.Fprintf(a.Out, "The clock is %s ahead.\n", inDays(ahead))
	return err
}

// inDays formats a duration with days as the largest unit, such as 8d1h0m0s or 8d.
func inDays(d time.Duration) string {
	const day = 24 * time.Hour
	if d < day {
		return d.String()
	}
	text := fmt.Sprintf("%dd", d/day)
	if d%day != 0 {
		text += (d % day).String()
	}
	return text
}
