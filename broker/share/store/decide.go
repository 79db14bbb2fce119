package store

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/share/delivery"
)

// decide returns the record to store for a request, or nil if none is needed. e is the state of the partition, or nil
// if it is not initialized. now is the time in ms.
//
// After updatesPerSnapshot updates, the whole state is stored again, so that a new coordinator has less to read.
//
// A request may arrive late, or be repeated after its sender has sent newer ones. It therefore identifies the state
// that it changes.
//
// Errors: InvalidRequest, FencedStateEpoch, FencedLeaderEpoch. Source: ShareCoordinatorShard.
func decide(e *entry, r Request, updatesPerSnapshot int, now int64) (*Stored, error) {
	switch {
	case r.Kind == Initialize, r.Kind == Reset:
		return decideInitialize(e, r, now)
	case r.Kind == Forget:
		return decideForget(e, r, now), nil
	case e == nil && (r.Kind == Delete || r.Kind == rewrite):
		return nil, nil
	case e == nil:
		return nil, fmt.Errorf("the state of %s is not initialized: %w", r.Key, kerr.InvalidRequest)
	case r.Kind == Delete && r.Created != e.Created:
		return nil, nil // that state was already deleted, and a newer one exists
	case r.Kind == Delete:
		return &Stored{Key: r.Key}, nil
	case r.Kind == rewrite:
		return e.nextSnapshot(r.Key, e.copied()), nil
	}
	change, err := decideUpdate(e, r)
	if err != nil || change == nil {
		return nil, err
	}
	if e.updates < updatesPerSnapshot {
		return &Stored{Key: r.Key, SnapshotEpoch: e.epoch, Update: change}, nil
	}
	s := e.copied()
	apply(&s, change)
	return e.nextSnapshot(r.Key, s), nil
}

func (e *entry) nextSnapshot(key delivery.Key, s delivery.Snapshot) *Stored {
	return &Stored{Key: key, SnapshotEpoch: e.epoch + 1, Snapshot: &s}
}

// decideInitialize returns the snapshot to store for Initialize or Reset, or nil if the request is a duplicate. No
// leader has read the new state, so LeaderEpoch is 0, which is below that of every leader.
func decideInitialize(e *entry, r Request, now int64) (*Stored, error) {
	s := delivery.Snapshot{Created: now, StateEpoch: r.StateEpoch, Start: r.Start}
	if r.Start < 0 {
		s.Complete = Uninitialized.Complete
	}
	switch {
	case e == nil && r.Created == 0:
		return &Stored{Key: r.Key, Snapshot: &s}, nil
	case e == nil, r.Created != e.Created && (e.LeaderEpoch > 0 || e.Start >= 0): // otherwise its start was forgotten meanwhile
		return nil, nil // a duplicate request
	case e.LeaderEpoch > 0 && r.StateEpoch < e.StateEpoch:
		return nil, fmt.Errorf("state epoch %d of %s is fenced; the current epoch is %d: %w",
			r.StateEpoch, r.Key, e.StateEpoch, kerr.FencedStateEpoch)
	case r.Kind == Initialize && e.LeaderEpoch > 0 && r.Start < 0:
		return nil, nil // the group's coordinator may repeat the request after records were delivered
	}
	s.Created = max(now, e.Created+1)
	return e.nextSnapshot(r.Key, s), nil
}

// decideForget returns the snapshot to store for a Forget request, which discards the start offset that a leader has
// chosen. It returns nil if the group has used the start, the state was replaced, or another leader has read it.
func decideForget(e *entry, r Request, now int64) *Stored {
	if e == nil || r.Created != e.Created || r.LeaderEpoch != e.LeaderEpoch || !e.IsUnused() {
		return nil
	}
	s := Uninitialized
	s.Created, s.StateEpoch = max(now, e.Created+1), e.StateEpoch
	return e.nextSnapshot(r.Key, s)
}

// decideUpdate returns the update to store for a Read or Write, or nil if none is needed. The newest leader that has
// read the state owns it; other leaders are fenced.
func decideUpdate(e *entry, r Request) (*delivery.Update, error) {
	switch {
	case r.LeaderEpoch < e.LeaderEpoch:
		return nil, fmt.Errorf("leader epoch %d of %s is fenced; the current epoch is %d: %w",
			r.LeaderEpoch, r.Key, e.LeaderEpoch, kerr.FencedLeaderEpoch)
	case r.Kind == Read && r.LeaderEpoch == e.LeaderEpoch:
		return nil, nil
	case r.Kind == Read:
		return &delivery.Update{LeaderEpoch: r.LeaderEpoch, Start: -1, Complete: e.Complete}, nil
	case r.Created != e.Created || r.StateEpoch != e.StateEpoch || r.LeaderEpoch != e.LeaderEpoch:
		return nil, fmt.Errorf("%s was initialized with state epoch %d, and its leader has not read the state since: %w",
			r.Key, e.StateEpoch, kerr.FencedStateEpoch)
	}
	if err := checkBatches(r.Batches); err != nil {
		return nil, fmt.Errorf("change of %s: %w: %w", r.Key, err, kerr.InvalidRequest)
	}
	return &r.Update, nil
}
