package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/fixture"
	"github.com/oncelog/oncelog/testkit/logread"
)

// WaitCommand returns the command "oncelog wait".
func WaitCommand(a *cli.App) *cobra.Command {
	cmd := a.ClientFlagsOn(&cobra.Command{
		Use:   "wait",
		Short: "Wait until your service is idle, or records are there",
		Long: `Wait until something is true, instead of sleeping in a test. The command ends as soon as it
is true. After --timeout it fails, and says what is missing and why.`,
		Example: "  oncelog wait idle\n  oncelog wait group billing --topic orders\n  oncelog wait group billing --members 2\n" +
			"  oncelog wait records receipts --count 3\n  oncelog wait transaction pay-1",
	})
	cmd.PersistentFlags().Lookup("timeout").Usage = "fail if it is not true after this time"
	cmd.AddCommand(waitIdle(a), waitGroup(a), waitRecords(a), waitTransaction(a))
	return cmd
}

func waitGroup(a *cli.App) *cobra.Command {
	var topics []string
	var members int
	cmd := &cobra.Command{
		Use: "group GROUP", Short: "Wait until a group has read a topic, or has a number of members",
		Long: `With --topic, wait until the group has read all records that are in the topic now. It has read
a record if it has committed an offset beyond it. Records of open and aborted transactions do
not count, and neither does an offset beyond the end of the log. If a fault rule has hit the
last commit, the command also waits until the client has had a successful response. It allows
200 ms for the first record of an empty topic, and follows Kafka Streams and Quix Streams through
their repartition topics. If the topic stays empty, the group must exist.

With --members, wait until the group has this number of members, all partitions are assigned,
and each member fetches its partitions. A record that you write next then reaches the group,
even with auto.offset.reset=latest. If a member has not fetched after 5 to 12 s, such as a
paused one, the command succeeds and names it. Only oncelog reports fetches: with another broker,
the command prints what it could not check. --members 0 waits until the group exists and all
members have left.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			counts := cmd.Flags().Changed("members")
			if len(topics) == 0 && !counts {
				return cli.Usage("say what to wait for: --topic TOPIC or --members NUMBER")
			}
			if members < 0 {
				return cli.Usage("--members must be 0 or higher")
			}
			return runWait(cmd.Context(), a, func(ctx context.Context, c *await.Cluster) error {
				if counts {
					if err := c.Members(ctx, args[0], members); err != nil || len(topics) == 0 {
						return err
					}
				}
				return c.Group(ctx, args[0], topics...)
			})
		},
	}
	cmd.Flags().StringSliceVar(&topics, "topic", nil, "the topic that the group has to read (repeat)")
	cmd.Flags().IntVar(&members, "members", 0, "the number of members")
	return cmd
}

func waitRecords(a *cli.App) *cobra.Command {
	var count int
	var all bool
	cmd := &cobra.Command{
		Use: "records TOPIC", Short: "Wait until a topic has committed records, and print them",
		Long: `Wait until the topic has --count committed records, and print all that are there as consume
--json does, by partition and offset. If the time is over first, the records that are there are
printed. Like a read_committed consumer, the command stops at an open transaction.

With --all, do not wait for more records, and fail if the topic does not exist. The command then
waits up to 2 s for open transactions, and until --timeout if committed records lie behind one.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case all && cmd.Flags().Changed("count"):
				return cli.Usage("--all cannot be used with --count")
			case count < 1:
				return cli.Usage("--count must be 1 or higher")
			case all:
				count = 0
			}
			return runWait(cmd.Context(), a, func(ctx context.Context, c *await.Cluster) error {
				found, err := c.Records(ctx, args[0], count)
				lines := json.NewEncoder(a.Out)
				for _, r := range found {
					err = errors.Join(err, lines.Encode(fixture.RecordOf(r)))
				}
				return err
			})
		},
	}
	cmd.Flags().IntVarP(&count, "count", "n", 1, "the number of records to wait for")
	cmd.Flags().BoolVar(&all, "all", false, "print all committed records, and wait for no more")
	return cmd
}

func waitTransaction(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "transaction ID", Short: "Wait until the newest transaction of a transactional id has ended",
		Long: `Wait until the newest transaction of the transactional id is committed or aborted, and all
partitions have its marker, so that consumers can read on. The command prints which.

The broker learns of a transaction with its first record. Flush the producer before you wait,
or the command reports the previous transaction.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return runWait(cmd.Context(), a, func(ctx context.Context, c *await.Cluster) error {
				committed, err := c.Transaction(ctx, args[0])
				if err != nil {
					return err
				}
				end := "aborted"
				if committed {
					end = "committed"
				}
				_, err = fmt.Fprintln(a.Out, end)
				return err
			})
		},
	}
}

// waitOptions returns the options of a wait's client. It sends no records, and would reject a short delivery timeout.
func waitOptions() []kgo.Opt {
	return append(logread.ClientOptions(), kgo.RecordDeliveryTimeout(0), kgo.ClientID(await.ClientID))
}

// runWait connects to the cluster and calls wait, bounded by --timeout in total. A condition that is still not met then
// becomes an cli.ExitFailed error.
func runWait(ctx context.Context, a *cli.App, wait func(context.Context, *await.Cluster) error) error {
	within, cancel := context.WithTimeout(ctx, a.Client.Timeout)
	defer cancel()
	err := a.Connected(within, func(ctx context.Context, client *kgo.Client) error {
		var events cli.EventFlags // from the consoles that the brokers report
		note := func(text string) { fmt.Fprintln(a.Err, "note: "+text) }
		return wait(ctx, &await.Cluster{Client: client, Note: note, Events: func(ctx context.Context) []event.Event {
			const kinds = "request,append,commit,group,refused,fault,transaction,marker,broker,delivery"
			collected, err := events.Read(ctx, client, url.Values{"kind": {kinds}})
			if err != nil {
				return nil // the events only explain a failure
			}
			return collected.Events
		}})
	}, waitOptions()...)
	if _, ok := errors.AsType[*await.MissingError](err); ok {
		return cli.Failed(cli.ExitFailed, "%w", err)
	}
	return err
}
