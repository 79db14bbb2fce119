package history

import (
	"cmp"
	"slices"

	"github.com/oncelog/oncelog/internal/checkers"
	"github.com/oncelog/oncelog/protocol/event"
)

// Checkers finds the events that only oncelog conformance or oncelog verify has caused. The zero value is ready to use.
type Checkers struct {
	Limit int // if it is positive, a set of that many requests or names is emptied

	hit    map[event.RequestID]bool // their requests that a fault rule has hit
	shared map[string]bool          // their topics, groups and transactional ids that a rule has hit, or an application has used
}

// usingKinds lists the events in which a client uses a topic, a group or a transactional id, and does not only look at it.
var usingKinds = []event.Kind{event.Append, event.Transaction, event.Group, event.Commit, event.Delivery}

// Add notes what e shows about the requests and the names of the two commands.
func (c *Checkers) Add(e *event.Event) {
	isFault := e.Kind == event.Fault
	if !isFault && (e.Client == "" || !slices.Contains(usingKinds, e.Kind) || checkers.OfClient(e.Client) != "") {
		return
	}
	if id, ok := e.RequestID(); ok && isFault && checkers.OfClient(e.Client) != "" {
		c.hit = withKey(c.hit, id, c.Limit)
	}
	for _, name := range []string{e.Topic, e.Group, e.TransactionalID} {
		if checkers.OfName(name) != "" {
			c.shared = withKey(c.shared, name, c.Limit)
		}
	}
}

// withKey adds a key to a set, which may be nil, and returns the set. It first empties one that has reached a positive limit.
func withKey[K comparable](set map[K]bool, key K, limit int) map[K]bool {
	if set == nil || limit > 0 && len(set) >= limit {
		set = map[K]bool{}
	}
	set[key] = true
	return set
}

// CheckerOf returns checkers.Suite or checkers.Verify if e is about a client of that command, and otherwise "". An event without a
// client, such as a timeout, counts by its transactional id or its group.
func CheckerOf(e *event.Event) string {
	if e.Client != "" {
		return checkers.OfClient(e.Client)
	}
	return checkers.OfName(cmp.Or(e.TransactionalID, e.Group))
}

// IsOwn reports whether one of the two commands has caused e, and neither a fault rule nor an application had a part in it.
func (c *Checkers) IsOwn(e *event.Event) bool {
	if e.Kind == event.Fault || CheckerOf(e) == "" {
		return false
	}
	if id, ok := e.RequestID(); ok && e.Client != "" {
		return !c.hit[id]
	}
	return !c.shared[e.TransactionalID] && !c.shared[e.Group] && !c.shared[e.Topic]
}

// Owns reports whether a topic, a group or a transactional id belongs to one of the two commands alone.
func (c *Checkers) Owns(name string) bool { return checkers.OfName(name) != "" && !c.shared[name] }

// Checkers returns what all events show about the two commands.
func (h *History) Checkers() *Checkers {
	c := new(Checkers)
	for e := range h.all {
		c.Add(e.Event)
	}
	for e := range h.all {
		// The proxy's copy of a request has another id.
		if id, ok := e.RequestID(); ok && e.Request.CopyOf != nil {
			c.hit = withKey(c.hit, id, 0)
		}
	}
	return c
}
