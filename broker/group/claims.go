package group

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/internal/fetching"
)

// ClaimsOfGroup returns the members of a group of any type, each with the partitions that it may be fetching. It is for
// the broker's internal use.
//
// Errors: those of the shard (the group's partition of __consumer_offsets), such as NotCoordinator.
func (c *Coordinator) ClaimsOfGroup(ctx context.Context, id string) (claims []fetching.Claim, err error) {
	s, err := c.partitionOf(id)
	if err != nil {
		return nil, err
	}
	all := func(string) bool { return true }
	err = s.shard.Answer(ctx, func(v *view) {
		if g := v.groups[id]; g != nil {
			claims = g.appendClaims(nil, all)
			for i := range claims {
				claims[i].Session = g.sessionOf(g.members[claims[i].Member], v.now())
			}
		} else if g := v.consumers[id]; g != nil {
			claims = g.appendClaims(nil, all, c.config.Topics)
			settings := c.config.settings(id, g.Share)
			for i := range claims {
				claims[i].Session = g.sessionOf(g.Member(claims[i].Member), settings, v.now())
			}
		}
	})
	return claims, err
}

// ClaimsOfClients returns the members whose client id is in clients, with their partitions, from all groups that this
// node coordinates. It is for the broker's internal use.
//
// Errors: those of a shard (a partition of __consumer_offsets) while it loads.
func (c *Coordinator) ClaimsOfClients(ctx context.Context, clients map[string]bool) (claims []fetching.Claim, err error) {
	wanted := func(client string) bool { return clients[client] }
	for _, s := range c.allServed() {
		err := s.shard.Answer(ctx, func(v *view) {
			for _, g := range v.groups {
				claims = g.appendClaims(claims, wanted)
			}
			for _, g := range v.consumers {
				claims = g.appendClaims(claims, wanted, c.config.Topics)
			}
		})
		if err != nil && !errors.Is(err, kerr.NotCoordinator) {
			return nil, err
		}
	}
	return claims, nil
}

func (g *group) appendClaims(claims []fetching.Claim, wanted func(client string) bool) []fetching.Claim {
	if g.protocolType != consumerProtocol {
		return claims
	}
	g.each(func(m *member) {
		if wanted(m.clientID) {
			claim := fetching.Claim{Group: g.id, Member: m.id, Client: m.clientID, Gone: m.isGone(), Joined: m.joined}
			claim.Partitions = g.partitionsOf(m)
			claims = append(claims, claim)
		}
	})
	return claims
}

// partitionsOf returns the partitions that a member may be fetching: its assignment or, during a rebalance, all
// partitions of its subscribed topics. It returns none for an assignment that it cannot parse.
func (g *group) partitionsOf(m *member) (partitions []fetching.Partition) {
	if g.state != Stable { // a cooperative member continues to fetch
		topics := map[string]struct{}{}
		for _, p := range m.protocols {
			readSubscription(p.Metadata, topics)
		}
		for topic := range topics {
			partitions = append(partitions, fetching.Partition{Topic: topic, Index: fetching.AnyIndex})
		}
		return partitions
	}
	var assignment kmsg.ConsumerMemberAssignment
	if assignment.ReadFrom(m.assignment) != nil {
		return nil
	}
	for _, t := range assignment.Topics {
		for _, index := range t.Partitions {
			partitions = append(partitions, fetching.Partition{Topic: t.Topic, Index: index})
		}
	}
	return partitions
}

func (g *consumerGroup) appendClaims(claims []fetching.Claim, wanted func(client string) bool, topics Topics) []fetching.Claim {
	for _, m := range g.Members() {
		if !wanted(m.ClientID) {
			continue
		}
		claim := fetching.Claim{Group: g.ID, Member: m.ID, Client: m.ClientID, Share: g.Share}
		if d := g.deadlines.Get(m.ID); d != nil {
			claim.Gone, claim.Joined = d.isGone(), d.joined
		}
		claim.Partitions = namePartitions(slices.Concat(m.Assigned, m.Revoking), topics)
		claims = append(claims, claim)
	}
	return claims
}

// namePartitions converts held to partitions identified by topic name, omitting those of deleted topics.
func namePartitions(held consumer.Holdings, topics Topics) (partitions []fetching.Partition) {
	for _, p := range held {
		if name, _, exists := topics.ByID(p.Topic); exists {
			partitions = append(partitions, fetching.Partition{Topic: name, Index: p.Index})
		}
	}
	return partitions
}
