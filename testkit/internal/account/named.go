package account

import (
	"maps"
	"math"
	"slices"
	"sync"
	"time"
)

// maxNamed limits the names that a Named remembers, and maxNameBytes the length of each.
const maxNamed, maxNameBytes = 1024, 1000

// Named remembers the groups and topics that tests have waited for or read. Their lines come first, and are not shared.
// It is safe for concurrent use, and the zero value is empty.
type Named struct {
	mu   sync.Mutex       // guards last
	last map[string]int64 // by the subject of a line, in Unix nanoseconds
}

// Add notes that a test uses a group and topics now. Empty names are ignored.
func (n *Named) Add(group string, topics ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.addLocked(group, groupSubject)
	for _, topic := range topics[:min(len(topics), maxNamed/2)] {
		n.addLocked(topic, topicSubject)
	}
}

func (n *Named) addLocked(name string, subject func(string) string) {
	if name == "" || len(name) > maxNameBytes {
		return
	}
	if n.last == nil {
		n.last = map[string]int64{}
	}
	if len(n.last) >= maxNamed {
		median := slices.Sorted(maps.Values(n.last))[maxNamed/2]
		maps.DeleteFunc(n.last, func(_ string, at int64) bool { return at <= median })
	}
	n.last[subject(name)] = time.Now().UnixNano()
}

// has reports whether a subject was used since the time from. n may be nil.
func (n *Named) has(subject string, from int64) bool {
	if n == nil {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	at, found := n.last[subject]
	return found && at >= from
}

func groupSubject(group string) string { return "group " + group }
func topicSubject(topic string) string { return "topic " + topic }

// isNamed reports whether the scope selects a subject by its name, or a test has used it in the period.
func (p *period) isNamed(subject string) bool {
	isSelected := slices.ContainsFunc(p.Scope.Topics, func(topic string) bool { return topicSubject(topic) == subject })
	return isSelected || subject == groupSubject(p.Group) || p.Named.has(subject, p.from)
}

// namedFirst moves the lines about what a test has used to the front, and keeps them from being cut.
func (p *period) namedFirst(lines []Line) []Line {
	var named, others []Line
	for _, l := range lines {
		if p.Named.has(l.Subject, p.from) {
			l.last = math.MaxInt64
			named = append(named, l)
		} else {
			others = append(others, l)
		}
	}
	return append(named, others...)
}
