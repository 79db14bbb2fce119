package replication

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

// A DiskOrigin records since when a node has had its disk. It is kept in the header of the slot file, so that it is
// lost together with the terms and votes.
type DiskOrigin struct {
	// Offset is the offset of the cluster's metadata at which the disk first caught up, or -1 if it has not yet. The disk
	// has every vote of this node in the partitions that were created from this offset on.
	Offset int64
	// Upgraded means that the disk was first used without an origin in its header, so it may be much
	// older than Offset.
	Upgraded bool
}

// Layout of the origin in the header: offset, node id, the flag Upgraded, and a checksum at the end.
const (
	originStart    = 96
	originNode     = 8
	originUpgraded = 12
	originChecksum = 16
	originSize     = originChecksum + 4
)

// newDisk is the origin of a disk that has not caught up yet. It is valid for every node.
var newDisk = DiskOrigin{Offset: -1}

func (o DiskOrigin) encode(node int32) []byte {
	c := make([]byte, originSize)
	binary.BigEndian.PutUint64(c, uint64(o.Offset))
	binary.BigEndian.PutUint32(c[originNode:], uint32(node))
	if o.Upgraded {
		c[originUpgraded] = 1
	}
	binary.BigEndian.PutUint32(c[originChecksum:], crc32.Checksum(c[:originChecksum], castagnoli))
	return c
}

// decodeOrigin parses the origin of node's disk. If it is damaged, or was copied from another node, the disk counts as new.
func decodeOrigin(c []byte, node int32) DiskOrigin {
	if bytes.Equal(c, make([]byte, originSize)) {
		return DiskOrigin{Offset: -1, Upgraded: true}
	}
	o := DiskOrigin{Offset: int64(binary.BigEndian.Uint64(c)), Upgraded: c[originUpgraded] != 0}
	if !bytes.Equal(c, o.encode(node)) {
		return newDisk
	}
	return o
}

// loadOrigin keeps the origin in header, which the caller is about to write. A file without slots gets that of a new disk.
func (s *slots) loadOrigin(header []byte) {
	if s.used == 0 {
		copy(header[originStart:], newDisk.encode(-1))
	}
	copy(s.origin[:], header[originStart:])
}

// DiskOrigin returns the origin that the disk had when the node was opened.
func (n *Node) DiskOrigin() DiskOrigin { return decodeOrigin(n.slots.origin[:], n.cfg.NodeID) }

// SaveDiskOrigin durably stores the disk's origin for the next Open. It must not run concurrently with Close.
func (n *Node) SaveDiskOrigin(o DiskOrigin) error {
	if err := n.slots.writeAndSync(o.encode(n.cfg.NodeID), originStart); err != nil {
		return fmt.Errorf("write %s: %w", slotFileName, err)
	}
	return nil
}
