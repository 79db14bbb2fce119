package log

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"sync/atomic"
)

// A seal describes the contents and the index files of a finished segment, under one checksum. Kafka's index files have
// no checksums, and a missing transaction index would mean that nothing was aborted. Open trusts the seal of a flushed
// segment; a segment without a valid seal is rebuilt from its rows. See docs/internals/format/partition-files.md.
type seal struct {
	size         int64 // bytes of batches
	rows         int64 // 0 in the clean prefix
	next         int64 // offset after the segment
	maxTimestamp int64
	maxOffset    int64 // last offset of the batch with maxTimestamp
	index        fileSum
	times        fileSum
	txns         fileSum // size is 0 if there is no file
	heads        fileSum // only in the clean prefix; its entries have their own checksums
	epochs       epochs  // up to the segment's end
}

// A fileSum holds the size and checksum with which a file is verified.
type fileSum struct {
	size int64
	crc  uint32
}

func sumOf(b []byte) fileSum { return fileSum{int64(len(b)), checksum(b)} }

const (
	sealMagic   = "olsl"
	sealVersion = 1
)

func (s seal) encode() []byte {
	be := binary.BigEndian
	b := append([]byte(sealMagic), 0, 0, 0, sealVersion)
	for _, v := range []int64{s.size, s.rows, s.next, s.maxTimestamp, s.maxOffset} {
		b = be.AppendUint64(b, uint64(v))
	}
	for _, sum := range []fileSum{s.index, s.times, s.txns, s.heads} {
		b = be.AppendUint64(b, uint64(sum.size))
		b = be.AppendUint32(b, sum.crc)
	}
	b = appendEpochs(b, s.epochs)
	return be.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decodeSeal parses the contents of a seal file, which holds a finished segment's size, offsets, leader epochs and index checksums.
//
// Errors: ErrNewerFormat, ErrCorrupt.
func decodeSeal(b []byte) (s seal, err error) {
	if len(b) < 12 || string(b[:4]) != sealMagic {
		return s, fmt.Errorf("seal of %d bytes, expected %q and more: %w", len(b), sealMagic, ErrCorrupt)
	}
	body := b[:len(b)-4]
	if got, want := checksum(body), binary.BigEndian.Uint32(b[len(body):]); got != want {
		return s, fmt.Errorf("seal checksum is %08x, expected %08x: %w", got, want, ErrCorrupt)
	}
	if version := binary.BigEndian.Uint32(b[4:]); version != sealVersion {
		return s, fmt.Errorf("seal version %d, this program supports %d: %w", version, sealVersion, ErrNewerFormat)
	}
	d := newDecoder(body[8:])
	s = seal{size: d.Int64(), rows: d.Int64(), next: d.Int64(), maxTimestamp: d.Int64(), maxOffset: d.Int64()}
	for _, sum := range []*fileSum{&s.index, &s.times, &s.txns, &s.heads} {
		*sum = fileSum{d.Int64(), d.Uint32()}
	}
	s.epochs = d.epochs()
	if !d.Ok() || len(d.Src) > 0 || s.size < 0 || s.rows < 0 {
		return seal{}, fmt.Errorf("seal of %d bytes: %w", len(b), ErrCorrupt)
	}
	return s, nil
}

func appendEpochs(b []byte, list epochs) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(list)))
	for _, e := range list {
		b = binary.BigEndian.AppendUint32(b, uint32(e.Epoch))
		b = binary.BigEndian.AppendUint64(b, uint64(e.StartOffset))
	}
	return b
}

func (d *decoder) epochs() (list epochs) {
	for range d.count(12) {
		list = append(list, EpochStart{int32(d.Uint32()), d.Int64()})
	}
	return list
}

// readSeal reads a finished segment's seal file, which holds its size, offsets, leader epochs and index checksums.
//
// Errors: those of decodeSeal, ErrCorrupt if the file is missing, file system errors.
func (l *Log) readSeal(files *segmentFiles) (seal, error) {
	b, found, err := readFile(l.fs, files.seal)
	if err != nil {
		return seal{}, err
	}
	if !found {
		return seal{}, fmt.Errorf("%s is missing: %w", files.seal, ErrCorrupt)
	}
	s, err := decodeSeal(b)
	if err != nil {
		return s, fmt.Errorf("%s: %w", files.seal, err)
	}
	return s, nil
}

// fillFromSeal sets a segment's size, entry count, end offset, largest timestamp and checksums from its stored summary x.
func (s *segment) fillFromSeal(x seal) {
	s.size = x.size
	s.rows = int(x.rows)
	s.next = x.next
	s.maxTimestamp, s.maxOffset = x.maxTimestamp, x.maxOffset
	s.sums = &sums{seal: x}
}

// sums holds a segment's seal, against which its files are verified once, and the result.
type sums struct {
	seal
	usable  atomic.Pointer[bool] // cached result of hasValidIndexes
	removed atomic.Bool          // the log is deleting the files, so a missing file is not damage
}

// markRemoved flags the segment as deleted, so that readers do not treat its missing files as damage. It must be called
// before the files are deleted.
func (s *segment) markRemoved() {
	if s.sums != nil {
		s.sums.removed.Store(true)
	}
}

// hasValidIndexes reports whether the offset index and the time index of a sealed segment match their stored checksums,
// and caches the result. If they do not, reads work without them, and the next Open rebuilds them.
func (l *Log) hasValidIndexes(s *segment) (bool, error) {
	if known := s.sums.usable.Load(); known != nil {
		return *known, nil
	}
	valid, err := l.checkIndexes(s)
	if err == nil {
		s.sums.usable.Store(&valid)
	}
	return valid, err
}

func (l *Log) checkIndexes(s *segment) (valid bool, err error) {
	for _, f := range []struct {
		name string
		want fileSum
	}{{s.files.index, s.sums.index}, {s.files.time, s.sums.times}} {
		b, err := l.readShared(f.name)
		if err != nil && (!vanished(err) || s.sums.removed.Load()) {
			return false, err
		}
		if got := sumOf(b); err != nil || got != f.want {
			l.logger.Warn("an index file is damaged; reads are slower until the next start rebuilds it", "file", f.name,
				"bytes", got.size, "want_bytes", f.want.size, "checksum", got.crc, "want_checksum", f.want.crc, "error", err)
			if s.clean {
				return false, nil
			}
			return false, l.handles.discard(s.files.seal)
		}
	}
	return true, nil
}
