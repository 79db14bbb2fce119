package admin

import (
	"context"
	"net/url"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

func txnExplain(a *cli.App) *cobra.Command {
	var events cli.EventFlags
	var last int
	cmd := &cobra.Command{
		Use:   "explain ID",
		Short: "Show the history of a transactional id, and who fenced whom",
		Long: `Show the history of a transactional id: its state, the requests of its clients, who
fenced whom, why requests were refused and what to do about it. The command also shows
which records an open transaction hides from readers, and what happens next.

Client names and refusals come from the events of an oncelog broker. oncelog dev keeps
them; oncelog serve keeps them with the setting oncelog.events. Older history, and all
history of other brokers, comes from __transaction_state, which has no client names. The
output lists what it could not find out.`,
		Example: "  oncelog txn explain pay-1\n  oncelog txn explain pay-1 -b kafka:9092 -o json",
		RunE: a.ReadWithClient(func(ctx context.Context, client *kgo.Client, args []string) error {
			s, err := txnHistory(ctx, client, &events, args[0])
			if err != nil {
				return err
			}
			if a.Format == "json" {
				return a.PrintJSON(s)
			}
			return s.Write(a.Out, last)
		}),
	}
	events.On(cmd)
	cmd.Flags().IntVar(&last, "last", 40, "how many of the newest steps to show; 0: all")
	return cmd
}

// txnHistory collects the state of a transactional id from the brokers and its events from their consoles, and returns
// the explained history.
func txnHistory(ctx context.Context, client *kgo.Client, events *cli.EventFlags, id string) (*explain.History, error) {
	expiration, expirationErr := brokerDuration(ctx, kadm.NewClient(client), "transactional.id.expiration.ms")
	read := func(ctx context.Context) (all []event.Event, missing []string, err error) {
		collected, err := events.Read(ctx, client, url.Values{"txid": {id}})
		if collected.Brokers > 0 {
			all = append([]event.Event{}, collected.Events...)
		}
		return all, collected.Silent, err
	}
	history, err := explain.Transaction(ctx, client, explain.Query{TransactionalID: id, Events: read}, expiration)
	if err == nil && expirationErr != nil {
		history.Unknown = append(history.Unknown, expirationErr.Error())
	}
	return history, err
}
