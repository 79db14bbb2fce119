package event

import (
	"runtime"
	"testing"
	"unsafe"
)

func TestKeptCopiesTheRingOnce(t *testing.T) {
	r := NewRing(0)
	for range DefaultSize {
		r.Sink(1).Add(new(Of(Append)))
		r.Sink(1).Add(new(Of(Refused)))
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	kept := len(r.Kept())
	runtime.ReadMemStats(&after)
	size := uint64(kept) * uint64(unsafe.Sizeof(Event{}))
	if taken := after.TotalAlloc - before.TotalAlloc; kept != 2*DefaultSize || taken > size*5/4 {
		t.Errorf("Kept has allocated %d bytes for %d events of %d bytes together", taken, kept, size)
	}
}
