package cli

import (
	"testing"
)

// TestPageIsBesideTheBroker checks that ConsolePort puts the console page 1000 above the broker's port, so that two
// development brokers do not collide. For port 0 or one too high, it returns 0.
func TestPageIsBesideTheBroker(t *testing.T) {
	for port, want := range map[int]int{9092: 10092, 9093: 10093, 0: 0, 64535: 65535, 64536: 0} {
		if got := ConsolePort(port); got != want {
			t.Errorf("--port %d: the page is at %d, want %d", port, got, want)
		}
	}
}
