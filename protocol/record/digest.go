package record

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
)

// Limits of Batch.Digests.
const (
	maxDigests  = 128     // records
	maxDigested = 2 << 20 // decompressed bytes
)

// Digest returns a hash of the record's key, value and headers, which is all that every client keeps when it sends a record
// again. Null differs from empty.
func (r *Record) Digest() uint64 {
	h := sha256.New()
	var scratch [sha256.Size]byte
	add := func(b []byte) {
		size := int64(len(b))
		if b == nil {
			size = -1
		}
		h.Write(binary.AppendVarint(scratch[:0], size))
		h.Write(b)
	}
	add(r.Key)
	add(r.Value)
	for _, header := range r.Headers {
		add([]byte(header.Key))
		add(header.Value)
	}
	return binary.BigEndian.Uint64(h.Sum(scratch[:0]))
}

// Digests returns the Digest of each of the first 128 records, as 16 hexadecimal digits each. b need not be valid: the result is
// "" if the records cannot be read, or need more than 2 MiB to decompress.
func (b Batch) Digests() string {
	b, err := Peek(b)
	if err != nil {
		return ""
	}
	var all []byte
	for r, err := range b.Records(&Buffers{MaxBytes: maxDigested}) {
		if err != nil {
			return ""
		}
		all = binary.BigEndian.AppendUint64(all, r.Digest())
		if len(all) == 8*maxDigests {
			break
		}
	}
	return hex.EncodeToString(all)
}
