package txn

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/oncelog/oncelog/protocol/record"
)

const (
	keyVersion   = 0
	valueVersion = 1
)

// Tags of the stored format. The first three are those of Kafka 4.3.1, whose reader skips the others.
// docs/internals/format/internal-topics.md shows the byte layout.
const (
	tagPrevProducerID = 0 // int64
	tagNextProducerID = 1 // int64
	tagClientVersion  = 2 // int16
	// tagLastProducerEpoch (int16) is where Kafka stores the field from 4.4 on (KAFKA-20357), so that a retried
	// InitProducerId is recognized after a failover.
	tagLastProducerEpoch = 4
	// tagTopicID (topic entry, 16 bytes) is specific to oncelog. It keeps markers from reaching a topic that was recreated
	// under the same name.
	tagTopicID = 10_000
)

// encode returns the record that stores t for a transactional id, or a tombstone if t is nil.
func encode(id string, t *Transaction, now time.Time) record.Record {
	key := make([]byte, 0, 4+len(id))
	key = binary.BigEndian.AppendUint16(key, keyVersion)
	key = binary.BigEndian.AppendUint16(key, uint16(len(id)))
	r := record.Record{Timestamp: now.UnixMilli(), Key: append(key, id...)}
	if t != nil {
		r.Value = encodeValue(t)
	}
	return r
}

// encodeValue returns t encoded as a TransactionLogValue.
func encodeValue(t *Transaction) []byte {
	b := make([]byte, 0, 128+4*len(t.Participants))
	b = binary.BigEndian.AppendUint16(b, valueVersion)
	b = binary.BigEndian.AppendUint64(b, uint64(t.ProducerID))
	b = binary.BigEndian.AppendUint16(b, uint16(t.ProducerEpoch))
	b = binary.BigEndian.AppendUint32(b, uint32(t.timeoutMs()))
	b = append(b, byte(t.State))
	if t.State == Empty {
		b = append(b, 0) // null, as Kafka writes it
	} else {
		b = appendParticipants(b, t.Participants)
	}
	b = binary.BigEndian.AppendUint64(b, uint64(t.LastUpdate))
	b = binary.BigEndian.AppendUint64(b, uint64(t.StartTime))
	tags := len(b)
	b = append(b, 0)
	if t.PrevProducerID != NoProducerID {
		b[tags]++
		b = binary.BigEndian.AppendUint64(append(b, tagPrevProducerID, 8), uint64(t.PrevProducerID))
	}
	if t.NextProducerID != NoProducerID {
		b[tags]++
		b = binary.BigEndian.AppendUint64(append(b, tagNextProducerID, 8), uint64(t.NextProducerID))
	}
	if t.ClientVersion != TV0 {
		b[tags]++
		b = binary.BigEndian.AppendUint16(append(b, tagClientVersion, 2), uint16(t.ClientVersion))
	}
	if t.LastProducerEpoch != NoProducerEpoch {
		b[tags]++
		b = binary.BigEndian.AppendUint16(append(b, tagLastProducerEpoch, 2), uint16(t.LastProducerEpoch))
	}
	return b
}

// appendParticipants appends the encoding of a transaction's sorted partitions ps to b, grouped by topic.
func appendParticipants(b []byte, ps []Participant) []byte {
	topics := 0
	for rest := ps; len(rest) > 0; rest = rest[ofOneTopic(rest):] {
		topics++
	}
	b = binary.AppendUvarint(b, uint64(topics)+1)
	for len(ps) > 0 {
		topic, n := ps[0], ofOneTopic(ps)
		b = binary.AppendUvarint(b, uint64(len(topic.Topic))+1)
		b = append(b, topic.Topic...)
		b = binary.AppendUvarint(b, uint64(n)+1)
		for _, p := range ps[:n] {
			b = binary.BigEndian.AppendUint32(b, uint32(p.Partition))
		}
		if topic.TopicID == ([16]byte{}) {
			b = append(b, 0)
		} else {
			b = binary.AppendUvarint(append(b, 1), tagTopicID)
			b = append(append(b, byte(len(topic.TopicID))), topic.TopicID[:]...)
		}
		ps = ps[n:]
	}
	return b
}

// ofOneTopic returns the number of leading participants of ps that belong to the same topic.
func ofOneTopic(ps []Participant) int {
	n := slices.IndexFunc(ps, func(p Participant) bool { return p.Topic != ps[0].Topic || p.TopicID != ps[0].TopicID })
	if n < 0 {
		return len(ps)
	}
	return n
}

// Decode parses a record of __transaction_state written by oncelog or Kafka, and returns the transactional id and its
// state. t is nil for a tombstone.
func Decode(r record.Record) (id string, t *Transaction, err error) {
	key := readerOf(r.Key)
	if version := key.Int16(); version != keyVersion {
		return "", nil, fmt.Errorf("key version %d is not supported; the newest is %d", version, keyVersion)
	}
	id = key.text()
	switch {
	case !key.Ok():
		return "", nil, fmt.Errorf("key of %d bytes is shorter than its length says", len(r.Key))
	case r.Value == nil:
		return id, nil, nil
	}
	if t, err = decodeValue(r.Value); err != nil {
		return "", nil, fmt.Errorf("transactional id %q: %w", id, err)
	}
	return id, t, nil
}

// decodeValue reads a TransactionLogValue of version 0 or 1.
func decodeValue(b []byte) (*Transaction, error) {
	r := readerOf(b)
	version := r.Int16()
	if !r.Ok() || version < 0 || version > valueVersion {
		return nil, fmt.Errorf("value of %d bytes has version %d; supported are 0 to %d", len(b), version, valueVersion)
	}
	r.flexible = version > 0
	t := &Transaction{LastProducerEpoch: NoProducerEpoch, PrevProducerID: NoProducerID, NextProducerID: NoProducerID}
	t.ProducerID = r.Int64()
	t.ProducerEpoch = r.Int16()
	t.Timeout = time.Duration(r.Int32()) * time.Millisecond
	t.State = State(r.Int8())
	t.Participants = r.participants()
	t.LastUpdate = r.Int64()
	t.StartTime = r.Int64()
	for range r.tags() {
		tag, value := r.tag()
		switch tag {
		case tagPrevProducerID:
			t.PrevProducerID = value.Int64()
		case tagNextProducerID:
			t.NextProducerID = value.Int64()
		case tagClientVersion:
			t.ClientVersion = value.Int16()
		case tagLastProducerEpoch:
			t.LastProducerEpoch = value.Int16()
		}
		if !value.Ok() {
			r.cut()
		}
	}
	switch {
	case !r.Ok():
		return nil, fmt.Errorf("value of %d bytes is shorter than its lengths say", len(b))
	case t.State < 0 || t.State >= Dead:
		return nil, fmt.Errorf("state %d cannot be stored", t.State)
	}
	return t, nil
}

// participants reads the topics and partitions of a TransactionLogValue, and returns them sorted and without duplicates.
func (r *reader) participants() []Participant {
	var ps []Participant
	for range r.count(1) {
		first := len(ps)
		p := Participant{Topic: r.text()}
		for range r.count(4) {
			p.Partition = r.Int32()
			ps = append(ps, p)
		}
		for range r.tags() {
			if tag, value := r.tag(); tag == tagTopicID && len(value.Src) == len(p.TopicID) {
				for i := range ps[first:] {
					ps[first+i].TopicID = [16]byte(value.Src)
				}
			}
		}
	}
	slices.SortFunc(ps, compareParticipants)
	return slices.Compact(ps)
}
