package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/testkit/console"
)

// The types of groups, as ListGroups names them.
const (
	classicGroup  = "classic"
	consumerGroup = "consumer" // the new consumer protocol (KIP-848)
	shareGroup    = "share"    // KIP-932
)

// A groupMembersCommand is a group of any type with its members.
type groupMembers struct {
	kind, state string
	epoch       int32 // -1 for a classic group
	members     []console.Member
}

// membersOf returns the type, state, epoch and members of a classic, consumer or share group. It returns
// kerr.GroupIDNotFound if the group does not exist.
func membersOf(ctx context.Context, client *kgo.Client, id string) (g groupMembers, err error) {
	request := kmsg.NewPtrDescribeGroupsRequest()
	request.Groups = []string{id}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return g, err
	}
	classic := response.Groups[0]
	err = kerr.ErrorForCode(classic.ErrorCode)
	switch {
	case err == kerr.GroupIDNotFound, err == nil && classic.State == "Dead": // the group may be of another type
		return consumerMembersOf(ctx, client, id)
	case err != nil:
		return g, err
	}
	return groupMembers{classicGroup, classic.State, -1, console.ClassicMembers(&classic)}, nil
}

func consumerMembersOf(ctx context.Context, client *kgo.Client, id string) (g groupMembers, err error) {
	request := kmsg.NewPtrConsumerGroupDescribeRequest()
	request.Groups = []string{id}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return g, err
	}
	described := response.Groups[0]
	err = kerr.ErrorForCode(described.ErrorCode)
	if err == kerr.GroupIDNotFound || err == kerr.UnsupportedVersion { // the new protocol may be off
		return shareMembersOf(ctx, client, id)
	}
	if err != nil {
		return g, err
	}
	return groupMembers{consumerGroup, described.State, described.Epoch, console.ConsumerMembers(&described)}, nil
}

// clientOf returns the client id of a member, or the member id if the client id is unknown.
func (g *groupMembers) clientOf(member string) string {
	at := slices.IndexFunc(g.members, func(m console.Member) bool { return m.ID == member })
	if at < 0 {
		return member
	}
	return cmp.Or(g.members[at].ClientID, member)
}

// A MemberRow is one member of one group. GivesUp and WaitsFor are empty in classic groups.
type MemberRow struct {
	Group    string                 `json:"group"`
	Type     string                 `json:"type"`
	State    string                 `json:"state"`
	Epoch    int32                  `json:"epoch"` // -1 for a classic group
	Member   string                 `json:"member"`
	Client   string                 `json:"client_id"`
	Protocol string                 `json:"protocol"`
	MemberAt int32                  `json:"member_epoch"`
	Assigned []console.TopicAndPart `json:"assignment"`
	GivesUp  []console.TopicAndPart `json:"gives_up"`
	WaitsFor []console.Wait         `json:"waits_for"`
}

func groupMembersCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "members GROUP...", Short: "Show members, their partitions, and who waits for whom",
		RunE: a.ReadPartly(func(ctx context.Context, client *kgo.Client, groups []string) (func() error, error) {
			found := cli.NewListing("GROUP", "TYPE", "STATE", "EPOCH", "CLIENT", "MEMBER-EPOCH", "PARTITIONS", "GIVES-UP", "WAITS-FOR")
			var described []string
			var missing error
			for _, id := range groups {
				g, err := membersOf(ctx, client, id)
				if cli.IsTransient(err) {
					missing = errors.Join(missing, describeError(ctx, a.AdminOf(client), id, err))
					continue
				} else if err != nil {
					return nil, describeError(ctx, a.AdminOf(client), id, err)
				}
				described = append(described, id)
				for _, m := range g.members {
					row := MemberRow{
						id, g.kind, g.state, g.epoch, m.ID, m.ClientID, m.Protocol, m.Epoch,
						m.Assignment, append([]console.TopicAndPart{}, m.GivesUp...), append([]console.Wait{}, m.WaitsFor...),
					}
					found.Add(row, id, g.kind, g.state, orDash(g.epoch), cmp.Or(m.ClientID, m.ID), orDash(m.Epoch),
						partitionList(m.Assignment), partitionList(m.GivesUp), g.waitList(m.WaitsFor))
				}
			}
			return unlessEmpty(described, missing, func() error {
				if err := a.PrintListing(found); err != nil || a.Format == "json" {
					return err
				}
				printDiagnoses(ctx, a, new(cli.EventFlags), described)
				return nil
			}), withLeaders(ctx, a.AdminOf(client), missing, leaders.Groups)
		}),
	}
}

// orDash formats an epoch, an offset or a lag. It returns "-" for -1, which Kafka uses for no value.
func orDash[N int32 | int64](number N) string {
	if number == -1 {
		return "-"
	}
	return fmt.Sprint(number)
}

func partitionList(partitions []console.TopicAndPart) string {
	names := make([]string, len(partitions))
	for i, p := range partitions {
		names[i] = fmt.Sprintf("%s-%d", p.Topic, p.Partition)
	}
	return cmp.Or(strings.Join(names, ","), "-")
}

// waitList formats the partitions that a member waits for, with their current owners, such as "orders-1 of billing-1".
// It returns "-" if there are none.
func (g *groupMembers) waitList(waits []console.Wait) string {
	names := make([]string, len(waits))
	for i, w := range waits {
		names[i] = fmt.Sprintf("%s-%d of %s", w.Topic, w.Partition, g.clientOf(w.Member))
	}
	return cmp.Or(strings.Join(names, ", "), "-")
}

// addMembers describes the group and sets the group type, the epochs and each partition's next owner in rows.
func addMembers(ctx context.Context, client *kgo.Client, id string, rows []LagRow) error {
	g, err := membersOf(ctx, client, id)
	if err != nil {
		return err
	}
	epochs, next := map[string]int32{"": -1}, map[console.TopicAndPart]string{}
	for _, m := range g.members {
		epochs[m.ID] = m.Epoch
		for _, w := range m.WaitsFor {
			next[w.TopicAndPart] = g.clientOf(m.ID)
		}
	}
	for i := range rows {
		r := &rows[i]
		r.Type, r.Epoch, r.MemberEpoch = g.kind, g.epoch, epochs[r.Member]
		r.MovesTo = next[console.TopicAndPart{Topic: r.Topic, Partition: r.Partition}]
	}
	return nil
}
