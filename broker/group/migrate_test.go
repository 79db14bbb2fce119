package group

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
)

// This file tests requests and timers whose group changes its protocol between two of their steps.

// mixed forms a group of the new protocol with one member of each protocol.
func (w *world) mixed() (*client, *modern) {
	w.t.Helper()
	old, a := w.consumer(), w.modern("a")
	w.stable(old)
	want(w.t, "upgrade", a.beat(), nil)
	return old, a
}

// A downgrade that is committed after its request has timed out still starts the rebalance and the sessions.
func TestLateDowngradeStartsTheClassicGroup(t *testing.T) {
	newProtocol(t, func(w *world) {
		old, a := w.mixed()
		thaw := w.p.Freeze()
		want(t, "leave", a.leave(), kerr.CoordinatorNotAvailable)
		thaw()
		time.Sleep(time.Second)
		w.wantState(PreparingRebalance, 1)
		time.Sleep(old.session)
		w.wantState(Empty, 0)
	})
}

func TestClassicRequestWaitsForADowngrade(t *testing.T) {
	for _, c := range []struct {
		name    string
		request func(*client) *kerr.Error
		state   State
		members int
	}{
		{"join", (*client).join, CompletingRebalance, 1},
		{"leave", (*client).leave, Empty, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			newProtocol(t, func(w *world) {
				old, a := w.mixed()
				release := w.p.Hold()
				downgraded := w.waiting(a.leave)
				served := w.waiting(func() *kerr.Error { return c.request(old) })
				release()
				wantResult(t, "downgrade", downgraded, nil)
				wantResult(t, c.name, served, nil)
				w.wantState(c.state, c.members)
			})
		})
	}
}

// The second step of a request finds that its group of the new protocol has become a classic group.
func TestSecondStepAfterADowngrade(t *testing.T) {
	newProtocol(t, func(w *world) {
		old, a := w.mixed()
		want(t, "downgrade", a.leave(), nil)
		s, v := w.current()
		s.renewConsumerSession(w.t.Context(), "g", a.id)
		err := s.heartbeatConsumer(w.t.Context(), &kmsg.HeartbeatRequest{Group: "g", MemberID: old.id, Generation: old.generation})
		if !errors.Is(err, kerr.RebalanceInProgress) {
			t.Errorf("heartbeat: got %v, want REBALANCE_IN_PROGRESS", err)
		}
		// The end of a downgrade starts no second rebalance, and nothing for a group that has gone again.
		downgrade := consumer.Outcome{Classic: &consumer.ClassicGroup{Rebalance: true}}
		s.finishChange(w.t.Context(), v, "g", downgrade, consumerReport{})
		s.finishChange(w.t.Context(), v, "gone", downgrade, consumerReport{})
		want(t, "the classic member rejoins", old.enter(), nil)
	})
}

// A static classic member that replaces the last member of the new protocol downgrades the group with its JoinGroup.
func TestJoinThatDowngradesSucceeds(t *testing.T) {
	newProtocol(t, func(w *world) {
		a, old := w.modern("a"), w.consumer()
		a.instance, old.instance = new("one"), new("one")
		want(t, "a joins", a.beat(), nil)
		want(t, "the classic member joins", old.join(), nil)
		w.wantState(Stable, 1)
	})
}

// An upgrade ends the SyncGroup that a classic member waits in.
func TestUpgradeEndsAWaitingSync(t *testing.T) {
	newProtocol(t, func(w *world) {
		follower := w.consumer()
		w.join(w.consumer(), follower)
		synced := w.waiting(follower.syncError)
		want(t, "upgrade", w.modern("a").beat(), nil)
		wantResult(t, "SyncGroup", synced, kerr.RebalanceInProgress)
	})
}

// The timer of a classic group that fires during the upgrade does not continue the old rebalance.
func TestClassicTimerEndsWithTheUpgrade(t *testing.T) {
	newProtocol(t, func(w *world) {
		stays, leaves := w.consumer(), w.consumer()
		w.stable(stays, leaves)
		want(t, "leave", leaves.leave(), nil)
		s, v := w.current()
		classic := v.groups["g"]
		want(t, "upgrade", w.modern("a").beat(), nil)
		time.Sleep(stays.rebalance)
		s.handleDeadlines(v, classic)
		if got := w.members(); len(got) != 1 || got[0].MemberID != "a" {
			t.Errorf("members: %+v, want only a", got)
		}
	})
}

// A classic member takes over a group of the new protocol whose members have left, with its offsets.
func TestEmptyGroupChangesItsProtocol(t *testing.T) {
	newProtocol(t, func(w *world) {
		old, a := w.consumer(), w.modern("a")
		want(t, "standalone commit", old.commit(0, 7), nil)
		want(t, "a joins", a.beat(), nil)
		want(t, "a leaves", a.leave(), nil)
		w.stable(old)
		w.restart()
		w.wantState(Stable, 1)
		w.wantFetch("g", 0, false, 7, nil)
	})
}

// A group is upgraded before its first generation, when it has no protocol yet. The classic member then joins again.
func TestUpgradeBeforeTheFirstGeneration(t *testing.T) {
	newProtocol(t, func(w *world) {
		old := w.consumer()
		joined := w.waiting(old.join)
		want(t, "upgrade", w.modern("a").beat(), nil)
		wantResult(t, "join", joined, kerr.RebalanceInProgress)
		want(t, "second join", old.join(), nil)
		want(t, "leave", old.leave(), nil)
		if got := w.members(); len(got) != 1 {
			t.Errorf("members: %+v, want only a", got)
		}
	})
}
