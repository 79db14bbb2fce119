// Package delivery decides what happens to the records of one partition in one share group (KIP-932): who has a record,
// until when, how often it was delivered, and when it is done with.
//
// The package reads no clock, and knows nothing of sockets, sessions or the log.
package delivery

import (
	"encoding/base64"
	"strconv"
)

// A Key names a partition in a share group.
type Key struct {
	Group     string
	Topic     [16]byte
	Partition int32
}

// String is the key by which Kafka finds its coordinator (SharePartitionKey.asCoordinatorKey).
func (k Key) String() string {
	return k.Group + ":" + base64.RawURLEncoding.EncodeToString(k.Topic[:]) + ":" + strconv.Itoa(int(k.Partition))
}

// A RecordState says what has become of a record. Its numbers are those of the stored form.
type RecordState int8

// The states of a record. Source: org.apache.kafka.server.share.fetch.RecordState.
const (
	Available    RecordState = 0
	Acquired     RecordState = 1 // a member has it, until its lock ends; never stored
	Acknowledged RecordState = 2
	Archiving    RecordState = 3 // given up, and its dead letter may not be written yet
	Archived     RecordState = 4 // given up, rejected, or not there
)

// String is the state as events name it.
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

// A Batch is a run of records that share their fate.
type Batch struct {
	First, Last int64
	State       RecordState
	Deliveries  int16
}

// A Snapshot is what __share_group_state holds of a partition.
type Snapshot struct {
	Created     int64   `json:",omitempty"` // when it was initialized, in ms: so it differs from an earlier state of the partition
	StateEpoch  int32   // rises when the offsets of the group are reset
	LeaderEpoch int32   // of the partition, when its leader wrote last
	Start       int64   // what lies before is done with; -1: not known yet, as share.auto.offset.reset is still to be applied
	Complete    int32   // how many records behind Start are done with; -1: see IsUnused
	Batches     []Batch // in order, from Start on; what is not named was never delivered
}

// IsUnused says that the start, if there is one, was chosen by share.auto.offset.reset, and that nothing was stored since. If all
// members leave, the next one begins where the setting says then.
func (s *Snapshot) IsUnused() bool { return s.Complete < 0 }

// An Update is a change that the leader of a partition has stored before it counts.
type Update struct {
	Created     int64 `json:",omitempty"` // that of the state to change
	StateEpoch  int32
	LeaderEpoch int32
	Start       int64 // -1: as before
	Complete    int32
	Batches     []Batch // these replace what was known of their offsets
}
