package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/protocol/record"
)

// forUpgrade returns the classic group in the form that consumer.Upgrade converts to a KIP-848 consumer group.
//
// The result can be out of date when the batch of the upgrade is applied, because classic members can
// still join or leave while it is stored. Those that wait for a response must then join again, and
// endSessionsOfDeparted handles those that have left.
func (g *group) forUpgrade() consumer.ClassicGroup {
	old := consumer.ClassicGroup{ID: g.id, ProtocolType: g.protocolType, Generation: g.generation}
	if g.protocol != nil {
		old.Protocol = *g.protocol
	} else {
		old.Protocol = g.selectProtocol() // no member has an assignment yet
	}
	g.each(func(m *member) {
		one := consumer.ClassicMember{
			ID: m.id, InstanceID: m.instanceID, ClientID: m.clientID, ClientHost: m.clientHost,
			RebalanceTimeout: int32(m.rebalanceTimeout.Milliseconds()), Assignment: m.assignment,
		}
		one.SessionTimeout = int32(m.sessionTimeout.Milliseconds())
		for _, p := range m.protocols {
			one.Protocols = append(one.Protocols, consumer.Protocol{Name: p.Name, Metadata: p.Metadata})
		}
		old.Members = append(old.Members, one)
	})
	return old
}

// classicRecord returns the group metadata record for next, the classic group that results from the downgrade of a
// KIP-848 consumer group.
func classicRecord(next *consumer.ClassicGroup, now time.Time) (record.Record, error) {
	v := kmsg.NewGroupMetadataValue()
	v.Version = groupMetadataValueVersion
	v.ProtocolType = next.ProtocolType
	v.Generation = next.Generation
	v.Protocol = &next.Protocol
	v.CurrentStateTimestamp = now.UnixMilli()
	for _, m := range next.Members {
		e := kmsg.NewGroupMetadataValueMember()
		e.MemberID = m.ID
		e.InstanceID = m.InstanceID
		e.ClientID = m.ClientID
		e.ClientHost = m.ClientHost
		e.RebalanceTimeoutMillis = m.RebalanceTimeout
		e.SessionTimeoutMillis = m.SessionTimeout
		e.Assignment = m.Assignment
		for _, p := range m.Protocols {
			if p.Name == next.Protocol {
				e.Subscription = p.Metadata
			}
		}
		v.Members = append(v.Members, e)
	}
	return metadataRecord(next.ID, v, now)
}

// startClassicLocked starts the sessions of a group that was just downgraded to a classic group, and a rebalance if it
// needs one. It returns the record to append, if any.
func (s *servedPartition) startClassicLocked(v *view, g *group, out consumer.Outcome) (next *pendingRecord) {
	now := v.now()
	t := transition{group: g, config: &s.c.config, now: now}
	t.each(t.renewSession)
	if out.Classic.Rebalance && g.state == Stable {
		next = t.prepareRebalance(out.Reason)
	}
	s.setTimerLocked(v, g, now)
	return next
}
