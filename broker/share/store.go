package share

import (
	"context"

	"github.com/oncelog/oncelog/broker/share/delivery"
)

// A Store persists the state of partitions in share groups, so that the next leader of a partition can continue from it.
//
// All methods may be called concurrently. They find the coordinator of the key, which may be on another broker, and
// retry while it moves. After an error, a change may or may not have been stored.
//
// Errors of all methods: UNKNOWN_TOPIC_OR_PARTITION, when the partition no longer exists; COORDINATOR_NOT_AVAILABLE,
// when no coordinator responded in time.
type Store interface {
	// Initialize sets the start offset and discards the previous delivery state. If start is -1, share.auto.offset.reset
	// selects the start, and an already initialized partition is left unchanged, so the call can be repeated. A leader
	// that has loaded the state must read it again before it writes.
	//
	// Errors: FENCED_STATE_EPOCH, when a newer state epoch is stored.
	Initialize(ctx context.Context, key delivery.Key, stateEpoch int32, start int64) error
	// Reset is like Initialize, but discards the state of a group that has already started even if start is -1.
	//
	// Errors: FENCED_STATE_EPOCH, when a newer state epoch is stored.
	Reset(ctx context.Context, key delivery.Key, stateEpoch int32, start int64) error
	// Forget removes the start offset that a leader stored with u, if nothing was written since. The next Read returns a
	// state without a start.
	Forget(ctx context.Context, key delivery.Key, u delivery.Update) error
	// Read returns the state to a new leader of the partition, and fences the leaders of older epochs.
	//
	// Errors: INVALID_REQUEST, when the partition was not initialized; FENCED_LEADER_EPOCH, when a newer leader has read
	// the state.
	Read(ctx context.Context, key delivery.Key, leaderEpoch int32) (delivery.Snapshot, error)
	// Write stores a change, and returns once it is committed. Changes to different offsets of one partition may be
	// written concurrently; the largest start offset wins.
	//
	// Errors: INVALID_REQUEST, when the partition was not initialized; FENCED_LEADER_EPOCH, when a newer leader has read
	// the state; FENCED_STATE_EPOCH, when the partition was initialized again, and this leader has not read it since.
	Write(ctx context.Context, key delivery.Key, u delivery.Update) error
	// Delete removes the state of the partition. It is not an error if there is none.
	Delete(ctx context.Context, key delivery.Key) error
	// Summary returns the state without its batches, even for a deleted topic, and fences no leader. For a partition that
	// was not initialized, Start and Complete are -1.
	Summary(ctx context.Context, key delivery.Key) (delivery.Snapshot, error)
}
