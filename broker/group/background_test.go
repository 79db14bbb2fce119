package group

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

// This file tests the background work for groups of the new protocol and share groups, when its append fails, its
// group ends or its caller gives up.

func TestFailedRemovalIsRepeated(t *testing.T) {
	newProtocol(t, func(w *world) {
		want(t, "join", w.modern("a").beat(), nil)
		w.p.Fail(shardtest.Refused)
		time.Sleep(45*time.Second + retryRemoval/2)
		w.wantConsumer(consumer.Stable, 2, 1)
		time.Sleep(retryRemoval)
		w.wantConsumer(consumer.Empty, 3, 0)
	})
}

// A member is removed between the append of its heartbeat and the renewal of its session.
func TestSessionOfARemovedMemberIsNotRenewed(t *testing.T) {
	newProtocol(t, func(w *world) {
		a := w.modern("a")
		want(t, "join", a.beat(), nil)
		want(t, "leave", a.leave(), nil)
		s, v := w.current()
		s.renewConsumerSession(w.t.Context(), "g", a.id)
		if v.consumers["g"].deadlines.Get(a.id) != nil {
			t.Error("the member has a session")
		}
	})
}

// joinByPattern joins a member that subscribes to "orders" with a regular expression, and closes its connection. The
// match waits until resume is called, and finds no topics if its context has ended.
func (w *world) joinByPattern() (a *modern, resume func()) {
	w.t.Helper()
	resumed := make(chan struct{})
	w.config.Consumer.TopicNames = func(ctx context.Context) []string {
		<-resumed
		if ctx.Err() != nil {
			return nil
		}
		return []string{"orders"}
	}
	w.restart()
	req, resp := kmsg.NewPtrConsumerGroupHeartbeatRequest(), kmsg.NewPtrConsumerGroupHeartbeatResponse()
	req.Version, req.Group, req.MemberID = 1, "g", "a"
	req.RebalanceTimeoutMillis = 10_000
	req.SubscribedTopicRegex, req.Topics = new("ord.*"), []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	connection, disconnect := context.WithCancel(w.t.Context())
	defer disconnect()
	if err := w.c.ConsumerGroupHeartbeat(connection, ClientInfo{}, req, resp); err != nil || resp.ErrorCode != 0 {
		w.t.Fatalf("join: %v, error code %d", err, resp.ErrorCode)
	}
	return &modern{w: w, id: "a", epoch: resp.MemberEpoch}, func() {
		close(resumed)
		w.settle()
	}
}

// wantPartitions sends n heartbeats, five seconds apart, and fails the test unless the member then has all of "orders".
func (c *modern) wantPartitions(n int) {
	c.w.t.Helper()
	for range n {
		time.Sleep(5 * time.Second)
		want(c.w.t, "heartbeat", c.beat(), nil)
	}
	if c.has != 3 {
		c.w.t.Errorf("the member has %d partitions, want 3", c.has)
	}
}

func TestMatchOutlivesItsConnection(t *testing.T) {
	newProtocol(t, func(w *world) {
		a, resume := w.joinByPattern()
		resume()
		a.wantPartitions(1)
	})
}

func TestMatchThatCannotBeStoredIsRepeated(t *testing.T) {
	newProtocol(t, func(w *world) {
		a, resume := w.joinByPattern()
		w.p.Fail(shardtest.Refused)
		resume()
		a.wantPartitions(4)
	})
}

func TestMatchDoesNotReviveADeletedGroup(t *testing.T) {
	newProtocol(t, func(w *world) {
		a, resume := w.joinByPattern()
		want(t, "leave", a.leave(), nil)
		want(t, "delete", w.deleteG(), nil)
		resume()
		w.wantDeleted(&client{w: w, group: "g", id: a.id, generation: 1})
	})
}

// A caller that waits for the share state of a group can give up, and then neither holds nor releases the lock.
func TestWaitForAGroupLockEndsWithItsCaller(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		locks := &w.c.stateLocks
		unlock, err := locks.lock(w.t.Context(), "g")
		if err != nil {
			w.t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Second)
		defer cancel()
		if _, err := locks.lock(ctx, "g"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the caller's error", err)
		}
		unlock()
		if _, unlock := locks.tryLock("g"); unlock == nil {
			t.Error("the group is still locked")
		}
	})
}

// The share state is stored although the heartbeat that began this has timed out.
func TestShareStateOutlivesItsHeartbeat(t *testing.T) {
	shareGroups(t, func(w *world, states *heldStates) {
		states.slow = 2 * w.c.config.OffsetCommitTimeout
		a, began := w.sharer("a"), time.Now()
		want(t, "first heartbeat", a.beat(), kerr.CoordinatorNotAvailable)
		if took := time.Since(began); took >= states.slow {
			t.Errorf("the heartbeat took %v", took)
		}
		time.Sleep(states.slow)
		want(t, "second heartbeat", a.beat(), nil)
		if len(a.has) != 3 || states.requested != 1 {
			t.Errorf("the member has %v after %d requests to the share coordinator, want all partitions after one", a.has, states.requested)
		}
	})
}

func TestWaitForShareStateEndsWithTheCoordinator(t *testing.T) {
	shareGroups(t, func(w *world, states *heldStates) {
		states.slow = 2 * w.c.config.OffsetCommitTimeout
		joined := w.waiting(w.sharer("a").beat)
		w.c.Close()
		wantResult(t, "heartbeat", joined, kerr.NotCoordinator)
	})
}

func TestClosedCoordinatorStartsNoWork(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		w.c.Close()
		w.c.runInBackground(func() { t.Error("the task ran after Close") })
		w.settle()
	})
}

// storeTombstones runs the last step of DeleteGroups for the group "g", which does not hold the lock of its share state.
func (w *world) storeTombstones() {
	w.t.Helper()
	s, _ := w.current()
	tombstones := func(v *view, g offsetGroup) ([]record.Record, bool, error) { return g.deletion(v.now()), false, nil }
	if err := s.removeFrom(w.t.Context(), "g", tombstones); err != nil {
		w.t.Fatal(err)
	}
}

// A share group is deleted while the share coordinator fails to store its state. The member then creates it again.
func TestShareGroupEndsDuringAFailedInitialization(t *testing.T) {
	shareGroups(t, func(w *world, states *heldStates) {
		states.slow, states.failed = time.Second, errors.New("a disk is full")
		joined := w.waiting(w.sharer("a").beat)
		w.storeTombstones()
		wantResult(t, "heartbeat", joined, nil)
		w.wantShare("Stable", 1)
	})
}

// The cleanup after a deleted topic succeeds if one of its share groups is deleted before its turn comes.
func TestShareGroupEndsDuringATopicsCleanup(t *testing.T) {
	shareGroups(t, func(w *world, _ *heldStates) {
		a := w.sharer("a")
		want(t, "join", a.beat(), nil)
		want(t, "leave", a.leave(), nil)
		w.settle()
		_, unlock := w.c.stateLocks.tryLock("g")
		w.topics.recreate("orders", [16]byte{9})
		cleaned := make(chan error)
		go func() { cleaned <- w.c.TopicsDeleted(w.t.Context(), nil) }()
		w.storeTombstones()
		unlock()
		if err := <-cleaned; err != nil {
			t.Error(err)
		}
	})
}

// An interrupting is a partition that calls interrupt before each read of the coordinator's state for a request.
type interrupting struct {
	*shardtest.Partition
	interrupt func()
}

func (p interrupting) ConfirmFenced(ctx context.Context) bool {
	p.interrupt()
	return p.Partition.ConfirmFenced(ctx)
}

// A classic member of a group of the new protocol is removed between the append of its JoinGroup and its first deadline.
func TestRemovedClassicMemberGetsNoDeadline(t *testing.T) {
	newProtocol(t, func(w *world) {
		want(t, "a joins", w.modern("a").beat(), nil)
		old, admin := w.static("one"), w.static("one")
		before, removed := w.p.EndOffset(), false
		w.leadThrough(interrupting{w.p, func() {
			if w.p.EndOffset() > before && !removed {
				removed = true
				want(t, "removal", admin.leave(), nil)
			}
		}})
		want(t, "join", old.join(), nil)
		want(t, "heartbeat", old.heartbeat(), kerr.UnknownMemberID)
	})
}
