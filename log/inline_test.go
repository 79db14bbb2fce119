package log

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/log/vfs"
)

// The payload of a non-batch entry is stored inline in its Raft index record if it has at most 28 bytes, and otherwise
// in a separate file. Both forms survive a restart, clean or not, and work after a truncation.
func TestWhereAPayloadLies(t *testing.T) {
	const inlineLimit = 28 // of docs/internals/format/partition-files.md
	for _, size := range []int{0, 1, 16, 17, inlineLimit, inlineLimit + 1, 400} {
		fs := newDisk()
		l := mustOpen(t, fs, Config{})
		payload := []byte(strings.Repeat("\xff\x00z", size/3+1)[:size])
		putKind(t, l, 1, KindConfiguration, payload)
		put(t, l, plain(1, 1))
		putKind(t, l, 1, KindConfiguration, payload)
		putKind(t, l, 1, KindLogStart, LogStartPayload(0))
		_, err := fs.Stat(filesOf(l.dir, 0).payload)
		if beside := err == nil; beside != (size > inlineLimit) {
			t.Errorf("%d bytes: a file beside the rows %v, want %v", size, beside, size > inlineLimit)
		}
		row, err := l.Row(1)
		if err != nil || row.MaxTimestamp != -1 || row.ProducerID != -1 || row.Size != int32(size) {
			t.Errorf("%d bytes: row %+v, %v", size, row, err)
		}
		want := contents(t, l)
		if !bytes.HasSuffix([]byte(want[0]), []byte(hexOf(payload))) {
			t.Errorf("%d bytes: entry %s", size, want[0])
		}
		killed := fs.Clone()
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		for how, disk := range map[string]*vfs.Mem{"killed": killed, "closed": fs} {
			again := mustOpen(t, disk, Config{})
			if got := contents(t, again); strings.Join(got, "\n") != strings.Join(want, "\n") {
				t.Errorf("%d bytes, %s: %q, want %q", size, how, got, want)
			}
			if err := again.TruncateSuffix(3); err != nil {
				t.Fatal(err)
			}
			putKind(t, again, 2, KindConfiguration, payload)
			if got, err := again.Row(3); err != nil || got.Term != 2 || int(got.PayloadPosition) != filed(size, inlineLimit) {
				t.Errorf("%d bytes, %s, after a truncation: %+v, %v", size, how, got, err)
			}
		}
	}
}

// filed returns the number of bytes that a payload of the given size takes in the payload file: size, or 0 if it is at
// most inlineLimit and so stored inline.
func filed(size, inlineLimit int) int {
	if size > inlineLimit {
		return size
	}
	return 0
}

func hexOf(b []byte) string {
	const digits = "0123456789abcdef"
	var text strings.Builder
	for _, c := range b {
		text.WriteByte(digits[c>>4])
		text.WriteByte(digits[c&15])
	}
	return text.String()
}

// If the file with a segment's non-batch payloads was deleted, Open fails with an error that names it, whether or not
// the log was closed cleanly.
func TestMissingPayloadFileIsReported(t *testing.T) {
	for _, closed := range []bool{true, false} {
		fs := newDisk()
		l := mustOpen(t, fs, Config{})
		putKind(t, l, 1, KindNoop, nil)
		putKind(t, l, 1, KindConfiguration, make([]byte, maxInline+1))
		put(t, l, plain(1, 1))
		disk := fs.Clone()
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		if closed {
			disk = fs
		}
		if err := disk.Remove(filesOf(l.dir, 0).payload); err != nil {
			t.Fatal(err)
		}
		if again, err := Open(l.dir, Config{}, Options{FS: disk}); err == nil || !strings.Contains(err.Error(), payloadSuffix) {
			t.Errorf("closed %v: opened with %d entries, %v", closed, again.LastIndex(), err)
		}
	}
}

// decodeRow returns ErrCorrupt for a Raft index record whose inline payload is too long, inconsistent, or not allowed for its kind.
func TestRowOfAnImpossiblePayload(t *testing.T) {
	for name, r := range map[string]Row{
		"too long":       {Index: 1, Kind: KindConfiguration, Size: maxInline + 1, CRC: checksum([]byte("a")), inline: "a"},
		"empty":          {Index: 1, Kind: KindConfiguration, inline: "a"},
		"of a batch":     {Index: 1, Kind: KindBatch, Count: 1, Size: 1, CRC: checksum([]byte("a")), inline: "a"},
		"of a void row":  {Index: 1, Kind: KindVoid, Size: 1, CRC: checksum([]byte("a")), inline: "a"},
		"other than sum": {Index: 1, Kind: KindConfiguration, Size: 1, CRC: 7, inline: "a"},
	} {
		if got, err := decodeRow(appendRow(nil, r)); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}
