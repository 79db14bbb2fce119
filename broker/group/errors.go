package group

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/shard"
)

// errNewProtocol means that a classic member's request addresses a group of the new protocol.
var errNewProtocol = errors.New("the group uses the new protocol")

// errShareGroup means that a classic member's request addresses a share group.
var errShareGroup = fmt.Errorf("the group is a share group: %w", kerr.UnknownMemberID)

// otherProtocol returns errShareGroup if id is a share group, errNewProtocol if it is a KIP-848 consumer group, and nil
// if it is a classic group or does not exist.
func (v *view) otherProtocol(id string) error {
	switch g := v.consumers[id]; {
	case g == nil:
		return nil
	case g.Share:
		return errShareGroup
	}
	return errNewProtocol
}

// appendError maps the error of a failed append to the error code for the member. Source:
// GroupMetadataManager.appendGroupMetadataErrorToResponseError, CoordinatorOperationExceptionHelper.
func appendError(err error) *kerr.Error {
	var known *kerr.Error
	if !errors.As(err, &known) {
		// The context ended, or the group was busy for too long.
		return kerr.CoordinatorNotAvailable
	}
	switch known {
	case kerr.UnknownTopicOrPartition, kerr.NotEnoughReplicas, kerr.NotEnoughReplicasAfterAppend, kerr.RequestTimedOut:
		return kerr.CoordinatorNotAvailable
	case kerr.NotLeaderForPartition, kerr.KafkaStorageError:
		return kerr.NotCoordinator
	case kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidFetchSize:
		return kerr.UnknownServerError
	default:
		return known
	}
}

// clientError maps err to the Kafka error code for a group response; for example, a timeout becomes
// CoordinatorNotAvailable and lost leadership NotCoordinator. It logs unexpected errors, because the client does not
// receive their text.
func (c *Coordinator) clientError(err error) *kerr.Error {
	var known *kerr.Error
	ended := errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, shard.ErrBusy)
	switch {
	case errors.Is(err, kerr.MessageTooLarge):
		c.logger.Warn("a change of a group is too large, so the client gets UNKNOWN_SERVER_ERROR", "err", *protocol.Message(err))
	case !errors.As(err, &known) && !ended:
		c.logger.Error("group request failed", "err", err)
	}
	return appendError(err)
}

// refusal maps err to the Kafka error for a group response, using clientError. If that leaves the error code unchanged,
// it returns err itself, so that its text is kept.
func (c *Coordinator) refusal(err error) error {
	known := c.clientError(err)
	if errors.Is(err, known) {
		return err
	}
	return known
}
