package trydemo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/records"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/schemafile"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// tryFlags holds the flags of the try command.
type tryFlags struct {
	config.Settings
	users    []string // NAME:PASSWORD
	topics   []string // NAME or NAME:PARTITIONS
	response string   // the file for CallsResponse
	expect   string
	junit    string
	html     string
}

// TryCommand returns the command "oncelog try".
func TryCommand(a *cli.App) *cobra.Command {
	var f tryFlags
	cmd := &cobra.Command{
		Use:   "try [flags] -- PROGRAM [ARGUMENT...]",
		Short: "Find out which delivery guarantee your own program has",
		Long: `Run your own program while the broker, its database and the services that it calls fail on
purpose, at the program's writes and commits. The verdict is one of: no guarantee, at most
once, at least once, effectively once; or that the program stops, or that a value differs.
A loss or a duplicate comes with a run that shows it. A guarantee is not a proof: it covers
only the failures that were tried, which the verdict lists.

The program finds the broker's address in KAFKA_BOOTSTRAP_SERVERS, BOOTSTRAP_SERVERS,
SPRING_KAFKA_BOOTSTRAP_SERVERS and similar variables, or instead of {brokers} in its
arguments. If it has a fixed address, such as localhost:9092, use --listen 9092.
With --tls and --user, the brokers accept only clients that use TLS and log in.
The program gets generated records with distinct keys, or your own with --data: from the
topics of --input, or by HTTP with --post. A generated value is like
{"id":"order-1","number":1,"amount":100}, so a --schema with other fields needs --data.

By default, oncelog looks at the topics that the program writes to. --effects looks at
what it does elsewhere: "stdout" counts the lines that it prints, "file:NAME" reads a file,
and any other text is a command whose lines are compared after each run. The topics are then
judged too, but only a loss fails --expect in those that --output does not name. --uses makes
the program's database fail, too. --calls gives it an HTTP service that counts its requests.

With --uses, each write of a record gets an error, and some runs pause the program for its
session timeout, so that locks and marks in the database can expire.

Runs that share a database go one after the other. To run them in parallel, write {slot} in
the name of the database, and let --before create that database. The name can be in the
variable of --uses, or in an argument, as in "env DB_NAME=shop_{slot} ./app". {slot} becomes
a number from 1 to 9 there, in --before and in --effects.

If the program's only results are in topics, one run has a backlog of 1,500 records, and several
rejected writes. --data, --records, --before, --uses and --calls leave that run out.

Two runs get their input from committed and aborted transactions. Their result stands beside
the verdict. With --transactional-input, it counts in the verdict.

With --bad-records, it also says what the program does with records that it cannot read:
stop, skip them, put them aside, or lose others. The guarantee is judged without them.

Exit codes: 0: the guarantee of --expect was shown; without --expect, no run did more harm
than duplicates. 1: the guarantee is worse, a value differs, the program stops, or it could
not be tried; or it must lose no records, but bad records kept it from processing good ones;
or --expect forbids losses, and it writes a topic with acks=0 or acks=1. 4: the verdict is
incomplete, as with a small --runs.`,
		Example: `  oncelog try --input orders --calls PAYMENTS_URL -- python billing.py
  oncelog try --input orders --expect at-least-once -- java -jar app.jar {brokers}
  oncelog try --post http://localhost:8080/orders --output orders -- ./api
  oncelog try --input orders --uses DATABASE_URL --before 'psql "$DATABASE_URL" -f schema.sql' \
    --effects 'psql -At "$DATABASE_URL" -c "select * from balances"' -- ./payments`,
		Args: cli.AtLeastOne("PROGRAM"),
		RunE: func(cmd *cobra.Command, program []string) error {
			f.Program = program
			if len(f.Uses) > 0 && !cmd.Flags().Changed("budget") { // with --uses, the runs may be sequential
				f.Budget = 5 * time.Minute
			}
			f.TimeoutIsLeast, f.BudgetIsLeast = !cmd.Flags().Changed("timeout"), !cmd.Flags().Changed("budget")
			f.RecordsIsDefault = !cmd.Flags().Changed("records")
			return runTry(cmd.Context(), a, &f)
		},
	}
	f.on(cmd)
	a.FormatFlag(cmd)
	cmd.Flags().StringVarP(&a.Format, "format", "o", "table", "output: table or json") // in try, --output names a topic
	cmd.AddCommand(tryAgainCommand(a), tryShowCommand(a), tryListCommand(a))
	return cmd
}

func (f *tryFlags) on(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.SetInterspersed(false) // arguments after the program belong to the program
	flags.StringArrayVar(&f.Inputs, "input", nil, "topic that the program reads (repeat); without it, the program is a producer")
	flags.StringArrayVar(&f.Outputs, "output", nil, "topic that the program writes to (repeat; default: those that it is seen to write to)")
	flags.StringArrayVar(&f.Effects, "effects", nil, `what the program does elsewhere: "stdout", "file:NAME" or a command (repeat)`)
	flags.StringArrayVar(&f.EffectsNames, "effects-name", nil, "name for an --effects in the verdict (repeat, in the same order)")
	flags.StringArrayVar(&f.Ignore, "ignore", nil,
		"regular expression for a part of the results that may change; of one with a group, only the group (repeat)")
	flags.StringArrayVar(&f.Uses, "uses", nil,
		"variable with the address of a database or another TCP service, whose connections fail too (repeat)")
	flags.StringArrayVar(&f.Calls, "calls", nil, "variable to set to the URL of an HTTP service that counts the program's requests (repeat)")
	flags.StringVar(&f.response, "calls-response", "", "file with the body of that service's responses (default: {})")
	flags.IntVar(&f.CallsStatus, "calls-status", 0, "status of that service's responses, 200 to 299 (default: 200)")
	flags.StringVar(&f.Post, "post", "", "post the input to this URL of the program; {port} is a free port, which it finds in PORT")
	flags.StringArrayVar(&f.topics, "topic", nil, "create a topic, NAME or NAME:PARTITIONS (repeat)")
	flags.StringVar(&f.Schema, "schema", "",
		"write the records of --data with this schema: a file (.avsc, .json or .proto), or latest if --before registers one")
	records.SchemaMessageFlag(flags, &f.SchemaMessage)
	flags.StringVar(&f.KeyField, "key-field", "", "field with the key, if --data has a JSON value in each line; or the key's column in CSV")
	flags.StringVar(&f.Match, "match", "",
		"where an effect names its input record: a JSON field, or a regular expression with a group (default: learned)")
	flags.IntVar(&f.Records, "records", 24, "how many records to generate; without this flag, one run may have a backlog of 1500")
	flags.StringVar(&f.Data, "data", "",
		"file with the input: a fixture as of oncelog save, JSON lines as of produce --input json, or CSV whose first column is the key")
	flags.Int32Var(&f.Partitions, "partitions", 2, "partitions of each topic")
	flags.IntVar(&f.Brokers, "brokers", 1, "run the program with 1, 3 or 5 brokers")
	flags.IntVar(&f.Listen, "listen", 0, "also serve the brokers on this loopback `PORT`, for a program with a fixed address")
	flags.BoolVar(&f.TLS, "tls", false,
		"the program connects with TLS; it finds the CA in KAFKA_SSL_CA_LOCATION, or instead of {ca} in its arguments")
	flags.StringArrayVar(&f.users, "user", nil, "the program logs in as this user, NAME:PASSWORD (repeat); "+
		"it finds the first one in KAFKA_SASL_USERNAME and KAFKA_SASL_PASSWORD, or instead of {user} and {password}")
	flags.StringVar(&f.Before, "before", "", "command to run before each run, such as one that empties the database")
	flags.BoolVar(&f.OwnFolder, "own-folder", false, "start each run in an empty directory of its own")
	flags.DurationVar(&f.Quiet, "quiet", time.Second, "a run is over when the program only polls for this long")
	flags.DurationVar(&f.Timeout, "timeout", time.Minute,
		"give up a run after this long; slow programs get longer by default, and a long pause does not count")
	flags.DurationVar(&f.Budget, "budget", plan.DefaultBudget,
		"time limit for starting runs; more than 2m also tries further failures (default: run the whole plan)")
	flags.Lookup("budget").DefValue = "0" // the help must not show a limit that does not apply
	flags.StringVar(&f.DeadLetterTopic, "dead-letter-topic", "",
		"give the program's share group this dead-letter `TOPIC`, with copies of the records; or name the one that the program writes and reads")
	flags.BoolVar(&f.BadRecords, "bad-records", false,
		"also say what the program does with records that it cannot read, and with a tombstone, in two more runs")
	flags.BoolVar(&f.TransactionalInput, "transactional-input", false,
		"the input topics are written in transactions: count the runs with such input in the verdict and the exit code")
	flags.IntVar(&f.Runs, "runs", 0, "how many failures to try (default: each kind at the writes and the commit of a record)")
	flags.Uint64Var(&f.Seed, "seed", 1, "choose other failures")
	flags.StringVar(&f.expect, "expect", "",
		"fail unless the program is at-most-once, at-least-once or effectively-once (default: allow only duplicates)")
	flags.StringVar(&f.junit, "junit", "", "write the result as JUnit XML to this file")
	flags.StringVar(&f.html, "html", "", "write a report to this file")
}

// tries returns the store, below the current directory, in which oncelog try keeps its results and the files of each
// run of the tested program.
func tries() verdict.Store { return verdict.Store{Dir: filepath.FromSlash(verdict.Folder)} }

// check validates the flags of oncelog try, completes the settings from them, and verifies that the program to test can
// be found. It returns a usage error for the first problem.
func (f *tryFlags) check() (err error) {
	switch {
	case f.Brokers != 1 && f.Brokers != 3 && f.Brokers != 5:
		return cli.Usage("--brokers must be 1, 3 or 5, not %d", f.Brokers)
	case f.Partitions < 1 || f.Partitions > 100:
		return cli.Usage("--partitions must be 1 to 100, not %d", f.Partitions)
	case f.Records < 1 || f.Records > try.MaxInput:
		return cli.Usage("--records must be 1 to %d, not %d", try.MaxInput, f.Records)
	case f.BadRecords && len(f.Inputs) == 0:
		return cli.Usage("--bad-records needs --input: a program that only writes meets no bad records")
	case f.BadRecords && f.Records < try.MinWithBad:
		return cli.Usage("--bad-records needs --records %d or more", try.MinWithBad)
	case f.TransactionalInput && len(f.Inputs) == 0 && (f.Data == "" || f.Post != ""):
		return cli.Usage("--transactional-input needs --input")
	case f.Runs < 0:
		return cli.Usage("--runs must be 1 or more, not %d", f.Runs)
	case f.Quiet <= 0 || f.Timeout <= f.Quiet || f.Budget <= 0:
		return cli.Usage("--quiet and --budget must be above 0, and --timeout above --quiet")
	case f.expect != "" && !slices.Contains([]verdict.Guarantee{verdict.AtMostOnce, verdict.AtLeastOnce, verdict.EffectivelyOnce},
		verdict.Guarantee(f.expect)):
		return cli.Usage("--expect must be at-most-once, at-least-once or effectively-once, not %q", f.expect)
	}
	if err := f.checkServices(); err != nil {
		return err
	}
	if err := f.Check(); err != nil {
		return cli.Usage("%w", err)
	}
	if f.Users, err = login.ParseUsers(f.users); err != nil {
		return cli.Usage("%w", err)
	}
	return checkProgram(f.Program[0])
}

// checkProgram returns a usage error if name, the first word of the program under test, cannot be started.
func checkProgram(name string) error {
	_, err := exec.LookPath(name)
	if err == nil {
		return nil
	}
	here := "." + string(filepath.Separator) + name
	if _, err := exec.LookPath(here); err == nil {
		return cli.Usage("cannot start %s, because it is not in your PATH; for the program in this directory, write %s", name, here)
	}
	return cli.Usage("cannot start %s: %w", name, err)
}

// checkServices validates the flags of oncelog try for topics, schemas, --key-field and the mock HTTP service
// (--calls), and completes the settings from them.
func (f *tryFlags) checkServices() error {
	switch {
	case f.KeyField != "" && f.Data == "":
		return cli.Usage("--key-field needs --data")
	case f.SchemaMessage != "" && f.Schema == "":
		return records.ErrMessageWithoutSchema
	case f.Schema != "" && len(f.Inputs) == 0:
		return cli.Usage("--schema needs --input")
	case (f.response != "" || f.CallsStatus != 0) && len(f.Calls) == 0:
		return cli.Usage("--calls-response and --calls-status need --calls")
	case f.CallsStatus != 0 && f.CallsStatus/100 != 2:
		return cli.Usage("--calls-status must be 200 to 299, not %d", f.CallsStatus)
	}
	if f.response != "" {
		var err error
		if f.CallsResponse, err = schemafile.ReadText(f.response); err != nil {
			return cli.Usage("--calls-response: %w", err)
		}
	}
	topics, err := cli.ParseTopics(f.topics)
	if len(topics) > 0 {
		f.Topics = map[string]int32{}
	}
	for _, t := range topics {
		if slices.Contains(f.Inputs, t.Name) {
			return cli.Usage("--topic %s is an --input, which is created anyway: set its size with --partitions", t.Name)
		}
		f.Topics[t.Name] = t.Partitions
	}
	return err
}

func runTry(ctx context.Context, a *cli.App, f *tryFlags) error {
	if err := f.check(); err != nil {
		return err
	}
	o, err := tryOptions(&f.Settings)
	if err != nil {
		return err
	}
	o.Advise = func(advice string) { fmt.Fprintf(a.Err, "\noncelog: %s\n", advice) }
	o.Progress = newProgress(a).print
	if a.Format != "json" {
		fmt.Fprint(a.Out, "Learning what the program does ... ")
	}
	r, err := try.Do(ctx, o)
	if err != nil {
		if a.Format != "json" {
			fmt.Fprintln(a.Out)
		}
		if errors.Is(err, try.ErrFewRecords) {
			return cli.Usage("%w", err)
		}
		if ctx.Err() != nil && r != nil && len(r.Effects) > 0 {
			return errors.Join(err, printTry(a, r, f))
		}
		return err
	}
	if err := printTry(a, r, f); err != nil {
		return err
	}
	return checkExpected(r, verdict.Guarantee(f.expect))
}

// checkExpected returns an error with the exit code of the verdict, unless r shows the expected guarantee.
// If expected is "", r must be complete, and have no harm but duplicates.
func checkExpected(r *verdict.Result, expected verdict.Guarantee) error {
	if why := r.Fails(expected); why != "" {
		return cli.Failed(cli.ExitFailed, "%s", why)
	}
	switch why := r.Unproven(expected); {
	case why == "":
		return nil
	case expected == "":
		return cli.Failed(cli.ExitIncomplete, "the verdict is incomplete. %s", why)
	default:
		return cli.Failed(cli.ExitIncomplete, "--expect %s holds only so far. %s", expected, why)
	}
}

// printTry prints the result of oncelog try as text or JSON, and writes the --junit and --html reports if they were requested.
func printTry(a *cli.App, r *verdict.Result, f *tryFlags) error {
	if a.Format == "json" {
		if err := a.PrintJSON(r); err != nil {
			return err
		}
	} else {
		report.WriteDuration(r, a.Out)
		report.Write(r, a.Out)
	}
	for name, write := range map[string]func(io.Writer) error{
		f.junit: func(w io.Writer) error { return report.JUnit(r, w, verdict.Guarantee(f.expect)) },
		f.html: func(w io.Writer) error {
			return report.HTML(r, w, func(run int) ([]story.Line, error) { return tries().Story(r.Try, run) })
		},
	} {
		if name == "" {
			continue
		}
		file, err := os.Create(name)
		if err != nil {
			return cli.Usage("%w", err)
		}
		if err := errors.Join(write(file), file.Close()); err != nil {
			return fmt.Errorf("write %s: %w", name, err)
		}
	}
	return nil
}
