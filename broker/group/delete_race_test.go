package group

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

// This file tests groups that change while they are being deleted.

func (w *world) deleteG() *kerr.Error { return w.deleteGroup("g") }

// wantDeleted fails the test if there is a group, or if its former member can commit.
func (w *world) wantDeleted(former *client) {
	w.t.Helper()
	if got := w.list(nil, nil); len(got) > 0 {
		w.t.Errorf("groups: %v, want none", got)
	}
	want(w.t, "commit of the former member", former.commit(0, 5), kerr.GroupIDNotFound)
}

// A deleted group does not return after a restart, although the last record before its tombstone still has a member.
func TestDeletedGroupStaysDeleted(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a := w.client()
		w.stable(a)
		w.p.Fail(shardtest.Refused)
		time.Sleep(2 * a.session)
		w.wantState(Empty, 0)
		want(t, "delete", w.deleteG(), nil)
		w.restart()
		w.wantDeleted(a)
	})
}

// A group is deleted between the departure of its last member and the append of that record.
func TestTombstoneOvertakesTheEmptyRecord(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a := w.client()
		w.stable(a)
		s, v := w.current()
		empty := w.decide(func(t transition) *pendingRecord {
			t.remove(a.id)
			return t.afterRemoval("it left")
		})
		want(t, "delete", w.deleteG(), nil)
		s.appendPending(v, "g", empty)
		w.wantDeleted(a)
		w.restart()
		w.wantDeleted(a)
	})
}

// A member that joins while the tombstone of its group is being stored stays, also if it only has its member id so far.
func TestMemberJoinsDuringADeletion(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		want(t, "standalone commit", w.client().commit(0, 7), nil)
		release := w.p.Hold()
		deleted := w.waiting(w.deleteG)
		a := w.client()
		want(t, "first JoinGroup", a.joinOnce(), kerr.MemberIDRequired)
		release()
		wantResult(t, "delete", deleted, nil)
		want(t, "a enters", a.enter(), nil)
		w.restart()
		want(t, "heartbeat", a.heartbeat(), nil)
		w.wantFetch("g", 0, false, -1, nil)
	})
}

// A member id that was issued before a deletion is deleted with its group.
func TestUnusedMemberIDKeepsNoDeletedGroup(t *testing.T) {
	for _, stored := range []bool{false, true} {
		bubble(t, Config{}, func(w *world) {
			if stored {
				want(t, "standalone commit", w.client().commit(0, 7), nil)
			}
			a := w.client()
			want(t, "first JoinGroup", a.joinOnce(), kerr.MemberIDRequired)
			want(t, "delete", w.deleteG(), nil)
			if got := w.list(nil, nil); len(got) > 0 {
				t.Errorf("groups: %v, want none", got)
			}
			w.wantState(Dead, 0)
			want(t, "second delete", w.deleteG(), kerr.GroupIDNotFound)
			want(t, "JoinGroup with that id", a.joinOnce(), kerr.UnknownMemberID)
		})
	}
}

func TestRefusedDeletionKeepsAMemberID(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a, b := w.client(), w.client()
		w.stable(a)
		want(t, "first JoinGroup", b.joinOnce(), kerr.MemberIDRequired)
		want(t, "delete", w.deleteG(), kerr.NonEmptyGroup)
		w.join(b, a)
	})
}

// An offset that is committed after the sweep has selected the old one for expiry stays.
func TestCommitOvertakesTheExpiry(t *testing.T) {
	bubble(t, Config{OffsetsRetention: time.Minute, OffsetsRetentionCheckInterval: time.Hour}, func(w *world) {
		a := w.client()
		want(t, "first commit", a.commit(0, 7), nil)
		time.Sleep(time.Hour - time.Second)
		release := w.p.Hold()
		committed := w.waiting(func() *kerr.Error { return a.commit(0, 8) })
		time.Sleep(2 * time.Second) // the sweep begins
		release()
		wantResult(t, "second commit", committed, nil)
		w.settle()
		w.wantFetch("g", 0, false, 8, nil)
	})
}

func TestDeletionOfACallerThatHasGivenUpDoesNotBegin(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		want(t, "commit", w.client().commit(0, 7), nil)
		ctx, cancel := context.WithCancel(w.t.Context())
		cancel()
		if err := w.c.deleteGroup(ctx, "g"); err == nil {
			t.Error("the deletion succeeded")
		}
		w.wantFetch("g", 0, false, 7, nil)
	})
}

// A deletion that has waited for the first heartbeat of a member of the new protocol is refused.
func TestMemberOvertakesADeletion(t *testing.T) {
	newProtocol(t, func(w *world) {
		want(t, "standalone commit", w.client().commit(0, 7), nil)
		release := w.p.Hold()
		joined := w.waiting(w.modern("a").beat)
		deleted := w.waiting(w.deleteG)
		release()
		wantResult(t, "join", joined, nil)
		wantResult(t, "delete", deleted, kerr.NonEmptyGroup)
		w.wantFetch("g", 0, false, 7, nil)
	})
}
