package share

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

var (
	errNotLeader = fmt.Errorf("this broker no longer leads the partition: %w", kerr.NotLeaderForPartition)
	errReplaced  = fmt.Errorf("the offsets of the share group were reset: %w", kerr.NotLeaderForPartition)
	errIdle      = fmt.Errorf("the share group has no members on this broker: %w", kerr.NotLeaderForPartition)
)

// isTransient reports whether a Store call that failed with err may succeed if it is retried.
func isTransient(err error) bool {
	return isOneOf(err, kerr.CoordinatorNotAvailable, kerr.NotCoordinator, kerr.CoordinatorLoadInProgress)
}

// isOutdated reports whether err means that this leader's copy of the stored state is stale.
func isOutdated(err error) bool {
	return isOneOf(err, kerr.FencedLeaderEpoch, kerr.FencedStateEpoch, kerr.InvalidRequest, kerr.UnknownTopicOrPartition, kerr.GroupIDNotFound)
}

func isOneOf(err error, codes ...*kerr.Error) bool {
	return slices.ContainsFunc(codes, func(code *kerr.Error) bool { return errors.Is(err, code) })
}

// storeError converts an error of a Store into an error that share group clients understand. Source:
// SharePartition.fetchPersisterError.
func storeError(err error) error {
	switch {
	case err == nil, isOneOf(err, kerr.GroupIDNotFound, kerr.UnknownTopicOrPartition):
		return err
	case isTransient(err):
		return fmt.Errorf("%w: %w", kerr.CoordinatorNotAvailable, err)
	case isOneOf(err, kerr.FencedLeaderEpoch, kerr.FencedStateEpoch):
		return fmt.Errorf("%w: %w", kerr.NotLeaderForPartition, err)
	}
	return fmt.Errorf("%w: %w", kerr.UnknownServerError, err)
}
