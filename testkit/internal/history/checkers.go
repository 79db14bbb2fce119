package history

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/checkers"
	"github.com/oncelog/oncelog/protocol/event"
)

// Checkers finds the events that only oncelog conformance or oncelog verify has caused. The zero value is ready to use.
type Checkers struct {
	Limit int // if it is positive, a set of that many requests or names is emptied

	hit    map[event.RequestID]bool // their requests that a fault rule has hit
	shared map[string]bool          // their topics, groups and transactional ids that a rule has hit, or an application has used

	lastCase   int64          // the time of the newest event of a case of the suite
	amongCases map[int64]bool // the times of the suite's rejections that have followed such an event within caseWindow

	// Only History.Checkers sets these, because they need later events.
	outages    [][2]int64       // from when to when brokers were down or faults lasted, in order and without overlaps
	handshakes map[[2]int64]int // the rejected SaslHandshake requests of the suite, by node and connection
}

// caseWindow is how long after the last event of a case, in nanoseconds, the suite counts as running.
const caseWindow = int64(3 * time.Second)

// usingKinds lists the events in which a client uses a topic, a group or a transactional id, and does not only look at it.
var usingKinds = []event.Kind{event.Append, event.Transaction, event.Group, event.Commit, event.Delivery}

// Add notes what e shows about the requests and the names of the two commands.
func (c *Checkers) Add(e *event.Event) {
	c.followCases(e)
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

// followCases notes whether e comes from a case of the suite, or is a rejection without names that closely follows one.
func (c *Checkers) followCases(e *event.Event) {
	if e.Kind != event.Leader && checkers.OfClient(e.Client) != checkers.Suite {
		return
	}
	changesUser := e.API == kmsg.AlterUserSCRAMCredentials.Int16()
	if changesUser || checkers.OfName(cmp.Or(e.Topic, e.Group, e.TransactionalID)) == checkers.Suite {
		c.lastCase = e.At
	} else if e.Kind == event.Refused && e.At-c.lastCase < caseWindow {
		c.amongCases = withKey(c.amongCases, e.At, c.Limit)
	}
}

// IsAmongCases reports whether the suite was running cases when it got the rejection e, which names nothing.
func (c *Checkers) IsAmongCases(e *event.Event) bool { return c.amongCases[e.At] }

// IsOnlyHandshake reports whether the rejected SaslHandshake e of the suite is known to be the only one of its connection.
func (c *Checkers) IsOnlyHandshake(e *event.Event) bool {
	return c.handshakes[[2]int64{int64(e.Node), e.Conn}] == 1
}

// IsDuringOutage reports whether a broker was down, or a fault lasted, at the time of e. Only the result of History.Checkers knows.
func (c *Checkers) IsDuringOutage(e *event.Event) bool {
	i, _ := slices.BinarySearchFunc(c.outages, e.At, func(span [2]int64, at int64) int { return cmp.Compare(span[1], at) })
	return i < len(c.outages) && c.outages[i][0] <= e.At
}

// outageTimes returns the value for Checkers.outages.
func (h *History) outageTimes() (merged [][2]int64) {
	var all [][2]int64
	add := func(begin, end *Event) {
		span := [2]int64{begin.At, math.MaxInt64}
		if end != nil {
			span[1] = end.At
		}
		all = append(all, span)
	}
	for _, o := range h.outages {
		add(o.Event, o.End)
	}
	for _, hit := range h.hits {
		if hit.Lasting {
			add(hit.Event, hit.End)
		}
	}
	slices.SortFunc(all, func(a, b [2]int64) int { return cmp.Compare(a[0], b[0]) })
	for _, span := range all {
		if last := len(merged) - 1; last >= 0 && span[0] <= merged[last][1] {
			merged[last][1] = max(merged[last][1], span[1])
		} else {
			merged = append(merged, span)
		}
	}
	return merged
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
	c := &Checkers{outages: h.outageTimes(), handshakes: map[[2]int64]int{}}
	for e := range h.all {
		c.Add(e.Event)
		if e.Kind == event.Refused && e.API == kmsg.SASLHandshake.Int16() && e.Client == checkers.Suite {
			c.handshakes[[2]int64{int64(e.Node), e.Conn}]++
		}
	}
	for e := range h.all {
		// The proxy's copy of a request has another id.
		if id, ok := e.RequestID(); ok && e.Request.CopyOf != nil {
			c.hit = withKey(c.hit, id, 0)
		}
	}
	return c
}
