package vfs

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
)

// sector is the number of bytes that a disk writes atomically.
const sector = 512

// A CrashMode determines what happens to unsynced data in a simulated crash.
type CrashMode int

// The crash modes.
const (
	Killed CrashMode = iota // the process died; the operating system kept all data
	Lost                    // power loss: all unsynced data is lost
	Partly                  // power loss: a random subset of the unsynced sectors and directory entries survives
	Torn                    // power loss: unsynced bytes survive up to a random sector
	Prefix                  // power loss: unsynced bytes survive up to a random byte
)

// Modes lists all crash modes.
var Modes = []CrashMode{Killed, Lost, Partly, Torn, Prefix}

// A tear chooses at random how much of the write that a crash interrupts is stored.
type tear struct{ rng *rand.Rand }

func (t *tear) cut(n int) int { return t.rng.IntN(n + 1) }

// CrashAfter lets n more mutations succeed (writes, truncations, syncs, creations, renames, removals). After that,
// every operation fails with ErrCrashed until Crash is called. If the first failing mutation is a write, a random
// prefix of it, determined by seed, is stored.
func (m *Mem) CrashAfter(n int, seed uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.budget, m.torn = n, &tear{rand.New(rand.NewPCG(seed, 1))}
}

// Mutations returns the number of changes made to the file system so far.
func (m *Mem) Mutations() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mutations
}

// Crash simulates a crash and a restart: open files become invalid, locks are released, and unsynced data is kept or
// lost according to mode. The same seed gives the same result.
func (m *Mem) Crash(mode CrashMode, seed uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.generation++
	m.budget = -1
	m.crashed = false
	m.torn = nil
	clear(m.locks)
	if mode != Killed {
		m.boot++
		m.root.crash(mode, rand.New(rand.NewPCG(seed, 2)))
	}
}

// Boot returns the simulated boot id: the number of power losses so far, as a string.
func (m *Mem) Boot() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return strconv.Itoa(m.boot)
}

// crash simulates a power loss in the tree at n. It keeps the durable data and, depending on mode, a random part of the rest.
func (n *node) crash(mode CrashMode, rng *rand.Rand) {
	if n.dir == nil {
		n.crashFile(mode, rng)
		return
	}
	left := make(map[string]*node, len(n.durable))
	for _, name := range sortedNames(n.durable, n.dir) {
		entry := n.durable[name]
		if mode == Partly && n.durable[name] != n.dir[name] && rng.IntN(2) == 0 {
			entry = n.dir[name]
		}
		if entry != nil {
			entry.crash(mode, rng)
			left[name] = entry
		}
	}
	n.dir = left
	n.durable = maps.Clone(left)
}

// rollBack undoes all changes to the simulated file since its last sync.
func (n *node) rollBack() {
	for _, u := range slices.Backward(n.undo) {
		if u.size < int64(len(n.data)) {
			n.data = n.data[:u.size]
		} else {
			n.grow(u.size)
		}
		copy(n.data[min(u.off, u.size):], u.old)
	}
	n.undo = nil
}

func (n *node) crashFile(mode CrashMode, rng *rand.Rand) {
	defer n.revertLost()
	if len(n.undo) == 0 {
		return
	}
	seen := append([]byte(nil), n.data...)
	n.rollBack()
	switch mode {
	case Partly:
		n.merge(seen, func(int) bool { return rng.IntN(2) == 0 }, rng.IntN(2) == 0)
	case Torn:
		until := rng.IntN(len(seen)/sector + 2)
		n.merge(seen, func(i int) bool { return i < until }, false)
		if size := min(len(seen), until*sector); size > len(n.data) {
			n.grow(int64(size))
		}
	case Prefix:
		until := rng.IntN(len(seen) + 1)
		if until > len(n.data) {
			n.grow(int64(until))
		}
		copy(n.data, seen[:until])
	}
}

// merge copies into the simulated file the sectors of seen, its content before a crash, for whose number chosen returns
// true. The file grows to the end of the last chosen sector or, if wholeSize is true, gets the size of seen.
func (n *node) merge(seen []byte, chosen func(i int) bool, wholeSize bool) {
	for at := 0; at < len(seen); at += sector {
		part := seen[at:min(at+sector, len(seen))]
		if !chosen(at / sector) {
			continue
		}
		if end := at + len(part); end > len(n.data) {
			n.grow(int64(end))
		}
		copy(n.data[at:], part)
	}
	if wholeSize {
		if len(seen) > len(n.data) {
			n.grow(int64(len(seen)))
		}
		n.data = n.data[:len(seen)]
	}
}

// sortedNames returns the sorted union of the names in two directories.
func sortedNames(a, b map[string]*node) []string {
	all := maps.Clone(a)
	maps.Copy(all, b)
	return slices.Sorted(maps.Keys(all))
}
