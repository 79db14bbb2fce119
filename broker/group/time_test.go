package group

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A movedWorld is a world whose clock can be advanced.
type movedWorld struct {
	*world
	ahead *atomic.Int64
}

func moved(t *testing.T, config Config, f func(w movedWorld)) {
	t.Helper()
	ahead := new(atomic.Int64)
	config.Ahead = func() time.Duration { return time.Duration(ahead.Load()) }
	bubble(t, config, func(w *world) { f(movedWorld{w, ahead}) })
}

// pass advances the coordinator's clock by d without sleeping.
func (w movedWorld) pass(d time.Duration) {
	w.t.Helper()
	w.ahead.Add(int64(d))
	if err := w.c.FollowClock(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
	w.settle()
}

// connected returns a client with its own connection, and a function that closes the connection.
func (w movedWorld) connected() (*client, context.CancelFunc) {
	c := w.client()
	var end context.CancelFunc
	c.connection, end = context.WithCancel(w.t.Context())
	return c, end
}

// Group members that are connected and send heartbeats stay in their stable generation when the coordinator's clock
// repeatedly jumps far past their session timeouts.
func TestMembersThatAreAliveStay(t *testing.T) {
	for _, silence := range []time.Duration{0, 3 * time.Second} { // since they have joined
		moved(t, Config{}, func(w movedWorld) {
			a, _ := w.connected()
			b, _ := w.connected()
			w.stable(a, b)
			beat(silence, a, b)
			for range 5 {
				w.pass(24 * time.Hour)
				time.Sleep(2 * time.Second)
				want(w.t, "heartbeat of the first", a.heartbeat(), nil)
				want(w.t, "heartbeat of the second", b.heartbeat(), nil)
			}
			w.wantState(Stable, 2)
		})
	}
}

// When the coordinator's clock jumps past the session timeout, a group member whose connection has closed is removed
// immediately, even if it closes only after the jump. A member that is connected but silent is removed after two
// heartbeat intervals.
func TestMembersThatAreGoneAreRemoved(t *testing.T) {
	moved(t, Config{}, func(w movedWorld) {
		dead, kill := w.connected()
		dies, killLater := w.connected()
		hangs, _ := w.connected()
		lives, _ := w.connected()
		for _, c := range []*client{dead, dies, hangs, lives} {
			c.session = time.Minute
		}
		w.stable(dead, dies, hangs, lives)
		beat(5*time.Second, dead, dies, hangs, lives)
		kill()
		w.pass(time.Hour)
		w.wantState(PreparingRebalance, 3)
		killLater()
		w.settle()
		w.wantState(PreparingRebalance, 2)
		want(w.t, "heartbeat of the one that lives", lives.heartbeat(), kerr.RebalanceInProgress)
		again := later(lives.enter)
		time.Sleep(5 * time.Second)
		w.wantState(PreparingRebalance, 2)
		time.Sleep(time.Second)
		wantResult(w.t, "it joins again", again, nil)
		w.wantState(Stable, 1)
	})
}

// Several moves end the session of a dead member as their sum does, whenever the broker sees its connection close.
// PassTime makes two if a transaction is open.
func TestMovesAddUpForAMemberThatIsGone(t *testing.T) {
	moves := []time.Duration{20 * time.Second, 20 * time.Second, 6 * time.Second}
	for before := range len(moves) + 1 { // the number of moves before the connection closes
		for _, silence := range []time.Duration{0, 4 * time.Second} {
			moved(t, Config{}, func(w movedWorld) {
				dead, kill := w.connected()
				dead.session = 45 * time.Second
				w.stable(dead)
				want(w.t, "commit", dead.commit(0, 5), nil) // so that the group stays
				beat(silence, dead)
				for i, d := range moves {
					if i == before {
						kill()
					}
					w.wantState(Stable, 1)
					w.pass(d)
				}
				kill()
				w.settle()
				w.wantState(Empty, 0)
			})
		}
	}
}

// A heartbeat between two moves begins a new session.
func TestAHeartbeatCancelsEarlierMoves(t *testing.T) {
	moved(t, Config{}, func(w movedWorld) {
		member, kill := w.connected()
		member.session = 45 * time.Second
		w.stable(member)
		w.pass(40 * time.Second)
		want(w.t, "heartbeat", member.heartbeat(), nil)
		kill()
		w.pass(6 * time.Second)
		w.wantState(Stable, 1)
	})
}

// When the clock jumps, the offsets of a group whose last member has died expire as if its session had ended on time,
// and the group expires with them. A group with a member keeps its offsets.
func TestOffsetsExpireWithTheClock(t *testing.T) {
	moved(t, Config{}, func(w movedWorld) {
		dead, kill := w.connected()
		lives, _ := w.connected()
		lives.group = "other"
		w.stable(dead, lives)
		want(w.t, "commit", dead.commit(0, 5), nil)
		want(w.t, "commit", lives.commit(0, 6), nil)
		kill()
		w.pass(6 * 24 * time.Hour)
		w.wantFetch("g", 0, false, 5, nil)
		w.pass(2 * 24 * time.Hour)
		w.wantFetch("g", 0, false, -1, nil)
		w.wantFetch("other", 0, false, 6, nil)
		if state := w.describe("g").State; state != Dead.String() {
			w.t.Errorf("the group is %s", state)
		}
		w.restart()
		w.settle()
		w.wantFetch("other", 0, false, 6, nil)
	})
}

// When the clock jumps past the retention time, the offsets of a group whose members hang expire as if their sessions
// had ended on time, unless a member has sent a heartbeat or left since the jump.
func TestOffsetsOfMembersThatHangExpireWithTheClock(t *testing.T) {
	for _, test := range []struct {
		name string
		then func(w movedWorld, second *client, kill func())
		want int64
	}{
		{"both hang", func(movedWorld, *client, func()) {}, -1},
		{"the clock moves again", func(w movedWorld, _ *client, _ func()) { w.pass(time.Second) }, -1},
		{"one dies", func(_ movedWorld, _ *client, kill func()) { kill() }, -1},
		{"one leaves", func(w movedWorld, second *client, _ func()) { want(w.t, "leave", second.leave(), nil) }, 5},
		{"one is heard", func(w movedWorld, second *client, _ func()) { want(w.t, "heartbeat", second.heartbeat(), nil) }, 5},
	} {
		t.Run(test.name, func(t *testing.T) {
			moved(t, Config{}, func(w movedWorld) {
				first, _ := w.connected()
				second, kill := w.connected()
				lives, _ := w.connected()
				lives.group = "other"
				w.stable(first, second, lives)
				want(w.t, "commit", first.commit(0, 5), nil)
				w.pass(8 * day)
				test.then(w, second, kill)
				beat(2*first.session, lives)
				w.wantState(Empty, 0)
				w.pass(time.Second)
				w.wantFetch("g", 0, false, test.want, nil)
			})
		})
	}
}
