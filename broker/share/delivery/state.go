// Package delivery is the state machine for the records of one partition in one share group (KIP-932): which member
// holds a record, until when, how often it was delivered, and when it is complete.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// The package reads no clock and does not depend on sockets, sessions or the log.
package delivery

import (
	"encoding/base64"
	"strconv"
)

// A Key identifies a partition in a share group.
type Key struct {
	Group     string
	Topic     [16]byte
	Partition int32
}

// String returns the key that Kafka hashes to find the share coordinator (SharePartitionKey.asCoordinatorKey).
func (k Key) String() string {
	return k.Group + ":" + base64.RawURLEncoding.EncodeToString(k.Topic[:]) + ":" + strconv.Itoa(int(k.Partition))
}

// A RecordState is the delivery state of a record. Its values are those of the stored format.
type RecordState int8

// The states of a record. Source: org.apache.kafka.server.share.fetch.RecordState.
const (
	Available    RecordState = 0
	Acquired     RecordState = 1 // locked by a member; never stored
	Acknowledged RecordState = 2
	Archiving    RecordState = 3 // given up, and its dead letter may not be written yet
	Archived     RecordState = 4 // given up, rejected, or missing from the log
)

// String returns the name of the state as it appears in events.
func (s RecordState) String() string {
	switch s {
	case Available:
		return "available"
	case Acquired:
		return "acquired"
	case Acknowledged:
		return "acknowledged"
	case Archiving:
		return "archiving"
	case Archived:
		return "archived"
	}
	return "unknown"
}

// A Batch is a range of records with the same state and delivery count.
type Batch struct {
	First, Last int64
	State       RecordState
	Deliveries  int16
}

// A Snapshot is the state of a partition as stored in __share_group_state.
type Snapshot struct {
	Created     int64   `json:",omitempty"` // time of initialization in ms, which distinguishes it from earlier states of the partition
	StateEpoch  int32   // increases when the offsets of the group are reset
	LeaderEpoch int32   // the partition's leader epoch at the last write
	Start       int64   // earlier records are complete; -1 until share.auto.offset.reset is applied
	Complete    int32   // the number of complete records after Start; for -1, see IsUnused
	Batches     []Batch // sorted, from Start on; unlisted offsets were never delivered
}

// IsUnused reports whether the start offset, if any, was chosen by share.auto.offset.reset and nothing was stored
// since. If all members then leave, the setting is applied again for the next member.
func (s *Snapshot) IsUnused() bool { return s.Complete < 0 }

// An Update is a change that the leader of a partition stores before it takes effect.
type Update struct {
	Created     int64 `json:",omitempty"` // identifies the state to change
	StateEpoch  int32
	LeaderEpoch int32
	Start       int64 // -1 if unchanged
	Complete    int32
	Batches     []Batch // these replace the previous state of their offsets
}
