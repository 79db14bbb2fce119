package vfs

import "bytes"

// A lostSector is a sector that a failed sync should have written. Linux reports the failure once and treats the bytes
// as written: they can be read until the machine stops, but no later sync writes them unless they are modified again. A
// sector that was never on disk may also have lost its block; then no later write of it reaches the disk until the file
// is truncated below it. Linux loses whole pages; using sectors lets small tests see the same effect.
type lostSector struct {
	disk    []byte // the sector's content on disk
	noBlock bool
	dirty   bool // rewritten or truncated since the failed sync
}

// failSync simulates a failed sync as on Linux: the file's unsynced data stays readable, but later syncs do not write it.
func (f *memFile) failSync() {
	defer f.fs.mu.Unlock()
	if f.enter("sync") == nil {
		f.node.loseUnsynced()
	}
}

// loseUnsynced marks every unsynced sector of the file as lost, as a failed sync does.
func (n *node) loseUnsynced() {
	synced := n.synced()
	for at := 0; at < len(n.data); at += sector {
		number := int64(at / sector)
		if known := n.lost[number]; known != nil {
			known.dirty = false
			continue
		}
		disk := synced[min(at, len(synced)):min(at+sector, len(synced))]
		if bytes.Equal(disk, n.data[at:min(at+sector, len(n.data))]) {
			continue
		}
		if n.lost == nil {
			n.lost = make(map[int64]*lostSector)
		}
		n.lost[number] = &lostSector{disk: bytes.Clone(disk), noBlock: at >= len(synced)}
	}
}

// synced returns the file's content as of its last successful sync.
func (n *node) synced() []byte {
	before := node{data: bytes.Clone(n.data), undo: n.undo}
	before.rollBack()
	return before.data
}

// touch marks as dirty the sectors that a failed sync lost and that overlap the bytes [from, to), so that the next sync
// writes them.
func (n *node) touch(from, to int64) {
	for number, p := range n.lost {
		if number*sector < to && (number+1)*sector > from {
			p.dirty = true
		}
	}
}

// cutOff updates the sectors that a failed sync lost, after a truncation to size: those that extend beyond it become
// dirty, and those entirely beyond it get new disk blocks.
func (n *node) cutOff(size int64) {
	for number, p := range n.lost {
		if (number+1)*sector > size {
			p.dirty = true
		}
		if number*sector >= size {
			p.noBlock = false
		}
	}
}

// syncLost updates the set of sectors that a failed sync lost, after a successful sync: it removes those that were
// rewritten since and have a disk block.
func (n *node) syncLost() {
	for number, p := range n.lost {
		if p.dirty && !p.noBlock {
			delete(n.lost, number)
		}
	}
}

// revertLost replaces the content of each sector that a failed sync lost with its content on disk, as a power loss does.
func (n *node) revertLost() {
	for number, p := range n.lost {
		if at := number * sector; at < int64(len(n.data)) {
			held := n.data[at:min(at+sector, int64(len(n.data)))]
			clear(held[copy(held, p.disk):])
		}
	}
	n.lost = nil
}
