package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/protocol/record"
)

// Constants of the stored format, which is that of Kafka 4.3.1. docs/internals/format/internal-topics.md shows the byte layout.
const (
	snapshotKey  = 0 // the whole state, or a tombstone
	updateKey    = 1 // a change to the preceding state
	valueVersion = 0
	tagComplete  = 0 // int32
	// tagArchiving marks a batch in the state Archiving, which is stored as Available. A release without dead-letter topics skips
	// the tag and delivers the records again; it would refuse Kafka's state 3.
	tagArchiving = 100
	batchBytes   = 8 + 8 + 1 + 2 + 1
)

// A Stored is one record of __share_group_state. Without Snapshot and Update it is a tombstone, which deletes the state.
type Stored struct {
	Key           delivery.Key       `json:"-"`
	SnapshotEpoch int32              // counts the snapshots of the key; an update has the epoch of its snapshot
	Snapshot      *delivery.Snapshot `json:",omitempty"`
	Update        *delivery.Update   `json:",omitempty"` // has neither Created nor StateEpoch
}

// encode returns s as a record of __share_group_state with the timestamp now.
func (s *Stored) encode(now time.Time) record.Record {
	r := record.Record{Timestamp: now.UnixMilli()}
	kind := uint16(snapshotKey)
	switch {
	case s.Snapshot != nil:
		r.Value = s.encodeSnapshot(now)
	case s.Update != nil:
		kind = updateKey
		r.Value = s.encodeUpdate()
	}
	r.Key = make([]byte, 0, 2+2+len(s.Key.Group)+len(s.Key.Topic)+4)
	r.Key = binary.BigEndian.AppendUint16(r.Key, kind)
	r.Key = binary.BigEndian.AppendUint16(r.Key, uint16(len(s.Key.Group)))
	r.Key = append(r.Key, s.Key.Group...)
	r.Key = append(r.Key, s.Key.Topic[:]...)
	r.Key = binary.BigEndian.AppendUint32(r.Key, uint32(s.Key.Partition))
	return r
}

// encodeSnapshot returns s.Snapshot encoded as a ShareSnapshotValue.
func (s *Stored) encodeSnapshot(now time.Time) []byte {
	b := make([]byte, 0, 64+batchBytes*len(s.Snapshot.Batches))
	b = binary.BigEndian.AppendUint16(b, valueVersion)
	b = binary.BigEndian.AppendUint32(b, uint32(s.SnapshotEpoch))
	b = binary.BigEndian.AppendUint32(b, uint32(s.Snapshot.StateEpoch))
	b = binary.BigEndian.AppendUint32(b, uint32(s.Snapshot.LeaderEpoch))
	b = binary.BigEndian.AppendUint64(b, uint64(s.Snapshot.Start))
	b = binary.BigEndian.AppendUint64(b, uint64(s.Snapshot.Created))
	b = binary.BigEndian.AppendUint64(b, uint64(now.UnixMilli())) // write timestamp
	return appendBatches(b, s.Snapshot.Batches, s.Snapshot.Complete)
}

// encodeUpdate returns s.Update encoded as a ShareUpdateValue.
func (s *Stored) encodeUpdate() []byte {
	b := make([]byte, 0, 32+batchBytes*len(s.Update.Batches))
	b = binary.BigEndian.AppendUint16(b, valueVersion)
	b = binary.BigEndian.AppendUint32(b, uint32(s.SnapshotEpoch))
	b = binary.BigEndian.AppendUint32(b, uint32(s.Update.LeaderEpoch))
	b = binary.BigEndian.AppendUint64(b, uint64(s.Update.Start))
	return appendBatches(b, s.Update.Batches, s.Update.Complete)
}

// appendBatches appends the state batches and the count of complete records, with which snapshot and update values both end.
func appendBatches(b []byte, batches []delivery.Batch, complete int32) []byte {
	b = binary.AppendUvarint(b, uint64(len(batches))+1)
	for _, one := range batches {
		b = binary.BigEndian.AppendUint64(b, uint64(one.First))
		b = binary.BigEndian.AppendUint64(b, uint64(one.Last))
		if one.State == delivery.Archiving {
			b = binary.BigEndian.AppendUint16(append(b, byte(delivery.Available)), uint16(one.Deliveries))
			b = append(b, 1, tagArchiving, 0)
			continue
		}
		b = append(b, byte(one.State))
		b = binary.BigEndian.AppendUint16(b, uint16(one.Deliveries))
		b = append(b, 0) // no tagged fields
	}
	if complete == -1 {
		return append(b, 0)
	}
	return binary.BigEndian.AppendUint32(append(b, 1, tagComplete, 4), uint32(complete))
}

// Decode parses a record of __share_group_state written by oncelog or Kafka.
func Decode(r record.Record) (Stored, error) {
	key := kbin.Reader{Src: r.Key}
	kind := key.Int16()
	s := Stored{Key: delivery.Key{Group: key.String(), Topic: key.Uuid(), Partition: key.Int32()}}
	switch {
	case !key.Ok():
		return s, fmt.Errorf("the key of %d bytes is too short", len(r.Key))
	case kind != snapshotKey && kind != updateKey:
		return s, fmt.Errorf("key type %d is not supported; the newest is %d", kind, updateKey)
	case r.Value == nil:
		return s, nil
	}
	if err := s.decodeValue(kind, r.Value); err != nil {
		return s, fmt.Errorf("state of %s: %w", s.Key, err)
	}
	return s, nil
}

func (s *Stored) decodeValue(kind int16, b []byte) error {
	r := kbin.Reader{Src: b}
	if version := r.Int16(); version != valueVersion {
		return fmt.Errorf("value version %d is not supported; the newest is %d", version, valueVersion)
	}
	s.SnapshotEpoch = r.Int32()
	var batches []delivery.Batch
	if kind == updateKey {
		s.Update = &delivery.Update{LeaderEpoch: r.Int32(), Start: r.Int64()}
		s.Update.Batches, s.Update.Complete = readBatches(&r)
		batches = s.Update.Batches
	} else {
		s.Snapshot = &delivery.Snapshot{StateEpoch: r.Int32(), LeaderEpoch: r.Int32(), Start: r.Int64(), Created: r.Int64()}
		r.Span(8) // when it was written
		s.Snapshot.Batches, s.Snapshot.Complete = readBatches(&r)
		batches = s.Snapshot.Batches
	}
	if !r.Ok() {
		return fmt.Errorf("the value of %d bytes is shorter than its lengths say", len(b))
	}
	return checkBatches(batches)
}

// readBatches parses the state batches and the count of complete records (-1 if absent), with which snapshot and update
// values both end. It allocates no more batches than the remaining bytes can hold.
func readBatches(r *kbin.Reader) (batches []delivery.Batch, complete int32) {
	count := int(r.Uvarint()) - 1
	if count > len(r.Src)/batchBytes {
		count = 0
		r.Span(-1) // puts the reader into its error state
	}
	if count > 0 {
		batches = make([]delivery.Batch, count)
	}
	for i := range batches {
		batches[i] = delivery.Batch{First: r.Int64(), Last: r.Int64(), State: delivery.RecordState(r.Int8()), Deliveries: r.Int16()}
		readTags(r, func(tag uint32, _ kbin.Reader) {
			if tag == tagArchiving {
				batches[i].State = delivery.Archiving
			}
		})
	}
	complete = -1
	readTags(r, func(tag uint32, value kbin.Reader) {
		if tag != tagComplete {
			return
		}
		if complete = value.Int32(); !value.Ok() {
			r.Span(-1)
		}
	})
	return batches, complete
}

// readTags reads a tagged-field section of Kafka's flexible encoding from r, and calls read with the tag and value of each field.
func readTags(r *kbin.Reader, read func(tag uint32, value kbin.Reader)) {
	for range r.Uvarint() {
		tag := r.Uvarint()
		value := r.Span(int(r.Uvarint()))
		if !r.Ok() {
			return
		}
		read(tag, kbin.Reader{Src: value})
	}
}

var errBatch = errors.New("a batch that ends before it begins, or whose state is not stored")

// checkBatches returns errBatch if a batch has an invalid offset range or a state that cannot be stored.
func checkBatches(batches []delivery.Batch) error {
	for _, b := range batches {
		switch b.State {
		case delivery.Available, delivery.Acknowledged, delivery.Archiving, delivery.Archived:
		default:
			return errBatch
		}
		if b.First < 0 || b.First > b.Last {
			return errBatch
		}
	}
	return nil
}
