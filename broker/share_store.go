package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/share"
	"github.com/oncelog/oncelog/broker/share/delivery"
	sharestore "github.com/oncelog/oncelog/broker/share/store"
	"github.com/oncelog/oncelog/protocol/sleep"
)

// newShareStates makes the share coordinator over this broker's partitions.
func (b *Broker) newShareStates(s *settings) *sharestore.Coordinator {
	return sharestore.New(sharestore.Config{
		Partitions: func() int32 { return b.partitionsOf(shareTopic, s.sharePartitions) },
		Deleted: func(id [16]byte) bool {
			_, dead := b.image().Dead(id)
			return dead
		},
		UpdatesPerSnapshot: cmp.Or(int(s.shareUpdatesPerSnapshot), -1), // none; zero would be the default
		PruneInterval:      s.sharePruneInterval,
		Logger:             b.logger,
		Resume:             b.resumeDeadLetters,
		Dropped:            b.reportDroppedLetters,
	})
}

// A shareStore asks the share coordinators, wherever they are.
type shareStore struct{ b *Broker }

var _ share.Store = shareStore{}

// Initialize implements share.Store.
func (s shareStore) Initialize(ctx context.Context, key delivery.Key, stateEpoch int32, start int64) error {
	return s.replace(ctx, sharestore.Request{
		Kind: sharestore.Initialize, Key: key, Update: delivery.Update{StateEpoch: stateEpoch, Start: start},
	})
}

// Reset implements share.Store.
func (s shareStore) Reset(ctx context.Context, key delivery.Key, stateEpoch int32, start int64) error {
	return s.replace(ctx, sharestore.Request{
		Kind: sharestore.Reset, Key: key, Update: delivery.Update{StateEpoch: stateEpoch, Start: start},
	})
}

// Forget implements share.Store.
func (s shareStore) Forget(ctx context.Context, key delivery.Key, u delivery.Update) error {
	_, err := s.ask(ctx, sharestore.Request{Kind: sharestore.Forget, Key: key, Update: u})
	return err
}

// Read implements share.Store.
func (s shareStore) Read(ctx context.Context, key delivery.Key, leaderEpoch int32) (delivery.Snapshot, error) {
	return s.ask(ctx, sharestore.Request{Kind: sharestore.Read, Key: key, Update: delivery.Update{LeaderEpoch: leaderEpoch}})
}

// Write implements share.Store.
func (s shareStore) Write(ctx context.Context, key delivery.Key, u delivery.Update) error {
	_, err := s.ask(ctx, sharestore.Request{Kind: sharestore.Write, Key: key, Update: u})
	return err
}

// Delete implements share.Store.
func (s shareStore) Delete(ctx context.Context, key delivery.Key) error {
	return s.replace(ctx, sharestore.Request{Kind: sharestore.Delete, Key: key})
}

// replace asks for a new state, or for none. The request names the state that is there now: if it arrives once more later, it
// does nothing to a newer one.
func (s shareStore) replace(ctx context.Context, r sharestore.Request) error {
	known, err := s.Summary(ctx, r.Key)
	if err != nil {
		return err
	}
	r.Created = known.Created
	_, err = s.ask(ctx, r)
	return err
}

// Summary implements share.Store.
func (s shareStore) Summary(ctx context.Context, key delivery.Key) (delivery.Snapshot, error) {
	return s.ask(ctx, sharestore.Request{Kind: sharestore.Summary, Key: key})
}

// ask finds the coordinator of a partition in a share group, and asks it until it answers or the time is over
// (share.coordinator.write.timeout.ms).
func (s shareStore) ask(ctx context.Context, r sharestore.Request) (delivery.Snapshot, error) {
	if _, exists := s.b.image().Topic(shareTopic); !exists && (r.Kind == sharestore.Delete || r.Kind == sharestore.Summary) {
		return sharestore.Uninitialized, nil // nothing was ever stored, and the topic is not created for that
	}
	patience, cancel := context.WithTimeout(ctx, s.b.settings().shareWriteTimeout)
	defer cancel()
	if err := s.b.ensureInternal(patience, shareTopic); err != nil {
		return delivery.Snapshot{}, err
	}
	for {
		answer, err := s.askOnce(patience, r)
		if err == nil || isShareRefusal(err) {
			return answer, err
		}
		if !sleep.For(patience, coordinatorRetry) {
			return delivery.Snapshot{}, fmt.Errorf("the share coordinator of %s gave no answer in time (%v): %w",
				r.Key, err, kerr.CoordinatorNotAvailable)
		}
	}
}

// isShareRefusal says whether another try would end in the same error. All other errors pass when a coordinator is elected.
func isShareRefusal(err error) bool {
	for _, refusal := range []*kerr.Error{kerr.InvalidRequest, kerr.FencedLeaderEpoch, kerr.FencedStateEpoch, kerr.UnknownTopicOrPartition} {
		if errors.Is(err, refusal) {
			return true
		}
	}
	return false
}

// A shareAnswer is a coordinator's answer to another broker.
type shareAnswer struct {
	Snapshot delivery.Snapshot `json:"snapshot"`
	Error    peerError         `json:"error"`
}

// askOnce asks the coordinator as far as this node knows it.
func (s shareStore) askOnce(ctx context.Context, r sharestore.Request) (delivery.Snapshot, error) {
	leader := s.b.coordinatorNode(ctx, shareTopic, s.b.shareStates.Partition(r.Key))
	if leader < 0 || leader == s.b.nodeID() {
		return s.b.shareStates.Do(ctx, r) // it waits a moment for a leadership that begins
	}
	answer, err := askPeer[sharestore.Request, shareAnswer](ctx, s.b, leader, peerShareState, r)
	if err == nil {
		err = answer.Error.err(leader)
	}
	return answer.Snapshot, err
}

// answerShareState answers another broker, for which this one is the coordinator.
func (b *Broker) answerShareState(ctx context.Context, r sharestore.Request) shareAnswer {
	snapshot, err := b.shareStates.Do(ctx, r)
	return shareAnswer{snapshot, peerErrorOf(err)}
}
