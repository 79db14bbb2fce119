package group

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

// A timedStep is something that a client must do within a timeout.
type timedStep struct {
	timeout time.Duration
	request func() *kerr.Error // is refused during an outage
	passed  func() bool        // reports whether the coordinator has given up on the client
}

// timedSteps start each timeout of each kind of group, in a way that no other timeout of that client ends earlier.
var timedSteps = map[string]func(w *world) timedStep{
	"session":        func(w *world) timedStep { return w.classicSession(w.client()) },
	"static session": func(w *world) timedStep { return w.classicSession(w.static("one")) },
	"pending member id": func(w *world) timedStep {
		a := w.client()
		want(w.t, "first JoinGroup", a.joinOnce(), kerr.MemberIDRequired)
		return timedStep{a.session, a.joinOnce, w.viewHas(func(v *view) bool { return len(v.groups["g"].pendingJoin) == 0 })}
	},
	"join": func(w *world) timedStep {
		a, b := w.patient(), w.patient()
		w.stable(a)
		w.waiting(b.join)
		return timedStep{a.rebalance, a.join, func() bool { return w.describe("g").State != PreparingRebalance.String() }}
	},
	"sync": func(w *world) timedStep {
		a := w.patient()
		w.join(a)
		return timedStep{a.rebalance, a.syncError, w.hasClassic(0)}
	},
	"session of the new protocol": func(w *world) timedStep {
		a := w.modern("a")
		want(w.t, "join", a.beat(), nil)
		want(w.t, "heartbeat with the partitions", a.beat(), nil)
		return timedStep{45 * time.Second, a.beat, w.hasModern(0)}
	},
	"static member that has left for a while": func(w *world) timedStep {
		a := w.modern("a")
		a.instance = new("one")
		want(w.t, "join", a.beat(), nil)
		a.epoch, a.report = -2, a.has
		want(w.t, "leave", a.beat(), nil)
		return timedStep{45 * time.Second, func() *kerr.Error { _, err := w.fetch("g", 0, false); return err }, w.hasModern(0)}
	},
	"revocation": func(w *world) timedStep {
		a := w.revoking()
		return timedStep{10 * time.Second, a.beat, w.hasModern(1)}
	},
	"join in a group of the new protocol": func(w *world) timedStep {
		old := w.upgraded()
		return timedStep{old.rebalance, old.heartbeat, w.hasModern(1)}
	},
	"sync in a group of the new protocol": func(w *world) timedStep {
		old := w.upgraded()
		want(w.t, "classic join", old.join(), nil)
		return timedStep{old.rebalance, old.syncError, w.hasModern(1)}
	},
	"session in a share group": func(w *world) timedStep {
		a := w.sharer("a")
		for range 3 {
			want(w.t, "heartbeat", a.beat(), nil)
			w.settle()
		}
		return timedStep{45 * time.Second, a.beat, w.viewHas(func(v *view) bool { return v.consumers["g"].Size() == 0 })}
	},
}

// patient returns a classic consumer whose session outlasts its rebalance timeout.
func (w *world) patient() *client {
	c := w.consumer()
	c.session, c.rebalance = 10*time.Minute, 10*time.Second
	return c
}

func (w *world) classicSession(c *client) timedStep {
	w.stable(c)
	return timedStep{c.session, c.heartbeat, w.hasClassic(0)}
}

// revoking returns one of two members of the new protocol. It was just told to give back partitions, and does not confirm that.
func (w *world) revoking() *modern {
	a := w.modern("a")
	want(w.t, "a joins", a.beat(), nil)
	want(w.t, "a names its partitions", a.beat(), nil)
	time.Sleep(2 * time.Second)
	want(w.t, "b joins", w.modern("b").beat(), nil)
	want(w.t, "a learns of b", a.beat(), nil)
	a.report = a.has
	return a
}

// upgraded returns a classic member that was just told to rejoin, because a member of the new protocol has joined its group.
func (w *world) upgraded() *client {
	old := w.patient()
	w.stable(old)
	want(w.t, "a joins", w.modern("a").beat(), nil)
	want(w.t, "classic heartbeat", old.heartbeat(), kerr.RebalanceInProgress)
	return old
}

// viewHas returns a function that evaluates condition while it holds the view's lock.
func (w *world) viewHas(condition func(*view) bool) func() bool {
	return func() (holds bool) {
		s, _ := w.current()
		if err := s.shard.View(w.t.Context(), func(v *view) { holds = condition(v) }); err != nil {
			w.t.Fatal(err)
		}
		return holds
	}
}

func (w *world) hasClassic(members int) func() bool {
	return func() bool { return len(w.describe("g").Members) == members }
}

func (w *world) hasModern(members int) func() bool {
	return func() bool { return len(w.members()) == members }
}

// wantPassedAfter sends no request for almost the timeout of step, and requires that the deadline passes at about that time.
func (w *world) wantPassedAfter(step timedStep) {
	w.t.Helper()
	time.Sleep(step.timeout - time.Second)
	if step.passed() {
		w.t.Errorf("the deadline has passed less than %v after the outage", step.timeout)
	}
	time.Sleep(2 * time.Second)
	if !step.passed() {
		w.t.Errorf("the deadline has not passed %v after the outage", step.timeout)
	}
}

// Each timeout begins anew when the coordinator serves again, whether the outage ends before or after the old deadline.
func TestNoDeadlinePassesDuringAnOutage(t *testing.T) {
	for name, begin := range timedSteps {
		for _, share := range []float64{0.7, 1.5, 5} {
			t.Run(fmt.Sprintf("%s, outage of %v timeouts", name, share), func(t *testing.T) {
				shareGroups(t, func(w *world, _ *heldStates) {
					step := begin(w)
					w.p.Fence(true)
					thaw := w.p.Freeze()
					want(t, "a request during the outage", step.request(), kerr.NotCoordinator)
					time.Sleep(time.Duration(share * float64(step.timeout)))
					thaw()
					w.p.Fence(false)
					w.wantPassedAfter(step)
				})
			})
		}
	}
}

// Outages that follow each other within a timeout do not keep a silent client forever. Only the time
// in which the coordinator serves counts against it.
func TestDeadlinesPassBetweenRepeatedOutages(t *testing.T) {
	for name, begin := range timedSteps {
		t.Run(name, func(t *testing.T) {
			shareGroups(t, func(w *world, _ *heldStates) {
				step := begin(w)
				wantRefusal := func(refused bool) {
					if _, err := w.fetch("g", 0, false); (err == kerr.NotCoordinator) != refused {
						w.t.Fatalf("OffsetFetch gets %v, want a refusal: %t", err, refused)
					}
				}
				for n := 1; n <= 3; n++ {
					w.p.Fence(true)
					time.Sleep(2 * step.timeout)
					wantRefusal(true)
					w.p.Fence(false)
					wantRefusal(false)
					time.Sleep(step.timeout * 2 / 5)
					wantRefusal(false)
					if got, want := step.passed(), n == 3; got != want {
						w.t.Fatalf("after outage %d, the deadline has passed: %t, want %t", n, got, want)
					}
				}
			})
		})
	}
}

// A coordinator that can read but not write refuses only the requests that change a group.
func TestNoDeadlinePassesWhileTheChangeOfAMemberIsRefused(t *testing.T) {
	for name, begin := range map[string]func(w *world) timedStep{
		"revocation": func(w *world) timedStep {
			a := w.revoking()
			return timedStep{10 * time.Second, func() *kerr.Error { a.report = -1; return a.beat() }, w.hasModern(1)}
		},
		"join": func(w *world) timedStep {
			old := w.upgraded()
			return timedStep{old.rebalance, old.join, w.hasModern(1)}
		},
	} {
		t.Run(name, func(t *testing.T) {
			newProtocol(t, func(w *world) {
				step := begin(w)
				time.Sleep(step.timeout - 2*time.Second)
				w.p.Fail(shardtest.Refused)
				if err := step.request(); err != kerr.NotCoordinator && err != kerr.CoordinatorNotAvailable {
					t.Fatalf("the request gets %v", err)
				}
				w.wantPassedAfter(step)
			})
		})
	}
}
