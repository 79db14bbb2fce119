package wire

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Batch holds the header fields of a record batch (KIP-98), and the type of a control batch.
type Batch struct {
	BaseOffset    int64
	Records       int32
	LeaderEpoch   int32
	ProducerID    int64
	ProducerEpoch int16
	BaseSequence  int32
	Codec         int8
	Transactional bool
	Control       string // "COMMIT" or "ABORT" of a control batch
	Problem       string // why no batch could be read here
}

const batchHeader = 61

// batches decodes the headers of the record batches in b. If it meets bytes that are not a batch, it ends the list with
// an entry that has Problem set.
func batches(b []byte) []Batch {
	all := []Batch{}
	for len(b) > 0 {
		if len(b) < batchHeader || b[16] != 2 {
			return append(all, Batch{Problem: fmt.Sprintf("%d bytes are no batch of version 2", len(b))})
		}
		var next kmsg.RecordBatch
		err := next.ReadFrom(b)
		size := int64(next.Length) + 12
		if err != nil {
			return append(all, Batch{Problem: fmt.Sprintf("%d bytes of a batch of %d", len(b), size)})
		}
		all = append(all, header(next))
		b = b[size:]
	}
	return all
}

func header(b kmsg.RecordBatch) Batch {
	h := Batch{
		BaseOffset:    b.FirstOffset,
		LeaderEpoch:   b.PartitionLeaderEpoch,
		Codec:         int8(b.Attributes & 7),
		Transactional: b.Attributes&(1<<4) != 0,
		ProducerID:    b.ProducerID,
		ProducerEpoch: b.ProducerEpoch,
		BaseSequence:  b.FirstSequence,
		Records:       b.NumRecords,
	}
	if b.Attributes&(1<<5) != 0 {
		h.Control = controlKind(b.Records)
	}
	return h
}

// controlKind returns the type in the key of the first control record, such as "COMMIT" or "ABORT" (KIP-98), or "no
// key" if it cannot be decoded.
func controlKind(records []byte) string {
	var record kmsg.Record
	var key kmsg.ControlRecordKey
	if record.ReadFrom(records) != nil || key.ReadFrom(record.Key) != nil {
		return "no key"
	}
	return key.Type.String()
}
