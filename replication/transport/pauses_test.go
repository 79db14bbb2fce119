package transport

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/protocol/memnet"
)

func TestStallsAreSummed(t *testing.T) {
	const interval = 250 * time.Millisecond
	began := time.Now()
	at := func(ms int) time.Time { return began.Add(time.Duration(ms) * time.Millisecond) }
	type beat struct{ due, at int } // in ms
	for _, c := range []struct {
		name      string
		beats     []beat
		due       int // when the next ping is due; 0 if none is
		age, want int // in ms, measured at 10 s
	}{
		{"a pulse on time is no stall", []beat{{9000, 9000}, {9250, 9250}, {9500, 9500}}, 10100, 1000, 0},
		{"a little late is none", []beat{{9000, 9025}, {9275, 9300}}, 10100, 1000, 0},
		{"one that is over counts", []beat{{9200, 9600}}, 10100, 1000, 400},
		{"several add up", []beat{{9000, 9300}, {9500, 9800}}, 10100, 1000, 600},
		{"one that is not over counts", []beat{{7750, 7750}}, 8000, 2500, 2000},
		{"that and an earlier one add up", []beat{{9000, 9300}}, 9400, 1000, 900},
		{"what was before the silence does not count", []beat{{7000, 8500}}, 10100, 1000, 0},
		{"what began before it counts in part", []beat{{8000, 9200}}, 10100, 1000, 200},
		{"no more than the silence itself counts", []beat{{2000, 2000}}, 2250, 1000, 1000},
	} {
		t.Run(c.name, func(t *testing.T) {
			var s pauses
			for _, b := range c.beats {
				s.expectPing(at(b.due))
				s.expectPing(at(b.at)) // the loop runs and starts to send the pings
				s.pingSent(at(b.at), interval)
			}
			if c.due > 0 {
				s.expectPing(at(c.due))
			}
			if got, want := s.within(time.Duration(c.age)*time.Millisecond, at(10_000)), time.Duration(c.want)*time.Millisecond; got != want {
				t.Errorf("stalls of the last %d ms sum to %v, want %v", c.age, got, want)
			}
		})
	}
}

// Only the newest maxPauses pauses of the process are remembered: within does not count older ones.
func TestOldPausesAreForgotten(t *testing.T) {
	var s pauses
	now := time.Now()
	for range 3 * maxPauses {
		s.expectPing(now)
		now = now.Add(time.Second)
		s.pingSent(now, time.Millisecond)
	}
	if got, want := s.within(time.Hour, now), maxPauses*time.Second; got != want {
		t.Errorf("stalls sum to %v, want %v", got, want)
	}
}

// A node whose process was paused declares no peer dead because of the pause, even if it is queried before its ping
// loop has run again. AnsweredRecently is still false until the peer responds, because the peer may have declared this
// node dead.
func TestStalledNodeGivesNobodyUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		one, two := start(t, network, 1, nil), start(t, network, 2, nil)
		join(t, one, two)
		peer := one.Peer(2)
		time.Sleep(5*time.Second + one.cfg.PingInterval/2) // between two pings
		for len(one.changes) > 0 {
			<-one.changes
		}
		stall := func() { // as if the ping loop were 2 s late and nothing had been read meanwhile
			one.stalls.mu.Lock()
			one.stalls.due = time.Now().Add(-2 * time.Second)
			one.stalls.mu.Unlock()
			peer.contact.Store(int64(time.Since(one.began) - 2200*time.Millisecond))
		}
		stall()
		if peer.updateAlive(); !peer.Alive() {
			t.Error("a node that stands still gives another up")
		}
		if peer.AnsweredRecently() {
			t.Error("a node that stands still takes it that another hears it")
		}
		one.stalls.pingSent(time.Now(), one.cfg.PingInterval)
		if peer.updateAlive(); !peer.Alive() || peer.AnsweredRecently() {
			t.Errorf("after a stall a peer is alive: %v, near: %v; want true and false until it answers", peer.Alive(), peer.AnsweredRecently())
		}
		if !peer.Resumed().IsZero() {
			t.Error("a peer counts as having answered again before it has")
		}
		time.Sleep(one.cfg.PingInterval)
		if !peer.AnsweredRecently() || peer.Resumed().IsZero() {
			t.Errorf("when it answered, a peer is near: %v, resumed at %v; want true and a time", peer.AnsweredRecently(), peer.Resumed())
		}
		if len(one.changes) > 0 {
			t.Error("the stall was told as a change")
		}
		time.Sleep(5 * time.Second)
		network.Cut(hostOf(2), hostOf(1))
		stall()
		cut := time.Now()
		for peer.Alive() {
			<-one.changes
		}
		if took := time.Since(cut); took < 700*time.Millisecond || took > 1500*time.Millisecond {
			t.Errorf("a peer that is silent after a stall was given up %v after it, want about 1s as any other", took)
		}
	})
}
