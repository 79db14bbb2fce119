package await

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// The relevant group states, by their Kafka names.
const (
	stable      = "Stable"
	reconciling = "Reconciling"
	dead        = "Dead" // also for a group that does not exist
)

// A groupType is the protocol of a group.
type groupType int

const (
	classicGroup groupType = iota
	consumerGroup
	shareGroup
)

// A groupState describes a group as its coordinator reports it.
type groupState struct {
	kind        groupType
	state       string
	coordinator int32
	members     []member // sorted by id
}

// A member is a member of a group. One that is not a consumer, such as a Kafka Connect worker, has neither topics nor partitions.
type member struct {
	id, client string
	topics     []string
	pattern    string         // the regular expression to which it subscribes
	assigned   kadm.TopicsSet // nil if it has none
}

// clients returns the client ids of the members.
func (g groupState) clients() (ids []string) {
	for _, m := range g.members {
		ids = append(ids, m.client)
	}
	return ids
}

// describe returns the state and members of a group of any type, trying the describe request of each type. A group that
// does not exist has the state dead.
func (c *Cluster) describe(ctx context.Context, group string) (groupState, error) {
	admin := kadm.NewClient(c.Client)
	for _, ofType := range []func(context.Context, *kadm.Client, string) (groupState, bool, error){
		describeClassic, describeConsumers, describeShare,
	} {
		if g, exists, err := ofType(ctx, admin, group); err != nil || exists {
			slices.SortFunc(g.members, func(a, b member) int { return strings.Compare(a.id, b.id) })
			return g, err
		}
	}
	return groupState{state: dead}, nil
}

func describeClassic(ctx context.Context, admin *kadm.Client, group string) (g groupState, exists bool, err error) {
	all, err := admin.DescribeGroups(ctx, group)
	one, listed := all[group]
	switch {
	case err != nil:
		return g, false, err
	case !listed:
		return g, false, errGroupOmitted
	case errors.Is(one.Err, kerr.GroupIDNotFound):
		return g, false, nil
	case one.Err != nil || one.State == dead:
		return g, false, one.Err
	}
	g = groupState{kind: classicGroup, state: one.State, coordinator: one.Coordinator.NodeID}
	for _, m := range one.Members {
		next := member{id: m.MemberID, client: m.ClientID}
		if subscription, ok := m.Join.AsConsumer(); ok {
			next.topics = subscription.Topics
		}
		if assignment, ok := m.Assigned.AsConsumer(); ok {
			for _, t := range assignment.Topics {
				next.assigned.Add(t.Topic, t.Partitions...)
			}
		}
		g.members = append(g.members, next)
	}
	return g, true, nil
}

func describeConsumers(ctx context.Context, admin *kadm.Client, group string) (g groupState, exists bool, err error) {
	all, err := admin.DescribeConsumerGroups(ctx, group)
	one, listed := all[group]
	if exists, err := existsWithType(ctx, listed, err, one.Err); !exists {
		return g, false, err
	}
	g = groupState{kind: consumerGroup, state: one.State, coordinator: one.Coordinator.NodeID}
	for _, m := range one.Members {
		next := member{id: m.MemberID, client: m.ClientID, topics: m.SubscribedTopics, assigned: m.Assignment}
		if m.SubscribedTopicRegex != nil {
			next.pattern = *m.SubscribedTopicRegex
		}
		g.members = append(g.members, next)
	}
	return g, true, nil
}

// describeShare returns the state and members of a share group, and whether it exists. It reports the state reconciling
// until all epochs agree, because brokers call a share group stable as soon as it has a member.
func describeShare(ctx context.Context, admin *kadm.Client, group string) (g groupState, exists bool, err error) {
	all, err := admin.DescribeShareGroups(ctx, group)
	one, listed := all[group]
	if exists, err := existsWithType(ctx, listed, err, one.Err); !exists {
		return g, false, err
	}
	g = groupState{kind: shareGroup, state: one.GroupState, coordinator: one.Coordinator.NodeID}
	for _, m := range one.Members {
		g.members = append(g.members, member{id: m.MemberID, client: m.ClientID, topics: m.SubscribedTopicNames, assigned: m.Assignment})
		if m.MemberEpoch != one.GroupEpoch || one.AssignmentEpoch != one.GroupEpoch {
			g.state = reconciling
		}
	}
	return g, true, nil
}

// errGroupOmitted is the retriable error for a response that lacks the requested group.
var errGroupOmitted = fmt.Errorf("the answer lacks the group: %w", kerr.CoordinatorNotAvailable)

// existsWithType interprets the result of a describe request for one group type, and reports whether the group exists
// with that type. listed reports whether the response had the group. A permanent error means false, because brokers
// reject the request for groups of other types, and older brokers for all. A transient error is returned, because it
// proves nothing.
func existsWithType(ctx context.Context, listed bool, requestErr, groupErr error) (bool, error) {
	switch err := errors.Join(requestErr, groupErr); {
	case err != nil && (ctx.Err() != nil || isTransient(err)):
		return false, err
	case err != nil:
		return false, nil
	case !listed:
		return false, errGroupOmitted
	}
	return true, nil
}
