package shard

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

var (
	// ErrRefused marks an append error after which no part of the batch is, or ever will be, in the log. A Partition wraps
	// it together with the Kafka error.
	ErrRefused = errors.New("append refused before it was enqueued")

	// ErrFenced accompanies NOT_COORDINATOR when this node still considers itself the leader, but a majority of the voters
	// has been silent for so long that another node may lead. Either the condition or the leadership will end.
	ErrFenced = errors.New("a majority of the partition's voters is silent")

	// ErrBusy is returned when ctx ended while another update held the key.
	ErrBusy = errors.New("key is held by another update")
)

// errViewDropped is returned to a reader of the log whose view was dropped.
var errViewDropped = errNotCoordinator("view is dropped")

// errUnreadable marks a log that this release cannot interpret. Replaying it again would fail the same way.
var errUnreadable = errors.New("log cannot be understood")

// errNotCoordinator returns a NOT_COORDINATOR error with the reason why, for a coordinator partition that this node does not lead.
func errNotCoordinator(why string) error {
	return fmt.Errorf("%s: %w", why, kerr.NotCoordinator)
}

// errLoading returns the COORDINATOR_LOAD_IN_PROGRESS error for a coordinator partition that this node leads but has
// not finished replaying.
func errLoading() error {
	return fmt.Errorf("replaying the partition: %w", kerr.CoordinatorLoadInProgress)
}

// errFailed returns the COORDINATOR_NOT_AVAILABLE error for a coordinator partition whose log replay failed with cause.
func errFailed(cause error) error {
	return fmt.Errorf("replay failed: %w: %w", cause, kerr.CoordinatorNotAvailable)
}
