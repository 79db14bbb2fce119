package conformance

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A stored batch is one batch as a fetch returned it.
type stored struct {
	kmsg.RecordBatch
	values   []string      // empty for a compressed batch
	records  []kmsg.Record // the records that values come from
	commit   bool          // for a control batch, whether it is a commit marker
	badValue error         // for a control batch, why its value cannot be decoded
}

func (s stored) lastOffset() int64   { return s.FirstOffset + int64(s.LastOffsetDelta) }
func (s stored) codec() int          { return int(s.Attributes & 7) }
func (s stored) appendTime() bool    { return s.Attributes&attributeAppendTime != 0 } // timestamps are the broker's
func (s stored) transactional() bool { return s.Attributes&attributeTransactional != 0 }
func (s stored) control() bool       { return s.Attributes&attributeControl != 0 }

// readBatches decodes the whole batches at the start of b. It ignores a last batch that the fetch's size limit has truncated.
func readBatches(b []byte) ([]stored, error) {
	var all []stored
	for len(b) >= batchHeader {
		size := int(int32(binary.BigEndian.Uint32(b[atLength:]))) + 12
		if size < batchHeader {
			return all, fmt.Errorf("batch of %d bytes", size)
		}
		if size > len(b) {
			break
		}
		s, err := readBatch(b[:size])
		if err != nil {
			return all, fmt.Errorf("batch at offset %d: %w", s.FirstOffset, err)
		}
		all = append(all, s)
		b = b[size:]
	}
	return all, nil
}

// readBatch decodes one whole batch and verifies its magic and CRC. Of a compressed batch it decodes only the header.
func readBatch(b []byte) (s stored, err error) {
	if err := s.ReadFrom(b); err != nil {
		return s, err
	}
	if s.Magic != 2 {
		return s, fmt.Errorf("magic %d", s.Magic)
	}
	if got := crc32.Checksum(b[atAttributes:], castagnoli); got != uint32(s.CRC) {
		return s, fmt.Errorf("CRC %08x, its header says %08x", got, uint32(s.CRC))
	}
	if s.codec() != 0 {
		return s, nil
	}
	rest := s.Records
	for range s.NumRecords {
		size, n := binary.Varint(rest)
		if n <= 0 || size < 1 || size > int64(len(rest)-n) {
			return s, errors.New("record is cut short")
		}
		var r kmsg.Record
		if err := r.ReadFrom(rest[:n+int(size)]); err != nil {
			return s, err
		}
		rest = rest[n+int(size):]
		if !s.control() {
			s.values = append(s.values, string(r.Value))
			s.records = append(s.records, r)
			continue
		}
		var key kmsg.ControlRecordKey
		var marker kmsg.EndTxnMarker
		keyErr := key.ReadFrom(r.Key)
		if err := errors.Join(keyErr, marker.ReadFrom(r.Value)); err != nil {
			err = fmt.Errorf("control record with a key of %d bytes, value of %d: %w", len(r.Key), len(r.Value), err)
			if keyErr != nil {
				return s, err
			}
			s.badValue = err
		}
		s.commit = key.Type == kmsg.ControlRecordKeyTypeCommit
	}
	return s, nil
}

// checkMarkers fails the case if the value of a marker is malformed. Only read/control/1 calls it, because the key
// suffices to read the log.
func (t *T) checkMarkers(batches []stored) {
	for _, b := range batches {
		if b.badValue != nil {
			t.failOnce("record batches", "batches that read back", fmt.Sprintf("batch at offset %d: %v", b.FirstOffset, b.badValue))
		}
	}
}

// checkAbortedList fails the case if a read_uncommitted fetch lists aborted transactions, whose records a client may then drop.
func (t *T) checkAbortedList(f fetched, isolation int8) {
	if isolation == readUncommitted && len(f.AbortedTransactions) > 0 {
		t.failOnce("aborted transactions listed for read_uncommitted", "none", "some")
	}
}

// failOnce records a failed check, unless one with that name has already failed in this case.
func (t *T) failOnce(what, want, got string) {
	if !slices.ContainsFunc(t.checks, func(c Check) bool { return !c.OK && c.What == what }) {
		t.record(what, false, want, got)
	}
}
