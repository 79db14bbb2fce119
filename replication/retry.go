package replication

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/replication/transport"
)

// This file decides when and where a leader tries again after an append or a snapshot has failed. Raft's own rules would
// keep a follower waiting that the majority needs.

const (
	// followerRecheck is how often a request that waits for a follower checks whether it is still needed, and tries again.
	followerRecheck = 5 * time.Second

	// Bounds of the pause after any other failure of a request.
	minRetryPause = 10 * time.Millisecond
	maxRetryPause = time.Second
)

// whenReachable calls send, which sends a request of the leader of term to the follower id. It repeats the call until it
// succeeds, for as long as this replica leads that follower. Each error would double Raft's backoff, up to 10 s, and the
// follower's return does not end a backoff.
//
// If the follower's node is unreachable, or its replica is not open or offline, it waits until that changes. After any
// other error it pauses, or returns the error if needsAnother reports that Raft must build another request.
func (t *groupTransport) whenReachable(id raft.ServerID, term uint64, send func() error, needsAnother func() bool) error {
	node, ok := nodeOf(id)
	if !ok || t.links == nil {
		return errNoLink
	}
	pause := minRetryPause
	for {
		opened := t.nextFollowerOpened()
		up := t.links.up(node)
		wait := followerRecheck
		select {
		case <-up:
			up = nil
			switch err := send(); {
			case errors.Is(err, transport.ErrNotOpen):
			case err == nil || errors.Is(err, errTermOver) || needsAnother():
				return err
			default:
				t.logger.Debug("a request to a follower failed", "follower", node, "error", err)
				wait = pause
				pause = min(2*pause, maxRetryPause)
			}
		default:
		}
		select {
		case <-up:
		case <-opened:
		case <-time.After(wait):
		case <-t.stop:
			return errOffline
		}
		if !t.leads(node, term) {
			return fmt.Errorf("node %d: %w", node, errNoLink)
		}
	}
}

// nextFollowerOpened returns a channel that is closed when a follower next opens the
// group.
func (t *groupTransport) nextFollowerOpened() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.followerOpened.next()
}

// signalFollowerOpened wakes the requests that are waiting for a follower, so that they are retried.
func (t *groupTransport) signalFollowerOpened() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.followerOpened.signal()
}

// nextProbe returns the index after which the leader tries next, when the follower id has rejected an append that follows
// the index previous. Raft would go back by one entry for each round trip, and a former leader can have thousands to replace.
// So the step doubles with each mismatch. It stops at the log's boundary, because the follower may not need a snapshot.
func (t *groupTransport) nextProbe(id raft.ServerID, previous uint64) uint64 {
	node, ok := nodeOf(id)
	boundary := t.store.log.Boundary().Index
	if !ok || previous <= boundary {
		return previous
	}
	step := uint64(1) << min(max(t.reportedProgress(node).mismatches-1, 0), 62)
	return previous - min(step, previous-boundary)
}
