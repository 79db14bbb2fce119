package log

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestCheckBatchAndCheckMarker(t *testing.T) {
	l := mustOpen(t, newDisk(), Config{})
	put(t, l, data(7, 1, 0, 2, 1, true))
	if got, err := l.CheckBatch(data(7, 1, 0, 2, 1, true), ProduceInfo{}); err != nil || !got.Duplicate {
		t.Errorf("the same batch: %+v, %v; want a duplicate", got, err)
	}
	if needAppend, err := l.CheckMarker(Marker{ProducerID: 7, Epoch: 1}); err != nil || !needAppend {
		t.Errorf("the marker of the open transaction: %v, %v; want true", needAppend, err)
	}
	if _, err := l.CheckMarker(Marker{ProducerID: 7}); !errors.Is(err, kerr.InvalidProducerEpoch) {
		t.Errorf("a marker of an older epoch: %v, want %v", err, kerr.InvalidProducerEpoch)
	}
}

func TestSegmentInfo(t *testing.T) {
	l := mustOpen(t, newDisk(), Config{})
	b := plain(3, 1)
	put(t, l, b)
	want := []SegmentInfo{{NextOffset: 3, Size: int64(len(b)), MaxTimestamp: 1002, FirstIndex: 1, LastIndex: 1, Active: true}}
	if got := l.Segments(); !slices.Equal(got, want) {
		t.Errorf("segments %+v, want %+v", got, want)
	}
}
