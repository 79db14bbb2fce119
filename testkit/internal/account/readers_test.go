package account

import "testing"

func TestDeliveriesHaveAStartOnlyIfAllAreKnown(t *testing.T) {
	for want, d := range map[string]deliveries{
		"2 records of t (from offset 17)": {count: 2, start: 17},
		"at least 2 records of t":         {count: 2, start: 17, mayBeMore: true},
	} {
		if got := d.text("t"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAbortedDeliveriesNameTheIsolationLevel(t *testing.T) {
	for skipped, want := range []string{
		"5 records of t (2 of them aborted, with read_uncommitted)",
		"5 records of t (2 of them aborted: 1 with read_uncommitted, and 1 marked to be skipped with read_committed)",
		"5 records of t (2 of them aborted, and marked to be skipped with read_committed)",
	} {
		if got := (&deliveries{count: 5, aborted: 2, skipped: int64(skipped)}).text("t"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
