package group

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file tests the requests and deadlines that are left over when a generation or a membership ends.

func TestRequestsOfAnEndedGenerationAreRefused(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a, b := w.client(), w.client()
		w.stable(a)
		old := a.copy()
		entered := w.waiting(b.enter)
		want(t, "SyncGroup during the rebalance", old.syncError(), kerr.RebalanceInProgress)
		want(t, "a rejoins", a.join(), nil)
		want(t, "SyncGroup", old.syncError(), kerr.IllegalGeneration)
		want(t, "Heartbeat", old.heartbeat(), kerr.IllegalGeneration)
		want(t, "SyncGroup of the new generation", a.syncError(), nil)
		wantResult(t, "b enters", entered, nil)
	})
}

// A waiting JoinGroup or SyncGroup gets an error when another request takes its place or ends its membership.
func TestWaitingRequestEndsWithItsMember(t *testing.T) {
	replace := func(c *client) *kerr.Error { return c.w.static(*c.instance).join() }
	for _, c := range []struct {
		name       string
		waits, end func(*client) *kerr.Error
		want       *kerr.Error
	}{
		{"join is repeated", rejoinChanged, (*client).join, kerr.RebalanceInProgress},
		{"join of a member that leaves", rejoinChanged, (*client).leave, kerr.UnknownMemberID},
		{"join of a member that is replaced", rejoinChanged, replace, kerr.FencedInstanceID},
		{"sync is repeated", (*client).syncError, (*client).syncError, kerr.RebalanceInProgress},
		{"sync of a member that leaves", (*client).syncError, (*client).leave, kerr.UnknownMemberID},
		{"sync of a member that is replaced", (*client).syncError, replace, kerr.FencedInstanceID},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble(t, Config{}, func(w *world) {
				b := w.static("b")
				w.join(w.client(), b)
				first := w.waiting(func() *kerr.Error { return c.waits(b.copy()) })
				later(func() *kerr.Error { return c.end(b) })
				wantResult(t, "the waiting request", first, c.want)
			})
		})
	}
}

// rejoinChanged sends a JoinGroup with another subscription, which starts a rebalance.
func rejoinChanged(c *client) *kerr.Error {
	c.topic = "other"
	return c.join()
}

// A member that skips SyncGroup because the next rebalance has begun gets the whole rebalance timeout to rejoin.
func TestSyncDeadlineEndsWithItsGeneration(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a, b := w.client(), w.client()
		w.join(a)
		beat(a.rebalance-5*time.Second, a)
		entered := w.waiting(b.enter)
		beat(10*time.Second, a)
		want(t, "a rejoins", a.enter(), nil)
		wantResult(t, "b enters", entered, nil)
	})
}

// A static member that has not sent SyncGroup still owes it under its new id.
func TestSyncDeadlineFollowsAStaticMember(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a, again := w.client(), w.static("b")
		w.join(a, w.static("b"))
		want(t, "the leader's SyncGroup", a.syncError(), nil)
		want(t, "the second process joins", again.join(), nil)
		beat(a.rebalance+time.Second, a, again)
		want(t, "heartbeat", again.heartbeat(), kerr.UnknownMemberID)
	})
}

// A member that rejoins with too much metadata is removed, and a rebalance gives its partitions to the others.
func TestRefusedMemberStartsARebalance(t *testing.T) {
	bubble(t, Config{MaxMetadataSize: 1000}, func(w *world) {
		a, b := w.client(), w.client()
		w.stable(a, b)
		b.topic = strings.Repeat("x", 1000)
		want(t, "b rejoins", b.join(), kerr.GroupMaxSizeReached)
		want(t, "heartbeat of a", a.heartbeat(), kerr.RebalanceInProgress)
		want(t, "a rejoins", a.enter(), nil)
		a.topic = b.topic
		want(t, "the last member rejoins", a.join(), kerr.GroupMaxSizeReached)
		w.restart()
		w.wantState(Empty, 0)
	})
}

// The leader assigns by member id, so a static member that gets a new id before the assignment needs a new generation.
func TestStaticMemberReturnsBeforeTheAssignment(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a := w.client()
		w.join(a, w.static("b"))
		entered := w.waiting(w.static("b").enter)
		want(t, "assignment for the old id", a.syncError(), kerr.RebalanceInProgress)
		want(t, "a rejoins", a.enter(), nil)
		wantResult(t, "b enters", entered, nil)
	})
}

// A static leader that misses a rebalance keeps its place, but a member that has joined computes the assignment.
func TestAbsentStaticLeaderIsReplaced(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a, b := w.static("a"), w.client()
		a.session = 2 * a.rebalance
		w.stable(a)
		want(t, "b joins", b.join(), nil)
		if !b.leader || len(b.members) != 2 {
			t.Errorf("b leads: %v, with the members %v; want it to lead both", b.leader, b.members)
		}
	})
}

// A member of the new protocol cannot fetch or commit offsets with an epoch that has ended.
func TestOffsetsOfAnEndedMemberEpochAreRefused(t *testing.T) {
	newProtocol(t, func(w *world) {
		a, old := w.modern("a"), w.client()
		want(t, "join", a.beat(), nil)
		old.id, old.generation = a.id, a.epoch
		want(t, "leave", a.leave(), nil)
		want(t, "join again", w.modern("a").beat(), nil)
		want(t, "commit", old.commit(0, 7), kerr.StaleMemberEpoch)
		want(t, "commit in a transaction", old.commitInTxnAt(6, 7, 0, 0, 7), kerr.StaleMemberEpoch)
		req, resp := kmsg.NewPtrOffsetFetchRequest(), kmsg.NewPtrOffsetFetchResponse()
		req.Version = 9
		req.Groups = []kmsg.OffsetFetchRequestGroup{{Group: "g", MemberID: &old.id, MemberEpoch: old.generation}}
		if err := w.c.OffsetFetch(w.t.Context(), req, resp); err != nil {
			w.t.Fatal(err)
		}
		want(t, "fetch", errOf(resp.Groups[0].ErrorCode), kerr.StaleMemberEpoch)
	})
}
