package replication

import (
	"hash/crc32"

	"github.com/oncelog/oncelog/protocol/record"
)

// A seenBatch identifies the batch that a replica exposed as committed at an offset.
type seenBatch struct {
	ackKey
	crc   uint32 // the batch's CRC field
	whole uint32 // checksum of all its bytes
}

func seenOf(b record.Batch) seenBatch {
	return seenBatch{ackKey{b.ProducerID(), b.BaseSequence()}, b.CRC(), crc32.ChecksumIEEE(b)}
}

// sample records the committed batches of p between the offset from and the high watermark hw, and reports a violation
// if one is corrupt or differs from what was seen earlier at its offset. It returns the offset to continue from.
func (f *fuzz) sample(p *Partition, from, hw int64) int64 {
	from = max(from, p.StartOffset())
	bytes, err := p.Log().Read(nil, from, hw, 1<<20, true)
	if err != nil {
		return from // closed or truncated concurrently; the next call retries
	}
	for len(bytes) > 0 {
		b, err := record.Peek(bytes)
		if err != nil || b.Checksum() != b.CRC() {
			f.violation("node %d shows a broken batch at %d", p.node.cfg.NodeID, from)
			return hw
		}
		now := seenOf(b)
		f.mu.Lock()
		before, known := f.seen[b.BaseOffset()]
		f.seen[b.BaseOffset()] = now
		f.mu.Unlock()
		if known && before != now {
			f.violation("node %d: committed offset %d changed", p.node.cfg.NodeID, b.BaseOffset())
		}
		from = b.NextOffset()
		bytes = bytes[b.Size():]
	}
	return from
}

// judgeLogs records a violation unless the replicas' final logs are byte for byte equal, have no gap, and contain each
// acknowledged batch once, except those that retention has deleted.
func (f *fuzz) judgeLogs() {
	lead := f.leader()
	if lead == nil {
		return
	}
	whole, err := lead.Log().Read(nil, lead.StartOffset(), lead.HighWatermark(), 1<<30, true)
	if err != nil {
		f.violation("read the leader: %v", err)
		return
	}
	for _, id := range f.members {
		p := f.partition(id)
		if p == nil {
			continue
		}
		other, err := p.Log().Read(nil, lead.StartOffset(), p.HighWatermark(), 1<<30, true)
		if err != nil || string(other) != string(whole) {
			f.violation("node %d differs from the leader below the high watermark: %d and %d bytes, %v", id, len(other), len(whole), err)
		}
	}
	if !f.judgeOrder(lead.StartOffset(), whole) {
		return
	}
	found := make(map[ackKey]ackedBatch)
	for offset, b := range f.seen {
		if b.producer < 0 {
			continue
		}
		if other, twice := found[b.ackKey]; twice {
			f.violation("producer %d: sequence %d is there twice, at %d and %d", b.producer, b.sequence, other.offset, offset)
		}
		found[b.ackKey] = ackedBatch{offset, b.crc}
	}
	for key, want := range f.acked {
		got, ok := found[key]
		switch {
		case !ok && want.offset < lead.StartOffset():
			f.count.unseen++
		case !ok || got != want:
			f.violation("producer %d: sequence %d acked at %+v, found at %+v (%v)", key.producer, key.sequence, want, got, ok)
		}
	}
}

// judgeOrder checks that whole, the leader's batches from offset on, skips no offset and no producer sequence and
// agrees with the batches seen earlier, and records all its batches as seen. It returns false if a batch is corrupt or
// at the wrong offset; other failures only record a violation.
func (f *fuzz) judgeOrder(offset int64, whole []byte) bool {
	next, deleted := make(map[int64]int32), offset > 0
	for len(whole) > 0 {
		b, err := record.Peek(whole)
		if err != nil || b.Checksum() != b.CRC() || b.BaseOffset() != offset {
			f.violation("broken batch at offset %d: %v", offset, err)
			return false
		}
		if before, known := f.seen[offset]; known && before != seenOf(b) {
			f.violation("committed offset %d changed", offset)
		}
		f.seen[offset] = seenOf(b)
		offset, whole = b.NextOffset(), whole[b.Size():]
		if b.ProducerID() < 0 {
			continue
		}
		want, known := next[b.ProducerID()]
		if (known || !deleted) && b.BaseSequence() != want {
			f.violation("producer %d: sequence %d at offset %d, want %d", b.ProducerID(), b.BaseSequence(), b.BaseOffset(), want)
		}
		next[b.ProducerID()] = b.LastSequence() + 1
	}
	return true
}
