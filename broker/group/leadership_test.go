package group

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/replication/shard"
	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

// This file tests work that began under one leadership of the coordinator and continues after its end. Where no request
// can be stopped between the two steps, the test calls the second step itself.

// current returns the served partition and its view under the current leadership.
func (w *world) current() (s *servedPartition, at *view) {
	w.t.Helper()
	s, err := w.c.partitionOf("g")
	if err == nil {
		err = s.shard.View(w.t.Context(), func(v *view) { at = v })
	}
	if err != nil {
		w.t.Fatal(err)
	}
	w.settle()
	return s, at
}

// decide runs step on the classic group "g", and returns its record without appending it.
func (w *world) decide(step func(transition) *pendingRecord) (r *pendingRecord) {
	w.t.Helper()
	s, _ := w.current()
	_, err := s.runTransition(w.t.Context(), "g", false, func(t transition) *pendingRecord {
		r = step(t)
		return nil
	})
	if err != nil || r == nil {
		w.t.Fatalf("the step gave the record %v and the error %v", r, err)
	}
	return r
}

// Generations that were not stored are counted again by the next coordinator. An assignment from the earlier leadership
// is neither stored nor used for the generation with the same number.
func TestAssignmentEndsWithItsLeadership(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a := w.client()
		w.join(a)
		s, old := w.current()
		assigned := &pendingRecord{kind: recordAssigned, generation: a.generation, assignment: map[string][]byte{a.id: {1}}}
		w.p.Lead(2)
		b := w.client()
		w.join(b)
		if b.generation != a.generation {
			w.t.Fatalf("generations %d and %d, want the same", a.generation, b.generation)
		}
		s.appendPending(old, "g", assigned)
		if end := w.p.EndOffset(); end != 0 {
			t.Errorf("%d records were stored", end)
		}
		w.wantState(CompletingRebalance, 1)
	})
}

// A timer from an earlier leadership does not remove a member that has sent its heartbeats to the new coordinator.
func TestTimerEndsWithItsLeadership(t *testing.T) {
	newProtocol(t, func(w *world) {
		a := w.modern("a")
		want(t, "join", a.beat(), nil)
		s, old := w.current()
		g := old.consumers["g"]
		w.p.Lead(2)
		for range 3 {
			want(t, "heartbeat", a.beat(), nil)
			time.Sleep(30 * time.Second)
		}
		s.removeOverdue(old, g)
		w.wantConsumer(consumer.Stable, 2, 1)
	})
}

func TestSyncEndsWithItsLeadership(t *testing.T) {
	for name, end := range map[string]func(*world){
		"another node leads":     func(w *world) { w.p.Follow(2) },
		"the partition has gone": func(w *world) { w.c.Resign(0) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, Config{}, func(w *world) {
				a, b := w.client(), w.client()
				w.join(a, b)
				w.p.Freeze()
				leader, follower := w.waiting(a.syncError), w.waiting(b.syncError)
				end(w)
				wantResult(t, "SyncGroup of the leader", leader, kerr.NotCoordinator)
				wantResult(t, "SyncGroup of the follower", follower, kerr.NotCoordinator)
			})
		})
	}
}

// A coordinator that loses its majority during an append still responds to the members that wait for it.
func TestFencedCoordinatorRespondsToASync(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a := w.client()
		w.join(a)
		w.p.Freeze()
		synced := w.waiting(a.syncError)
		w.p.Fence(true)
		time.Sleep(2 * w.c.config.OffsetCommitTimeout)
		select {
		case err := <-synced:
			want(t, "SyncGroup", err, kerr.CoordinatorNotAvailable)
		default:
			t.Error("SyncGroup still waits")
		}
	})
}

// A response that is ready is sent, also if the leadership has ended since.
func TestReadyResponseOutlivesItsLeadership(t *testing.T) {
	gone := make(chan struct{})
	close(gone)
	for range 100 { // select chooses at random
		wait := make(chan int, 1)
		wait <- 7
		if got, err := awaitResponse(t.Context(), wait, gone); got != 7 || err != nil {
			t.Fatalf("got %d, %v", got, err)
		}
	}
}

// leadThrough makes the coordinator load and serve its partition through the wrapper p.
func (w *world) leadThrough(p shard.Partition) {
	w.t.Helper()
	w.c.Resign(0)
	if err := w.c.Lead(0, p); err != nil {
		w.t.Fatal(err)
	}
	w.settle()
}

// A pausing is a partition whose leader loses its majority right after each check that it passes.
type pausing struct{ *shardtest.Partition }

func (p pausing) ConfirmFenced(ctx context.Context) bool {
	defer p.Fence(true)
	return p.Partition.ConfirmFenced(ctx)
}

// A coordinator that may have been replaced while it read its state does not respond from that state.
func TestReadEndsWithItsLeadership(t *testing.T) {
	newProtocol(t, func(w *world) {
		a := w.modern("a")
		want(t, "a joins", a.beat(), nil)
		want(t, "a reports its partitions", a.beat(), nil)
		w.leadThrough(pausing{w.p})
		w.p.Fence(false)
		w.wantFetch("g", 0, false, 0, kerr.NotCoordinator)
		w.p.Fence(false)
		want(t, "heartbeat", a.beat(), kerr.NotCoordinator)
	})
}

// A node that no longer leads leaves deleted topics and a moved clock to the next coordinator.
func TestFollowerSkipsItsSweeps(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		w.p.Follow(2)
		if err := w.c.TopicsDeleted(w.t.Context(), []DeletedTopic{{Name: "orders"}}); err != nil {
			t.Errorf("TopicsDeleted: %v", err)
		}
		if err := w.c.FollowClock(w.t.Context()); err != nil {
			t.Errorf("FollowClock: %v", err)
		}
	})
}
