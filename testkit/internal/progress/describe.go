package progress

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The relevant group states, by their Kafka names.
const (
	Stable      = "Stable"
	reconciling = "Reconciling"
	Dead        = "Dead" // also for a group that does not exist
)

// A Type is the protocol of a group.
type Type int

// The types of groups. Consumer is that of KIP-848.
const (
	Classic Type = iota
	Consumer
	Share
)

// A Group describes a group as its coordinator reports it.
type Group struct {
	Type        Type
	State       string
	Coordinator int32
	Members     []Member // sorted by id
}

// A Member is a member of a group. One that is not a consumer, such as a Kafka Connect worker, has neither topics nor partitions.
type Member struct {
	ID, Client string
	Topics     []string
	Pattern    string         // the regular expression to which it subscribes
	Assigned   kadm.TopicsSet // nil if it has none
	Static     bool           // it has a group.instance.id
	Revoking   bool           // in a Consumer group, it has partitions that are to move to other members
}

// Subscribed returns those of the topics to which the member subscribes, by name or by its pattern.
func (m *Member) Subscribed(topics []string) (subscribed []string) {
	pattern, err := regexp.Compile("^(?:" + m.Pattern + ")$")
	hasPattern := m.Pattern != "" && err == nil // the broker rejects an invalid one
	for _, topic := range topics {
		if slices.Contains(m.Topics, topic) || hasPattern && pattern.MatchString(topic) {
			subscribed = append(subscribed, topic)
		}
	}
	return subscribed
}

// Owner returns a member to which p is assigned, or nil if there is none.
func (g *Group) Owner(p Place) *Member {
	for i := range g.Members {
		if g.Members[i].Assigned.Lookup(p.Topic, p.Partition) {
			return &g.Members[i]
		}
	}
	return nil
}

// Describe returns the state and members of a group of any type, trying the describe request of each type. A group that
// does not exist has the state Dead.
func Describe(ctx context.Context, client *kgo.Client, group string) (Group, error) {
	admin := kadm.NewClient(client)
	for _, ofType := range []func(context.Context, *kadm.Client, string) (Group, bool, error){
		describeClassic, describeConsumers, describeShare,
	} {
		if g, exists, err := ofType(ctx, admin, group); err != nil || exists {
			slices.SortFunc(g.Members, func(a, b Member) int { return strings.Compare(a.ID, b.ID) })
			return g, err
		}
	}
	return Group{State: Dead}, nil
}

func describeClassic(ctx context.Context, admin *kadm.Client, group string) (g Group, exists bool, err error) {
	all, err := admin.DescribeGroups(ctx, group)
	one, listed := all[group]
	switch {
	case err != nil:
		return g, false, err
	case !listed:
		return g, false, errGroupOmitted
	case errors.Is(one.Err, kerr.GroupIDNotFound):
		return g, false, nil
	case one.Err != nil || one.State == Dead:
		return g, false, one.Err
	}
	g = Group{Type: Classic, State: one.State, Coordinator: one.Coordinator.NodeID}
	for _, m := range one.Members {
		next := Member{ID: m.MemberID, Client: m.ClientID, Static: m.InstanceID != nil}
		if subscription, ok := m.Join.AsConsumer(); ok {
			next.Topics = subscription.Topics
		}
		if assignment, ok := m.Assigned.AsConsumer(); ok {
			for _, t := range assignment.Topics {
				next.Assigned.Add(t.Topic, t.Partitions...)
			}
		}
		g.Members = append(g.Members, next)
	}
	return g, true, nil
}

func describeConsumers(ctx context.Context, admin *kadm.Client, group string) (g Group, exists bool, err error) {
	all, err := admin.DescribeConsumerGroups(ctx, group)
	one, listed := all[group]
	if exists, err := existsWithType(ctx, listed, err, one.Err); !exists {
		return g, false, err
	}
	g = Group{Type: Consumer, State: one.State, Coordinator: one.Coordinator.NodeID}
	for _, m := range one.Members {
		next := Member{ID: m.MemberID, Client: m.ClientID, Topics: m.SubscribedTopics, Assigned: m.Assignment, Static: m.InstanceID != nil}
		m.Assignment.Each(func(topic string, partition int32) {
			next.Revoking = next.Revoking || !m.TargetAssignment.Lookup(topic, partition)
		})
		if m.SubscribedTopicRegex != nil {
			next.Pattern = *m.SubscribedTopicRegex
		}
		g.Members = append(g.Members, next)
	}
	return g, true, nil
}

// describeShare returns the state and members of a share group, and whether it exists. It reports the state reconciling
// until all epochs agree, because brokers call a share group stable as soon as it has a member.
func describeShare(ctx context.Context, admin *kadm.Client, group string) (g Group, exists bool, err error) {
	all, err := admin.DescribeShareGroups(ctx, group)
	one, listed := all[group]
	if exists, err := existsWithType(ctx, listed, err, one.Err); !exists {
		return g, false, err
	}
	g = Group{Type: Share, State: one.GroupState, Coordinator: one.Coordinator.NodeID}
	for _, m := range one.Members {
		g.Members = append(g.Members, Member{ID: m.MemberID, Client: m.ClientID, Topics: m.SubscribedTopicNames, Assigned: m.Assignment})
		if m.MemberEpoch != one.GroupEpoch || one.AssignmentEpoch != one.GroupEpoch {
			g.State = reconciling
		}
	}
	return g, true, nil
}

// errGroupOmitted is the retriable error for a response that lacks the requested group.
var errGroupOmitted = fmt.Errorf("the response does not include the group: %w", kerr.CoordinatorNotAvailable)

// existsWithType interprets the result of a describe request for one group type, and reports whether the group exists
// with that type. listed reports whether the response had the group. A permanent error means false, because brokers
// reject the request for groups of other types, and older brokers for all. A transient error is returned, because it
// proves nothing.
func existsWithType(ctx context.Context, listed bool, requestErr, groupErr error) (bool, error) {
	switch err := errors.Join(requestErr, groupErr); {
	case err != nil && (ctx.Err() != nil || IsTransient(err)):
		return false, err
	case err != nil:
		return false, nil
	case !listed:
		return false, errGroupOmitted
	}
	return true, nil
}
