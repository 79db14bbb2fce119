package search

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// A position is the content of a cursor: the offset before which each partition continues. Timestamps would be shorter, but
// they do not identify a position when they are out of order, or when records are deleted between two pages.
//
// A cursor is base64 of: a byte of flags, and the time if there is one; then, for each topic with records left, a hash of its
// name and id, the number of offsets and the offsets as varints; then a checksum.
type position struct {
	omitted, skipped bool
	until            *int64
	offsets          map[topicHash][]int64 // by partition
}

// The flags of a cursor.
const (
	omittedFlag = 1 << iota
	skippedFlag
	timeFlag
)

type topicHash [6]byte

func (t *topic) hash() topicHash {
	sum := sha256.Sum256(append([]byte(t.name), t.id[:]...))
	return topicHash(sum[:])
}

// cursor encodes the search's current offset in each partition as the cursor for the next page of results.
func (r *Run) cursor() string {
	return r.cursorAt(func(p *partition) int64 {
		if p.next <= p.start {
			return 0
		}
		return p.next
	})
}

// cursorAt encodes an offset of each partition. It omits those that are 0 where it can.
func (r *Run) cursorAt(offsetOf func(*partition) int64) string {
	out := []byte{0}
	if r.omitted {
		out[0] |= omittedFlag
	}
	if r.skipped {
		out[0] |= skippedFlag
	}
	if r.until != nil {
		out[0] |= timeFlag
		out = binary.AppendUvarint(out, uint64(max(*r.until, 0)))
	}
	byTopic := groupBy(r.partitions, func(p *partition) *topic { return p.topic })
	for _, t := range r.topics {
		var offsets []int64
		for _, p := range byTopic[t] {
			if offset := offsetOf(p); offset > 0 {
				offsets = append(offsets, make([]int64, int(p.number)-len(offsets))...)
				offsets = append(offsets, offset)
			}
		}
		if len(offsets) == 0 {
			continue
		}
		hash := t.hash()
		out = binary.AppendUvarint(append(out, hash[:]...), uint64(len(offsets)))
		for _, offset := range offsets {
			out = binary.AppendUvarint(out, uint64(offset))
		}
	}
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(out, crc32.ChecksumIEEE(out)))
}

// parseCursor decodes the cursor of a page of search results into the offsets at which the search continues. It returns
// nil for an empty text, and ErrQuery for an invalid one.
func parseCursor(text string) (*position, error) {
	if text == "" {
		return nil, nil
	}
	invalid := errorOf(ErrQuery, `the cursor is not valid: pass the whole "next" of the previous page`)
	raw, err := base64.RawURLEncoding.DecodeString(text)
	body := len(raw) - crc32.Size
	if err != nil || body < 1 || binary.BigEndian.Uint32(raw[body:]) != crc32.ChecksumIEEE(raw[:body]) {
		return nil, invalid
	}
	flags := raw[0]
	at := &position{omitted: flags&omittedFlag != 0, skipped: flags&skippedFlag != 0, offsets: map[topicHash][]int64{}}
	raw = raw[1:body]
	number := func() int64 { // -1 if there is none
		n, size := binary.Uvarint(raw)
		if size <= 0 || int64(n) < 0 {
			return -1
		}
		raw = raw[size:]
		return int64(n)
	}
	if flags&timeFlag != 0 {
		if at.until = new(number()); *at.until < 0 {
			return nil, invalid
		}
	}
	for len(raw) > len(topicHash{}) {
		hash := topicHash(raw)
		raw = raw[len(hash):]
		count := number()
		if count < 0 || count > int64(len(raw)) {
			return nil, invalid
		}
		for range count {
			at.offsets[hash] = append(at.offsets[hash], number())
		}
		if slices.Contains(at.offsets[hash], -1) {
			return nil, invalid
		}
	}
	if len(raw) > 0 {
		return nil, invalid
	}
	return at, nil
}

// resume moves the search's partitions to the offsets at, which come from the cursor of the previous page. Partitions
// that it omits have been read completely, or are newer than the first page, and are skipped.
func (r *Run) resume(at *position) {
	r.until, r.skipped = at.until, at.skipped
	if at.omitted {
		r.omit("earlier", "some records of earlier pages could not be searched")
	}
	byTopic := groupBy(r.partitions, func(p *partition) *topic { return p.topic })
	for _, t := range r.topics {
		offsets := at.offsets[t.hash()]
		delete(at.offsets, t.hash())
		for _, p := range byTopic[t] {
			if p.next = 0; int(p.number) < len(offsets) {
				p.next = min(offsets[p.number], p.end)
			}
		}
	}
	if len(at.offsets) > 0 {
		r.omit("gone", "%d of the topics of the previous page were deleted or cannot be listed, and were not searched further", len(at.offsets))
	}
}
