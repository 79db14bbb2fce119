package vfs

// blockSize is the unit in which space is allocated.
const blockSize = 4096

// SetFree limits the capacity of the file system so that n bytes are free now. Writes that need more space fail with
// ENOSPC. A file occupies whole blocks, and frees them when it is truncated or removed. Overwriting existing bytes
// needs no space. A negative n removes the limit.
func (m *Mem) SetFree(n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.capacity = -1
	if n >= 0 {
		m.capacity = m.root.used() + n
	}
}

// Used returns the space that all files occupy, in bytes, with each file rounded up to whole blocks.
func (m *Mem) Used() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.root.used()
}

// used returns the space that the tree at n occupies, in bytes, with each file rounded up to whole blocks.
func (n *node) used() (sum int64) {
	for _, child := range n.dir {
		sum += child.used()
	}
	return sum + blocks(int64(len(n.data)))
}

func blocks(size int64) int64 { return (size + blockSize - 1) / blockSize * blockSize }

// fitsLocked returns the size up to which the file n can grow within the capacity, at most end.
func (m *Mem) fitsLocked(n *node, end int64) int64 {
	size := int64(len(n.data))
	if m.capacity < 0 || end <= blocks(size) {
		return end
	}
	return max(size, min(end, blocks(size)+max(m.capacity-m.root.used(), 0)/blockSize*blockSize))
}
