package fetching

import "hash/maphash"

// A Balance compares, for a client id and a partition at the last reset, the members that had the partition with the
// connections that had fetched it. If the sum of all brokers is positive, a former member has yet to send its first fetch,
// which looks like that of a new consumer.
type Balance struct {
	Client string
	Partition
	Unfetched int // members minus connections
}

// NoteAssignment records the partitions that a member gets in response to a request that arrived at the given time.
func (t *Tracker) NoteAssignment(group, member string, partitions []Partition, arrived Stamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if m := t.members[memberKey(group, member)]; m != nil {
		m.assigned = partitions
		if t.reset.After(arrived) { // the reset has overtaken the response
			t.addBalanceLocked(m.client, 1, partitions...)
		}
	}
}

func (t *Tracker) addBalanceLocked(client uint64, count int, partitions ...Partition) {
	if t.balances[client] == nil {
		t.balances[client] = map[Partition]int{}
	}
	for _, p := range partitions {
		t.balances[client][p] += count
	}
}

// subtractFetched subtracts the partitions that a connection has fetched from the balances.
func (t *Tracker) subtractFetched(c *Connection) {
	fetched := map[string][]Partition{}
	c.mu.Lock()
	for _, s := range c.streams {
		if s.Group == "" {
			fetched[s.Client] = append(fetched[s.Client], s.Partition)
		}
	}
	c.mu.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	for client, partitions := range fetched {
		t.addBalanceLocked(maphash.String(seed, client), -1, partitions...)
	}
}

// Balances returns this broker's balances of the given client ids.
func (t *Tracker) Balances(clients map[string]bool) (balances []Balance) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for client := range clients {
		for p, count := range t.balances[maphash.String(seed, client)] {
			balances = append(balances, Balance{client, p, count})
		}
	}
	return balances
}
