package log

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"sort"
	"sync"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
)

// A batchValidator checks, batch by batch, the fields that a batch's checksum does not cover: the base offset and the
// leader epoch. In the Raft part, each batch begins where the previous one ends, and the epochs are known. In the clean
// prefix, which has gaps, the .heads file stores both fields.
type batchValidator struct {
	s      *segment
	epochs epochs
	base   int64 // base offset of the next batch; -1 if unknown
	last   int64 // last offset of the next batch; -1 if unknown
	heads  *headFile
	number int64 // index of the next batch in heads
}

// check verifies the offsets and the leader epoch of the next batch, which is at position in the segment, and advances
// past it. It reads only the header of b.
//
// Errors: ErrCorrupt.
func (c *batchValidator) check(position int64, b record.Batch) error {
	if c.heads != nil {
		want, err := c.heads.at(c.number)
		if err != nil {
			return err
		}
		c.number++
		if got := headOf(c.s.base, position, b); got != want {
			return fmt.Errorf("%s at %d: batch %+v, expected %+v: %w", c.s.files.log, position, got, want, ErrCorrupt)
		}
		return nil
	}
	if base, last := b.BaseOffset(), b.LastOffset(); c.base >= 0 && base != c.base || c.last >= 0 && last != c.last {
		return fmt.Errorf("%s at %d: batch with offsets %d to %d, expected %d to %d (-1: any): %w",
			c.s.files.log, position, base, last, c.base, c.last, ErrCorrupt)
	}
	if want := c.epochs.at(b.LastOffset()); want >= 0 && want != b.LeaderEpoch() {
		return fmt.Errorf("%s at %d: leader epoch %d, expected %d: %w", c.s.files.log, position, b.LeaderEpoch(), want, ErrCorrupt)
	}
	c.base, c.last = b.NextOffset(), -1
	return nil
}

// checkAll verifies the offsets and leader epoch of each of the consecutive complete batches in b, the first of which
// is at position in the segment.
func (c *batchValidator) checkAll(position int64, b []byte) error {
	for len(b) > 0 {
		batch := record.Batch(b)[:record.Batch(b).Size()]
		if err := c.check(position, batch); err != nil {
			return err
		}
		position, b = position+int64(len(batch)), b[len(batch):]
	}
	return nil
}

// A head is the entry of the .heads file for one batch of the clean prefix. Offsets are relative to the segment's base.
// Stored values fit in 32 bits; values read from a damaged batch may not.
type head struct{ base, last, position, size, epoch int64 }

const headSize = 24 // size in bytes of a head and its checksum

func headOf(base, position int64, b record.Batch) head {
	return head{b.BaseOffset() - base, b.LastOffset() - base, position, int64(b.Size()), int64(b.LeaderEpoch())}
}

func (h head) append(b []byte) []byte {
	at := len(b)
	for _, v := range []int64{h.base, h.last, h.position, h.size, h.epoch} {
		b = binary.BigEndian.AppendUint32(b, uint32(v))
	}
	return binary.BigEndian.AppendUint32(b, checksum(b[at:]))
}

// A headFile reads the heads of a segment of the clean prefix.
type headFile struct {
	file  vfs.File
	name  string
	count int64
	buf   [headSize * 16]byte
	first int64 // index of the first head in buf
	held  int64
}

var headFiles = sync.Pool{New: func() any { return new(headFile) }}

// at returns the expected offsets, position, size and leader epoch of the nth batch of a compacted segment, counting
// from 0, as its .heads file stores them.
//
// Errors: ErrCorrupt.
func (f *headFile) at(n int64) (head, error) {
	if n >= f.count {
		return head{}, fmt.Errorf("%s: batch %d, expected at most %d: %w", f.name, n, f.count, ErrCorrupt)
	}
	if n < f.first || n >= f.first+f.held {
		want := min(int64(len(f.buf)), (f.count-n)*headSize)
		got, err := f.file.ReadAt(f.buf[:want], n*headSize)
		if int64(got) < want {
			return head{}, fmt.Errorf("%s: %d bytes at %d, expected %d (%w): %w", f.name, got, n*headSize, want, err, ErrCorrupt)
		}
		f.first, f.held = n, want/headSize
	}
	b := f.buf[(n-f.first)*headSize:][:headSize]
	if got, want := checksum(b[:headSize-4]), binary.BigEndian.Uint32(b[headSize-4:]); got != want {
		return head{}, fmt.Errorf("%s at %d: checksum is %08x, expected %08x: %w", f.name, n*headSize, got, want, ErrCorrupt)
	}
	d := newDecoder(b)
	return head{int64(d.Int32()), int64(d.Int32()), int64(d.Int32()), int64(d.Int32()), int64(d.Int32())}, nil
}

// find returns the index of the first batch whose last offset, relative to the segment's base, is at least relative. It
// returns f.count if there is none.
func (f *headFile) find(relative int64) (int64, error) {
	var err error
	first := sort.Search(int(f.count), func(n int) bool {
		h, failed := f.at(int64(n))
		err = cmp.Or(err, failed)
		return err != nil || h.last >= relative
	})
	return int64(first), err
}

// validateFrom returns the position of the first batch of s whose last offset is at least offset, or s.size if there is
// none, and a batchValidator that starts there. The caller must call releaseValidator afterwards.
//
// Errors: ErrCorrupt, file system errors.
func (l *Log) validateFrom(v *view, s *segment, file vfs.File, offset int64) (c batchValidator, position int64, err error) {
	c = batchValidator{s: s, epochs: v.epochs, base: s.base, last: -1}
	if s.clean {
		position, err = l.findInHeads(&c, offset)
		return c, position, err
	}
	if offset <= s.base {
		return c, 0, nil
	}
	if position, ok := s.hints.load(offset - s.base); ok && position <= s.size {
		c.base = offset
		return c, position, nil
	}
	scan := newScanner(file, s.size)
	defer scan.free()
	if position, c.last, err = l.floorOffset(s, scan.buf, offset); err != nil {
		return c, 0, err
	}
	if c.last >= 0 {
		c.base = -1
	}
	for position < s.size {
		header, err := scan.header(position)
		if err != nil {
			return c, 0, fmt.Errorf("%s: %w", s.files.log, eofIsCorrupt(err))
		}
		if header.LastOffset() >= offset {
			break
		}
		if err := c.check(position, header); err != nil {
			return c, 0, err
		}
		position += int64(header.Size())
	}
	if position >= s.size && offset < s.next {
		return c, 0, fmt.Errorf("%s: no batch with offset %d up to position %d: %w", s.files.log, offset, s.size, ErrCorrupt)
	}
	return c, position, nil
}

// findInHeads opens for c the .heads file, which indexes every batch of a compacted segment, and positions c at the
// first batch whose last offset is at least offset. It returns the position of that batch, or the segment's size if
// there is none.
func (l *Log) findInHeads(c *batchValidator, offset int64) (position int64, err error) {
	file, err := l.handles.acquire(c.s.files.heads)
	if err != nil {
		return 0, err
	}
	f := headFiles.Get().(*headFile)
	f.file = file
	f.name = c.s.files.heads
	f.count = c.s.sums.heads.size / headSize
	f.held = 0
	c.heads = f
	if c.number, err = f.find(offset - c.s.base); err != nil || c.number == f.count {
		return c.s.size, err
	}
	h, err := f.at(c.number)
	return h.position, err
}

// releaseValidator releases the batch index (.heads) file that c holds open, if any.
func (l *Log) releaseValidator(c *batchValidator) {
	if c.heads == nil {
		return
	}
	l.handles.release(c.heads.file.(*handle))
	c.heads.file = nil
	headFiles.Put(c.heads)
	c.heads = nil
}

// eofIsCorrupt converts an end-of-file error into ErrCorrupt and returns any other error unchanged.
func eofIsCorrupt(err error) error {
	if ignoreEOF(err) == nil && err != nil {
		return fmt.Errorf("the file ends too early (%w): %w", io.ErrUnexpectedEOF, ErrCorrupt)
	}
	return err
}
