package admin

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/cmd/oncelog/explain"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/protocol/event"
)

// whyFlags holds the flags that select the problems to explain.
type whyFlags struct {
	events                     cli.EventFlags
	topic, client, group, txid string
	pid                        int64
	limit                      int
}

// wants reports whether an event matches the filter flags. Events of the console page's own client match only if --client names it.
func (f *whyFlags) wants(e *event.Event) bool {
	named := func(want, is string) bool { return want == "" || want == is }
	if e.Client == console.ClientID && f.client == "" {
		return false // the page's own requests are of no interest
	}
	return named(f.topic, e.Topic) && named(f.client, e.Client) && named(f.group, e.Group) && named(f.txid, e.TransactionalID) && (f.pid < 0 || f.pid == e.ProducerID)
}

// WhyCommand returns the command "oncelog why".
func WhyCommand(a *cli.App) *cobra.Command {
	var f whyFlags
	cmd := a.ClientFlagsOn(&cobra.Command{
		Use:   "why [TOPIC:PARTITION@OFFSET]",
		Short: "Explain why records were rejected, duplicated or lost",
		Long: `Explain the newest problems, newest first: requests that were rejected, batches that
are stored twice, and records that were lost. Each explanation lists the events that
led to the problem, and says what to do.

With TOPIC:PARTITION@OFFSET, explain one record: where it came from, whether it is a
duplicate, who can read it, and what share groups did with it.

The command reads the events of oncelog brokers. oncelog dev keeps them; oncelog serve
keeps them with the setting oncelog.events. One record is explained without them too,
by what the log shows.`,
		Example: "  oncelog why\n  oncelog why orders:0@6\n  oncelog why --topic orders -n 1\n  oncelog why --txid pay-1 -o json",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				return whyOne(a, cmd, args[0], &f.events)
			}
			return a.Connected(cmd.Context(), func(ctx context.Context, client *kgo.Client) error { return why(ctx, a, client, &f) })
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

// contextKinds lists the kinds of events that are needed to explain rejected requests.
var contextKinds = []event.Kind{
	event.Request, event.Append, event.Duplicate, event.Refused, event.Transaction, event.Fence, event.Group, event.Leader, event.Broker, event.Fault, event.Truncate,
	event.Delivery, event.Commit, event.Advance, event.Marker,
}

func why(ctx context.Context, a *cli.App, client *kgo.Client, f *whyFlags) error {
	var kinds []string
	for _, k := range contextKinds {
		kinds = append(kinds, k.String())
	}
	collected, err := f.events.Read(ctx, client, url.Values{"kind": {strings.Join(kinds, ",")}})
	if err != nil {
		return err
	}
	if collected.Brokers == 0 {
		return cli.Failed(cli.ExitUnreachable, "what happened is not known: no broker keeps its events. oncelog dev keeps them, "+
			"and oncelog serve does with the setting oncelog.events: %s", strings.Join(collected.Silent, "; "))
	}
	warnSilent(a, &f.events, &collected)
	audit, err := explain.Check(ctx, client, collected.Events, f.topic)
	if err != nil {
		return fmt.Errorf("compare the events with the logs: %w", err)
	}
	found := explain.Newest(collected.Events, audit, f.wants, f.limit)
	reading, unknown := explain.ReadingProblems(ctx, client, f.topic, collected.Events, f.wants, f.limit)
	found = explain.WithReadingProblems(found, reading, f.limit)
	if gaps := slices.Concat(audit.Gaps, collected.Silent); len(gaps) > 0 && (len(found) > 0 || a.Format == "json") {
		unknown = append(unknown, "Duplicated or lost records may be missing from this list: "+strings.Join(gaps, "; ")+".")
	}
	for _, note := range unknown {
		fmt.Fprintln(a.Err, explain.Printable(note))
	}
	for _, topic := range slices.Sorted(maps.Keys(audit.Unchecked)) {
		fmt.Fprintln(a.Err, explain.Printable("not all records of "+topic+" were compared: "+audit.Unchecked[topic]))
	}
	if len(found) == 0 {
		missing, err := f.missing(ctx, a.AdminOf(client))
		if err != nil {
			return err
		}
		if missing != "" {
			fmt.Fprintln(a.Err, missing)
		} else if a.Format != "json" {
			nothingFound(a, &collected, audit)
		}
	}
	if a.Format == "json" {
		return a.PrintJSON(found)
	}
	for i := range found {
		if i > 0 {
			fmt.Fprintln(a.Out)
		}
		if err := found[i].Write(a.Out); err != nil {
			return err
		}
	}
	return nil
}

// missing returns a message if the group or topic that the flags name does not exist, and "" otherwise.
func (f *whyFlags) missing(ctx context.Context, admin *kadm.Client) (string, error) {
	if f.group != "" {
		groups, err := admin.ListGroups(ctx)
		if err != nil {
			return "", fmt.Errorf("list the groups: %w", err)
		}
		if _, exists := groups[f.group]; !exists {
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
		fmt.Fprintln(a.Err, "the events of some brokers are missing: "+explain.PrintableLines(strings.Join(collected.Silent, "; ")))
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
			fmt.Fprintln(a.Err, "no broker keeps its events, so this is what the log alone shows")
		}
		return answer.Write(a.Out)
	})
}

// nothingFound prints that the events show no problem, how far back they reach, and where else a missing record may be.
func nothingFound(a *cli.App, collected *cli.ConsoleEvents, audit *explain.Audit) {
	since := "The brokers have no events of writes"
	if e := explain.WritesSince(collected.Events); e != nil {
		since = "The events begin at " + time.Unix(0, e.At).UTC().Format(time.DateTime) + " UTC"
	}
	verdict := "No record was rejected, duplicated or lost, as far as the brokers' events show."
	if gaps := slices.Concat(audit.Gaps, collected.Silent); len(gaps) > 0 {
		verdict = "The events show no problem, but it is not known whether records were duplicated or lost:\n" + strings.Join(gaps, "; ") + "."
	}
	fmt.Fprintf(a.Err, `%s
%s. If a record seems to be missing:
  it may belong to an open or aborted transaction: oncelog consume TOPIC -e --read-uncommitted
  retention may have deleted it (see START):       oncelog topic describe TOPIC
  its group may have committed an offset after it: oncelog group describe GROUP
`, explain.PrintableLines(verdict), since)
}
