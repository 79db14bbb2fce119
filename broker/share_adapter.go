package broker

import (
	"context"
	"fmt"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/broker/share"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// newShareLeader creates the component that delivers records of this broker's partitions to share groups.
func (b *core) newShareLeader() *share.Leader {
	return share.NewLeader(share.Config{
		Store: shareStore{b}, Settings: b.shareSettings, MaxSessions: func() int { return int(b.settings().ShareMaxSessions) },
		Stopping: b.life.closed, Logger: b.logger, Events: b.events, DeadLetters: deadLetters{b},
	})
}

// deliveryCause returns an event that describes the request in ctx, as the template for the events of share groups. It
// returns nil if events are not recorded.
func (b *core) deliveryCause(ctx context.Context) *event.Event {
	if !b.events.On() {
		return nil
	}
	return new(protocol.RequestFrom(ctx).Event(event.Delivery))
}

// longestMemberID is the maximum length of a member id: that of a UUID as text.
const longestMemberID = 36

// requireShareGroups returns an error unless the feature share.version is at least 1. A cluster that was founded
// without it lacks it until its level is raised.
//
// Errors: UNSUPPORTED_VERSION.
func (b *core) requireShareGroups() error {
	if b.image().Feature(cluster.ShareVersion) < 1 {
		return kerr.UnsupportedVersion
	}
	return nil
}

// shareMember validates the group id and member id of a ShareGroupHeartbeat, ShareFetch or ShareAcknowledge, checks the
// Read permission on the group, and returns both ids.
//
// Errors: UNSUPPORTED_VERSION until share.version 1 is finalized, INVALID_REQUEST, GROUP_AUTHORIZATION_FAILED.
func (b *core) shareMember(p *access.Permissions, groupID, memberID *string) (group, member string, err error) {
	if err := b.requireShareGroups(); err != nil {
		return "", "", err
	}
	if groupID == nil {
		return "", "", kafkaerr.New(kerr.InvalidRequest, "Invalid group id in the request.")
	}
	if err := p.Require(acl.Read, acl.Group, *groupID); err != nil {
		return "", "", err
	}
	if memberID == nil || *memberID == "" || utf8.RuneCountInString(*memberID) > longestMemberID {
		return "", "", kafkaerr.New(kerr.InvalidRequest, "Invalid member id in the request.")
	}
	return *groupID, *memberID, nil
}

// shareLeader returns the partition's current leader, and an error unless this replica may deliver records to share
// groups. Only a leader that can reach its majority may: with two leaders, two members could acquire the same record.
//
// Errors: NOT_LEADER_OR_FOLLOWER.
func (b *core) shareLeader(p *replication.Partition) (currentLeader, error) {
	l := p.Leadership()
	switch {
	case l.Ready && !p.Fenced():
		return localLeader(l), nil
	case l.Leader == b.nodeID():
		return currentLeader{-1, l.Epoch}, fmt.Errorf("this leader cannot reach a majority of the replicas: %w", kerr.NotLeaderForPartition)
	}
	return localLeader(l), fmt.Errorf("broker %d is the leader: %w", l.Leader, kerr.NotLeaderForPartition)
}

// shareLeaderFor is shareLeader for a request of a member. A refusal keeps the locks of key, its group's partition, from expiring.
func (b *core) shareLeaderFor(key delivery.Key, p *replication.Partition) (currentLeader, error) {
	leader, err := b.shareLeader(p)
	if err != nil {
		b.shares.NoteRefusal(key)
	}
	return leader, err
}

// A shareAck holds a member's acknowledgements for one partition, and their outcome.
type shareAck struct {
	id        cluster.UUID
	partition int32
	acks      []delivery.Ack

	stored <-chan error // receives the outcome; nil if err already has it
	err    error
	leader currentLeader // reported together with a leadership error

	attached bool // an item of the ShareFetch response reports the outcome
}

// acknowledge starts to apply and store a share group member's acknowledgements. In each element of all it sets err on
// failure, or else the channel stored, which awaitStored waits for. renews is the request's IsRenewAck. The records are
// not redelivered until the change is stored.
func (b *core) acknowledge(ctx context.Context, p *access.Permissions, group, member string, all []shareAck, renews bool) {
	var away []wantedLeader
	set, cause := b.topics.load(), b.deliveryCause(ctx)
	for i := range all {
		a := &all[i]
		a.leader = currentLeader{-1, -1}
		if a.err = p.RequireTopic(acl.Read, "", a.id, true); a.err != nil {
			continue
		}
		t, partition, err := set.resolve("", a.id, true, a.partition)
		if len(a.acks) == 0 && (err == nil || isLeaderError(err)) {
			continue // the partition exists, and there is nothing to store
		}
		key := delivery.Key{Group: group, Topic: a.id, Partition: a.partition}
		if partition != nil {
			a.leader, err = b.shareLeaderFor(key, partition)
		} else if isLeaderError(err) {
			away = append(away, wantedLeader{t, a.partition, &a.leader})
		}
		if a.err = err; err == nil {
			a.stored = b.shares.Acknowledge(key, member, a.acks, renews, cause)
		}
	}
	if len(away) > 0 {
		b.findLeaders(ctx, away)
	}
}

// awaitStored blocks until all acknowledgements are stored or have failed, or ctx is done, and sets the err of each.
func awaitStored(ctx context.Context, all []shareAck) {
	since := server.BeginWait(ctx)
	defer server.EndWait(ctx, since)
	for i := range all {
		a := &all[i]
		if a.stored == nil {
			continue
		}
		select {
		case a.err = <-a.stored:
		case <-ctx.Done():
			a.err = ctx.Err()
		}
		a.stored = nil
	}
}

// shareMemberSettings returns the effective membership settings of a share group: heartbeat interval, session timeout,
// assignment interval and maximum size.
func (b *core) shareMemberSettings(group string) consumer.Config {
	g := b.settingsOfGroup(group)
	return consumer.Config{
		HeartbeatInterval:  g.Share.Heartbeat,
		SessionTimeout:     g.Share.Session,
		AssignmentInterval: g.Share.Assignment,
		MaxSize:            int(b.settings().ShareMaxSize),
	}
}

// shareSettings returns the effective settings for delivering records to a share group.
func (b *core) shareSettings(group string) share.Settings {
	g := b.settingsOfGroup(group)
	return share.Settings{
		LockDuration:  g.Share.Lock,
		DeliveryLimit: g.Share.Deliveries,
		MaxLocks:      g.Share.Locks,
		OffsetReset:   g.OffsetReset,
		ReadCommitted: g.ReadsCommitted(),
		Renew:         g.Renew,

		DeadLetterTopic: g.DeadLetterTopic,
		DeadLetters:     g.DeadLetterTopic != "" && b.image().Feature(cluster.ShareVersion) >= deadLetterVersion,
	}
}
