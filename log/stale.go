package log

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"

	"github.com/oncelog/oncelog/protocol/record"
)

// A keyHash represents a record key by the first 16 bytes of its SHA-256.
type keyHash [16]byte

func hashKey(key []byte) keyHash {
	sum := sha256.Sum256(key)
	return keyHash(sum[:16])
}

// in reports whether the key falls into group number share when all keys are divided by hash into shares groups.
func (h keyHash) in(share, shares int) bool {
	return binary.BigEndian.Uint64(h[:])%uint64(shares) == uint64(share)
}

// stale identifies the records of a compaction's input that are not the newest of their key. It holds the newest offset
// of each key in the dirty part or, if there are too many keys for memory, one bit per record.
type stale struct {
	newest map[keyHash]int64
	marks  bitmap // indexed by the record's position among all input records
}

// has reports whether r is superseded by a newer record with the same key. at is the index of r among all input records.
func (s *stale) has(r record.Record, at int64) bool {
	if s.marks != nil {
		return s.marks.has(at)
	}
	newest, dirty := s.newest[hashKey(r.Key)]
	return dirty && r.Offset < newest
}

// A bitmap is a set of bits that grows as needed.
type bitmap []uint64

func (b bitmap) has(at int64) bool { return at/64 < int64(len(b)) && b[at/64]>>(at%64)&1 == 1 }

func (b *bitmap) set(at int64) {
	for at/64 >= int64(len(*b)) {
		*b = append(*b, 0)
	}
	(*b)[at/64] |= 1 << (at % 64)
}

// errManyKeys is returned when a segment has more keys than Config.CompactionKeys allows in memory.
var errManyKeys = errors.New("log: more keys in a segment than one pass takes")

// findStale identifies the input records of the compaction plan p that a newer record with the same key supersedes. If
// there are too many keys, it shortens p.dirty; a single segment with too many keys is scanned once for each hash group
// of the keys. Memory use is therefore bounded by Config.CompactionKeys, at about 50 bytes per key, plus one bit per
// record.
func (l *Log) findStale(ctx context.Context, p *plan) (stale, error) {
	newest, err := l.newestOffsets(ctx, p, 0, 1)
	if !errors.Is(err, errManyKeys) {
		return stale{newest: newest}, err
	}
	newest = nil
	p.dirty = p.dirty[:1]
	records := p.dirty[0].next - p.dirty[0].base // an upper bound for the number of keys
	shares := int(records/int64(p.cfg.CompactionKeys)) + 1
	s := stale{marks: bitmap{}}
	for share := range shares {
		if newest, err = l.newestOffsets(ctx, p, share, shares); err != nil {
			return stale{}, err
		}
		if err := l.markStale(ctx, p, newest, &s.marks); err != nil {
			return stale{}, err
		}
	}
	return s, nil
}

// markStale sets the bit in marks of each input record of p whose key has a higher offset in newest.
func (l *Log) markStale(ctx context.Context, p *plan, newest map[keyHash]int64, marks *bitmap) error {
	var buf record.Buffers
	at := int64(0)
	for _, s := range p.input() {
		if err := l.scanSegment(ctx, s, func(b record.Batch) error {
			for r, err := range b.Records(&buf) {
				if err != nil {
					return err
				}
				if offset, ok := newest[hashKey(r.Key)]; ok && r.Key != nil && r.Offset < offset {
					marks.set(at)
				}
				at++
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// newestOffsets returns the newest offset of each key in the dirty segments of p, ignoring aborted records. It
// considers only the keys whose hash falls into group share of shares. If shares is 1 and the keys exceed
// Config.CompactionKeys, it shortens p.dirty to end before the segment that exceeds the limit.
//
// Errors: errManyKeys if the first segment alone has too many keys.
func (l *Log) newestOffsets(ctx context.Context, p *plan, share, shares int) (map[keyHash]int64, error) {
	newest := make(map[keyHash]int64)
	aborted, err := l.Aborted(p.input()[0].base, p.upTo(), nil)
	if err != nil {
		return nil, err
	}
	txns := newTxnTrace(aborted)
	for _, s := range p.clean {
		if err := l.scanSegment(ctx, s, func(b record.Batch) error { _, err := txns.addBatchOrMarker(b); return err }); err != nil {
			return nil, err
		}
	}
	var buf record.Buffers
	for n, s := range p.dirty {
		if err := l.scanSegment(ctx, s, func(b record.Batch) error {
			if discardable, err := txns.addBatchOrMarker(b); discardable || err != nil {
				return err
			}
			for r, err := range b.Records(&buf) {
				if err != nil {
					return err
				}
				if r.Key == nil {
					continue
				}
				if h := hashKey(r.Key); shares == 1 || h.in(share, shares) {
					newest[h] = r.Offset
				}
			}
			if shares == 1 && len(newest) > p.cfg.CompactionKeys {
				return errManyKeys
			}
			return nil
		}); n > 0 && errors.Is(err, errManyKeys) {
			// The keys already read from this segment still count, because they are committed.
			p.dirty = p.dirty[:n]
			break
		} else if err != nil {
			return nil, err
		}
	}
	return newest, nil
}
