package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/checkers"
	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/explain"
	"github.com/oncelog/oncelog/testkit/logread"
)

// whyFlags holds the flags that select the problems to explain.
type whyFlags struct {
	events                     cli.EventFlags
	topic, client, group, txid string
	pid                        int64
	limit                      int

	hasCheckers bool // the events have requests of oncelog conformance or oncelog verify, whose rejections may be left out
}

// WhyCommand returns the command "oncelog why".
func WhyCommand(a *cli.App) *cobra.Command {
	var f whyFlags
	cmd := a.ClientFlagsOn(&cobra.Command{
		Use:   "why [TOPIC:PARTITION@OFFSET]",
		Short: "Explain why records were rejected, duplicated or lost",
		Long: `Explain what went wrong, the worst first: lost records, duplicates, aborted records that
consumers were sent, rejected requests, and records that were sent again. Problems with
one cause are one entry, which lists the events that led to it, and says what to do.
A line for each group that is not at the end says what it is waiting for.
With -o json, each problem is listed by itself, the newest first.

With TOPIC:PARTITION@OFFSET, explain one record: where it came from, whether it is a
duplicate, who can read it, and what share groups did with it. With group:NAME, say only
what that group is waiting for.

The command reads the events of oncelog brokers. oncelog dev keeps them; oncelog serve
keeps them with the setting oncelog.events. One record is explained without them too,
by what the log shows.

Exit code 4: not everything could be checked. Problems do not change the exit code.`,
		Example: "  oncelog why\n  oncelog why orders:0@6\n  oncelog why --topic orders -n 1\n  oncelog why --txid pay-1 -o json",
		Args:    cli.AtMostOne("TOPIC:PARTITION@OFFSET"),
		RunE: func(cmd *cobra.Command, args []string) error {
			err := f.run(a, cmd, args)
			if cli.IsNoBroker(err) {
				return f.whileDown(cmd.Context(), a, err)
			}
			return err
		},
	})
	a.FormatFlag(cmd)
	f.events.On(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.topic, "topic", "", "only problems with this topic")
	flags.StringVar(&f.client, "client", "", "only problems of this client id")
	flags.StringVar(&f.group, "group", "", "only problems of this group")
	flags.StringVar(&f.txid, "txid", "", "only problems of this transactional id")
	flags.Int64Var(&f.pid, "pid", -1, "only problems of this producer id")
	flags.IntVarP(&f.limit, "number", "n", 5, "how many problems to explain")
	return cmd
}

// run explains the item in args, or else the problems that the flags select.
func (f *whyFlags) run(a *cli.App, cmd *cobra.Command, args []string) error {
	if len(args) == 1 {
		return whyOne(a, cmd, args[0], &f.events)
	}
	if err := a.ChooseBootstrap(cmd.Context(), kgo.ClientID(await.ClientID)); err != nil {
		return err
	}
	return a.Connected(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
		if a.Format == "json" {
			return f.printJSON(ctx, a, client)
		}
		return f.printText(ctx, a, client)
	}, append(logread.ClientOptions(), kgo.ClientID(await.ClientID))...) // errors of its requests are not listed as problems
}

// whileDown returns the error of a command that has reached no broker. If a console shows that a fault rule keeps a broker down, the
// error names the rule and has the account of the events, and their problems are printed. Otherwise it is unreachable.
func (f *whyFlags) whileDown(ctx context.Context, a *cli.App, unreachable error) error {
	ctx, cancel := context.WithTimeout(ctx, a.Client.Timeout)
	defer cancel()
	events := f.events
	if len(events.Consoles) == 0 {
		page := cli.RecordedPage(ctx, a.Client.Brokers)
		if page == "" {
			return unreachable
		}
		events.Consoles = []string{page}
	}
	collected, err := events.Read(ctx, nil, url.Values{}) // it needs no client if it has the consoles
	if err != nil {
		return unreachable
	}
	summary, err := explain.SummarizeEvents(collected.Events, len(collected.Silent) > 0, f.query(a, nil), unreachable)
	if err != nil || summary.KeptDown() == "" {
		return unreachable
	}
	if a.Format != "json" {
		if err := summary.Write(a.Out, f.limit); err != nil {
			return err
		}
	}
	return cli.Failed(cli.ExitUnreachable, "cannot reach a broker: %s\nOnly the brokers' events were checked. What happened:\n%s",
		summary.KeptDown(), strings.Join(summary.Account(maxAccountLines), "\n"))
}

// query returns the query for the problems that the flags select.
func (f *whyFlags) query(a *cli.App, client *kgo.Client) explain.Query {
	q := explain.Query{Topic: f.topic, Client: f.client, Group: f.group, TransactionalID: f.txid}
	if f.pid >= 0 {
		q.ProducerID = &f.pid
	}
	q.Events = func(ctx context.Context) ([]event.Event, []string, error) {
		collected, err := f.events.Read(ctx, client, url.Values{})
		if err != nil {
			return nil, nil, err
		}
		if collected.Brokers == 0 {
			err := cli.Failed(cli.ExitUnreachable, "what happened is not known: no broker has sent its events. oncelog dev keeps them, "+
				"and oncelog serve does with the setting oncelog.events: %s", strings.Join(collected.Silent, "; "))
			return nil, nil, a.OrAdvertised(ctx, err)
		}
		warnSilent(a, &f.events, &collected)
		f.hasCheckers = slices.ContainsFunc(collected.Events, func(e event.Event) bool { return checkers.OfClient(e.Client) != "" })
		return collected.Events, collected.Silent, nil
	}
	return q
}

// printJSON prints the newest problems, and on standard error what could not be checked.
func (f *whyFlags) printJSON(ctx context.Context, a *cli.App, client *kgo.Client) error {
	found, unknown, err := explain.Problems(ctx, client, f.query(a, client), f.limit)
	if err != nil {
		return err
	}
	printNotes(a, unknown)
	var unchecked error
	if len(found) == 0 {
		var missing string
		if missing, unchecked = f.missing(ctx, client); missing != "" {
			fmt.Fprintln(a.Err, missing)
		}
	}
	gaps := slices.DeleteFunc(unknown, func(note string) bool { return strings.HasPrefix(note, omissionPrefix) })
	return cmp.Or(a.PrintJSON(found), incomplete(gaps, unchecked))
}

// omissionPrefix begins the note on the deliberate errors of checkers, which were checked, but are not listed.
const omissionPrefix = "Not shown: "

// incomplete returns an error with cli.ExitIncomplete if there are gaps, which have been printed, or err is not nil.
func incomplete(gaps []string, err error) error {
	switch {
	case err != nil:
		return cli.Failed(cli.ExitIncomplete, "not everything could be checked: %w", firstCause(err))
	case len(gaps) > 0:
		return cli.Failed(cli.ExitIncomplete, "not everything could be checked, so problems may be missing")
	}
	return nil
}

// printText prints the worst problems and what groups are waiting for, and on standard error what was checked.
func (f *whyFlags) printText(ctx context.Context, a *cli.App, client *kgo.Client) error {
	summary, err := explain.Summarize(ctx, client, f.query(a, client))
	if err != nil {
		return err
	}
	notes := summary.Unknown
	var unchecked error
	if len(summary.Entries) == 0 {
		var missing string
		missing, unchecked = f.missing(ctx, client)
		if isExplained := f.topic == "" && len(summary.Present) > 0; missing != "" && !isExplained {
			gaps := slices.DeleteFunc(notes, func(note string) bool { return strings.Contains(note, missing) })
			printNotes(a, append(gaps, missing))
			return incomplete(gaps, nil)
		}
		notes = f.nothingFound(summary)
	}
	printNotes(a, notes)
	return cmp.Or(summary.Write(a.Out, f.limit), incomplete(summary.Unknown, unchecked))
}

// printNotes prints each note as one line on standard error.
func printNotes(a *cli.App, notes []string) {
	for _, note := range notes {
		fmt.Fprintln(a.Err, phrase.Printable(note))
	}
}

// missing returns a message if the group or topic that the flags name does not exist, and "" otherwise.
func (f *whyFlags) missing(ctx context.Context, client *kgo.Client) (string, error) {
	admin := kadm.NewClient(client)
	if f.group != "" {
		var groups kadm.ListedGroups
		gap, err := leaders.List(ctx, client, leaders.Groups, func() (err error) {
			groups, err = admin.ListGroups(ctx)
			return err
		})
		if err != nil {
			return "", fmt.Errorf("list the groups: %w", err)
		}
		if _, exists := groups[f.group]; !exists && gap == nil {
			return cli.NoSuch("group", f.group, groups.Groups()), nil
		}
	}
	if f.topic != "" {
		topics, err := admin.ListTopicsWithInternal(ctx)
		if err != nil {
			return "", fmt.Errorf("list the topics: %w", err)
		}
		if !topics.Has(f.topic) {
			topics.FilterInternal()
			return cli.NoSuch("topic", f.topic, topics.Names()), nil
		}
	}
	return "", nil
}

// warnSilent prints a warning if brokers' HTTP consoles that the user named with --console did not return their events.
func warnSilent(a *cli.App, f *cli.EventFlags, collected *cli.ConsoleEvents) {
	if len(f.Consoles) > 0 && len(collected.Silent) > 0 {
		fmt.Fprintln(a.Err, "the events of some brokers are missing: "+phrase.PrintableLines(strings.Join(collected.Silent, "; ")))
	}
}

// whyOne prints the explanation of one item: a record given as TOPIC:PARTITION@OFFSET, or another question that
// explain.ParseQuestion accepts, such as an event number from the console page.
func whyOne(a *cli.App, cmd *cobra.Command, about string, events *cli.EventFlags) error {
	question, err := explain.ParseQuestion(about)
	if err != nil {
		return cli.Usage("%w", err)
	}
	for _, name := range []string{"topic", "client", "group", "txid", "pid", "number"} {
		if cmd.Flags().Changed(name) {
			return cli.Usage("--%s cannot be used with %s", name, about)
		}
	}
	if err := a.ChooseBootstrap(cmd.Context(), kgo.ClientID(await.ClientID)); err != nil {
		return err
	}
	var options []kgo.Opt
	if strings.HasPrefix(about, "group:") {
		options = append(options, kgo.ClientID(await.ClientID)) // errors of its requests are not listed as problems
	}
	return a.Connected(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
		collected, err := events.Read(ctx, client, url.Values{})
		if err != nil {
			return err
		}
		warnSilent(a, events, &collected)
		answer := explain.Ask(ctx, client, collected.Events, []explain.Question{question})[0]
		if answer.Error != "" {
			return cli.Failed(cli.ExitFailed, "%s", answer.Error)
		}
		if a.Format == "json" {
			return a.PrintJSON(answer)
		}
		if collected.Brokers == 0 {
			fmt.Fprintln(a.Err, "no broker has sent its events, so this is what the log alone shows")
		}
		return answer.Write(a.Out)
	}, options...)
}

// maxAccountLines limits the facts that follow "Found no problem".
const maxAccountLines = 20

// nothingFound returns the lines that say that no problem was found, in which period, and what has happened in it.
func (f *whyFlags) nothingFound(s *explain.Summary) []string {
	lines := []string{"Found no record that the broker has lost or rejected, or that was stored twice after a failed or delayed request."}
	if len(s.Unknown) > 0 {
		lines[0] = "Found no problem, but not everything could be checked."
	} else if len(s.Recovered) > 0 || f.hasCheckers {
		lines[0] = "Found no record that the broker has lost, or that was stored twice after a failed or delayed request."
	}
	add := func(label string, texts ...string) {
		for _, text := range texts {
			lines, label = append(lines, fmt.Sprintf("  %-9s %s", label, text)), ""
		}
	}
	add("unknown", s.Unknown...)
	if f.topic+f.client+f.group+f.txid != "" || f.pid >= 0 {
		add("checked", "only what the flags select; run oncelog why without them to check the rest")
	}
	add("period", s.Period())
	if account := s.Account(maxAccountLines); len(account) > 0 {
		lines = append(append(lines, "What happened:"), account...)
	}
	return append(lines, "The broker cannot see what your program does with a record. To test the program for losses, use the command oncelog try.")
}
