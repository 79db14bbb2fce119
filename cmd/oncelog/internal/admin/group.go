package admin

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/leaders"
)

// GroupCommand returns the command "oncelog group".
func GroupCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "group", Aliases: []string{"groups"}, Short: "List, describe, move and delete consumer groups and share groups"}
	return a.CommandGroup(cmd,
		groupList(a), groupDescribe(a), groupMembersCommand(a), groupSeek(a), groupDelete(a))
}

// A LagRow is one partition of one group. In a share group, all records before the committed offset are acknowledged or
// archived, and several members may have the partition; their names are separated by commas. Unknown numbers are -1.
type LagRow struct {
	Group     string `json:"group"`
	State     string `json:"state"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed_offset"`
	End       int64  `json:"end_offset"`
	Lag       int64  `json:"lag"`
	Member    string `json:"member"`
	Client    string `json:"client_id"`
	Host      string `json:"host"`

	Type        string `json:"type"`
	Epoch       int32  `json:"epoch"`        // group epoch; -1 for a classic group, whose members have no epoch either
	MemberEpoch int32  `json:"member_epoch"` // epoch of the member that owns the partition
	MovesTo     string `json:"moves_to"`     // client id of the member that gets the partition once the owner has released it

	// InFlight has the current state of a share group, if a console shows it. The committed offset
	// and the lag of this row come from DescribeShareGroupOffsets, and can be out of date, or -1.
	InFlight *inFlight `json:"in_flight,omitempty"`

	DeadLetterTopic   string `json:"dead_letter_topic,omitempty"`   // of a share group
	DeadLetterProblem string `json:"dead_letter_problem,omitempty"` // why that topic cannot receive records
}

func groupDescribe(a *cli.App) *cobra.Command {
	var consoles cli.EventFlags
	cmd := &cobra.Command{
		Use: "describe GROUP...", Aliases: []string{"lag"}, Short: "Show members, committed offsets and lag",
		Long: `Show the members, committed offsets and lag of groups. A dash means that a number does
not exist yet, or is not known because a partition has no leader. If a group is not at
the end, a line on standard error says what it is waiting for.

For a share group, the command also names its dead-letter topic, and lists the records
in flight: those that are locked, available again, or waiting for their dead letters.
The list needs the console of an oncelog broker.`,
		RunE: a.ReadPartly(func(ctx context.Context, client *kgo.Client, groups []string) (func() error, error) {
			d, err := describeGroups(ctx, a, client, groups)
			if err != nil {
				return nil, err
			}
			if err := addInFlight(ctx, a, client, &consoles, d.rows); err != nil {
				return nil, err
			}
			return unlessEmpty(d.rows, d.missing, func() error {
				err := printLags(a, d.rows)
				if err == nil && a.Format != "json" {
					printDiagnoses(ctx, a, &consoles, d.groups)
				}
				return err
			}), d.missing
		}),
	}
	consoles.On(cmd)
	return cmd
}

// describedGroups is what group describe has found out.
type describedGroups struct {
	groups  []string // those that a coordinator has described
	rows    []LagRow
	missing error // why groups, offsets of share groups or ends of logs are not known
}

func describeGroups(ctx context.Context, a *cli.App, client *kgo.Client, groups []string) (d describedGroups, err error) {
	admin := a.AdminOf(client)
	lags, err := admin.Lag(ctx, groups...)
	if cli.IsTransient(err) {
		err = fmt.Errorf("describe %s: %w", strings.Join(groups, ", "), firstCause(err))
	}
	if err != nil {
		return d, withLeaders(ctx, admin, err, leaders.Groups)
	}
	for _, g := range lags.Sorted() {
		rows, err := describeRows(ctx, client, &g)
		if err != nil && !cli.IsTransient(err) {
			return d, describeError(ctx, admin, g.Group, err)
		}
		if err != nil {
			d.missing = errors.Join(d.missing, describeError(ctx, admin, g.Group, firstCause(err)))
		}
		if err == nil || len(rows) > 0 {
			d.groups, d.rows = append(d.groups, g.Group), append(d.rows, rows...)
		}
	}
	topics := []string{}
	for _, r := range d.rows {
		topics = append(topics, r.Topic)
	}
	if d.missing != nil {
		d.missing = withLeaders(ctx, admin, d.missing, append(topics, leaders.Groups, shareStateTopic)...)
	} else if err := unknownEnds(ctx, admin, lags, topics); err != nil {
		d.missing = fmt.Errorf("the end and the lag of some partitions are not known: %w", err)
	}
	return d, nil
}

// unknownEnds returns the reason why lags lacks the end of a partition of the topics, or nil if it has them all. A
// partition without a leader and without a commit is not in lags at all.
func unknownEnds(ctx context.Context, admin *kadm.Client, lags kadm.DescribedGroupLags, topics []string) error {
	if err := leaders.Check(ctx, admin, topics...); err != nil {
		return err
	}
	for _, g := range lags.Sorted() {
		for _, p := range g.Lag.Sorted() {
			if p.End.Err != nil {
				return fmt.Errorf("%s-%d: %w", p.Topic, p.Partition, p.End.Err)
			}
		}
	}
	return nil
}

func printLags(a *cli.App, rows []LagRow) error {
	found := cli.NewListing("GROUP", "STATE", "TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "CLIENT", "HOST", "MOVES-TO")
	for _, r := range rows {
		committed, lag := r.Committed, r.Lag
		if committed < 0 { // as in the console and in Kafka's tool: where the group begins depends on auto.offset.reset
			lag = -1
		}
		if r.InFlight != nil && (lag < 0 || r.InFlight.Start > committed) { // the leader is ahead of the share coordinator
			committed, lag = r.InFlight.Start, r.InFlight.Lag
		}
		found.Add(r, r.Group, r.State, r.Topic, r.Partition, orDash(committed), orDash(r.End), orDash(lag), r.Client, r.Host, r.MovesTo)
	}
	if err := a.PrintListing(found); err != nil || a.Format == "json" {
		return err
	}
	if err := printInFlight(a, rows); err != nil {
		return err
	}
	printDeadLetters(a, rows)
	return nil
}

// describeRows returns one row for each partition of a group of any type, with its offsets, lag and member. For a share
// group whose offsets are not all known, it returns both the rows and an error.
func describeRows(ctx context.Context, client *kgo.Client, g *kadm.DescribedGroupLag) ([]LagRow, error) {
	err := g.Error()
	if errors.Is(err, kerr.GroupIDNotFound) {
		return shareRows(ctx, client, g.Group)
	}
	if err != nil {
		return nil, err
	}
	rows := lagRows(g)
	if err := addMembers(ctx, client, g.Group, rows); err != nil {
		return nil, err
	}
	return rows, nil
}

func lagRows(g *kadm.DescribedGroupLag) (rows []LagRow) {
	for _, p := range g.Lag.Sorted() {
		row := LagRow{Group: g.Group, State: g.State, Topic: p.Topic, Partition: p.Partition, Committed: p.Commit.At, End: p.End.Offset,
			Lag: p.Lag}
		if p.End.Err != nil {
			row.End = -1
		}
		if p.Member != nil {
			row.Member, row.Client, row.Host = p.Member.MemberID, p.Member.ClientID, p.Member.ClientHost
		}
		rows = append(rows, row)
	}
	return rows
}

// describeError returns the error to print after describing a group failed with err. It lists the groups to distinguish
// a group that does not exist from other failures, because the client retries a missing group with a request that not
// every broker supports.
func describeError(ctx context.Context, admin *kadm.Client, group string, err error) error {
	if cli.IsTransient(err) { // no broker lists a group that has no coordinator
		return cli.RequestFailed("describe %s: %w", group, err)
	}
	if listed, failure := admin.ListGroups(ctx); failure == nil {
		if _, exists := listed[group]; !exists {
			return cli.Failed(cli.ExitFailed, "%s", cli.NoSuch("group", group, listed.Groups()))
		}
	}
	return cli.RequestFailed("describe %s: %w", group, err)
}

// refusedAs returns refusal if err is a Kafka error code from the broker, other than an authorization error. It returns
// other errors, such as of the network, unchanged, so that they keep their own exit code.
func refusedAs(err, refusal error) error {
	if errors.As(err, new(*kerr.Error)) && !errors.As(err, new(*kadm.AuthError)) {
		return refusal
	}
	return err
}

func groupDelete(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "delete GROUP...", Short: "Delete empty groups and their offsets",
		RunE: a.RunWithClient(func(ctx context.Context, client *kgo.Client, groups []string) error {
			results, err := deleteGroups(ctx, a, client, groups)
			if err != nil {
				return err
			}
			return deleteEach(a, groups, func(group string) error {
				result, ok := results[group]
				if !ok {
					result.Err = errNoResult
				}
				if result.Err != nil {
					return cli.RequestFailed("delete %s: %w", group, result.Err)
				}
				return nil
			})
		}, cli.ForChanges()),
	}
}
