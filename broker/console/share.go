package console

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
)

// shareType is the type of share groups, as ListGroups names it.
const shareType = "share"

// What a State tells of the records in share groups, at most.
const (
	maxDelivered = 50   // ranges of a partition in a group
	allDelivered = 1000 // ranges of all
)

// askShare asks for the members of share groups, and how far the groups have come.
func (n *node) askShare(ctx context.Context, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	request := kmsg.NewPtrShareGroupDescribeRequest()
	request.GroupIDs = ids
	answer, err := request.RequestWith(ctx, n)
	if err != nil {
		return err
	}
	for _, described := range answer.Groups {
		g := n.group(described.GroupID)
		if described.ErrorCode != 0 {
			continue // gone since it was listed
		}
		g.State, g.Generation = described.GroupState, described.GroupEpoch
		g.Members = ShareMembers(&described)
		g.described = true
	}
	return n.askShareOffsets(ctx, ids)
}

// askShareOffsets asks up to where share groups are done with their partitions.
func (n *node) askShareOffsets(ctx context.Context, ids []string) error {
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, id := range ids {
		protocol.Append(&request.Groups).GroupID = id // and no topics, which means all
	}
	answer, err := request.RequestWith(ctx, n)
	if err != nil {
		return err
	}
	for _, of := range answer.Groups {
		g := n.group(of.GroupID)
		g.fetched, g.code = true, of.ErrorCode
		for _, t := range of.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 {
					g.code = cmp.Or(g.code, p.ErrorCode)
					continue
				}
				g.Offsets = append(g.Offsets, Offset{TopicAndPart: TopicAndPart{t.Topic, p.Partition}, Committed: p.StartOffset, Lag: p.Lag})
			}
		}
		g.sortOffsets()
	}
	return nil
}

// leaveOutUnbegun removes the partitions of which a share group has done nothing yet, as far as is known.
func (s *State) leaveOutUnbegun() {
	for i := range s.Groups {
		g := &s.Groups[i]
		g.Offsets = slices.DeleteFunc(g.Offsets, func(o Offset) bool { return o.Committed < 0 })
	}
}

// lookAtShares adds what the leaders know of the records in share groups.
func (v *view) lookAtShares(s *State) {
	partitions := map[TopicAndPart]*Partition{}
	for _, t := range s.Topics {
		for i := range t.Partitions {
			partitions[TopicAndPart{t.Name, t.Partitions[i].Partition}] = &t.Partitions[i]
		}
	}
	room := allDelivered
	for _, g := range s.Groups {
		for i := range g.Offsets {
			o := &g.Offsets[i]
			p := partitions[o.TopicAndPart]
			if g.Type != shareType || p == nil {
				continue
			}
			if held := v.cfg.Inside.Replica(p.Leader, o.Topic, o.Partition); held != nil {
				o.look(held, g.ID, p.HighWatermark, min(room, maxDelivered))
				room -= len(o.Records)
			}
		}
	}
}

// look fills in what a leader knows, if it delivers to the group.
func (o *Offset) look(leader Copy, group string, highWatermark int64, most int) {
	records := []Delivered{}
	more := 0
	done := int64(0)
	start, known := leader.Shared(group, func(first, last int64, state string, deliveries int16, member string, until time.Time) {
		if state == "acknowledged" || state == "archived" {
			done += last - first + 1
		}
		if len(records) == most {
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
