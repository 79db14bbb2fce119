package records

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/times"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// SaveCommand returns the command "oncelog save".
func SaveCommand(a *cli.App) *cobra.Command {
	var what fixture.Selection
	cmd := a.ClientFlagsOn(&cobra.Command{
		Use:   "save",
		Short: "Write topics, records and offsets of groups as a fixture for tests",
		Long: `Write topics with their settings, their committed records, and the offsets and settings of
groups to standard output. A broker can start from such a file, a fixture: oncelog dev
--fixture FILE, or oncelog reset --fixture FILE between two tests.

By default, everything is written. With --topic or --group, it is only what they name, and
for --group alone also the topics that the group has read. If records have schemas, the file
also gets the subjects of its topics, the schemas that its records name, and their
references. --topic _schemas adds all schemas.`,
		Example: "  oncelog save >shop.jsonl\n  oncelog save -b kafka-1:9092 --topic orders --group billing --since 10m >shop.jsonl",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if what.Count < 0 || what.Since < 0 {
				return cli.Usage("--count and --since must be 0 or higher")
			}
			if err := cli.CheckNotEmpty(cmd, "topic", "group"); err != nil {
				return err
			}
			client, err := a.Dial(cmd.Context())
			if err != nil {
				return err
			}
			defer client.Close()
			return saveWithRetries(cmd.Context(), a, func(out io.Writer, note func(string)) error {
				return fixture.Save(cmd.Context(), client, what, out, note)
			})
		},
	})
	flags := cmd.Flags()
	flags.StringSliceVar(&what.Topics, "topic", nil, "save this topic (repeat)")
	flags.StringSliceVar(&what.Groups, "group", nil, "save the committed offsets of this group (repeat)")
	flags.Var((*sinceFlag)(&what), "since", "save only records of this last time, such as 10m, or since a time, such as 14:30; 0: all")
	flags.IntVarP(&what.Count, "count", "n", 0, "save only this number of records of each partition, the newest; 0: all")
	return cmd
}

// A sinceFlag is the value of --since: a duration, or a time in the past.
type sinceFlag fixture.Selection

func (f *sinceFlag) Type() string { return "duration" }

func (f *sinceFlag) String() string {
	if f.Since == 0 {
		return "0" // help then shows no default
	}
	return f.Since.String()
}

func (f *sinceFlag) Set(text string) error {
	if since, err := time.ParseDuration(text); err == nil {
		f.Since, f.From = since, time.Time{}
		return nil
	}
	ms, isTime := times.Parse(text, time.Now())
	if !isTime || ms > time.Now().UnixMilli() {
		return fmt.Errorf("it must be a duration such as 10m, or a past time such as %s", times.Examples)
	}
	f.Since, f.From = 0, time.UnixMilli(ms)
	return nil
}

// saveBuffer is the number of bytes that save buffers before it writes any output.
const saveBuffer = 64 << 20

// saveWithRetries calls save to write a fixture to standard output, and then prints its notes. It starts over after a
// transient error, unless part of the fixture has already been written.
func saveWithRetries(ctx context.Context, a *cli.App, save func(out io.Writer, note func(string)) error) error {
	out := &watchedWriter{Writer: a.Out}
	buffer := bufio.NewWriterSize(out, saveBuffer)
	var notes []string
	err := a.Retry(ctx, func() error {
		buffer.Reset(out)
		notes = nil
		err := save(buffer, func(note string) { notes = append(notes, note) })
		if err == nil {
			err = buffer.Flush()
		}
		if out.used && cli.IsTransient(err) { // %v hides the cause from retry
			return cli.Failed(cli.ExitCode(ctx, err), "%v; the output is incomplete, so save again", err)
		}
		return err
	})
	for _, note := range notes {
		fmt.Fprintln(a.Err, phrase.PrintableLines(note))
	}
	return err
}

// A watchedWriter records whether it has been written to.
type watchedWriter struct {
	io.Writer
	used bool
}

func (w *watchedWriter) Write(p []byte) (int, error) {
	w.used = true
	return w.Writer.Write(p)
}
