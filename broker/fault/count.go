package fault

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"math"
	"strconv"
	"strings"
)

// This file counts the matches and the hits of a rule, for nth=, times=, per= and chance=.

// maxCounted limits the per= values that a rule counts separately; all others share one count.
const maxCounted = 4096

// A count has the numbers of a rule for one value of per=.
type count struct{ matches, hits int64 }

// countMatch counts an event that matches the rule, and reports whether the rule is due for it.
func (r *activeRule) countMatch(e *Event) bool {
	c := r.countFor(e)
	if c.matches++; c.matches < r.Rule.Nth || r.isSpentFor(e) {
		return false
	}
	if r.Rule.Chance == 0 {
		return true
	}
	// Use the event's number within its own client, so that the interleaving of clients does not matter.
	key := r.countingKey(e, "each")
	draws := r.countAt("each " + key)
	draws.matches++
	return randomShare(r.Rule.Seed, key, draws.matches) < r.Rule.Chance
}

// isSpent reports whether the rule has had all its hits, and so acts on no later request. A rule
// with per= is never spent, because a new client or partition may always appear.
func (r *activeRule) isSpent() bool {
	together := r.Rule.Per == "" || r.Rule.Per == "all"
	return together && r.isSpentFor(new(Event))
}

// isSpentFor reports whether the rule has had all its hits among the requests that it counts
// together with e.
func (r *activeRule) isSpentFor(e *Event) bool {
	return r.Rule.Times > 0 && r.countFor(e).hits >= r.Rule.Times
}

func (r *activeRule) countFor(e *Event) *count { return r.countAt(r.countingKey(e, r.Rule.Per)) }

func (r *activeRule) countAt(key string) *count {
	if r.counts[key] == nil && len(r.counts) >= maxCounted {
		key = "all others"
	}
	if r.counts[key] == nil {
		r.counts[key] = new(count)
	}
	return r.counts[key]
}

// countingKey returns the key under which e is counted for the per= value per, such as its client ID. Events with the
// same key share a counter.
func (r *activeRule) countingKey(e *Event, per string) string {
	switch per {
	case "client":
		return e.ClientID
	case "connection":
		return strconv.FormatInt(e.Conn, 10)
	case "group":
		return strings.Join(e.Groups, " ")
	case "partition":
		if p := r.Rule.Match.part(e); p != nil {
			return fmt.Sprint(p.Topic, "-", p.Partition)
		}
	case "pid":
		return strconv.FormatInt(e.ProducerID, 10)
	case "txid":
		return e.TransactionalID
	case "each":
		return fmt.Sprintf("%d %q %q %q %s", e.Key, e.ClientID, e.Groups, e.TransactionalID, r.countingKey(e, "partition"))
	}
	return ""
}

// randomShare returns a pseudo-random number in [0, 1) that depends only on its arguments.
func randomShare(seed uint64, key string, n int64) float64 {
	h := fnv.New64a()
	var numbers [16]byte
	binary.BigEndian.PutUint64(numbers[:], seed)
	binary.BigEndian.PutUint64(numbers[8:], uint64(n))
	_, _ = h.Write(numbers[:]) // a hash never fails
	_, _ = h.Write([]byte(key))
	x := h.Sum64() // FNV's high bits are poor: SplitMix64's finisher
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return float64((x^x>>31)>>11) / math.Exp2(53)
}
