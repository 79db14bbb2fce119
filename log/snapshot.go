package log

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"
)

// A producer snapshot is the producer state at one offset, in the file <offset>.snapshot. It begins exactly like
// Kafka's version 1, which holds only the newest batch of each producer, so that Kafka's tools can read it. The state
// that Kafka omits follows in a trailer under the same checksum. See docs/internals/format/partition-files.md. Source:
// org.apache.kafka.storage.internals.log.ProducerStateManager.
const (
	snapshotVersion  = 1
	snapshotEntry    = 46 // bytes per producer in Kafka's part
	trailerMagic     = "olps"
	trailerVersion   = 1
	windowEntry      = 32
	completedEntry   = 25
	snapshotHeadSize = 6 // version and checksum
)

// encode serializes the producer state as a snapshot file. Equal states produce equal bytes.
func (s *producers) encode() []byte {
	be := binary.BigEndian
	ids := slices.Sorted(maps.Keys(s.byID))
	b := be.AppendUint16(nil, snapshotVersion)
	b = be.AppendUint32(b, 0) // checksum, filled in below
	b = be.AppendUint32(b, uint32(len(ids)))
	for _, id := range ids {
		p := s.byID[id]
		newest := batchRange{lastSequence: -1, firstOffset: -1, lastOffset: -1}
		if p.count > 0 {
			newest = p.window[p.count-1]
		}
		b = be.AppendUint64(b, uint64(p.id))
		b = be.AppendUint16(b, uint16(p.epoch))
		b = be.AppendUint32(b, uint32(newest.lastSequence))
		b = be.AppendUint64(b, uint64(newest.lastOffset))
		b = be.AppendUint32(b, uint32(newest.lastOffset-newest.firstOffset))
		b = be.AppendUint64(b, uint64(p.lastTimestamp))
		b = be.AppendUint32(b, uint32(p.coordinatorEpoch))
		b = be.AppendUint64(b, uint64(p.txnFirstOffset))
	}
	b = append(b, trailerMagic...)
	b = be.AppendUint16(b, trailerVersion)
	for _, id := range ids {
		p := s.byID[id]
		b = append(b, byte(p.count))
		for _, r := range p.window[:p.count] {
			b = be.AppendUint32(b, uint32(r.firstSequence))
			b = be.AppendUint32(b, uint32(r.lastSequence))
			b = be.AppendUint64(b, uint64(r.firstOffset))
			b = be.AppendUint64(b, uint64(r.lastOffset))
			b = be.AppendUint64(b, uint64(r.timestamp))
		}
	}
	b = be.AppendUint32(b, uint32(len(s.completed)))
	for _, c := range s.completed {
		b = be.AppendUint64(b, uint64(c.producerID))
		b = be.AppendUint64(b, uint64(c.firstOffset))
		b = be.AppendUint64(b, uint64(c.markerOffset))
		b = append(b, boolByte(c.commit))
	}
	be.PutUint32(b[2:], crc32.Checksum(b[snapshotHeadSize:], castagnoli))
	return b
}

func boolByte(v bool) byte {
	if v {
		return 1
	}
	return 0
}

// decodeProducers parses a producer snapshot. The time of each producer's last append is not stored, and is set to now.
//
// Errors: ErrNewerFormat, ErrCorrupt.
func decodeProducers(b []byte, now time.Time) (*producers, error) {
	d := newDecoder(b)
	if version := d.Uint16(); d.Ok() && version != snapshotVersion {
		return nil, fmt.Errorf("producer snapshot version %d, this program supports %d: %w", version, snapshotVersion, ErrNewerFormat)
	}
	if sum := d.Uint32(); !d.Ok() || crc32.Checksum(b[snapshotHeadSize:], castagnoli) != sum {
		return nil, fmt.Errorf("producer snapshot of %d bytes: checksum: %w", len(b), ErrCorrupt)
	}
	s := newProducers()
	var list []producer
	for range d.count(snapshotEntry) {
		p := newProducer(d.Int64())
		p.epoch = int16(d.Uint16())
		d.Span(16) // skip the newest batch, which the trailer repeats
		p.lastTimestamp = d.Int64()
		p.coordinatorEpoch = d.Int32()
		p.txnFirstOffset = d.Int64()
		p.lastAppend = now
		list = append(list, p)
	}
	magic, version := string(d.Span(len(trailerMagic))), d.Uint16()
	if d.Ok() && magic == trailerMagic && version != trailerVersion {
		return nil, fmt.Errorf("producer snapshot trailer %d, this program supports %d: %w", version, trailerVersion, ErrNewerFormat)
	}
	for i := range list {
		s.decodeWindow(&d, list[i])
	}
	for range d.count(completedEntry) {
		s.completed = append(s.completed, completedTxn{d.Int64(), d.Int64(), d.Int64(), d.byte() != 0})
	}
	if !d.Ok() || len(d.Src) > 0 || magic != trailerMagic || len(s.byID) != len(list) {
		return nil, fmt.Errorf("producer snapshot of %d bytes: %w", len(b), ErrCorrupt)
	}
	slices.SortFunc(s.open, func(a, b openTxn) int { // also by id, so that the order in the file does not matter
		return cmp.Or(cmp.Compare(a.firstOffset, b.firstOffset), cmp.Compare(a.producerID, b.producerID))
	})
	return s, nil
}

// decodeWindow reads the window of recent batches of p from the snapshot's trailer, and adds p to s.
func (s *producers) decodeWindow(d *decoder, p producer) {
	p.count = int(d.byte())
	if p.count > windowSize {
		d.fail()
		return
	}
	for i := range p.count {
		p.window[i] = batchRange{d.Int32(), d.Int32(), d.Int64(), d.Int64(), d.Int64()}
	}
	s.byID[p.id] = p
	if p.txnFirstOffset != noOffset {
		s.open = append(s.open, openTxn{p.txnFirstOffset, p.id})
	}
}
