package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fixture"
	"github.com/oncelog/oncelog/cmd/oncelog/login"
	"github.com/oncelog/oncelog/cmd/oncelog/try"
	"github.com/oncelog/oncelog/protocol/textfile"
)

// tryFlags are those of try.
type tryFlags struct {
	try.Settings
	users  []string // NAME:PASSWORD
	expect string
	junit  string
	html   string
}

func (a *app) tryCommand() *cobra.Command {
	var f tryFlags
	cmd := &cobra.Command{
		Use:   "try [flags] -- PROGRAM [ARGUMENT...]",
		Short: "Find out which delivery guarantee your own program has",
		Long: `Run your own program against a broker that fails on purpose at each step of the
protocol that the program uses. The answer is one of: no guarantee, at most once, at
least once, effectively once. It comes with the run that proves it, and the cause.

The program finds the broker's address in KAFKA_BOOTSTRAP_SERVERS, BOOTSTRAP_SERVERS,
SPRING_KAFKA_BOOTSTRAP_SERVERS and similar variables, or instead of {brokers} in its
arguments. With --tls and --user, the brokers accept only clients that use TLS and log in.
The program gets generated records with distinct keys, or your own with --data.

With --bad-records, it also says what the program does with records that it cannot read:
stop, skip them, put them aside, or lose others. The guarantee is judged without them.

By default, oncelog looks at the topics that the program writes to. --effects looks at
what it does elsewhere: "stdout" counts the lines that it prints, "file:NAME" the lines of
a file, and any other text is a command whose lines are counted after each run.

Exit codes: 0: the guarantee is as good as --expect, or nothing was expected. 1: it is
not, or the program could not be tried; or it must lose no records, and bad ones kept it
from processing good ones.`,
		Example: `  oncelog try --input orders --output receipts -- python payments.py
  oncelog try --input orders --expect at-least-once -- java -jar app.jar {brokers}
  oncelog try --input orders --tls --user alice:secret -- ./payments
  oncelog try --input orders --before 'rm -f pay.db' \
    --effects 'sqlite3 pay.db "select order_id from charges"' -- ./payments`,
		Args: atLeastOne("PROGRAM"),
		RunE: func(cmd *cobra.Command, program []string) error {
			f.Program = program
			f.TimeoutIsLeast = !cmd.Flags().Changed("timeout")
			return a.try(cmd.Context(), &f)
		},
	}
	f.on(cmd)
	a.formatFlag(cmd)
	cmd.Flags().StringVarP(&a.format, "format", "o", "table", "output: table or json") // its --output names a topic
	cmd.AddCommand(a.tryAgainCommand(), a.tryShowCommand(), a.tryListCommand())
	return cmd
}

func (f *tryFlags) on(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.SetInterspersed(false) // what follows the program is its own
	flags.StringArrayVar(&f.Inputs, "input", nil, "topic that the program reads (repeat); without it, the program is a producer")
	flags.StringArrayVar(&f.Outputs, "output", nil, "topic that the program writes to (repeat; default: those that it is seen to write to)")
	flags.StringArrayVar(&f.Effects, "effects", nil, `what the program does elsewhere: "stdout", "file:NAME" or a command (repeat)`)
	flags.StringVar(&f.Match, "match", "", "where an effect names its input record: a JSON field, or a regular expression with a group (default: the key, anywhere)")
	flags.IntVar(&f.Records, "records", 24, "how many records to generate")
	flags.StringVar(&f.Data, "data", "", "file with the input: JSON lines as of produce --input json, or CSV whose first column is the key")
	flags.Int32Var(&f.Partitions, "partitions", 2, "partitions of each topic")
	flags.IntVar(&f.Brokers, "brokers", 1, "run the program with 1, 3 or 5 brokers")
	flags.BoolVar(&f.TLS, "tls", false,
		"the program connects with TLS; it finds the CA in KAFKA_SSL_CA_LOCATION, or instead of {ca} in its arguments")
	flags.StringArrayVar(&f.users, "user", nil, "the program logs in as this user, NAME:PASSWORD (repeat); "+
		"it finds the first one in KAFKA_SASL_USERNAME and KAFKA_SASL_PASSWORD, or instead of {user} and {password}")
	flags.StringVar(&f.Before, "before", "", "command to run before each run, such as one that empties the database")
	flags.BoolVar(&f.OwnFolder, "own-folder", false, "start each run in an empty folder of its own")
	flags.DurationVar(&f.Quiet, "quiet", time.Second, "a run is over when the program only polls for this long")
	flags.DurationVar(&f.Timeout, "timeout", time.Minute, "give up a run after this long; slow programs get longer by default")
	flags.DurationVar(&f.Budget, "budget", 2*time.Minute, "begin no more runs after this long")
	flags.BoolVar(&f.BadRecords, "bad-records", false,
		"also say what the program does with records that it cannot read: two of the input are broken in one more run")
	flags.IntVar(&f.Runs, "runs", 0, "how many failures to try (default: up to 46)")
	flags.Uint64Var(&f.Seed, "seed", 1, "choose other failures; the same seed chooses the same ones")
	flags.StringVar(&f.expect, "expect", "", "fail unless the program is at-most-once, at-least-once or effectively-once")
	flags.StringVar(&f.junit, "junit", "", "write the result as JUnit XML to this file")
	flags.StringVar(&f.html, "html", "", "write a report to this file")
}

// tries is where the runs are kept.
func tries() try.Store { return try.Store{Dir: filepath.FromSlash(try.Folder)} }

// check refuses settings that cannot work.
func (f *tryFlags) check() (err error) {
	switch {
	case f.Brokers != 1 && f.Brokers != 3 && f.Brokers != 5:
		return usage("--brokers must be 1, 3 or 5, not %d", f.Brokers)
	case f.Partitions < 1 || f.Partitions > 100:
		return usage("--partitions must be 1 to 100, not %d", f.Partitions)
	case f.Records < 1 || f.Records > maxInput:
		return usage("--records must be 1 to %d, not %d", maxInput, f.Records)
	case f.BadRecords && len(f.Inputs) == 0:
		return usage("--bad-records needs --input: a program that only writes meets no bad records")
	case f.BadRecords && f.Records < try.MinWithBad:
		return usage("--bad-records needs --records %d or more", try.MinWithBad)
	case f.Runs < 0:
		return usage("--runs must be 1 or more, not %d", f.Runs)
	case f.Quiet <= 0 || f.Timeout <= f.Quiet || f.Budget <= 0:
		return usage("--quiet and --budget must be above 0, and --timeout above --quiet")
	case f.expect != "" && !slices.Contains([]try.Guarantee{try.AtMostOnce, try.AtLeastOnce, try.EffectivelyOnce}, try.Guarantee(f.expect)):
		return usage("--expect must be at-most-once, at-least-once or effectively-once, not %q", f.expect)
	}
	if err := f.CheckMatch(); err != nil {
		return usage("%w", err)
	}
	if f.Users, err = login.ParseUsers(f.users); err != nil {
		return usage("%w", err)
	}
	if _, err := exec.LookPath(f.Program[0]); err != nil {
		return usage("cannot start %s: %w", f.Program[0], err)
	}
	return nil
}

func (a *app) try(ctx context.Context, f *tryFlags) error {
	if err := f.check(); err != nil {
		return err
	}
	input, err := readInput(f.Data)
	if err != nil {
		return err
	}
	o := try.Options{Settings: f.Settings, Input: input, Store: tries()}
	if a.format != "json" {
		o.Progress = a.tryProgress()
		fmt.Fprint(a.out, "Learning what the program does ... ")
	}
	r, err := try.Do(ctx, o)
	if err != nil {
		if a.format != "json" {
			fmt.Fprintln(a.out)
		}
		if ctx.Err() != nil && len(r.Effects) > 0 {
			return errors.Join(err, a.tellTry(r, f))
		}
		return err
	}
	if err := a.tellTry(r, f); err != nil || f.expect == "" {
		return err
	}
	for _, e := range r.Effects {
		if !e.Guarantee.Keeps(try.Guarantee(f.expect)) {
			return failed(exitFailed, "%s is %s, but --expect is %s", e.Name, e.Guarantee, f.expect)
		}
	}
	if bad := r.BadRecords; bad != nil && bad.Breaks(try.Guarantee(f.expect)) {
		return failed(exitFailed, "good records were not processed because of bad ones, but --expect is %s", f.expect)
	}
	if bad := r.BadRecords; bad != nil && bad.Outcome == try.BadUnknown {
		fmt.Fprintf(a.err, "oncelog: --expect %s was judged without bad records. %s\n", f.expect, bad.What)
	}
	if why := r.Unproven(try.Guarantee(f.expect)); why != "" {
		fmt.Fprintf(a.err, "oncelog: --expect %s holds so far. %s\n", f.expect, why)
	}
	return nil
}

// tellTry prints the result, and writes it to the files of the flags.
func (a *app) tellTry(r *try.Result, f *tryFlags) error {
	if a.format == "json" {
		if err := a.printJSON(r); err != nil {
			return err
		}
	} else {
		r.Write(a.out)
	}
	for name, write := range map[string]func(io.Writer) error{
		f.junit: func(w io.Writer) error { return r.JUnit(w, try.Guarantee(f.expect)) },
		f.html: func(w io.Writer) error {
			return r.HTML(w, func(run int) ([]try.Line, error) { return tries().Story(r.Try, run) })
		},
	} {
		if name == "" {
			continue
		}
		file, err := os.Create(name)
		if err != nil {
			return usage("%w", err)
		}
		if err := errors.Join(write(file), file.Close()); err != nil {
			return fmt.Errorf("write %s: %w", name, err)
		}
	}
	return nil
}

// tryProgress tells how a try goes on: on a terminal with a bar that grows.
func (a *app) tryProgress() func(try.Progress) {
	const wide = 24
	began := time.Now()
	t, live := a.out.(*terminal)
	return func(p try.Progress) {
		if p.BadRecords {
			fmt.Fprintln(a.out, "Trying records that cannot be read")
			return
		}
		if p.Run == nil {
			l := p.Learned
			fmt.Fprintf(a.out, "%d records in, %d out, %d kinds of requests (%.1f s)\n", l.In, l.Out, len(l.Kinds), l.Seconds)
		}
		done := wide * p.Done / max(p.Total, 1)
		line := fmt.Sprintf("Trying %d failures %s%s %d/%d  %v", p.Total, strings.Repeat("█", done), strings.Repeat("░", wide-done), p.Done, p.Total, time.Since(began).Round(time.Second))
		switch {
		case live && !t.plain:
			fmt.Fprintf(t.screen, "\r%s", line) // t would show the return
			if p.Done == p.Total {
				fmt.Fprintln(t.screen)
			}
		case p.Done == p.Total:
			fmt.Fprintln(a.out, line)
		}
	}
}

// readInput reads the records of a file; nil for "".
func readInput(name string) (records []*kgo.Record, err error) {
	if name == "" {
		return nil, nil
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, usage("--data: %w", err)
	}
	defer file.Close()
	read := readJSONRecords
	if strings.EqualFold(filepath.Ext(name), ".csv") {
		read = readCSVRecords
	}
	records, err = read(textfile.NewReader(file, maxInputLine))
	switch {
	case err != nil:
		return nil, usage("--data %s: %w", name, err)
	case len(records) == 0:
		return nil, usage("--data %s has no records", name)
	case len(records) > maxInput:
		return nil, usage("--data %s has %d records; at most %d are allowed", name, len(records), maxInput)
	}
	return records, nil
}

const (
	maxInputLine = 1 << 20
	maxInput     = 10_000
)

// readJSONRecords reads what produce --input json does.
func readJSONRecords(in io.Reader) (records []*kgo.Record, err error) {
	lines := textfile.NewScanner(in, maxInputLine)
	for lines.Scan() {
		if lines.Blank() {
			continue
		}
		record := new(kgo.Record)
		if err := fixture.DecodeRecord(record, lines.Bytes()); err != nil {
			return nil, lines.Errorf("%w", err)
		}
		records = append(records, record)
	}
	return records, lines.Err()
}
