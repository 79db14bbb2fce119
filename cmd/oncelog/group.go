package main

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func (a *app) groupCommand() *cobra.Command {
	return a.family(&cobra.Command{Use: "group", Short: "List, describe, move and delete consumer groups and share groups"},
		a.groupList(), a.groupDescribe(), a.groupMembers(), a.groupSeek(), a.groupDelete())
}

// A groupRow is one group as list shows it.
type groupRow struct {
	Group       string `json:"group"`
	State       string `json:"state"`
	Type        string `json:"type"` // "classic", "consumer" for the new protocol (KIP-848), or "share"
	Protocol    string `json:"protocol_type"`
	Coordinator int32  `json:"coordinator"`
}

func (a *app) groupList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List groups",
		RunE: a.readWithAdmin(func(ctx context.Context, admin *kadm.Client, _ []string) error {
			groups, err := admin.ListGroups(ctx)
			if err != nil {
				return err
			}
			found := newListing("GROUP", "STATE", "TYPE", "PROTOCOL", "COORDINATOR")
			for _, g := range groups.Sorted() {
				row := groupRow{g.Group, g.State, cmp.Or(g.GroupType, classicGroup), g.ProtocolType, g.Coordinator}
				found.add(row, row.Group, row.State, row.Type, row.Protocol, row.Coordinator)
			}
			return a.printListing(found)
		}),
	}
}

// A lagRow is one partition of one group. In a share group, all records before the committed offset are acknowledged or
// given up, and several members may have the partition: their names are separated by commas.
type lagRow struct {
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
	Epoch       int32  `json:"epoch"`        // of the group; -1 for a classic one, whose members have none either
	MemberEpoch int32  `json:"member_epoch"` // of the member that has the partition
	MovesTo     string `json:"moves_to"`     // the client id of the member that gets the partition once this one has given it up

	InFlight *inFlight `json:"in_flight,omitempty"` // of a share group, if a console shows it
}

func (a *app) groupDescribe() *cobra.Command {
	var consoles eventFlags
	cmd := &cobra.Command{
		Use: "describe GROUP...", Aliases: []string{"lag"}, Short: "Show members, committed offsets and lag",
		Long: `Show the members, committed offsets and lag of groups. A dash means that the broker
has no such number yet.

For a share group, the command also lists the records in flight: those that are locked,
and those that are available again. This needs the console of an oncelog broker.`,
		RunE: a.readWithClient(func(ctx context.Context, client *kgo.Client, groups []string) error {
			admin := a.adminOf(client)
			lags, err := admin.Lag(ctx, groups...)
			if err != nil {
				return err
			}
			var all []lagRow
			for _, g := range lags.Sorted() {
				rows, err := describeRows(ctx, client, &g)
				if err != nil {
					return describeError(ctx, admin, g.Group, err)
				}
				all = append(all, rows...)
			}
			if err := a.addInFlight(ctx, client, &consoles, all); err != nil {
				return err
			}
			return a.printLags(all)
		}),
	}
	consoles.on(cmd)
	return cmd
}

func (a *app) printLags(rows []lagRow) error {
	found := newListing("GROUP", "STATE", "TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "CLIENT", "HOST", "MOVES-TO")
	for _, r := range rows {
		committed, lag := r.Committed, r.Lag
		if r.InFlight != nil && (lag < 0 || r.InFlight.Start > committed) { // the leader is ahead of the share coordinator
			committed, lag = r.InFlight.Start, r.InFlight.Lag
		}
		found.add(r, r.Group, r.State, r.Topic, r.Partition, orDash(committed), orDash(r.End), orDash(lag), r.Client, r.Host, r.MovesTo)
	}
	if err := a.printListing(found); err != nil || a.format == "json" {
		return err
	}
	return a.printInFlight(rows)
}

// describeRows describes the partitions of a group of any type.
func describeRows(ctx context.Context, client *kgo.Client, g *kadm.DescribedGroupLag) ([]lagRow, error) {
	err := g.Error()
	if errors.Is(err, kerr.GroupIDNotFound) {
		return shareRows(ctx, client, g.Group)
	}
	if err != nil {
		return nil, err
	}
	rows := lagRows(g)
	return rows, addMembers(ctx, client, g.Group, rows)
}

func lagRows(g *kadm.DescribedGroupLag) (rows []lagRow) {
	for _, p := range g.Lag.Sorted() {
		row := lagRow{Group: g.Group, State: g.State, Topic: p.Topic, Partition: p.Partition, Committed: p.Commit.At, End: p.End.Offset, Lag: p.Lag}
		if p.Member != nil {
			row.Member, row.Client, row.Host = p.Member.MemberID, p.Member.ClientID, p.Member.ClientHost
		}
		rows = append(rows, row)
	}
	return rows
}

// describeError tells a group that does not exist from one that cannot be described. The
// client asks for the first once more, by a request that not every broker knows.
func describeError(ctx context.Context, admin *kadm.Client, group string, err error) error {
	if isTransient(err) { // no broker lists a group that has no coordinator
		return failed(exitFailed, "describe %s: %w", group, err)
	}
	if listed, failure := admin.ListGroups(ctx); failure == nil {
		if _, exists := listed[group]; !exists {
			return failed(exitFailed, "%s", noSuch("group", group, listed.Groups()))
		}
	}
	return failed(exitFailed, "describe %s: %w", group, err)
}

// A seekRow is what seek committed for one partition.
type seekRow struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed_offset"`
}

func (a *app) groupSeek() *cobra.Command {
	var to string
	cmd := &cobra.Command{
		Use: "seek GROUP TOPIC", Short: "Move an empty group to other offsets",
		RunE: a.runWithAdmin(func(ctx context.Context, admin *kadm.Client, args []string) error {
			target, err := seekTarget(ctx, admin, to, args[1])
			if err != nil {
				return err
			}
			answers, err := admin.CommitOffsets(ctx, args[0], target)
			if err != nil {
				return err
			}
			err = answers.Error()
			if errors.Is(err, kerr.GroupIDNotFound) {
				err = moveShareGroup(ctx, admin, args[0], target)
			}
			if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.NonEmptyGroup) {
				return failed(exitFailed, "group %s has members: stop them first, then repeat this", args[0])
			} else if err != nil {
				return failed(exitFailed, "seek %s: %w", args[0], err)
			}
			found := newListing("GROUP", "TOPIC", "PARTITION", "COMMITTED")
			for _, o := range target.Sorted() {
				found.add(seekRow{args[0], o.Topic, o.Partition, o.At}, args[0], o.Topic, o.Partition, o.At)
			}
			return a.printListing(found)
		}),
	}
	cmd.Flags().StringVar(&to, "to", "start", "start, end, @MILLIS (a time) or an offset; limited to offsets that exist")
	return cmd
}

// seekTarget resolves --to into an offset for each partition of the topic.
func seekTarget(ctx context.Context, admin *kadm.Client, to, topic string) (kadm.Offsets, error) {
	var listed kadm.ListedOffsets
	var err error
	fixed, number := strconv.ParseInt(to, 10, 64)
	switch {
	case number == nil:
		return boundedOffsets(ctx, admin, fixed, topic)
	case to == "start":
		listed, err = admin.ListStartOffsets(ctx, topic)
	case to == "end":
		listed, err = admin.ListEndOffsets(ctx, topic)
	case strings.HasPrefix(to, "@"):
		ms, bad := strconv.ParseInt(to[1:], 10, 64)
		if bad != nil {
			return nil, usage("--to %q must be @ and milliseconds since 1970", to)
		}
		listed, err = admin.ListOffsetsAfterMilli(ctx, ms, topic)
	default:
		return nil, usage("--to must be start, end, @MILLIS or an offset, not %q", to)
	}
	if err != nil {
		return nil, err
	}
	if err := topicError("find the offsets of", topic, listed.Error(), ""); err != nil {
		return nil, err
	}
	return listed.Offsets(), nil
}

// boundedOffsets is the same offset for each partition, kept between its start
// and its end as Kafka's own tool keeps it, and without a leader epoch: whose
// batch lies there is not known.
func boundedOffsets(ctx context.Context, admin *kadm.Client, offset int64, topic string) (kadm.Offsets, error) {
	start, err := admin.ListStartOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	end, err := admin.ListEndOffsets(ctx, topic)
	if err == nil {
		err = topicError("find the offsets of", topic, errors.Join(start.Error(), end.Error()), "")
	}
	if err != nil {
		return nil, err
	}
	target := make(kadm.Offsets)
	end.Each(func(e kadm.ListedOffset) {
		s, _ := start.Lookup(topic, e.Partition)
		target.AddOffset(topic, e.Partition, min(max(offset, s.Offset), e.Offset), -1)
	})
	return target, nil
}

func (a *app) groupDelete() *cobra.Command {
	return &cobra.Command{
		Use: "delete GROUP...", Short: "Delete empty groups and their offsets",
		RunE: a.runWithAdmin(func(ctx context.Context, admin *kadm.Client, groups []string) error {
			answers, err := admin.DeleteGroups(ctx, groups...)
			if err != nil {
				return err
			}
			return a.deleteEach(groups, func(group string) error {
				if err := answers[group].Err; err != nil {
					return failed(exitFailed, "delete %s: %w", group, err)
				}
				return nil
			})
		}),
	}
}
