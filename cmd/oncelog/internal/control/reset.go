package control

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path/filepath"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/textfile"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// resetFlags holds the flags of the reset command: the broker to reset and the fixture to load.
type resetFlags struct {
	cli.ControlFlags // address and token of the console page
	fixture          string
	keepTimes        bool
}

// ResetCommand returns the command "oncelog reset".
func ResetCommand(a *cli.App) *cobra.Command {
	var f resetFlags
	cmd := &cobra.Command{
		Use:   "reset",
		Short: "Delete everything in a development broker, between two tests",
		Long: `Delete all topics, groups, transactions and faults of a broker or cluster that oncelog dev
runs. Clients stay connected. What was changed while the broker ran is as it was at its
start: dynamic settings, quotas and transaction.version. The topics of --topic and the
schemas of --schema are created again. Producer ids are not given out
again. If your application keeps running between the tests, use oncelog clear instead.

With --fixture, the broker then starts from a file, with topics, records and offsets of groups;
oncelog save writes such files. The times of all records move by the same span, so that the
newest record is from now. If there is a mistake in the file, nothing is deleted.

oncelog serve refuses this, unless it is started with oncelog.reset.enable=true and --http.

A program can send POST /api/reset to the console's port instead.`,
		Example: "  oncelog reset\n  oncelog reset --fixture shop.jsonl\n  oncelog reset -b localhost:9192",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("fixture") && f.fixture == "" {
				return cli.Usage("--fixture needs the name of a file")
			}
			return reset(cmd.Context(), a, &f)
		},
	}
	cmd.Flags().StringVarP(&f.Address, "console", "b", cli.DefaultConsole, "address of the console or of the broker, host:port")
	cmd.Flags().StringVar(&f.fixture, "fixture", "", "start from this file, or from one that the broker was started with, by its name")
	cmd.Flags().BoolVar(&f.keepTimes, "keep-times", false, "with --fixture: leave the times of records as they are")
	f.TokenFlag.On(cmd, "that the console needs beyond its own machine")
	return cmd
}

func reset(ctx context.Context, a *cli.App, f *resetFlags) error {
	path, body, err := f.request()
	if err != nil {
		return err
	}
	if _, err := requestDeletion(ctx, &f.ControlFlags, path, body); err != nil {
		return err
	}
	done := "Deleted all topics, groups, transactions and faults."
	if f.fixture != "" {
		done += " The broker has started from " + filepath.Base(f.fixture) + "."
	}
	_, err = fmt.Fprintln(a.Out, done)
	return err
}

// request returns the path and body of the reset request. The body is the content of the --fixture file; if no such
// local file exists, the path instead names a fixture that the broker has.
func (f *resetFlags) request() (path string, body []byte, err error) {
	const reset = "/api/reset"
	if f.fixture == "" {
		if f.keepTimes {
			return "", nil, cli.Usage("--keep-times needs --fixture")
		}
		return reset, nil, nil
	}
	query := url.Values{"keep_times": {strconv.FormatBool(f.keepTimes)}} // so that an empty file is rejected
	body, err = textfile.ReadFile(f.fixture, fixture.MaxSize)
	switch {
	case errors.Is(err, fs.ErrNotExist) && filepath.Base(f.fixture) == f.fixture:
		query.Set("fixture", f.fixture)
	case errors.Is(err, textfile.ErrTooLong):
		return "", nil, cli.Usage("--fixture: %s: %w", f.fixture, fixture.ErrTooLarge)
	case err != nil:
		return "", nil, cli.Usage("--fixture: %w", err)
	}
	return reset + "?" + query.Encode(), body, nil
}
