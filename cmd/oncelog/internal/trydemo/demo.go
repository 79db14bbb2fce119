package trydemo

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
)

// DemoCommand returns the command "oncelog demo".
func DemoCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "demo", Short: "See how records are lost, duplicated and kept, and why"}
	list := &cobra.Command{
		Use:   "list",
		Short: "List the demos and the question that each answers",
		RunE:  func(*cobra.Command, []string) error { return listDemos(a) },
	}
	show := &cobra.Command{
		Use:   "show NAME",
		Short: "Print the client code of a demo, as it runs",
		RunE:  func(_ *cobra.Command, args []string) error { return showDemo(a, args[0]) },
	}
	cmd.AddCommand(list, runDemosCommand(a), show)
	a.FormatFlag(cmd)
	return cmd
}

// demoFlags holds the flags of demo run.
type demoFlags struct {
	demo.Options
	pace       string
	assertOnly bool
}

func runDemosCommand(a *cli.App) *cobra.Command {
	var f demoFlags
	cmd := &cobra.Command{
		Use:   "run NAME...",
		Short: "Run demos, and check what happened to each record",
		Long: `Run demos by name; "all" runs every demo. A demo starts its own brokers in memory, or
uses those of --against: any Kafka-compatible brokers, such as a running oncelog dev. A
proxy between clients and brokers injects the faults. Some demos also break the brokers
themselves; these run only on their own brokers.

Exit codes: 0: every record ended as the demo says. 1: one did not.`,
		Example: "  oncelog demo run payments\n  oncelog demo run billing --pace step --against localhost:9092\n  oncelog demo run all --assert-only",
		Args:    cobra.ArbitraryArgs,
		RunE:    func(cmd *cobra.Command, args []string) error { return runDemos(cmd.Context(), a, &f, args) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.pace, "pace", "", "slow, step (waits for Enter) or fast; default: slow on a terminal")
	flags.StringVar(&f.Against, "against", "", "brokers that run already, host:port with commas")
	flags.BoolVar(&f.Remote, "yes-this-cluster", false, "run against brokers that are not on this machine")
	flags.BoolVar(&f.Keep, "keep", false, "leave the topics and groups on the brokers of --against")
	flags.BoolVar(&f.assertOnly, "assert-only", false, "print only the result of each demo")
	return cmd
}

func listDemos(a *cli.App) error {
	all := demo.All()
	if a.Format == "json" {
		return a.PrintJSON(all)
	}
	rows := [][2]string{{"DEMO", "QUESTION"}}
	for _, d := range all {
		if !d.Anywhere() {
			d.Question += " (Runs only on its own brokers.)"
		}
		rows = append(rows, [2]string{d.Name, d.Question})
	}
	return writeColumns(a.Out, "", rows, 1)
}

// writeColumns writes an indented table of two columns. It wraps the column with the index long, to fit cli.LineWidth.
func writeColumns(w io.Writer, indent string, rows [][2]string, long int) error {
	const gap = 2
	width := cli.LineWidth
	for _, row := range rows {
		width = min(width, cli.LineWidth-len(indent)-gap-len(row[1-long]))
	}
	table := tabwriter.NewWriter(w, 0, 0, gap, ' ', 0)
	for _, row := range rows {
		words := strings.Fields(row[long])
		for margin := ""; len(words) > 0; margin, row = "  ", [2]string{} {
			row[long], words = margin+words[0], words[1:]
			for len(words) > 0 && len(row[long])+1+len(words[0]) <= width {
				row[long], words = row[long]+" "+words[0], words[1:]
			}
			fmt.Fprintf(table, "%s%s\t%s\n", indent, row[0], row[1])
		}
	}
	return table.Flush()
}

func showDemo(a *cli.App, name string) error {
	d, err := demo.Find(name)
	if err != nil {
		return cli.Usage("%w", err)
	}
	source, err := d.Source()
	if err != nil {
		return err
	}
	if a.Format == "json" {
		return a.PrintJSON(map[string]string{"demo": name, "code": source})
	}
	_, err = io.WriteString(a.Out, strings.ReplaceAll(source, "\t", "    ")) // a terminal gives a tab eight columns
	return err
}

// narratesOnTerminal reports whether the steps of demos are printed as text on a terminal.
func (f *demoFlags) narratesOnTerminal(a *cli.App) bool {
	_, ok := a.Out.(*cli.Terminal)
	return ok && !f.assertOnly && a.Format != "json"
}

// paceOf returns the function that pauses a demo, according to --pace. It returns nil for no pause. The default is slow
// on a terminal.
func paceOf(a *cli.App, f *demoFlags) (func(context.Context) error, error) {
	pace := f.pace
	if pace == "" && f.narratesOnTerminal(a) {
		pace = "slow"
	}
	switch pace {
	case "", "fast":
		return nil, nil
	case "slow":
		return demo.Slow, nil
	case "step":
		return waitForEnter(a), nil
	}
	return nil, cli.Usage("--pace must be slow, step or fast, not %q", pace)
}

// waitForEnter returns a function that waits for a line of input. After the end of the input, it no longer waits, so
// that a script need not know the number of pauses.
func waitForEnter(a *cli.App) func(context.Context) error {
	lines, ended := bufio.NewScanner(a.In), false // a textfile.Scanner would wait for a second key, to detect the encoding
	return func(ctx context.Context) error {
		if ended {
			return nil
		}
		fmt.Fprint(a.Err, "  [Enter] ")
		err := cli.Interruptible(ctx, func() error {
			if lines.Scan() {
				return nil
			}
			return cmp.Or(lines.Err(), io.EOF)
		})
		if ended = errors.Is(err, io.EOF); ended {
			fmt.Fprintln(a.Err)
		} else if errors.Is(err, bufio.ErrTooLong) {
			return cli.Usage("a line of standard input is longer than 64 KB; --pace step needs only Enter")
		} else if err != nil {
			return fmt.Errorf("read standard input: %w", err)
		}
		return nil
	}
}

// selected returns the demos with the given names. The name "all" selects every demo that can run on the chosen brokers.
func (f *demoFlags) selected(names []string) (found []demo.Demo, err error) {
	if len(names) == 0 {
		return nil, cli.Usage("name a demo: oncelog demo list shows them, and oncelog demo run all runs every one")
	}
	for _, name := range names {
		if name != "all" {
			d, err := demo.Find(name)
			if err != nil {
				return nil, cli.Usage("%w", err)
			}
			found = append(found, d)
			continue
		}
		for _, d := range demo.All() {
			if f.Against == "" || d.Anywhere() {
				found = append(found, d)
			}
		}
	}
	return found, nil
}

func runDemos(ctx context.Context, a *cli.App, f *demoFlags, names []string) (err error) {
	demos, err := f.selected(names)
	if err != nil {
		return err
	}
	if f.Pace, err = paceOf(a, f); err != nil {
		return err
	}
	f.PaceResults = f.Pace != nil && f.narratesOnTerminal(a) // elsewhere, nothing scrolls away
	if f.Against != "" {
		a.UseBrokers(strings.Split(f.Against, ","))
	}
	if page := pageOf(ctx, f.Against); page != "" && !f.assertOnly && a.Format != "json" {
		fmt.Fprintf(a.Out, "Watch it in the brokers: %s\n\n", page)
	}
	wrong := 0
	for i := range demos {
		if i > 0 && f.PaceResults { // for the end of the previous demo
			if err := f.Pace(ctx); err != nil {
				return err
			}
		}
		d := &demos[i]
		stage := &narrator{app: a, demo: d, alone: f.Against == ""}
		f.Steps = nil
		if !f.assertOnly {
			f.Steps = stage.step
			stage.begin()
		}
		result, err := demo.Run(ctx, d.Name, f.Options)
		if hasBegun := result.Took > 0; hasBegun {
			a.BrokerResponded()
		}
		switch {
		case errors.Is(err, demo.ErrUnsuited):
			return cli.Usage("%w", err)
		case err != nil && (!f.assertOnly || ctx.Err() != nil || len(demos) == 1):
			return err
		case err != nil: // the other demos may still succeed
			result.Failed = append(result.Failed, err.Error())
		}
		if len(result.Failed) > 0 {
			wrong++
		}
		if err := stage.end(&result, f.assertOnly); err != nil {
			return err
		}
	}
	if wrong > 0 {
		return cli.Failed(cli.ExitFailed, "%d of %d demos did not end as expected", wrong, len(demos))
	}
	return nil
}

// pageOf returns the URL of the console page of the brokers at against, or "" if they have none.
func pageOf(ctx context.Context, against string) string {
	if against == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, cli.GuessTime)
	defer cancel()
	if page, err := cli.FindPage(ctx, against, false); err == nil && (cli.Page{Address: page}).HasDemos(ctx) { // most brokers have none
		return cli.PageAt("http://"+local.Localhost(page), cli.TokenAt(page))
	}
	return ""
}
