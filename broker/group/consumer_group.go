package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/broker/internal/fetching"
	"github.com/oncelog/oncelog/protocol/record"
)

// Types of groups on the wire, which are also the names of their protocols.
const (
	consumerType = "consumer" // of the new protocol (KIP-848)
	shareType    = "share"    // (KIP-932)
)

// A consumerGroup is a group of the new protocol or a share group: what the log says of it, and what
// only its coordinator knows. The view lock guards it.
type consumerGroup struct {
	*consumer.Group
	deadlines consumer.Table[*memberDeadlines] // by member id; empty unless this node coordinates
	alarm

	// topicsVersion is that of the cluster metadata with which the group's own hash of its topics
	// was compared last; -1 is never.
	topicsVersion int64
	resolving     bool // the topics of its regular expressions are being looked for
	// retryStates is when the state of a share group's partitions may be stored again, after that has failed.
	retryStates time.Time
}

// kind is the group's type.
func (g *consumerGroup) kind() string {
	if g.Share {
		return shareType
	}
	return consumerType
}

// memberDeadlines say when a member is removed; zero is never.
type memberDeadlines struct {
	pulse
	session time.Time // unless it is heard of
	revoke  time.Time // unless it has given back the partitions that others are to get
	join    time.Time // a classic member, unless it joins again
	sync    time.Time // a classic member, unless it asks for its assignment
}

// each calls f for every deadline that is set, with the reason for the removal.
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

// sessionTimeout is that of a member: its own if it is a classic one, else the group's.
func sessionTimeout(m *consumer.Member, settings consumer.Config) time.Duration {
	if m.Classic != nil {
		return millis(m.Classic.SessionTimeout)
	}
	return settings.SessionTimeout
}

// of returns the deadlines of a member, which the caller may change if it calls wakeBy for them.
func (g *consumerGroup) of(id string) *memberDeadlines {
	d := g.deadlines.Get(id)
	if d == nil {
		d = &memberDeadlines{}
		g.deadlines.Set(id, d)
	}
	return d
}

// renewSession starts a member's session again.
func (g *consumerGroup) renewSession(m *consumer.Member, settings consumer.Config, now time.Time) {
	d := g.of(m.ID)
	d.session = now.Add(sessionTimeout(m, settings))
	g.wakeBy(d.session)
}

// startSessions begins the sessions of all members, when this node starts to coordinate.
func (g *consumerGroup) startSessions(settings consumer.Config, now time.Time) {
	for _, m := range g.Members() {
		g.renewSession(m, settings, now)
		g.setRevocation(m, now)
	}
}

// setRevocation gives a member its rebalance timeout to give partitions back. A static
// member that stops for a while has none to give back; it keeps its place for its session.
func (g *consumerGroup) setRevocation(m *consumer.Member, now time.Time) {
	d := g.of(m.ID)
	d.revoke = time.Time{}
	if len(m.Revoking) > 0 && m.Classic == nil {
		d.revoke = now.Add(millis(m.RebalanceTimeout))
		g.wakeBy(d.revoke)
	}
}

// applied sets the deadlines that follow from a record, which IsOfMember.
func (g *consumerGroup) applied(r consumer.Record, settings consumer.Config, now time.Time) {
	m := g.Member(r.Name)
	switch {
	case m == nil:
		g.deadlines.Delete(r.Name)
	case g.deadlines.Get(m.ID) == nil:
		g.renewSession(m, settings, now)
		if m.Classic == nil { // a classic member may have joined before its group was converted
			g.of(m.ID).joined = fetching.Now()
		}
	}
	if m != nil && r.Kind == consumer.KindCurrent {
		g.setRevocation(m, now)
	}
}

// overdue are the members that have to be removed now, and why.
func (g *consumerGroup) overdue(now time.Time) map[string]string {
	why := map[string]string{}
	for _, m := range g.Members() {
		g.of(m.ID).each(func(deadline time.Time, reason string) {
			if why[m.ID] == "" && !deadline.After(now) {
				why[m.ID] = reason
			}
		})
	}
	return why
}

// findNextDeadline computes the next deadline, but none before earliest.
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

// What follows is what offsets need of a group; see offsetGroup.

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

// expired says whether an offset is past its retention, which begins with its commit. Source:
// ConsumerGroup.offsetExpirationCondition.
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

// appendConsumer appends the records of a decision to those of the log.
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
