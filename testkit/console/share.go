package console

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol"
)

// shareType is the type of share groups, as ListGroups names it.
const shareType = "share"

// Limits on the share group deliveries in a State.
const (
	maxDelivered = 50   // ranges of a partition in a group
	allDelivered = 1000 // ranges in total
)

// queryShare describes the share groups ids, and stores their members and start offsets in n.groups.
func (n *node) queryShare(ctx context.Context, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	request := kmsg.NewPtrShareGroupDescribeRequest()
	request.GroupIDs = ids
	response, err := request.RequestWith(ctx, n)
	if err != nil {
		return err
	}
	for _, described := range response.Groups {
		g := n.group(described.GroupID)
		if described.ErrorCode != 0 {
			continue // gone since it was listed
		}
		g.State, g.Generation = described.GroupState, described.GroupEpoch
		g.Members = ShareMembers(&described)
		g.Described = true
	}
	return n.queryShareOffsets(ctx, ids)
}

// queryShareOffsets sends DescribeShareGroupOffsets for the groups ids, and stores the start offset and lag of each
// partition in n.groups.
func (n *node) queryShareOffsets(ctx context.Context, ids []string) error {
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, id := range ids {
		asked := protocol.Append(&request.Groups)
		asked.GroupID = id // and no topics, which means all
		fetching.Ask(&asked.UnknownTags)
	}
	response, err := request.RequestWith(ctx, n)
	if err != nil {
		return err
	}
	for _, of := range response.Groups {
		g := n.group(of.GroupID)
		g.Fetched, g.ErrorCode = true, of.ErrorCode
		for _, t := range of.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 {
					g.ErrorCode = cmp.Or(g.ErrorCode, p.ErrorCode)
					continue
				}
				finished, _ := fetching.Response[[]fetching.Range](&p.UnknownTags) // only oncelog reports them
				start, _ := fetching.SkipFinished(p.StartOffset, finished)
				at := TopicAndPart{Topic: t.Topic, Partition: p.Partition}
				g.Offsets = append(g.Offsets, Offset{TopicAndPart: at, Committed: start, Lag: p.Lag})
			}
		}
		sortOffsets(g)
	}
	return nil
}

// dropUnstarted removes the group offsets that are negative, which belong to partitions that a share group has not
// started to consume.
func dropUnstarted(s *State) {
	for i := range s.Groups {
		g := &s.Groups[i]
		g.Offsets = slices.DeleteFunc(g.Offsets, func(o Offset) bool { return o.Committed < 0 })
	}
}

// addShareDeliveries adds to the offsets of each share group in s the delivery states from the partition leaders in this process.
func (v *view) addShareDeliveries(s *State) {
	partitions := map[TopicAndPart]*Partition{}
	for _, t := range s.Topics {
		for i := range t.Partitions {
			partitions[TopicAndPart{Topic: t.Name, Partition: t.Partitions[i].Partition}] = &t.Partitions[i]
		}
	}
	remaining := allDelivered
	for _, g := range groupsByRank(s.Groups) {
		for i := range g.Offsets {
			o := &g.Offsets[i]
			p := partitions[o.TopicAndPart]
			if g.Type != shareType || p == nil {
				continue
			}
			if held := v.cfg.Inside.Replica(p.Leader, o.Topic, o.Partition); held != nil {
				setDeliveries(o, held, g.ID, p.HighWatermark, min(remaining, maxDelivered))
				remaining -= len(o.Records)
			}
		}
	}
}

// setDeliveries sets the start offset, the lag and up to limit delivered ranges of a share group from the partition's
// leader. It does nothing if the leader has no state for the group.
func setDeliveries(o *Offset, leader Copy, group string, highWatermark int64, limit int) {
	records := []Delivered{}
	more := 0
	done := int64(0)
	start, known := leader.Shared(group, func(first, last int64, state string, deliveries int16, member string, until time.Time) {
		if state == "acknowledged" || state == "archived" {
			done += last - first + 1
		}
		if len(records) == limit {
			more++
			return
		}
		one := Delivered{First: first, Last: last, State: state, Deliveries: deliveries}
		if state == "acquired" {
			one.Member, one.UntilMs = member, until.UnixMilli()
		}
		records = append(records, one)
	})
	if known {
		o.Committed, o.More = start, more
		o.Records = records
		o.Lag = max(highWatermark-start-done, 0)
	}
}
