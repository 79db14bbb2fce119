package quota

import (
	"maps"
	"sync"
	"time"
)

// A Meter measures the usage of one broker's clients, but only of those that have limits. It is safe for concurrent use.
type Meter struct {
	mu     sync.Mutex // guards the fields below
	used   map[used]*usage
	tidied time.Time
}

type used struct {
	key string
	by  Entity
}

// A usage is the consumption of the clients that share a limit. Meter.mu guards it.
type usage struct {
	rate   rate
	bucket bucket
	until  time.Time // after this time, the usage has no effect and can be removed
}

// useLocked returns the usage of the clients that share a limit, and creates it if necessary. It also removes expired
// usages periodically, because clients can have any number of names. The caller must hold m.mu.
func (m *Meter) useLocked(key string, by Entity, w Window, now time.Time) *usage {
	if m.used == nil {
		m.used = map[used]*usage{}
	}
	if now.Sub(m.tidied) > w.length() {
		maps.DeleteFunc(m.used, func(_ used, u *usage) bool { return now.After(u.until) })
		m.tidied = now
	}
	u := m.used[used{key, by}]
	if u == nil {
		u = new(usage)
		m.used[used{key, by}] = u
	}
	return u
}

// Record adds value to the client's usage of the quota with the given key, measured over w, and returns how long the
// client must be throttled. That is 0 if it is within its limit or has none.
func (m *Meter) Record(l Limits, w Window, key string, c Client, value float64, now time.Time) time.Duration {
	limit, by, ok := l.Find(key, c)
	if !ok {
		return 0
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	u := m.useLocked(key, by, w, now)
	u.rate.record(w, value, now)
	u.until = now.Add(w.length())
	return u.rate.rest(w, limit, now)
}

// Withdraw subtracts a value that was passed to Record for work that did not happen.
func (m *Meter) Withdraw(l Limits, w Window, key string, c Client, value float64, now time.Time) {
	m.Record(l, w, key, c, -value, now)
}

// Take removes tokens from the client's token bucket for the limit with the given key, which allows bursts, and returns
// how long the client must be throttled. If strict is set and the bucket is already overdrawn, it removes none and ok
// is false; a strict call that succeeds returns no throttle time.
func (m *Meter) Take(l Limits, w Window, key string, c Client, tokens float64, strict bool, now time.Time) (rest time.Duration, ok bool) {
	limit, by, limited := l.Find(key, c)
	if !limited {
		return 0, true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	u := m.useLocked(key, by, w, now)
	u.bucket.refill(w, limit, now)
	if rest = u.bucket.rest(limit); strict && rest > 0 {
		return rest, false
	}
	u.bucket.tokens -= tokens
	u.until = now.Add(w.length() + u.bucket.rest(limit))
	if strict {
		return 0, true
	}
	return u.bucket.rest(limit), true
}
