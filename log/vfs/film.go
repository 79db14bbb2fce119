package vfs

import (
	"math/rand/v2"
	"slices"
)

// A film holds the callback that Mem.Film calls before each mutation.
type film struct {
	rng  *rand.Rand
	look func(shoot func() *Mem)
	half *halfWrite // set if the next mutation is a write
}

type halfWrite struct {
	node *node
	p    []byte
	off  int64
}

// Film makes m call look before each later mutation; a nil look turns this off. look may call shoot, which returns a
// copy of the disk as it would be if the process stopped at that point: if the mutation is a write, a random prefix of
// it is stored. One run of a program thus yields every state in which it could crash. look must not use m in any other
// way.
func (m *Mem) Film(seed uint64, look func(shoot func() *Mem)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.film = nil
	if look != nil {
		m.film = &film{rng: rand.New(rand.NewPCG(seed, 3)), look: look}
	}
}

// nextLocked calls the callback set by Mem.Film before a mutation, and lets it take a copy of m in which a pending
// write is partly stored. The caller must hold m.mu.
func (f *film) nextLocked(m *Mem) {
	f.look(func() *Mem {
		copies := make(map[*node]*node)
		shot := NewMem()
		shot.root = m.root.clone(copies)
		if half := f.half; half != nil {
			half.node.clone(copies).write(half.p[:f.rng.IntN(len(half.p)+1)], half.off)
		}
		return shot
	})
	f.half = nil
}

// Clone returns a deep copy of the file system, with both synced and unsynced data. The copy has no open files and no locks.
func (m *Mem) Clone() *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := NewMem()
	next.root = m.root.clone(make(map[*node]*node))
	return next
}

// clone returns a deep copy of the tree at n. copies maps nodes to their copies, so that a node with two names is copied once.
func (n *node) clone(copies map[*node]*node) *node {
	if c := copies[n]; c != nil {
		return c
	}
	c := &node{data: slices.Clone(n.data), undo: slices.Clone(n.undo), mode: n.mode, changed: n.changed}
	copies[n] = c
	if n.lost != nil {
		c.lost = make(map[int64]*lostSector, len(n.lost))
		for number, p := range n.lost {
			same := *p
			c.lost[number] = &same
		}
	}
	if n.dir == nil {
		return c
	}
	c.dir, c.durable = make(map[string]*node, len(n.dir)), make(map[string]*node, len(n.durable))
	for name, child := range n.dir {
		c.dir[name] = child.clone(copies)
	}
	for name, child := range n.durable {
		c.durable[name] = child.clone(copies)
	}
	return c
}
