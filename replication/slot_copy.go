package replication

import (
	"encoding/binary"
	"hash/crc32"
)

// newestCopy decodes the two on-disk copies of a slot (a replica's Raft term and vote) in pair, and returns the valid
// one with the higher sequence number. It returns false if neither is valid.
func newestCopy(pair []byte) (*slot, bool) {
	var best *slot
	for i := range 2 {
		c := pair[i*slotCopy:][:slotCopy]
		if crc32.Checksum(c[:slotChecksum], castagnoli) != binary.BigEndian.Uint32(c[slotChecksum:]) {
			continue
		}
		seq := binary.BigEndian.Uint64(c)
		n := int(c[52])
		if seq == 0 || n > maxCandidate || best != nil && best.seq >= seq {
			continue
		}
		v := &slot{seq: seq, copy: i, value: hardState{
			term:      binary.BigEndian.Uint64(c[8:]),
			voteTerm:  binary.BigEndian.Uint64(c[16:]),
			candidate: string(c[slotCandidate : slotCandidate+n]), generation: binary.BigEndian.Uint32(c[44:]),
			uncleanShutdown: c[slotUncleanShutdown] != 0, catchingUp: c[slotCatchingUp] != 0,
		}}
		copy(v.id.TopicID[:], c[24:40])
		v.id.Partition = int32(binary.BigEndian.Uint32(c[40:]))
		best = v
	}
	return best, best != nil
}

func (v *slot) encode() []byte {
	c := make([]byte, slotCopy)
	binary.BigEndian.PutUint64(c, v.seq)
	binary.BigEndian.PutUint64(c[8:], v.value.term)
	binary.BigEndian.PutUint64(c[16:], v.value.voteTerm)
	copy(c[24:40], v.id.TopicID[:])
	binary.BigEndian.PutUint32(c[40:], uint32(v.id.Partition))
	binary.BigEndian.PutUint32(c[44:], v.value.generation)
	if v.value.uncleanShutdown {
		c[slotUncleanShutdown] = 1
	}
	if v.value.catchingUp {
		c[slotCatchingUp] = 1
	}
	c[52] = byte(len(v.value.candidate))
	copy(c[slotCandidate:], v.value.candidate)
	binary.BigEndian.PutUint32(c[slotChecksum:], crc32.Checksum(c[:slotChecksum], castagnoli))
	return c
}
