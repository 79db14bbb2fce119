package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol/record"
)

// Types of groups on the wire, which are also the names of their protocols.
const (
	consumerType = "consumer" // of the new protocol (KIP-848)
	shareType    = "share"    // (KIP-932)
)

// A consumerGroup is a group of the new protocol or a share group: its state from the log, plus the coordinator's
// in-memory state. The view lock guards it.
type consumerGroup struct {
	*consumer.Group
	deadlines consumer.Table[*memberDeadlines] // by member id; empty unless this node coordinates
	alarm

	// topicsVersion is the version of the cluster metadata that the group's topic hash was last compared with, or -1 if it never was.
	topicsVersion int64
	resolving     bool // its regular expressions are being matched in the background
	// retryStates is the earliest time to retry a failed initialization of a share group's partitions.
	retryStates time.Time
}

// kind returns the group's type on the wire: "share" or "consumer".
func (g *consumerGroup) kind() string {
	if g.Share {
		return shareType
	}
	return consumerType
}

// memberDeadlines are the times at which a member is removed. A zero time is not set.
type memberDeadlines struct {
	liveness
	session time.Time // unless it sends a heartbeat
	revoke  time.Time // unless it has revoked the partitions that move to other members
	join    time.Time // for a classic member, unless it rejoins
	sync    time.Time // for a classic member, unless it sends SyncGroup
}

// each calls f for each of a member's deadlines that is set, with the reason to give if the member is removed for missing it.
func (d *memberDeadlines) each(f func(deadline time.Time, reason string)) {
	for _, one := range []struct {
		deadline time.Time
		reason   string
	}{
		{d.session, "no heartbeat within its session timeout"},
		{d.revoke, "it did not give back its partitions within its rebalance timeout"},
		{d.join, "it did not join again within its rebalance timeout"},
		{d.sync, "it did not ask for its assignment within its rebalance timeout"},
	} {
		if !one.deadline.IsZero() {
			f(one.deadline, one.reason)
		}
	}
}

func newConsumerGroup(id string) *consumerGroup {
	return &consumerGroup{Group: consumer.New(id), topicsVersion: -1}
}

// sessionTimeout returns a member's session timeout: its own for a classic member, otherwise the group's.
func sessionTimeout(m *consumer.Member, settings consumer.Config) time.Duration {
	if m.Classic != nil {
		return millis(m.Classic.SessionTimeout)
	}
	return settings.SessionTimeout
}

// deadlinesOf returns the deadlines of a member, creating the entry if necessary. The caller must call wakeBy for each
// deadline that it sets.
func (g *consumerGroup) deadlinesOf(id string) *memberDeadlines {
	d := g.deadlines.Get(id)
	if d == nil {
		d = &memberDeadlines{}
		g.deadlines.Set(id, d)
	}
	return d
}

// renewSession restarts a member's session timeout.
func (g *consumerGroup) renewSession(m *consumer.Member, settings consumer.Config, now time.Time) {
	d := g.deadlinesOf(m.ID)
	d.session = now.Add(sessionTimeout(m, settings))
	g.wakeBy(d.session)
}

// startSessions starts the session and revocation timeouts of all members when this node becomes the coordinator.
func (g *consumerGroup) startSessions(settings consumer.Config, now time.Time) {
	for _, m := range g.Members() {
		g.renewSession(m, settings, now)
		g.setRevocation(m, now)
	}
}

// setRevocation sets the deadline by which a member must revoke partitions, its rebalance timeout from now. It clears
// the deadline if the member has nothing to revoke or is a classic member. A static member that has left temporarily
// has nothing to revoke; it keeps its place until its session expires.
func (g *consumerGroup) setRevocation(m *consumer.Member, now time.Time) {
	d := g.deadlinesOf(m.ID)
	d.revoke = time.Time{}
	if len(m.Revoking) > 0 && m.Classic == nil {
		d.revoke = now.Add(millis(m.RebalanceTimeout))
		g.wakeBy(d.revoke)
	}
}

// applied updates a member's deadlines after the record r was applied. r.IsOfMember must be true.
func (g *consumerGroup) applied(r consumer.Record, settings consumer.Config, now time.Time) {
	m := g.Member(r.Name)
	switch {
	case m == nil:
		g.deadlines.Delete(r.Name)
	case g.deadlines.Get(m.ID) == nil:
		g.renewSession(m, settings, now)
		if m.Classic == nil { // a classic member may have joined before its group was converted
			g.deadlinesOf(m.ID).joined = fetching.Now()
		}
	}
	if m != nil && r.Kind == consumer.KindCurrent {
		g.setRevocation(m, now)
	}
}

// overdue returns the reason for removal of each member whose deadline has passed, by member id.
func (g *consumerGroup) overdue(now time.Time) map[string]string {
	why := map[string]string{}
	for _, m := range g.Members() {
		g.deadlinesOf(m.ID).each(func(deadline time.Time, reason string) {
			if why[m.ID] == "" && !deadline.After(now) {
				why[m.ID] = reason
			}
		})
	}
	return why
}

// findNextDeadline sets g.nextDeadline to the first deadline of any member, but not before earliest.
func (g *consumerGroup) findNextDeadline(earliest time.Time) {
	g.nextDeadline = time.Time{}
	for _, e := range g.deadlines {
		e.Value.each(func(deadline time.Time, _ string) {
			if deadline.Before(earliest) {
				deadline = earliest
			}
			g.wakeBy(deadline)
		})
	}
}

// The following methods implement offsetGroup.

func (g *consumerGroup) groupID() string { return g.ID }

func (g *consumerGroup) vacant() bool { return g.Size() == 0 }

func (g *consumerGroup) mayExpire() bool { return !g.Share }

func (g *consumerGroup) subscribes(topic string) bool { return g.IsSubscribed(topic) }

func (g *consumerGroup) checkDelete() *kerr.Error {
	if g.Size() > 0 {
		return kerr.NonEmptyGroup
	}
	return nil
}

func (g *consumerGroup) checkOffsetDelete() *kerr.Error {
	if g.Share {
		return kerr.GroupIDNotFound // Kafka adds that it is not a consumer group
	}
	return nil
}

// expired reports whether an offset has outlived its retention, counted from its commit. Offsets of subscribed topics
// never expire. Source: ConsumerGroup.offsetExpirationCondition.
func (g *consumerGroup) expired(p partition, c committed, now time.Time, retention time.Duration) bool {
	if g.subscribes(p.topic) {
		return false
	}
	return c.isOlder(c.commitMs, now, retention)
}

func (g *consumerGroup) deletion(now time.Time) (records []record.Record) {
	for _, r := range g.Tombstones() {
		records = append(records, record.Record{Timestamp: now.UnixMilli(), Key: r.Key()})
	}
	return records
}

// appendConsumer encodes the records of a change to a consumer or share group as log records with the timestamp now,
// and appends them to the slice to.
func appendConsumer(to []record.Record, records []consumer.Record, now time.Time) ([]record.Record, error) {
	to = slices.Grow(to, len(records))
	var encoder consumer.Encoder
	for _, r := range records {
		key, value, err := encoder.Encode(r)
		if err != nil {
			return nil, err
		}
		to = append(to, record.Record{Timestamp: now.UnixMilli(), Key: key, Value: value})
	}
	return to, nil
}
