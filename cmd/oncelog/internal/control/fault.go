package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
)

// FaultCommand returns the command "oncelog fault".
func FaultCommand(a *cli.App) *cobra.Command {
	var f cli.ControlFlags
	cmd := &cobra.Command{
		Use:   "fault",
		Short: "Inject faults into requests, transactions and brokers",
		Long:  "Inject faults by rules. This needs oncelog dev --faults, or a proxy with --control.\n\n" + serve.RulesHelp,
	}
	f.On(cmd)
	a.FormatFlag(cmd)
	cmd.AddCommand(
		addFaultCommand(a, &f),
		&cobra.Command{Use: "list", Short: "List the rules, and how often each has hit",
			RunE: func(cmd *cobra.Command, _ []string) error {
				return listFaults(cmd.Context(), a, &f, http.MethodGet, "/api/faults")
			}},
		&cobra.Command{Use: "remove ID", Short: "Remove a rule",
			RunE: func(cmd *cobra.Command, args []string) error {
				return listFaults(cmd.Context(), a, &f, http.MethodDelete, "/api/faults/"+url.PathEscape(args[0]))
			}},
		&cobra.Command{Use: "next ID", Short: "Release the longest held request, or end a lasting fault",
			RunE: func(cmd *cobra.Command, args []string) error {
				return listFaults(cmd.Context(), a, &f, http.MethodPost, "/api/faults/"+url.PathEscape(args[0])+"/next")
			}},
		&cobra.Command{Use: "clear", Short: "Remove all rules, and end their lasting faults",
			RunE: func(cmd *cobra.Command, _ []string) error {
				return listFaults(cmd.Context(), a, &f, http.MethodDelete, "/api/faults")
			}},
		hitsCommand(a, &f),
		endFaultCommand(a, &f),
	)
	return cmd
}

func addFaultCommand(a *cli.App, f *cli.ControlFlags) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "add RULE...", Short: "Add a rule, or the rules of a file, and print their ids", Args: cobra.ArbitraryArgs,
		Example: "  oncelog fault add lose-response api=Produce topic=orders\n  oncelog fault add --file rules.txt",
		RunE: func(cmd *cobra.Command, args []string) error {
			if (len(args) == 0) == (file == "") {
				return cli.Usage("pass either a rule or --file; see oncelog fault --help")
			}
			if file == "" {
				rule, err := fault.Parse(lineOf(args))
				if err != nil {
					return cli.Usage("%w", err)
				}
				return addFault(cmd.Context(), a, f, rule)
			}
			rules, err := serve.ReadRules("--file", file)
			for _, rule := range rules {
				if err == nil {
					err = addFault(cmd.Context(), a, f, rule)
				}
			}
			return err
		},
	}
	cmd.Flags().StringVar(&file, "file", "", "file of rules, one a line, or a JSON array of objects")
	return cmd
}

// lineOf joins command-line arguments into one line of rule text, and restores the quotes that the shell removed from
// values with spaces.
func lineOf(args []string) string {
	if len(args) == 1 {
		return args[0]
	}
	words := make([]string, 0, len(args))
	for _, word := range args {
		if name, value, found := strings.Cut(word, "="); found && strings.ContainsAny(value, " \t") && value[0] != '"' {
			word = name + "=" + strconv.Quote(value)
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func hitsCommand(a *cli.App, f *cli.ControlFlags) *cobra.Command {
	var wait int64
	var timeout time.Duration
	cmd := &cobra.Command{
		Use: "hits [ID]", Short: "Show which requests the rules have hit, and the results", Args: cli.AtMostOne("ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			path := "/api/hits"
			if len(args) == 1 {
				path = "/api/faults/" + url.PathEscape(args[0]) + "/hits"
			}
			if wait > 0 {
				if len(args) == 0 {
					return cli.Usage("--wait needs the id of a rule")
				}
				path += "?wait=" + strconv.FormatInt(wait, 10) + "&timeout=" + timeout.String()
			}
			return printHits(cmd.Context(), a, f, path)
		},
	}
	cmd.Flags().Int64Var(&wait, "wait", 0, "wait until the rule has hit this many requests")
	cmd.Flags().DurationVar(&timeout, "timeout", 30*time.Second, "stop waiting after this time")
	return cmd
}

func endFaultCommand(a *cli.App, f *cli.ControlFlags) *cobra.Command {
	var early bool
	cmd := &cobra.Command{
		Use: "end ID...", Short: "End the rules of a test, and fail if one has missed", Args: cobra.ArbitraryArgs,
		Long: `Remove the rules of a test, and wait until their faults are over. Exit with 1 if a fault has
not happened as often as its rule says, has tested nothing, or if its rule does not name what it
hits. These are the checks of the test packages; remove and clear make none.`,
		Example: "  oncelog fault end 1 2",
		RunE: func(cmd *cobra.Command, ids []string) error {
			if len(ids) == 0 {
				return cli.Usage("pass the ID of each rule, which oncelog fault add has printed")
			}
			var all []error
			for _, id := range ids {
				all = append(all, endFault(cmd.Context(), a, f, id, early))
			}
			return errors.Join(all...)
		},
	}
	cmd.Flags().BoolVar(&early, "early", false, "the test goes on; run the command again without this flag at its end")
	return cmd
}

// endFault ends the rule id, prints its notes, and returns an error if it has missed.
func endFault(ctx context.Context, a *cli.App, f *cli.ControlFlags, id string, early bool) error {
	path := "/api/faults/" + url.PathEscape(id) + "/end?early=" + strconv.FormatBool(early)
	response, err := f.Open(ctx, http.MethodPost, path, nil)
	if err != nil {
		return err
	}
	printNotes(a, response.Header)
	return response.Body.Close()
}

func addFault(ctx context.Context, a *cli.App, f *cli.ControlFlags, rule fault.Rule) error {
	added, err := f.AddRule(ctx, rule.String())
	if err != nil {
		return err
	}
	if a.Format == "json" {
		return a.PrintJSON(added)
	}
	if _, ok := a.Out.(*cli.Terminal); ok {
		_, err = fmt.Fprintf(a.Out, "rule %s: %s\n", added.ID, cmp.Or(added.Outcome, rule.Sentence()))
		return err
	}
	if added.Outcome != "" {
		fmt.Fprintln(a.Err, added.Outcome)
	}
	_, err = fmt.Fprintln(a.Out, added.ID) // only the id, for scripts
	return err
}

func listFaults(ctx context.Context, a *cli.App, f *cli.ControlFlags, method, path string) error {
	var all proxy.Rules
	if err := f.Request(ctx, method, path, nil, &all); err != nil {
		return err
	}
	rows := make([][]string, 0, len(all.Rules))
	for _, r := range all.Rules {
		rows = append(rows, cli.Cells(r.ID, r.Matched, r.Hits, r.Lasting, r.Line))
	}
	return a.Print(all, []string{"ID", "MATCHED", "HITS", "LASTING", "RULE"}, rows)
}

func printHits(ctx context.Context, a *cli.App, f *cli.ControlFlags, path string) error {
	var all proxy.Hits
	if err := f.Request(ctx, http.MethodGet, path, nil, &all); err != nil {
		return err
	}
	rows := make([][]string, 0, len(all.Hits))
	for _, h := range all.Hits {
		rows = append(rows, cli.Cells(h.N, h.At.Format("15:04:05.000"), h.RuleID, string(h.Act), h.Matched, h.API,
			topicsOf(h.Event), h.Event.ClientID, h.Event.Node, h.Outcome))
	}
	return a.Print(all, []string{"HIT", "TIME", "RULE", "ACT", "MATCH", "API", "TOPIC", "CLIENT", "NODE", "OUTCOME"}, rows)
}

// topicsOf returns the topics of a request, separated by commas, or "-" if it names none.
func topicsOf(e fault.Event) string {
	var topics []string
	for _, part := range e.Parts {
		topics = append(topics, part.Topic)
	}
	return cmp.Or(strings.Join(slices.Compact(topics), ","), "-")
}
