package memnet

import (
	"maps"
	"slices"
	"time"
)

// Cut holds back all traffic from one host to another until Heal is called: data, connection closes and new
// connections. As with an unplugged cable, neither side gets an error.
func (n *Network) Cut(from, to string) {
	n.setCuts(func(cuts map[direction]bool) { cuts[direction{from, to}] = true })
}

// Heal removes the Cut from one host to another and delivers the traffic that it held back.
func (n *Network) Heal(from, to string) {
	n.setCuts(func(cuts map[direction]bool) { delete(cuts, direction{from, to}) })
}

// HealAll removes all cuts and delays between hosts, and delivers the traffic that the cuts held back.
func (n *Network) HealAll() {
	n.mu.Lock()
	clear(n.slow)
	n.mu.Unlock()
	n.setCuts(func(cuts map[direction]bool) { clear(cuts) })
}

// setCuts applies change to the set of cuts and wakes all goroutines that may be waiting for a cut to heal.
func (n *Network) setCuts(change func(map[direction]bool)) {
	n.mu.Lock()
	change(n.cuts)
	close(n.changed)
	n.changed = make(chan struct{})
	streams := slices.Collect(maps.Keys(n.streams))
	n.mu.Unlock()
	for _, s := range streams {
		s.wake()
	}
}

// Slow delays the bytes that are written from one host to another from now on; 0 removes the delay. Bytes still arrive
// in order when the delay changes.
func (n *Network) Slow(from, to string, delay time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.slow[direction{from, to}] = delay
}

func (n *Network) isCut(d direction) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cuts[d]
}

func (n *Network) delay(d direction) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.slow[d]
}
