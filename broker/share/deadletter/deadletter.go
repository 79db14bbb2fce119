// Package deadletter builds the records that a share group writes to its dead-letter topic (KIP-1191), and defines the
// interface through which the leader of a partition writes them.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
package deadletter

import (
	"context"
	"errors"

	"github.com/oncelog/oncelog/protocol/record"
)

// The headers of a dead letter. Source: ShareGroupDLQStateManager.
const (
	TopicHeader      = "__dlq.errors.topic"
	PartitionHeader  = "__dlq.errors.partition"
	OffsetHeader     = "__dlq.errors.offset"
	GroupHeader      = "__dlq.errors.group"
	DeliveriesHeader = "__dlq.errors.delivery.count"
	MessageHeader    = "__dlq.errors.message"
)

// The values of MessageHeader. Source: ShareGroupDLQManager.
const (
	rejectedMessage = "Offset rejected by client."
	limitMessage    = "Offset delivery count exceeded the threshold."
)

// A Source is a partition that a share group reads.
type Source struct {
	Group     string
	Topic     string
	Partition int32
}

// A Target is the partition of a dead-letter topic that gets the dead letters of a Source.
type Target struct {
	Topic     string
	TopicID   [16]byte
	Partition int32
	MaxBytes  int  // of a batch
	Copy      bool // dead letters contain the key and the value of their records
}

// A Writer writes to dead-letter topics, wherever their leaders are. Its methods may be called concurrently, and return
// within a few seconds. After an error that is not a *Refusal, the caller should retry.
type Writer interface {
	// Target checks the dead-letter topic of a group, creates it if the settings allow that, and chooses the partition.
	// With an error, only Topic is set.
	Target(ctx context.Context, s Source) (Target, error)
	// Append stores a batch as a producer with acks=all does, and returns its base offset. After an error that is not a
	// *Refusal, the batch may or may not be stored.
	Append(ctx context.Context, s Source, t Target, batch record.Batch) (int64, error)
	// Lost counts records that were archived without a dead letter.
	Lost(s Source, records int64)
}

// A Refusal is a permanent error: it recurs until a setting is changed.
type Refusal struct {
	Reason   string
	TooLarge bool // a smaller batch may be accepted
}

func (r *Refusal) Error() string { return r.Reason }

// AsRefusal returns the Refusal (a permanent failure to write dead letters) in err's chain, or nil.
func AsRefusal(err error) *Refusal {
	var r *Refusal
	errors.As(err, &r)
	return r
}
