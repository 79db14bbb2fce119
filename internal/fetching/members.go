package fetching

import (
	"cmp"
	"hash/maphash"
	"maps"
	"slices"
	"time"
)

const (
	// maxMemberships limits the groups that are tracked per connection. A consumer has one.
	maxMemberships = 100
	// reconnectTime is how long a member counts without a connection. Clients close the one to their coordinator when another
	// broker reports the reset, which can be before this broker has noticed it.
	reconnectTime = 3 * time.Second
	// maxDisconnected limits the number of such members.
	maxDisconnected = 1000
)

// A membership is a member of a consumer group, as its requests show it. Unlike the group, it outlives a reset.
type membership struct {
	key, client uint64 // the hashes of group and member id, and of the client id
	joined      Stamp  // zero if the member joined on a connection that is closed, or at another broker
	left        bool
	assigned    []Partition
	connections int   // franz-go joins on one, and sends heartbeats on another
	closed      Stamp // when the last of them was closed
}

func memberKey(group, member string) uint64 {
	return maphash.Comparable(seed, [2]string{group, member})
}

// NoteMember records that a connection sends a request as a member of a group. If the request joined the group, joined
// is its arrival time; otherwise it is zero.
func (t *Tracker) NoteMember(connection int64, client, group, member string, joined Stamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.members == nil {
		t.members, t.memberships = map[uint64]*membership{}, map[int64]map[uint64]*membership{}
		t.disconnected = map[uint64]*membership{}
	}
	if count := len(t.memberships[connection]); count == 0 || count > maxMemberships {
		t.forgetMemberships(connection)
		t.memberships[connection] = map[uint64]*membership{}
	}
	key := memberKey(group, member)
	if t.members[key] == nil {
		t.members[key] = cmp.Or(t.disconnected[key], &membership{key: key, client: maphash.String(seed, client)})
		delete(t.disconnected, key)
	}
	m := t.members[key]
	if joined.After(m.joined) {
		m.joined, m.left = joined, false
	}
	groups, groupKey := t.memberships[connection], maphash.String(seed, group)
	m.connections++
	if before := groups[groupKey]; before != nil {
		t.detach(before)
	}
	groups[groupKey] = m
}

func (t *Tracker) detach(m *membership) {
	if m.connections--; m.connections == 0 {
		delete(t.members, m.key)
	}
}

func (t *Tracker) forgetMemberships(connection int64) {
	for _, m := range t.memberships[connection] {
		if t.detach(m); m.connections > 0 || m.left {
			continue
		}
		if len(t.disconnected) == maxDisconnected {
			t.dropDisconnected()
		}
		if len(t.disconnected) < maxDisconnected {
			m.closed, t.disconnected[m.key] = Now(), m
		}
	}
	delete(t.memberships, connection)
}

// dropDisconnected removes the members that have had no connection for reconnectTime.
func (t *Tracker) dropDisconnected() {
	now := Now()
	maps.DeleteFunc(t.disconnected, func(_ uint64, m *membership) bool { return now.At-m.closed.At > int64(reconnectTime) })
}

// NoteLeave records that a member leaves its group.
func (t *Tracker) NoteLeave(group, member string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := memberKey(group, member)
	if m := cmp.Or(t.members[key], t.disconnected[key]); m != nil {
		m.left = true
	}
}

// IsFormerMember reports whether a connection acts as a member of a group that it has not joined since the last reset.
func (t *Tracker) IsFormerMember(connection int64, group string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.memberships[connection][maphash.String(seed, group)]
	return m != nil && !m.left && t.reset.After(m.joined)
}

// NoteReset records that a reset has deleted all groups.
func (t *Tracker) NoteReset() {
	t.mu.Lock()
	t.reset, t.atReset = Now(), map[uint64][]*membership{}
	t.dropDisconnected()
	for _, members := range []map[uint64]*membership{t.members, t.disconnected} {
		for _, m := range members {
			t.atReset[m.client] = append(t.atReset[m.client], m)
		}
	}
	t.balances = map[uint64]map[Partition]int{}
	for _, m := range t.members {
		if !m.left {
			t.addBalanceLocked(m.client, 1, m.assigned...)
		}
	}
	connections := maps.Clone(t.connections)
	t.mu.Unlock()
	for _, c := range connections {
		t.subtractFetched(c)
	}
}

// WasReset reports whether a reset that deleted all groups has been recorded with NoteReset.
func (t *Tracker) WasReset() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.reset != Stamp{}
}

// Survivors returns the client ids in clients that had a member at the last reset which has not left since. A
// connection that closes after the reset does not count as leaving: Java's client closes it to find the new
// coordinator.
func (t *Tracker) Survivors(clients map[string]bool) (survivors []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for client := range clients {
		if slices.ContainsFunc(t.atReset[maphash.String(seed, client)], func(m *membership) bool { return !m.left }) {
			survivors = append(survivors, client)
		}
	}
	return survivors
}
