package check

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/conformance/report"
	"github.com/oncelog/oncelog/internal/phrase"
)

// conformanceReport returns the command that converts a JSON report to another format.
func conformanceReport(a *cli.App) *cobra.Command {
	var form string
	cmd := &cobra.Command{
		Use:     "report FILE",
		Short:   "Print a JSON report of conformance run in another form",
		Example: "  oncelog conformance report r.json --as html > r.html",
		RunE: func(_ *cobra.Command, args []string) error {
			write, ok := report.Forms[form]
			if !ok {
				return cli.Usage("--as must be one of %s", report.FormNames())
			}
			r, err := report.ReadFile(args[0])
			if err != nil {
				return cli.Usage("%w", err)
			}
			return write(a.Out, r)
		},
	}
	cmd.Flags().StringVar(&form, "as", "text", "form: "+report.FormNames())
	return cmd
}

// conformanceDiff returns the command that compares the reports of two runs.
func conformanceDiff(a *cli.App) *cobra.Command {
	var markdown bool
	cmd := &cobra.Command{
		Use:   "diff BEFORE AFTER",
		Short: "List the cases in which two reports differ",
		Long: `List the cases in which two reports of conformance run --json differ: those of two
brokers, or of one broker before and after a change.

Exit code 1: a case differs from Kafka in a new way, as with conformance run --expect.
Exit code 4: only the first report has checked a case, or none was checked in both.`,
		RunE: func(_ *cobra.Command, args []string) error {
			var both [2]conformance.Report
			for i := range both {
				var err error
				if both[i], err = report.ReadFile(args[i]); err != nil {
					return cli.Usage("%w", err)
				}
			}
			if err := diff(a, report.Diff(both[0], both[1]), markdown); err != nil {
				return err
			}
			after := checkedCases(both[1])
			if !slices.ContainsFunc(checkedCases(both[0]), func(id string) bool { return slices.Contains(after, id) }) {
				return cli.Failed(cli.ExitIncomplete, "nothing was compared, because no case was checked in both reports")
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&markdown, "markdown", false, "print a Markdown table")
	return cmd
}

// checkedCases returns the ids of the cases that have run in r.
func checkedCases(r conformance.Report) (ids []string) {
	for _, one := range r.Results {
		if one.Checked() {
			ids = append(ids, one.ID)
		}
	}
	return ids
}

func diff(a *cli.App, changes []report.Change, markdown bool) error {
	var err error
	switch {
	case markdown:
		err = report.DiffMarkdown(a.Out, changes)
	case a.Format == "json":
		err = a.PrintJSON(append([]report.Change{}, changes...))
	default:
		err = report.DiffText(a.Out, changes)
	}
	if err != nil {
		return err
	}
	var worse, dropped []string
	for _, c := range changes {
		if c.Worse() {
			worse = append(worse, c.ID)
		} else if c.Dropped() {
			dropped = append(dropped, c.ID)
		}
	}
	if len(worse) > 0 {
		return cli.Failed(cli.ExitFailed, "worse than before: %s", strings.Join(worse, " "))
	}
	if len(dropped) > 0 {
		const shown = 10
		return cli.Failed(cli.ExitIncomplete, "the comparison is incomplete, because only the first report has checked %s",
			phrase.FirstOf(dropped, shown))
	}
	return nil
}

// conformanceMatrix returns the command that prints the reports of several brokers side by side as a Markdown table.
func conformanceMatrix(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:     "matrix NAME=FILE...",
		Args:    cobra.ArbitraryArgs,
		Short:   "Print a Markdown table that compares JSON reports",
		Example: "  oncelog conformance matrix 'Apache Kafka 4.3.1=kafka.json' mine=mine.json > matrix.md",
		RunE: func(_ *cobra.Command, args []string) error {
			var reports []report.Named
			for _, arg := range args {
				name, file, ok := strings.Cut(arg, "=")
				if !ok {
					return cli.Usage("%q is not NAME=FILE", arg)
				}
				r, err := report.ReadFile(file)
				if err != nil {
					return cli.Usage("%w", err)
				}
				reports = append(reports, report.Named{Name: name, Report: r})
			}
			if len(reports) == 0 {
				return cli.Usage("name at least one report: NAME=FILE")
			}
			return report.Matrix(a.Out, reports)
		},
	}
}

// conformanceExplain returns the command that describes conformance rules.
func conformanceExplain(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:     "explain ID...",
		Args:    cobra.ArbitraryArgs,
		Short:   "Show what a rule demands, where it comes from and what it needs",
		Example: "  oncelog conformance explain idempotence/window/3",
		RunE: func(_ *cobra.Command, ids []string) error {
			if len(ids) == 0 {
				return cli.Usage("name a case; oncelog conformance list shows their ids")
			}
			cases, err := conformance.Select(casesWith(ids), ids)
			if err != nil {
				return cli.Usage("%w", err)
			}
			if a.Format == "json" {
				explained := []conformance.Explanation{}
				for _, c := range cases {
					explained = append(explained, conformance.Explain(c))
				}
				return a.PrintJSON(explained)
			}
			for i, c := range cases {
				if i > 0 {
					fmt.Fprintln(a.Out)
				}
				if err := conformance.Explain(c).WriteText(a.Out); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// conformanceRecord returns the command that records a broker's responses to the conformance cases.
func conformanceRecord(a *cli.App) *cobra.Command {
	var config conformance.Config
	var to string
	var rounds int
	cmd := &cobra.Command{
		Use:   "record NAME",
		Short: "Record a broker's responses, to compare other brokers with it",
		Long: `Run every case several times, and write the broker's responses to
DIR/NAME.json, without names, ids, ports and times. Recordings in
conformance/oracle are built into the program: explain and run use them to show
how Apache Kafka responds. If DIR/NAME.json exists, it keeps the cases that did
not run this time: those that --filter leaves out, and those that need more brokers.

Exit code 1: the broker broke a rule; the recording says which.`,
		Example: "  oncelog conformance record kafka-4.3.1 -b localhost:9092",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := suiteAccess(a, &config); err != nil {
				return err
			}
			config.Status = terminal(a)
			recording, err := conformance.Record(cmd.Context(), config, args[0], rounds)
			if err != nil {
				return suiteError(cmd.Context(), a, err)
			}
			name := filepath.Join(to, args[0]+".json")
			if err := writeRecording(name, recording); err != nil {
				return cli.Usage("--to: %w", err)
			}
			if differ := recording.Differ(); len(differ) > 0 {
				return cli.Failed(cli.ExitFailed, "%s was written; the broker does not keep %s", name, strings.Join(differ, " "))
			}
			return nil
		},
	}
	flags := cmd.Flags()
	flags.StringSliceVarP(&config.Brokers, "brokers", "b", []string{"localhost:9092"}, "the broker to record, host:port")
	a.Client.FlagSets = append(a.Client.FlagSets, flags)
	a.Client.SecureOn(flags)
	flags.StringSliceVar(&config.Filter, "filter", nil, "run only the cases whose ids begin like this (repeat); default: all")
	flags.BoolVar(&config.AllowRemote, "yes-this-cluster", false, "allow a broker on another machine")
	flags.StringVar(&to, "to", filepath.Join("conformance", "oracle"), "directory for the recording")
	restartFlag(cmd, &config)
	flags.IntVar(&rounds, "rounds", 3, "how often each case runs; responses that differ between rounds are not recorded")
	return cmd
}

// writeRecording writes a broker's recorded responses to the conformance cases to the named file, as JSON. If the file
// exists, it merges the new recording into the old one.
func writeRecording(name string, recording conformance.Recording) error {
	switch file, err := os.Open(name); {
	case err == nil:
		old, err := conformance.ReadRecording(file)
		if err = errors.Join(err, file.Close()); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		recording = old.With(recording)
	case !errors.Is(err, os.ErrNotExist):
		return err
	}
	return writeFile(name, recording.WriteJSON)
}
