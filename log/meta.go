package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/oncelog/oncelog/log/vfs"
)

// meta is the content of the meta file, which alone determines where the Raft part begins and which files belong to the
// clean prefix. The file is replaced by one rename, so changes are atomic.
type meta struct {
	boundary   Boundary
	start      int64
	generation uint32 // of the clean prefix's directory; 0 if there is no clean prefix
	clean      []cleanFile
	epochs     epochs // up to the boundary; later ones are derived from the rows
	// install, if not nil, is a snapshot whose installation is unfinished. Any segments on disk then belong to the log
	// that it replaces.
	install *pendingInstall
}

type pendingInstall struct {
	producers []byte
	epochs    epochs
}

// cleanFile describes a segment of the clean prefix.
type cleanFile struct{ base, next, size, maxTimestamp, maxOffset int64 }

const (
	metaMagic   = "olmt"
	metaVersion = 1
)

func (m meta) encode() []byte {
	be := binary.BigEndian
	b := append([]byte(metaMagic), 0, 0, 0, metaVersion)
	b = be.AppendUint64(b, m.boundary.Index)
	b = be.AppendUint64(b, m.boundary.Term)
	b = be.AppendUint64(b, uint64(m.boundary.NextOffset))
	b = be.AppendUint64(b, m.boundary.ConfigurationIndex)
	b = be.AppendUint64(b, uint64(m.start))
	b = be.AppendUint32(b, m.generation)
	b = be.AppendUint32(b, uint32(len(m.boundary.Configuration)))
	b = append(b, m.boundary.Configuration...)
	b = be.AppendUint32(b, uint32(len(m.clean)))
	for _, c := range m.clean {
		for _, v := range []int64{c.base, c.next, c.size, c.maxTimestamp, c.maxOffset} {
			b = be.AppendUint64(b, uint64(v))
		}
	}
	b = appendEpochs(b, m.epochs)
	if m.install == nil {
		b = append(b, 0)
	} else {
		b = append(b, 1)
		b = be.AppendUint32(b, uint32(len(m.install.producers)))
		b = append(b, m.install.producers...)
		b = appendEpochs(b, m.install.epochs)
	}
	return be.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decodeMeta parses the contents of a log's meta file, which records where its Raft entries begin, its start offset and
// its compacted segments.
//
// Errors: ErrNewerFormat, ErrCorrupt.
func decodeMeta(b []byte) (m meta, err error) {
	if len(b) < 12 || string(b[:4]) != metaMagic {
		return m, fmt.Errorf("meta of %d bytes, expected %q and more: %w", len(b), metaMagic, ErrCorrupt)
	}
	if version := binary.BigEndian.Uint32(b[4:]); version != metaVersion {
		return m, fmt.Errorf("meta version %d, this program supports %d: %w", version, metaVersion, ErrNewerFormat)
	}
	body := b[:len(b)-4]
	if crc32.Checksum(body, castagnoli) != binary.BigEndian.Uint32(b[len(body):]) {
		return m, fmt.Errorf("meta checksum is %08x, expected %08x: %w",
			crc32.Checksum(body, castagnoli), binary.BigEndian.Uint32(b[len(body):]), ErrCorrupt)
	}
	d := newDecoder(body[8:])
	m.boundary = Boundary{Index: d.uint64(), Term: d.uint64(), NextOffset: d.Int64(), ConfigurationIndex: d.uint64()}
	m.start, m.generation = d.Int64(), d.Uint32()
	m.boundary.Configuration = d.bytes()
	for range d.count(40) {
		m.clean = append(m.clean, cleanFile{d.Int64(), d.Int64(), d.Int64(), d.Int64(), d.Int64()})
	}
	m.epochs = d.epochs()
	switch d.byte() {
	case 0:
	case 1:
		m.install = &pendingInstall{producers: d.bytes(), epochs: d.epochs()}
	default:
		d.fail()
	}
	if !d.Ok() || len(d.Src) > 0 || m.start < 0 || m.boundary.NextOffset < 0 {
		return meta{}, fmt.Errorf("meta of %d bytes: %w", len(b), ErrCorrupt)
	}
	return m, nil
}

// A decoder reads big-endian values. After a read beyond the end of the input, all reads return zero.
type decoder struct{ kbin.Reader }

func newDecoder(b []byte) decoder { return decoder{kbin.Reader{Src: b}} }

// fail marks the input as invalid, so that Ok returns false.
func (d *decoder) fail() { d.Span(-1) }

func (d *decoder) byte() byte     { return byte(d.Int8()) }
func (d *decoder) uint64() uint64 { return uint64(d.Int64()) }

// count reads the length of a list whose elements take at least size bytes each. If the remaining input cannot hold
// that many, it fails the decoder and returns 0.
func (d *decoder) count(size int) int {
	n := int(d.Int32())
	if n < 0 || n > len(d.Src)/size {
		d.fail()
		return 0
	}
	return n
}

// bytes reads a length-prefixed byte string and returns a copy, or nil if it is empty.
func (d *decoder) bytes() []byte { return append([]byte(nil), d.Span(d.count(1))...) }

// replaceFile atomically replaces the named file with the content b and syncs it. After a crash, the file has either
// the old content or b.
func replaceFile(fsys vfs.FS, name string, b []byte) error {
	if err := writeFile(fsys, name+tempSuffix, b, true); err != nil {
		return err
	}
	if err := fsys.Rename(name+tempSuffix, name); err != nil {
		return errors.Join(err, removeFile(fsys, name+tempSuffix))
	}
	return fsys.SyncDir(filepath.Dir(name))
}

// writeFile creates a file with the content b. If sync is true, it syncs the content, but not the directory. After an
// error it removes the file, which would waste space on a full disk.
func writeFile(fsys vfs.FS, name string, b []byte, sync bool) error {
	f, err := fsys.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, filePerm)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(b, 0); err == nil && sync {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, removeFile(fsys, name))
	}
	return nil
}

// removeFile removes a file. A missing file is not an error.
func removeFile(fsys vfs.FS, name string) error {
	if err := fsys.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// readFile reads a whole file. For a missing file, found is false and there is no error.
func readFile(fsys vfs.FS, name string) (b []byte, found bool, err error) {
	return readHead(fsys, name, math.MaxInt64)
}

// readHead reads up to limit bytes from the start of a file. For a missing file, found is false and there is no error.
func readHead(fsys vfs.FS, name string, limit int64) (b []byte, found bool, err error) {
	f, err := fsys.OpenFile(name, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Size()
	if err != nil {
		return nil, false, err
	}
	b = make([]byte, min(size, limit))
	if n, err := f.ReadAt(b, 0); n < len(b) {
		return nil, false, fmt.Errorf("read %s: %w", name, err)
	}
	return b, true, nil
}
