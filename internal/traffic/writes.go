package traffic

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// A Write is a Produce request. If a rule holds it back, it can store records, or outside of a transaction duplicates,
// after the service has committed its last offset.
type Write struct {
	Client     string
	Conn       int64
	Topics     []string
	ProducerID int64 // -1 without idempotence
	Rule       Rule
	Due        time.Time // when the rule lets it go
	Copied     bool      // another request may have stored its records
	Repeated   bool      // its producer has sent it again, and the broker stores it at most once

	TransactionalID string
}

// HoldWrite records that a rule holds w back, until the caller calls executed.
func (t *Tracker) HoldWrite(w Write) (executed func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.writes == nil {
		t.writes = map[int64]*Write{}
	}
	t.last++
	number := t.last
	t.writes[number] = &w
	return sync.OnceFunc(func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.writes, number)
	})
}

// SeeWrite marks the held requests of which w may be a retry: as repeated if the broker can recognize that, or else as copied.
func (t *Tracker) SeeWrite(w Write) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, held := range t.writes {
		sameTopic := slices.ContainsFunc(w.Topics, func(topic string) bool { return slices.Contains(held.Topics, topic) })
		idempotent := w.ProducerID >= 0 && w.ProducerID == held.ProducerID
		switch {
		case !sameTopic || w.Conn == held.Conn:
		case idempotent:
			held.Repeated = true
		case w.TransactionalID == "" && held.TransactionalID == "":
			held.Copied = true
		}
	}
}

// copiedWritesLocked returns the held requests that may store duplicates.
func (t *Tracker) copiedWritesLocked() (copied []Unconfirmed) {
	for number, w := range t.writes {
		if w.Copied {
			copied = append(copied, Unconfirmed{First: number, API: "Produce", Client: w.Client, Rule: w.Rule, State: Held, Due: time.Until(w.Due)})
		}
	}
	return copied
}

// HeldWrites returns the held requests that may still add records to a topic.
func (t *Tracker) HeldWrites(topic string) (report Report) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, number := range slices.Sorted(maps.Keys(t.writes)) {
		if w := t.writes[number]; !w.Repeated && slices.Contains(w.Topics, topic) {
			report.Commits = append(report.Commits, Unconfirmed{First: number, API: "Produce", Client: w.Client, Rule: w.Rule, State: Held})
		}
	}
	return report
}
