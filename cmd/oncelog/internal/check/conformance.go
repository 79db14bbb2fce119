package check

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/conformance/report"
	"github.com/oncelog/oncelog/internal/manual"
)

// ConformanceCommand returns the command "oncelog conformance".
func ConformanceCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "conformance",
		Short: "Check whether a broker responds as Apache Kafka does",
	}
	a.FormatFlag(cmd)
	cmd.AddCommand(conformanceList(a), conformanceRun(a), cli.EndsAtInterrupt(conformanceReport(a)),
		cli.EndsAtInterrupt(conformanceDiff(a)), conformanceExplain(a), conformanceRecord(a), cli.EndsAtInterrupt(conformanceMatrix(a)))
	return cmd
}

// A caseRow is one case as conformance list shows it.
type caseRow struct {
	ID          string `json:"id"`
	Level       string `json:"level"`
	Title       string `json:"title"`
	Requirement string `json:"requirement"`
}

func conformanceList(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "list [ID...]",
		Short: "List all cases, or those whose ids begin with ID",
		RunE: func(_ *cobra.Command, filter []string) error {
			cases, err := conformance.Select(casesWith(filter), filter)
			if err != nil {
				return cli.Usage("%w", err)
			}
			found := cli.NewListing("ID", "LEVEL", "RULE")
			for _, c := range cases {
				row := caseRow{c.ID, string(c.Level), c.Title, c.Requirement}
				found.Add(row, row.ID, row.Level, row.Title)
			}
			return a.PrintListing(found)
		},
	}
}

// suiteFlags holds the flags of conformance run.
type suiteFlags struct {
	conformance.Config
	filter     []string
	shard      string
	expect     string
	strictSkip bool
	dryRun     bool
	files      map[string]*string // report file names by format

	registryURL string // test this schema registry instead of a broker
}

func conformanceRun(a *cli.App) *cobra.Command {
	var f suiteFlags
	cmd := &cobra.Command{
		Use:   "run [ID...]",
		Short: "Run the cases against a broker",
		Long: `Run all cases against a broker, or those whose ids begin with ID. The suite creates
its own topics and groups, named oncelog-..., and deletes them.

With --restart, also check that the guarantees survive a crash. The command must kill
all brokers with SIGKILL and start them again. With --start, it need only kill them.

With --explore, run random sequences with new seeds instead of the cases. Kafka has not
run them, so one that differs is only a doubt.

With --registry-url, run the rules for schema registries instead, whose ids begin with
registry.

With an earlier JSON report, --expect allows the differences in that report, and a check
that newly differs fails the run.

The report of --json has this schema: ` + manual.URL + `conformance-report.schema.json

Exit codes: 0: no case failed, and at least one was checked. 1: the broker died or outlived
--start, or a case failed, or passed although it was listed as failing. 2: the command line is wrong. 3: no
broker responded. 4: a case did not run, as after a failed --restart; the broker returned from
the crash without any data; a new seed has left a doubt; all cases were skipped; or one was, and
you passed --strict-skip or a report that has checked it. 130: you interrupted the run.`,
		Example: `  oncelog conformance run -b localhost:9092 idempotence txn/fencing
  oncelog conformance run --destructive --start 'my-broker --port 9092'
  oncelog conformance run crash --restart 'docker restart -s KILL broker'
  oncelog conformance run --explore 10m
  oncelog conformance run --shard 2/4 --expect known-failures.txt --strict
  oncelog conformance run --json r.json --junit r.xml --html r.html --md r.md`,
		RunE: func(cmd *cobra.Command, ids []string) error {
			f.Filter = append(f.filter, ids...)
			return runSuite(cmd.Context(), a, f)
		},
	}
	flags := cmd.Flags()
	flags.StringSliceVarP(&f.Brokers, "brokers", "b", []string{"localhost:9092"}, "the broker, host:port")
	a.Client.FlagSets = append(a.Client.FlagSets, flags)
	a.Client.SecureOn(flags)
	flags.BoolVar(&f.AllowRemote, "yes-this-cluster", false, "allow a broker on another machine")
	flags.StringSliceVar(&f.filter, "filter", nil, "run only the cases whose ids begin like this, as the arguments do")
	flags.StringVar(&f.shard, "shard", "", "run one part of the cases: 2/4 is the second of four")
	flags.BoolVar(&f.Destructive, "destructive", false, "also run the cases that can crash a weak broker, last and one by one")
	flags.StringVar(&f.Start, "start", "",
		"shell command that starts the broker if none responds, and again if it dies; it is stopped at the end")
	restartFlag(cmd, &f.Config)
	flags.DurationVar(&f.Explore, "explore", 0, "instead of the cases, start random sequences with new seeds for this long")
	flags.BoolVar(&f.Strict, "strict", false, "fail if a SHOULD case differs")
	flags.BoolVar(&f.strictSkip, "strict-skip", false, "exit with code 4 if a case is skipped")
	flags.StringVar(&f.expect, "expect", "",
		"file with the known failures: an earlier JSON report, or one id a line, with the reason after a #")
	flags.IntVar(&f.Parallel, "parallel", 4, "how many cases run at the same time")
	flags.IntVar(&f.Repeat, "repeat", 1, "how often each case runs; a case that fails only sometimes is reported as flaky")
	flags.Uint64Var(&f.Seed, "seed", 0, "shuffle the cases with this seed; 0: run them as listed")
	flags.DurationVar(&f.Timeout, "timeout", time.Minute, "time limit of one case")
	flags.StringVar(&f.registryURL, "registry-url", "", "judge this schema registry instead of a broker")
	f.files = map[string]*string{
		"json":     flags.String("json", "", "also write the report to this file as JSON"),
		"junit":    flags.String("junit", "", "also write it as JUnit XML"),
		"markdown": flags.String("md", "", "also write it as Markdown"),
		"html":     flags.String("html", "", "also write it as one HTML page"),
	}
	flags.StringVar(&f.Traces, "traces", filepath.Join(".oncelog", "runs"),
		"directory for the requests and responses of each case that differs; empty: none")
	flags.BoolVar(&f.dryRun, "dry-run", false, "only show which cases would run, and why others would not")
	cmd.MarkFlagsMutuallyExclusive("explore", "dry-run")
	cmd.MarkFlagsMutuallyExclusive("explore", "registry-url")
	return cmd
}

// config returns the suite's configuration after parsing --shard and the --expect file into it.
func (f *suiteFlags) config() (conformance.Config, error) {
	var err error
	if f.shard != "" {
		if f.Shard, err = conformance.ParseShard(f.shard); err != nil {
			return f.Config, err
		}
	}
	if f.expect != "" {
		file, err := os.Open(f.expect)
		if err != nil {
			return f.Config, cli.Usage("--expect: %w", err)
		}
		defer file.Close()
		if err := f.readExpect(file); err != nil {
			return f.Config, cli.Usage("%s: %w", f.expect, err)
		}
	}
	return f.Config, nil
}

// readExpect reads the file of --expect, which is a JSON report or a list of ids.
func (f *suiteFlags) readExpect(file io.Reader) error {
	in := bufio.NewReader(file)
	start, err := in.Peek(in.Size())
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	// Byte-order marks, the zero bytes of UTF-16 and white space may precede the first character.
	// U+FFFD matches the mark of UTF-16, which is not valid UTF-8.
	if !bytes.HasPrefix(bytes.TrimLeft(start, "\ufeff\ufffd\x00 \t\r\n"), []byte("{")) {
		f.Expect, err = conformance.ParseExpect(in)
		return err
	}
	baseline, err := report.Read(in)
	f.Baseline = &baseline
	return err
}

// runSuite runs the conformance suite against a broker or a schema registry, writes the reports, and returns an error
// with the exit code for the result. The text report is printed as the cases finish.
func runSuite(ctx context.Context, a *cli.App, f suiteFlags) error {
	if f.registryURL != "" {
		if f.Restart != nil {
			return cli.Usage("--restart cannot be used with --registry-url")
		}
		return runRegistrySuite(ctx, a, f)
	}
	config, err := f.config()
	if err != nil {
		return suiteError(ctx, a, err)
	}
	if a.Format != "json" {
		config.Progress = a.Out
	}
	config.Status, config.Program = terminal(a), cli.Program()
	if err := suiteAccess(a, &config); err != nil {
		return err
	}
	if f.dryRun {
		r, err := conformance.Plan(ctx, config)
		if err != nil {
			return suiteError(ctx, a, err)
		}
		if a.Format == "json" {
			return r.WriteJSON(a.Out)
		}
		return r.WriteText(a.Out)
	}
	r, err := conformance.Run(ctx, config)
	if r.Schema != 0 { // an interrupted run has a report, too
		a.BrokerResponded()
		if a.Format == "json" {
			err = errors.Join(err, r.WriteJSON(a.Out))
		}
		err = errors.Join(err, f.write(r))
	}
	if errors.Is(err, conformance.ErrRestart) && r.Count(conformance.Fail)+r.Count(conformance.UnexpectedPass) > 0 {
		return cli.Failed(cli.ExitFailed, "%v; also, %w", reportError(r, f.strictSkip), err)
	}
	if err != nil {
		return suiteError(ctx, a, err)
	}
	return reportError(r, f.strictSkip)
}

// suiteAccess sets the TLS configuration and the login in config from the client flags. The --command-config file may
// also supply the brokers.
func suiteAccess(a *cli.App, config *conformance.Config) (err error) {
	a.UseBrokers(config.Brokers)
	config.TLS, config.Login, err = a.Client.Access()
	config.Brokers = a.Client.Brokers
	return err
}

// write writes the report to each file that the flags name, in that flag's format.
func (f *suiteFlags) write(r conformance.Report) error {
	var errs []error
	for form, name := range f.files {
		if *name != "" {
			errs = append(errs, report.WriteFile(*name, report.Forms[form], r))
		}
	}
	return errors.Join(errs...)
}

// terminal returns standard error if it is an interactive terminal and the variable CI is not set. Otherwise it returns nil.
func terminal(a *cli.App) io.Writer {
	if file, ok := a.Err.(*os.File); ok && term.IsTerminal(int(file.Fd())) && os.Getenv("CI") == "" && cli.EnableEscapes(file) {
		return file
	}
	return nil
}

// reportError returns the exit error for a report: cli.ExitFailed if a case failed or passed unexpectedly,
// cli.ExitIncomplete if the report has a gap or, with strictSkip, a skipped case,
// and nil otherwise. The error gives only the reason for the exit code, because the report already ends with its summary.
func reportError(r conformance.Report, strictSkip bool) error {
	switch {
	case r.Count(conformance.Fail) > 0:
		return cli.Failed(cli.ExitFailed, "the run failed; see the cases marked FAIL")
	case r.Count(conformance.UnexpectedPass) > 0:
		return cli.Failed(cli.ExitFailed, "the cases marked XPASS no longer fail; remove them from the --expect file")
	case strictSkip && r.Count(conformance.Skip) > r.NotRun():
		return cli.Failed(cli.ExitIncomplete, "--strict-skip does not allow the cases marked SKIP")
	case !r.OK():
		return cli.Failed(cli.ExitIncomplete, "%s", r.Gap())
	}
	return nil
}

// suiteError converts an error of the conformance suite into one with the right exit code and a hint. It distinguishes
// usage errors from a broker that cannot be reached.
func suiteError(ctx context.Context, a *cli.App, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, conformance.ErrRemote):
		return cli.Usage("%w; pass --yes-this-cluster to allow it", err)
	case errors.Is(err, conformance.ErrConfig):
		return cli.Usage("%w", err)
	case errors.Is(err, conformance.ErrRestart):
		return cli.Failed(cli.ExitIncomplete, "%w", err)
	case errors.Is(err, conformance.ErrStillRunning):
		return cli.Failed(cli.ExitFailed, "%w", err)
	case errors.Is(err, conformance.ErrAccess):
		return cli.Failed(cli.ExitUnreachable, "%w; pass --command-config with the properties of a client that can connect", err)
	}
	return a.OrPage(ctx, err)
}
