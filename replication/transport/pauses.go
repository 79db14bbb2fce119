package transport

import (
	"runtime"
	"sync"
	"time"
)

// pauses records the periods in which this process did not run, because it was stopped or starved of CPU. Messages that
// arrived in the meantime are unread, so the silence of other nodes then proves nothing. Pauses are taken into account
// only for declaring others dead, never for continuing as the leader.
//
// A pause ends when the ping loop runs again. While the loop is overdue, the pause counts as ongoing, because a caller
// may run before the loop does.
type pauses struct {
	mu     sync.Mutex // guards the fields below
	due    time.Time  // when the ping loop should run next, or should have; zero if not set
	past   [maxPauses]pause
	oldest int // index into past
}

type pause struct{ from, to time.Time }

// maxPauses is the number of pauses that are remembered. At one ping every 250 ms they cover at least 16 s, and no
// silence takes longer than that to count.
const maxPauses = 64

// yieldsBeforePing is how often the ping loop lets other goroutines run first. Goroutines that wait for a timer are
// scheduled before those that wait for the network. So a ping loop that is on time does not prove that responses which
// have arrived were read.
const yieldsBeforePing = 2

// runPings pings all peers and updates their liveness at every PingInterval, until the mesh closes. It records its own
// delays as pauses of this process.
func (m *Mesh) runPings() {
	interval := m.cfg.PingInterval
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		m.stalls.expectPing(time.Now().Add(interval))
		select {
		case <-ticker.C:
		case <-m.ctx.Done():
			return
		}
		m.stalls.expectPing(time.Now())
		for range yieldsBeforePing {
			runtime.Gosched()
		}
		m.stalls.pingSent(time.Now(), interval)
		for _, p := range m.Peers() {
			p.updateAlive()
			p.pingOnce()
		}
	}
}

// pausedFor returns how long this process was stopped or starved of CPU during the period of length age that ends now.
// It returns 0 if age is less than DeadAfter.
func (m *Mesh) pausedFor(age time.Duration) time.Duration {
	if age < m.cfg.DeadAfter {
		return 0 // too short to count
	}
	return m.stalls.within(age, time.Now())
}

// expectPing records the time by which the ping loop should run next, unless an earlier one is already recorded.
func (s *pauses) expectPing(due time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.due.IsZero() || due.Before(s.due) {
		s.due = due
	}
}

// pingSent records that the ping loop ran at now. If it was late by more than a tenth of interval, the delay is
// recorded as a pause of the process.
func (s *pauses) pingSent(now time.Time, interval time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.due) > interval/10 {
		s.past[s.oldest] = pause{s.due, now}
		s.oldest = (s.oldest + 1) % maxPauses
	}
	s.due = time.Time{}
}

// within returns how much of the period of length age before now this process was paused, including a pause that is still ongoing.
func (s *pauses) within(age time.Duration, now time.Time) (sum time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	from := now.Add(-age)
	for _, one := range s.past {
		if one.from.Before(from) {
			one.from = from
		}
		sum += max(0, one.to.Sub(one.from))
	}
	if s.due.IsZero() {
		return sum
	}
	return sum + max(0, min(now.Sub(s.due), age))
}
