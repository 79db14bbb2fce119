package admin

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/testkit/console"
)

// shareStateTopic stores the offsets of share groups.
const shareStateTopic = "__share_group_state"

// describeShareGroup sends ShareGroupDescribe for one group. It returns kerr.GroupIDNotFound if the group does not exist.
func describeShareGroup(ctx context.Context, client *kgo.Client, id string) (*kmsg.ShareGroupDescribeResponseGroup, error) {
	request := kmsg.NewPtrShareGroupDescribeRequest()
	request.GroupIDs = []string{id}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	described := &response.Groups[0]
	if described.ErrorCode == kerr.UnsupportedVersion.Code { // share groups are off
		return described, kerr.GroupIDNotFound
	}
	return described, kerr.ErrorForCode(described.ErrorCode)
}

func shareMembersOf(ctx context.Context, client *kgo.Client, id string) (g groupMembers, err error) {
	described, err := describeShareGroup(ctx, client, id)
	if err != nil {
		return g, err
	}
	return groupMembers{shareGroup, described.GroupState, described.GroupEpoch, console.ShareMembers(described)}, nil
}

// shareRows returns one row for each partition of a share group, with its offsets, lag, members and dead-letter topic.
// If some offsets are not known, it returns both the rows and the reason.
func shareRows(ctx context.Context, client *kgo.Client, id string) (rows []LagRow, err error) {
	described, err := describeShareGroup(ctx, client, id)
	if err != nil {
		return nil, err
	}
	admin := kadm.NewClient(client)
	groups, err := admin.DescribeShareGroupOffsets(ctx, id)
	if err = cmp.Or(err, groups.Error()); err != nil {
		return nil, err
	}
	ends, endsErr := sharedEnds(ctx, admin, groups[id].Offsets)
	missing := cmp.Or(groups[id].Offsets.Error(), endsErr)
	if missing != nil && !cli.IsTransient(missing) {
		return nil, missing
	}
	for _, p := range groups[id].Offsets.Sorted() {
		row := LagRow{
			Group: id, State: described.GroupState, Type: shareGroup, Epoch: described.GroupEpoch, MemberEpoch: -1,
			Topic: p.Topic, Partition: p.Partition, Committed: -1, End: -1, Lag: -1,
		}
		if p.Err == nil {
			row.Committed, row.Lag = p.StartOffset, p.Lag
		}
		if end, listed := ends.Lookup(p.Topic, p.Partition); listed && end.Err == nil {
			row.End = end.Offset
		}
		row.nameMembers(described)
		rows = append(rows, row)
	}
	return rows, cmp.Or(addDeadLetters(ctx, client, id, rows), missing)
}

// sharedEnds returns the end offsets of the topics in which a share group has offsets.
func sharedEnds(ctx context.Context, admin *kadm.Client, partitions kadm.ShareOffsets) (kadm.ListedOffsets, error) {
	var topics kadm.TopicsSet
	partitions.Each(func(o kadm.ShareOffset) { topics.Add(o.Topic) })
	if len(topics) == 0 {
		return nil, nil // an empty list would mean all topics
	}
	ends, err := admin.ListEndOffsets(ctx, topics.Topics()...)
	if err == nil {
		err = ends.Error()
	}
	return ends, err
}

// nameMembers sets the row's member ids, client ids and hosts to comma-separated lists of the share-group members that
// are assigned its partition.
func (r *LagRow) nameMembers(group *kmsg.ShareGroupDescribeResponseGroup) {
	hosts := map[string]string{}
	for _, m := range group.Members {
		hosts[m.MemberID] = m.ClientHost
	}
	var ids, clients, on []string
	for _, m := range console.ShareMembers(group) {
		if slices.Contains(m.Assignment, console.TopicAndPart{Topic: r.Topic, Partition: r.Partition}) {
			ids = append(ids, m.ID)
			clients = append(clients, m.ClientID)
			on = append(on, hosts[m.ID])
		}
	}
	r.Member = strings.Join(ids, ",")
	r.Client = strings.Join(clients, ",")
	r.Host = strings.Join(on, ",")
}
