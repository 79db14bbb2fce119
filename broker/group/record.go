package group

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
)

// The versions that are written, which are those of Kafka 4.3. Source: GroupCoordinatorRecordHelpers.
const (
	offsetCommitKeyVersion    = 1
	groupMetadataKeyVersion   = 2
	offsetCommitValueVersion  = 4 // with the topic id as a tagged field
	offsetCommitValueExpires  = 1 // with an expire timestamp of its own (OffsetCommit v2-4)
	groupMetadataValueVersion = 3
	flexibleValueVersion      = 4 // of committed offsets; they end with tags
)

// offsetKey returns the record key of a committed offset. The names always fit: Coordinator.partitionOf rejects long
// group ids, and topic names are short.
func offsetKey(group string, p partition) []byte {
	k := kmsg.NewOffsetCommitKey()
	k.Version = offsetCommitKeyVersion
	k.Group = group
	k.Topic = p.topic
	k.Partition = p.index
	return k.AppendTo(nil)
}

// offsetRecord returns the record that stores a committed offset.
//
// Errors: protocol.ErrTooLong. A record without a value would remove the offset.
func offsetRecord(group string, p partition, c committed, now time.Time) (record.Record, error) {
	v := kmsg.NewOffsetCommitValue()
	v.Version = offsetCommitValueVersion
	if c.expireMs >= 0 {
		v.Version, v.ExpireTimestamp = offsetCommitValueExpires, c.expireMs
	}
	v.Offset = c.offset
	v.LeaderEpoch = c.leaderEpoch
	v.Metadata = c.metadata
	v.CommitTimestamp, v.TopicID = c.commitMs, c.topicID
	value, err := protocol.Encode(nil, &v)
	return record.Record{Timestamp: now.UnixMilli(), Key: offsetKey(group, p), Value: value}, err
}

// offsetTombstone returns the record that deletes a committed offset.
func offsetTombstone(group string, p partition, now time.Time) record.Record {
	return record.Record{Timestamp: now.UnixMilli(), Key: offsetKey(group, p)}
}

func metadataKey(group string) []byte {
	k := kmsg.NewGroupMetadataKey()
	k.Version, k.Group = groupMetadataKeyVersion, group
	return k.AppendTo(nil)
}

// metadataRecord returns the record that stores a classic group's metadata.
//
// Errors: protocol.ErrTooLong. A record without a value would delete the group.
func metadataRecord(group string, v kmsg.GroupMetadataValue, now time.Time) (record.Record, error) {
	value, err := protocol.Encode(nil, &v)
	return record.Record{Timestamp: now.UnixMilli(), Key: metadataKey(group), Value: value}, err
}

// metadataTombstone returns the record that deletes a classic group.
func metadataTombstone(group string, now time.Time) record.Record {
	return record.Record{Timestamp: now.UnixMilli(), Key: metadataKey(group)}
}

// recordSize returns the approximate size of a record in a batch, in bytes.
func recordSize(r record.Record) int { return len(r.Key) + len(r.Value) + 32 }

// keyVersion returns the int16 at the start of a key, which identifies the record type.
func keyVersion(key []byte) (int16, error) {
	if len(key) < 2 {
		return 0, fmt.Errorf("key of %d bytes in __consumer_offsets", len(key))
	}
	return int16(binary.BigEndian.Uint16(key)), nil
}

// checkValue returns an error for a record value of __consumer_offsets that is cut short or whose version is above
// newest. It also rejects a committed offset that claims more tagged fields than it can contain, because kmsg would
// loop over up to 2^32 of them.
func checkValue(value []byte, newest int16) error {
	if len(value) < 2 {
		return fmt.Errorf("value of %d bytes", len(value))
	}
	version := int16(binary.BigEndian.Uint16(value))
	if version > newest {
		return fmt.Errorf("value version %d is not supported; the newest is %d", version, newest)
	}
	if version < flexibleValueVersion {
		return nil
	}
	rest := value[min(len(value), 2+8+4):] // after version, offset and leader epoch
	size, n := binary.Uvarint(rest)
	if end := uint64(n) + max(size, 1) - 1 + 8; n <= 0 || size > uint64(len(rest)) || end > uint64(len(rest)) {
		return fmt.Errorf("value of %d bytes is cut short", len(value))
	} else if tags, n := binary.Uvarint(rest[end:]); n <= 0 || tags > uint64(len(rest))/2 {
		return fmt.Errorf("value of %d bytes with %d tags", len(value), tags)
	}
	return nil
}

// decodeOffset parses the record of a committed offset. tombstone is true if the record has no value.
func decodeOffset(r record.Record) (group string, p partition, c committed, tombstone bool, err error) {
	k := kmsg.NewOffsetCommitKey()
	if err := k.ReadFrom(r.Key); err != nil {
		return "", p, c, false, fmt.Errorf("key of a committed offset: %w", err)
	}
	p = partition{k.Topic, k.Partition}
	if r.Value == nil {
		return k.Group, p, c, true, nil
	}
	v := kmsg.NewOffsetCommitValue()
	err = checkValue(r.Value, offsetCommitValueVersion)
	if err == nil {
		err = v.ReadFrom(r.Value)
	}
	if err != nil {
		return "", p, c, false, fmt.Errorf("committed offset of group %q: %w", k.Group, err)
	}
	c = committed{
		recordOffset: r.Offset,
		offset:       v.Offset,
		leaderEpoch:  -1,
		metadata:     v.Metadata,
		commitMs:     v.CommitTimestamp,
		expireMs:     -1,
		topicID:      v.TopicID,
	}
	if v.Version >= 3 {
		c.leaderEpoch = v.LeaderEpoch
	}
	if v.Version == offsetCommitValueExpires {
		c.expireMs = v.ExpireTimestamp
	}
	return k.Group, p, c, false, nil
}

// decodeGroup parses the record of a classic group. g is nil for a tombstone. The members have no sessions yet; these
// start when this node becomes the coordinator.
func decodeGroup(r record.Record) (id string, g *group, err error) {
	k := kmsg.NewGroupMetadataKey()
	if err := k.ReadFrom(r.Key); err != nil {
		return "", nil, fmt.Errorf("key of a group: %w", err)
	}
	if r.Value == nil {
		return k.Group, nil, nil
	}
	v := kmsg.NewGroupMetadataValue()
	v.CurrentStateTimestamp = -1
	err = checkValue(r.Value, groupMetadataValueVersion)
	if err == nil {
		err = v.ReadFrom(r.Value)
	}
	if err != nil {
		return "", nil, fmt.Errorf("metadata of group %q: %w", k.Group, err)
	}
	if len(v.Members) > 0 && v.Protocol == nil {
		return "", nil, fmt.Errorf("metadata of group %q: members without a protocol", k.Group)
	}
	g = newGroup(k.Group, v.CurrentStateTimestamp)
	g.generation = v.Generation
	g.protocolType = v.ProtocolType
	g.protocol = v.Protocol
	g.stored = true
	if v.Leader != nil {
		g.leader = *v.Leader
	}
	if len(v.Members) > 0 {
		g.state, g.previous = Stable, CompletingRebalance
	}
	for _, e := range v.Members {
		m := &member{
			id: e.MemberID, instanceID: e.InstanceID, clientID: e.ClientID, clientHost: e.ClientHost,
			rebalanceTimeout: millis(e.RebalanceTimeoutMillis), sessionTimeout: millis(e.SessionTimeoutMillis),
			assignment: append([]byte(nil), e.Assignment...),
		}
		if v.Version < 1 || e.RebalanceTimeoutMillis < 0 {
			m.rebalanceTimeout = m.sessionTimeout
		}
		p := kmsg.NewJoinGroupRequestProtocol()
		p.Name, p.Metadata = *v.Protocol, append([]byte(nil), e.Subscription...)
		m.protocols = []kmsg.JoinGroupRequestProtocol{p}
		g.add(m, v.ProtocolType)
	}
	g.subscribed = g.subscriptions()
	return k.Group, g, nil
}
