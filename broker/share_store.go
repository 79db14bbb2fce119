package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/broker/share"
	"github.com/oncelog/oncelog/broker/share/delivery"
	sharestore "github.com/oncelog/oncelog/broker/share/store"
	"github.com/oncelog/oncelog/internal/sleep"
)

// newShareStates creates the share coordinator and connects it to this broker's metadata and settings.
func (b *core) newShareStates(s *settings.Broker) *sharestore.Coordinator {
	return sharestore.New(sharestore.Config{
		Partitions: func() int32 { return b.partitionsOf(shareTopic, s.SharePartitions) },
		Deleted: func(id [16]byte) bool {
			_, dead := b.image().Dead(id)
			return dead
		},
		UpdatesPerSnapshot: int(explicit(s.ShareUpdatesPerSnapshot)),
		PruneInterval:      s.SharePruneInterval,
		Logger:             b.logger,
		Resume:             b.resumeDeadLetters,
		Dropped:            b.reportDroppedLetters,
	})
}

// A shareStore implements share.Store by sending each request to the responsible share coordinator, on this or another broker.
type shareStore struct{ b *core }

var _ share.Store = shareStore{}

// Initialize implements share.Store. It has the share coordinator initialize the state of key with stateEpoch and the start offset.
func (s shareStore) Initialize(ctx context.Context, key delivery.Key, stateEpoch int32, start int64) error {
	return s.replace(ctx, sharestore.Request{
		Kind: sharestore.Initialize, Key: key, StateEpoch: stateEpoch, Start: start,
	})
}

// Reset implements share.Store. It has the share coordinator replace the state of key with a new one that has
// stateEpoch and the start offset.
func (s shareStore) Reset(ctx context.Context, key delivery.Key, stateEpoch int32, start int64) error {
	return s.replace(ctx, sharestore.Request{
		Kind: sharestore.Reset, Key: key, StateEpoch: stateEpoch, Start: start,
	})
}

// Forget implements share.Store. It has the share coordinator undo the choice of a start offset for the share partition
// key, if the partition's leader has written the update u and nothing since.
func (s shareStore) Forget(ctx context.Context, key delivery.Key, u delivery.Update) error {
	_, err := s.ask(ctx, sharestore.Request{Kind: sharestore.Forget, Key: key, Update: u})
	return err
}

// Read implements share.Store. It returns the stored state of key from its share coordinator, for the partition's
// leader in leaderEpoch.
func (s shareStore) Read(ctx context.Context, key delivery.Key, leaderEpoch int32) (delivery.Snapshot, error) {
	return s.ask(ctx, sharestore.Request{Kind: sharestore.Read, Key: key, LeaderEpoch: leaderEpoch})
}

// Write implements share.Store. It has the share coordinator store the update u to the state of key.
func (s shareStore) Write(ctx context.Context, key delivery.Key, u delivery.Update) error {
	_, err := s.ask(ctx, sharestore.Request{Kind: sharestore.Write, Key: key, Update: u})
	return err
}

// Delete implements share.Store. It has the share coordinator delete the state of key.
func (s shareStore) Delete(ctx context.Context, key delivery.Key) error {
	return s.replace(ctx, sharestore.Request{Kind: sharestore.Delete, Key: key})
}

// replace sends r, a request that replaces or deletes a partition's state, to the share coordinator. It first reads the
// current state and names it in the request, so that a delayed duplicate has no effect on a newer state.
func (s shareStore) replace(ctx context.Context, r sharestore.Request) error {
	known, err := s.Summary(ctx, r.Key)
	if err != nil {
		return err
	}
	r.Created = known.Created
	_, err = s.ask(ctx, r)
	return err
}

// Summary implements share.Store. It returns a summary of the stored state of key from its share coordinator.
func (s shareStore) Summary(ctx context.Context, key delivery.Key) (delivery.Snapshot, error) {
	return s.ask(ctx, sharestore.Request{Kind: sharestore.Summary, Key: key})
}

// ask sends r to the share coordinator of r.Key and returns the response. It retries until it gets a response or a
// permanent error, or share.coordinator.write.timeout.ms has passed.
func (s shareStore) ask(ctx context.Context, r sharestore.Request) (delivery.Snapshot, error) {
	if _, exists := s.b.image().Topic(shareTopic); !exists && (r.Kind == sharestore.Delete || r.Kind == sharestore.Summary) {
		return sharestore.Uninitialized, nil // nothing was ever stored, so do not create the topic
	}
	bounded, cancel := context.WithTimeout(ctx, s.b.settings().ShareWriteTimeout)
	defer cancel()
	if err := s.b.ensureInternal(bounded, shareTopic); err != nil {
		return delivery.Snapshot{}, err
	}
	for {
		result, err := s.askOnce(bounded, r)
		if err == nil || isShareRefusal(err) {
			return result, err
		}
		if !sleep.For(bounded, coordinatorRetry) {
			return delivery.Snapshot{}, fmt.Errorf("the share coordinator of %s did not respond in time (%v): %w",
				r.Key, err, kerr.CoordinatorNotAvailable)
		}
	}
}

// isShareRefusal reports whether err from a share coordinator is permanent, so that a retry would fail too. All other
// errors end once a coordinator is elected.
func isShareRefusal(err error) bool {
	refusals := []error{kerr.InvalidRequest, kerr.FencedLeaderEpoch, kerr.FencedStateEpoch, kerr.UnknownTopicOrPartition, kerr.MessageTooLarge}
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}

// A shareStateRequest is a request to the share coordinator on another broker.
type shareStateRequest struct {
	sharestore.Request
	TopicDeleted bool `json:",omitempty"` // according to the sender's metadata
}

// A shareStateResponse is a share coordinator's response to another broker.
type shareStateResponse struct {
	Snapshot delivery.Snapshot `json:"snapshot"`
	Error    kafkaerr.Remote   `json:"error"`
}

// askOnce sends r to the share coordinator that this node currently knows for r.Key, without retrying.
func (s shareStore) askOnce(ctx context.Context, r sharestore.Request) (delivery.Snapshot, error) {
	leader := s.b.coordinatorNode(ctx, shareTopic, s.b.shareStates.Partition(r.Key))
	if leader < 0 || leader == s.b.nodeID() {
		return s.b.shareStates.Do(ctx, r) // this waits briefly for a leadership that is starting
	}
	_, deleted := s.b.image().Dead(r.Key.Topic)
	result, err := s.b.askPeer[shareStateResponse](ctx, leader, peerShareState, shareStateRequest{r, deleted})
	if err == nil {
		err = result.Error.Err(leader)
	}
	return result.Snapshot, err
}

// serveShareState handles a request that another broker has sent to this broker's share coordinator. If this
// broker has yet to learn that the topic was deleted, the sender must retry: the report of dropped dead letters would
// otherwise name the wrong cause.
func (b *core) serveShareState(ctx context.Context, r shareStateRequest) shareStateResponse {
	if _, exists := b.image().TopicByID(r.Key.Topic); exists && r.TopicDeleted {
		err := fmt.Errorf("the metadata of broker %d still has the deleted topic: %w", b.nodeID(), kerr.CoordinatorLoadInProgress)
		return shareStateResponse{Error: kafkaerr.ToRemote(err)}
	}
	snapshot, err := b.shareStates.Do(ctx, r.Request)
	return shareStateResponse{snapshot, kafkaerr.ToRemote(err)}
}
