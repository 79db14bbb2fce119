package trydemo

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// tryNameFlag adds the flag --try, which selects one of the stored results of oncelog try by name.
func tryNameFlag(cmd *cobra.Command, name *string) {
	cmd.Flags().StringVar(name, "try", "", "the try that the run belongs to, as oncelog try list shows it (default: the newest)")
}

func tryAgainCommand(a *cli.App) *cobra.Command {
	var name string
	var users []string
	cmd := &cobra.Command{
		Use:   "again RUN",
		Short: "Repeat a run, with the same failure",
		Long: `Repeat one run of oncelog try: the program starts as it did then, and the same failure
happens at the same step. If a rebalance does no harm this time, it is also tried with
a write that is held for longer. Use it to see whether a change has helped.

Exit codes: 0: every record was processed once. 1: records were lost or duplicated again, a
value differs, the program stops, or the run could not be judged. 4: no commit came in time,
so a restart may have hidden a loss.
For the run with bad records: 0: all good records were processed.`,
		Example: "  oncelog try again 17",
		RunE: func(cmd *cobra.Command, args []string) error {
			r, n, err := findRun(a, name, args[0])
			if err != nil {
				return err
			}
			given, err := login.ParseUsers(users)
			if err == nil {
				err = r.Settings.SetPasswords(given)
			}
			if err != nil {
				return cli.Usage("%w", err)
			}
			return tryAgain(cmd.Context(), a, r, n)
		},
	}
	tryNameFlag(cmd, &name)
	cmd.Flags().StringArrayVar(&users, "user", nil,
		"a user of the try, or of a URL in its commands, as NAME:PASSWORD (repeat): passwords are not stored")
	return cmd
}

// findRun loads the stored result of oncelog try with the given name, or the newest if name is empty. It returns it
// with number, parsed and validated as the number of one of its runs (executions of the tested program). If the newest
// result failed before it reached that run, it uses the newest one that has the run.
func findRun(a *cli.App, name, number string) (*verdict.Result, int, error) {
	r, err := tries().Load(name)
	if errors.Is(err, verdict.ErrNoTry) {
		return nil, 0, cli.Usage("%w", err)
	}
	if err != nil {
		return nil, 0, err
	}
	n, err := strconv.Atoi(number)
	if err == nil && n > r.LastRun() && name == "" && r.Problem != "" {
		older, err := tries().NewestWithRun(n)
		if err != nil {
			return nil, 0, err
		}
		if older != nil {
			r = older
			fmt.Fprintf(a.Err, "oncelog: the newest try failed, so this is run %d of %s: %s\n", n, r.Try, strings.Join(r.Settings.Program, " "))
		}
	}
	if err := r.CheckFormat(); err != nil {
		return nil, 0, cli.Usage("%w", err)
	}
	last := r.LastRun()
	if last == 0 && number != "0" {
		return nil, 0, cli.Usage("this try has only run 0, without a failure: %s", r.Problem)
	}
	if err != nil || n < 0 || n > last {
		return nil, 0, cli.Usage("RUN must be 1 to %d, not %q", last, number)
	}
	if n > 0 && n <= len(r.Tried) && r.Tried[n-1].Outcome == verdict.Untried {
		return nil, 0, cli.Usage("run %d was not tried: %s", n, r.Tried[n-1].Problem)
	}
	return r, n, nil
}

// againOptions returns the options that repeat a run of r. It fails if --data now gives other input.
func againOptions(r *verdict.Result) (try.Options, error) {
	o, err := tryOptions(&r.Settings)
	if err == nil && o.Fixture != nil && !r.Settings.Fixture {
		err = cli.Usage("--data %s is a fixture, but the try %s did not read it as one: run the try again", r.Settings.Data, r.Try)
	}
	return o, err
}

func tryAgain(ctx context.Context, a *cli.App, r *verdict.Result, n int) error {
	if n == 0 {
		return cli.Usage("RUN must be 1 to %d: run 0 is the one without a failure", len(r.Tried))
	}
	o, err := againOptions(r)
	if err != nil {
		return err
	}
	if a.Format != "json" {
		o.Progress = attempts(a, n)
		if n <= len(r.Tried) && r.Tried[n-1].Failure.Act == plan.LongPause {
			fmt.Fprintf(a.Out, "This run waits %.0fs for the session timeout\n", r.Learned.LongPause().Seconds())
		}
	}
	if bad := r.BadRun(n); bad != nil {
		return tryBadRecordsAgain(ctx, a, o, r, bad)
	}
	run, err := try.Again(ctx, o, r, n)
	if err != nil {
		return err
	}
	if a.Format == "json" {
		err = a.PrintJSON(run)
	} else {
		report.WriteRun(&run, a.Out)
		if run.Outcome == verdict.Broken {
			err = tryPage(a, r, n, &run, false)
		}
	}
	if err != nil {
		return err
	}
	return checkRepeated(&run)
}

// checkRepeated returns an error with the exit code of a repeated run, unless it shows that every record was processed once.
func checkRepeated(run *verdict.Run) error {
	switch {
	case run.Outcome != verdict.Kept:
		return cli.Failed(cli.ExitFailed, "run %d: %s", run.N, run.Result())
	case run.WaitCutShort:
		return cli.Failed(cli.ExitIncomplete, "run %d: %s", run.N, run.Result())
	}
	return nil
}

// attempts returns a progress callback that prints which attempt to repeat the numbered run of oncelog try is in
// progress. On a terminal, it overwrites the same line.
func attempts(a *cli.App, run int) func(try.Progress) {
	began := time.Now()
	t, live := a.Out.(*cli.Terminal)
	last := -1
	return func(p try.Progress) {
		line := fmt.Sprintf("Repeating run %d", run)
		if p.Total > 1 {
			line += fmt.Sprintf(": attempt %d of %d", p.Done+1, p.Total)
		}
		if p.Done == last {
			line += " again (it could not be judged)"
		}
		if passed := time.Since(began).Round(time.Second); passed > 0 {
			line += fmt.Sprintf("  %v", passed)
		}
		if live && !t.Plain && last >= 0 {
			fmt.Fprint(t.Screen, "\x1b[A\x1b[K") // replace the previous line
		}
		last = p.Done
		fmt.Fprintln(a.Out, line)
	}
}

func tryBadRecordsAgain(ctx context.Context, a *cli.App, o try.Options, r *verdict.Result, earlier *verdict.BadRecords) error {
	bad, err := try.BadRecordsAgain(ctx, o, r, earlier)
	if err != nil {
		return err
	}
	if a.Format == "json" {
		err = a.PrintJSON(bad)
	} else {
		report.WriteBadRecords(bad, a.Out)
	}
	if err == nil && (bad.Outcome == verdict.BadUnknown || bad.Breaks(verdict.EffectivelyOnce)) {
		err = cli.Failed(cli.ExitFailed, "run %d: %s", bad.Run, bad.What)
	}
	return err
}

func tryShowCommand(a *cli.App) *cobra.Command {
	var name string
	var noOpen bool
	cmd := &cobra.Command{
		Use:   "show RUN",
		Short: "Show what happened in a run",
		Long: `Show what the program and the brokers did in a run. Nothing fails in run 0, from which oncelog
learns what the program does, or in run 1, which checks that the result repeats.

If the run lost or duplicated a record, it is also written as a web page, which opens in your
browser: with the logs, the requests, and a bar to go back in time. The page is one file
that needs no server.`,
		Example: "  oncelog try show 17",
		RunE: func(_ *cobra.Command, args []string) error {
			r, n, err := findRun(a, name, args[0])
			if err != nil {
				return err
			}
			return tryShow(a, r, n, !noOpen)
		},
	}
	tryNameFlag(cmd, &name)
	cmd.Flags().BoolVar(&noOpen, "no-open", false, "do not open the page in a browser, only print where it is")
	return cmd
}

func tryShow(a *cli.App, r *verdict.Result, n int, open bool) error {
	story, err := tries().Story(r.Try, n)
	if err != nil {
		return err
	}
	if bad := r.BadRun(n); bad != nil {
		return tryShowBadRecords(a, r, bad, story)
	}
	run := &verdict.Run{What: "no failure", Outcome: verdict.Kept}
	switch {
	case r.IsDuplicateEvent(n):
		run = r.DuplicateEvent
	case n > len(r.Tried):
		return cli.Usage("%s has no run %d", r.Try, n)
	case n > 0:
		run = &r.Tried[n-1]
	case len(r.Tried) == 0:
		run = &verdict.Run{What: "no failure", Outcome: verdict.Crashed, Problem: r.Problem}
	}
	if a.Format == "json" {
		return a.PrintJSON(map[string]any{"run": run, "story": story})
	}
	report.WriteRun(run, a.Out)
	tryStory(a, r, n, story)
	return tryPage(a, r, n, nil, open)
}

func tryShowBadRecords(a *cli.App, r *verdict.Result, bad *verdict.BadRecords, story []story.Line) error {
	if a.Format == "json" {
		return a.PrintJSON(map[string]any{"bad_records": bad, "story": story})
	}
	report.WriteBadRecords(bad, a.Out)
	tryStory(a, r, bad.Run, story)
	return nil
}

// tryStory prints story, the timeline of run n of an oncelog try result, and the path of the file with the tested program's output.
func tryStory(a *cli.App, r *verdict.Result, n int, story []story.Line) {
	fmt.Fprintln(a.Out)
	report.WriteStory(a.Out, story)
	fmt.Fprintf(a.Out, "\nThe program's output: %s\n", filepath.Join(tries().RunFolder(r.Try, n), verdict.StdoutFile))
}

// tryPage writes the HTML page for run n of an oncelog try result, or for its repetition if again is not nil, and
// prints its URL or why there is no page. If open is set and the output is a terminal, it opens the page in a browser.
func tryPage(a *cli.App, r *verdict.Result, n int, again *verdict.Run, open bool) error {
	if r.IsDuplicateEvent(n) {
		return nil // A page explains a failure, and this run has none.
	}
	file, err := report.WritePage(tries(), r, n, again)
	if none, ok := errors.AsType[*report.NoPageError](err); ok {
		fmt.Fprintf(a.Out, "This run has no page: %s\n", none.Why)
		return nil
	}
	if err != nil {
		return err
	}
	address, err := fileURL(file)
	if err != nil {
		return err
	}
	fmt.Fprintf(a.Out, "The run as a page:    %s\n", address)
	if _, watched := a.Out.(*cli.Terminal); open && watched {
		browse(address)
	}
	return nil
}

func tryListCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List what was tried in this directory",
		RunE: func(*cobra.Command, []string) error {
			all, err := tries().List()
			if err != nil {
				return err
			}
			var rows [][]string
			for _, r := range all {
				var came []string
				for _, e := range r.Effects {
					came = append(came, e.Name+": "+e.Verdict())
				}
				for _, bad := range r.BadRuns() {
					came = append(came, bad.Name()+": "+string(bad.Outcome))
				}
				if r.Problem != "" {
					came = []string{"failed"}
				}
				rows = append(rows, cli.Cells(r.Try, r.Began.Format(time.DateTime), r.Runs, strings.Join(came, ", "),
					strings.Join(r.Settings.Program, " ")))
			}
			return a.Print(all, []string{"TRY", "BEGAN", "RUNS", "GUARANTEE", "PROGRAM"}, rows)
		},
	}
}
