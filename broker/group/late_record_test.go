package group

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

// This file tests classic groups that change while one of their metadata records waits to be stored.

// join makes the clients join one generation, without SyncGroup. The first client is the leader of a new group.
func (w *world) join(clients ...*client) {
	w.t.Helper()
	var results []result
	for _, c := range clients {
		results = append(results, later(c.join))
		w.settle()
	}
	for _, r := range results {
		wantResult(w.t, "join", r, nil)
	}
}

// waiting sends a request in the background, and fails the test unless it has to wait.
func (w *world) waiting(request func() *kerr.Error) result {
	w.t.Helper()
	r := later(request)
	wantNone(w.t, "a request that must wait", r)
	return r
}

// syncError sends SyncGroup and returns only its error.
func (c *client) syncError() *kerr.Error {
	_, err := c.sync()
	return err
}

// copy returns a client with the same identity, such as a second connection of c.
func (c *client) copy() *client { return new(*c) }

// An assignment that is stored after the next generation has begun is not used for it. Otherwise nobody would get the
// partitions of the member that has left.
func TestLateAssignmentIsNotUsedByTheNextGeneration(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a, b := w.client(), w.client()
		w.join(a, b)
		release := w.p.Hold()
		synced := w.waiting(a.copy().syncError)
		want(t, "b leaves", b.leave(), nil)
		want(t, "a rejoins", a.join(), nil)
		release()
		wantResult(t, "SyncGroup of the old generation", synced, kerr.RebalanceInProgress)
		a.gives = func(string) []byte { return []byte("everything") }
		if got, err := a.sync(); got != "everything" || err != nil {
			t.Errorf("the only member has %q, %v", got, err)
		}
	})
}

func TestLateAssignmentDoesNotEndARebalance(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a, b := w.client(), w.client()
		w.join(a)
		release := w.p.Hold()
		synced := w.waiting(a.syncError)
		entered := w.waiting(b.enter)
		release()
		wantResult(t, "SyncGroup", synced, kerr.RebalanceInProgress)
		w.wantState(PreparingRebalance, 2)
		want(t, "a rejoins", a.enter(), nil)
		wantResult(t, "b enters", entered, nil)
	})
}

// The record of an empty group is dropped if a member has joined before its turn comes.
func TestLateEmptyRecordIsDropped(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a, b := w.client(), w.client()
		w.stable(a)
		release := w.p.Hold()
		committed := w.waiting(func() *kerr.Error { return a.commit(0, 7) })
		left := w.waiting(a.leave)
		entered := w.waiting(b.enter)
		release()
		wantResult(t, "commit", committed, nil)
		wantResult(t, "a leaves", left, nil)
		wantResult(t, "b enters", entered, nil)
		w.restart()
		want(t, "heartbeat", b.heartbeat(), nil)
		w.wantFetch("g", 0, false, 7, nil)
	})
}

// A static member is replaced twice before its first new id is stored. Only the last process becomes a member.
func TestLateStaticIDIsReplacedAgain(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		w.stable(w.static("a"))
		release := w.p.Hold()
		second := w.waiting(w.static("a").join)
		last := w.static("a")
		third := w.waiting(last.join)
		release()
		wantResult(t, "the second process", second, kerr.FencedInstanceID)
		wantResult(t, "the third process", third, nil)
		w.restart()
		want(t, "heartbeat", last.heartbeat(), nil)
	})
}

// If a rebalance begins while the new id of a static member is being stored, the member joins the next generation.
func TestLateStaticIDJoinsTheNextGeneration(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		b := w.client()
		w.stable(w.static("a"), b)
		release := w.p.Hold()
		again := w.static("a")
		joined := w.waiting(again.join)
		third := w.waiting(w.client().join)
		release()
		wantNone(t, "join before b has rejoined", joined)
		want(t, "b rejoins", b.join(), nil)
		wantResult(t, "the static member", joined, nil)
		wantResult(t, "the new member", third, nil)
		if again.generation != 2 {
			t.Errorf("the static member is in generation %d, want 2", again.generation)
		}
	})
}

// The last member's LeaveGroup fails if its record is not stored, because the next coordinator still has the member.
func TestLeaveThatCannotBeStoredFails(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a := w.client()
		w.stable(a)
		w.p.Fail(shardtest.Refused)
		want(t, "leave", a.leave(), kerr.CoordinatorNotAvailable)
	})
}

// The assignment takes effect although the leader's connection closes while it is being stored.
func TestAssignmentOutlivesTheLeadersConnection(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a, b := w.client(), w.client()
		w.join(a, b)
		connection, disconnect := context.WithCancel(w.t.Context())
		a.connection = connection
		release := w.p.Hold()
		leader, follower := w.waiting(a.syncError), w.waiting(b.syncError)
		disconnect()
		time.Sleep(time.Second)
		release()
		wantResult(t, "SyncGroup of the leader", leader, nil)
		wantResult(t, "SyncGroup of the follower", follower, nil)
		w.wantState(Stable, 2)
	})
}
