package log

import "testing"

// Log.SizeBefore may omit the bytes since the previous offset index entry, but never overcounts.
func TestSizeBefore(t *testing.T) {
	const interval = 200
	l := mustOpen(t, newDisk(), Config{SegmentBytes: 1000, IndexIntervalBytes: interval})
	before := map[int64]int64{0: 0}
	size := int64(0)
	for range 60 {
		b := plain(2, 40)
		offset := put(t, l, b)
		size += int64(b.Size())
		before[offset+2] = size
	}
	for offset, want := range before {
		got, err := l.SizeBefore(offset)
		if err != nil || got > want || got < want-interval-2*int64(plain(2, 40).Size()) {
			t.Errorf("%d bytes before offset %d, %v; want %d or a little less", got, offset, err, want)
		}
	}
}
