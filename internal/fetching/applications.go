package fetching

import "hash/maphash"

// NoteApplication records that a thread of Kafka Streams uses a connection for its group. Unlike a membership, this also lasts
// while the thread leaves the group and joins again, as it does after a fence.
func (t *Tracker) NoteApplication(connection int64, group string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.applicationOf == nil {
		t.applicationOf, t.applications = map[int64]uint64{}, map[uint64]bool{}
	}
	if len(t.applications) >= maxClients {
		clear(t.applications)
	}
	key := maphash.String(seed, group)
	t.applicationOf[connection], t.applications[key] = key, true
}

// Application reports whether Kafka Streams has used a group at this broker, and whether one of its connections is still open.
func (t *Tracker) Application(group string) (isKnown, isConnected bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := maphash.String(seed, group)
	for _, other := range t.applicationOf {
		if other == key {
			return true, true
		}
	}
	return t.applications[key], false
}
