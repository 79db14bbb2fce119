package replication

import (
	"testing"
	"time"
)

// This test runs in real time, because virtual time has no monotonic clock reading.
func TestInstantIgnoresTheWallClock(t *testing.T) {
	var i instant
	if i.within(time.Hour) {
		t.Error("an event that never occurred is recent")
	}
	i.mark()
	if !i.within(time.Hour) || i.within(0) {
		t.Errorf("within an hour: %t, within no time: %t", i.within(time.Hour), i.within(0))
	}
	if at := *i.at.Load(); at.String() == at.Round(0).String() {
		t.Errorf("%v has no monotonic clock reading", at)
	}
}
