package consumer

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// NewShare returns a share group without members and records.
func NewShare(id string) *Group {
	g := New(id)
	g.Share = true
	return g
}

// CheckShareHeartbeat validates the fields of a ShareGroupHeartbeat request, without looking at the group.
//
// Errors: InvalidRequest. Source: GroupCoordinatorService.throwIfShareGroupHeartbeatRequestIsInvalid.
func CheckShareHeartbeat(req *kmsg.ShareGroupHeartbeatRequest) error {
	switch {
	case blank(req.MemberID):
		return invalid("the request has no member id")
	case blank(req.GroupID):
		return invalid("the request has no group id")
	case req.RackID != nil && blank(*req.RackID):
		return invalid("the rack id is empty")
	case req.MemberEpoch < leaveEpoch:
		return invalid(fmt.Sprintf("there is no member epoch %d", req.MemberEpoch))
	case req.MemberEpoch == joinEpoch && len(req.SubscribedTopicNames) == 0:
		return invalid("a member that joins must name its topics")
	}
	return nil
}

// ShareHeartbeat handles a ShareGroupHeartbeat of a member that joins, stays or leaves. It returns the records to store
// and the response, and does not modify g. The request must have passed CheckShareHeartbeat.
//
// Errors: GroupMaxSizeReached, UnknownMemberID, FencedMemberEpoch. Source: GroupMetadataManager.shareGroupHeartbeat.
func (g *Group) ShareHeartbeat(
	req *kmsg.ShareGroupHeartbeatRequest, client Client, env Env,
) (Outcome, kmsg.ShareGroupHeartbeatResponse, error) {
	resp := kmsg.NewShareGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch = &req.MemberID, req.MemberEpoch
	c := &change{Group: g, env: env}
	if req.MemberEpoch < joinEpoch {
		err := c.leave(asConsumer(req))
		return c.out, resp, err
	}
	was, now, err := c.heartbeat(asConsumer(req), client, []Partition{})
	if err != nil {
		return Outcome{}, resp, err
	}
	resp.MemberEpoch = now.Epoch
	resp.HeartbeatIntervalMillis = int32(env.Config.HeartbeatInterval.Milliseconds())
	if req.SubscribedTopicNames != nil || !slices.Equal(was.Assigned, now.Assigned) {
		resp.Assignment = new(kmsg.NewShareGroupHeartbeatResponseAssignment())
		for _, of := range byTopic(now.Assigned) {
			t := kmsg.NewShareGroupHeartbeatResponseAssignmentTopicPartition()
			t.TopicID, t.Partitions = of[0].Topic, indexes(of)
			resp.Assignment.TopicPartitions = append(resp.Assignment.TopicPartitions, t)
		}
	}
	return c.out, resp, nil
}

// asConsumer converts a share group heartbeat to the equivalent consumer group heartbeat.
func asConsumer(req *kmsg.ShareGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatRequest {
	same := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	same.MemberID, same.MemberEpoch = req.MemberID, req.MemberEpoch
	same.RackID, same.SubscribedTopicNames = req.RackID, req.SubscribedTopicNames
	return same
}

// takeTarget returns the current assignment that gives a share group member its target partitions of the topics that it
// subscribes to. It waits for no other member, since members may share partitions. Source: ShareGroupAssignmentBuilder.
func (c *change) takeTarget(m *Member) Current {
	next := Current{Epoch: c.AssignmentEpoch, PreviousEpoch: m.Epoch}
	if m.Epoch == next.Epoch {
		next.PreviousEpoch = m.PreviousEpoch
	}
	subscribed := c.subscribedTopics(m)
	for _, p := range c.targets.Get(m.ID) {
		if containsTopic(subscribed, p.Topic) {
			next.Assigned = append(next.Assigned, Holding{Partition: p})
		}
	}
	return next
}

// States returns the partitions whose state the share coordinator stores for the group.
func (g *Group) States() States { return g.states }

// WithoutState returns the partitions that the sender of a heartbeat subscribes to, but that cannot be assigned until
// the share coordinator has initialized their state. Source: GroupMetadataManager.subscribedTopicsChangeMap.
func (g *Group) WithoutState(req *kmsg.ShareGroupHeartbeatRequest, topics Topics) (missing []Partition) {
	names := sortedSet(req.SubscribedTopicNames)
	if m := g.members.Get(req.MemberID); m != nil && req.SubscribedTopicNames == nil {
		names = m.Topics
	}
	for _, name := range names {
		t, exists := topics.ByName(name)
		if !exists {
			continue
		}
		for index := range t.Partitions {
			if p := (Partition{t.ID, index}); !contains(g.states.Initialized, p) {
				missing = append(missing, p)
			}
		}
	}
	return missing
}

// A StateStep is a step in the initialization or deletion of a partition's state in the share coordinator.
type StateStep int8

// The values of StateStep.
const (
	StateStoring  StateStep = iota // it is about to be initialized or reset
	StateStored                    // members can get the partition with their next heartbeats
	StateDeleting                  // it is about to be deleted
	StateDeleted
)

// NoteStates returns the outcome with the records to store when the share state of partitions has reached step, a stage
// of its initialization or deletion. It bumps the group epoch if the group has members and more partitions can now be
// assigned.
func (g *Group) NoteStates(partitions []Partition, step StateStep, env Env) Outcome {
	c := &change{Group: g, env: env}
	partitions = sortedPartitions(partitions)
	if step == StateStoring {
		partitions = without(partitions, g.states.Initialized) // the old state stays valid until there is a new one
	}
	next := States{
		Unsure:      without(g.states.Unsure, partitions),
		Initialized: without(g.states.Initialized, partitions),
		names:       map[TopicID]string{},
	}
	switch step {
	case StateStoring, StateDeleting:
		next.Unsure = sortedPartitions(next.Unsure, partitions)
	case StateStored:
		next.Initialized = sortedPartitions(next.Initialized, partitions)
	}
	if slices.Equal(next.Initialized, g.states.Initialized) && slices.Equal(next.Unsure, g.states.Unsure) {
		return c.out
	}
	for _, p := range slices.Concat(next.Initialized, next.Unsure) {
		if t, exists := env.Topics.ByID(p.Topic); exists {
			next.names[p.Topic] = t.Name
		}
	}
	gained := len(next.Initialized) - len(g.states.Initialized)
	c.put(KindStates, "", next)
	if gained > 0 && len(c.members) > 0 {
		c.bumpEpoch(c.metadataHash(), fmt.Sprintf("%d more of its partitions can be assigned", gained))
	}
	return c.out
}

// sortedPartitions returns the sorted union of the lists, without duplicates.
func sortedPartitions(lists ...[]Partition) []Partition {
	all := slices.Concat(lists...)
	slices.SortFunc(all, comparePartitions)
	return slices.Compact(all)
}

func contains(sorted []Partition, p Partition) bool {
	_, ok := slices.BinarySearchFunc(sorted, p, comparePartitions)
	return ok
}

// without returns the partitions of list that are not in others, which must be sorted.
func without(list, others []Partition) []Partition {
	return slices.DeleteFunc(slices.Clone(list), func(p Partition) bool { return contains(others, p) })
}

// DescribeShare returns the group's entry for a ShareGroupDescribe response. Source: ShareGroup.asDescribedGroup.
func (g *Group) DescribeShare(topics Topics) kmsg.ShareGroupDescribeResponseGroup {
	d := kmsg.NewShareGroupDescribeResponseGroup()
	d.GroupID = g.ID
	d.GroupState = g.State().String()
	d.GroupEpoch = g.Epoch
	d.AssignmentEpoch = g.AssignmentEpoch
	d.Assignor = "simple"
	for _, m := range g.Members() {
		e := kmsg.NewShareGroupDescribeResponseGroupMember()
		e.MemberID = m.ID
		e.RackID = m.RackID
		e.MemberEpoch = m.Epoch
		e.ClientID, e.ClientHost = m.ClientID, m.ClientHost
		e.SubscribedTopicNames = m.Topics
		has := &e.Assignment.TopicPartitions
		for _, t := range describeTopics(m.Assigned.partitions(), topics) {
			*has = append(*has, kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition(t))
		}
		d.Members = append(d.Members, e)
	}
	return d
}
