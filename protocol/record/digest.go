package record

import (
	"bytes"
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
	digests, _ := b.BothDigests()
	return digests
}

// BothDigests returns the result of Digests, and what it would be if the records had no headers. withoutHeaders is "" if the two
// are equal.
func (b Batch) BothDigests() (digests, withoutHeaders string) {
	b, err := Peek(b)
	if err != nil {
		return "", ""
	}
	var all, bare []byte
	for r, err := range b.Records(&Buffers{MaxBytes: maxDigested}) {
		if err != nil {
			return "", ""
		}
		digest := r.Digest()
		all = binary.BigEndian.AppendUint64(all, digest)
		if len(r.Headers) > 0 {
			r.Headers = nil
			digest = r.Digest()
		}
		bare = binary.BigEndian.AppendUint64(bare, digest)
		if len(all) == 8*maxDigests {
			break
		}
	}
	if bytes.Equal(all, bare) {
		bare = nil
	}
	return hex.EncodeToString(all), hex.EncodeToString(bare)
}
