package explain

import (
	"testing"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/snapshot"
)

// TestWhyLeavesOutThePage checks that the event filter of oncelog why honors --client, and matches the console page's
// own client only if --client names it.
func TestWhyLeavesOutThePage(t *testing.T) {
	for _, c := range []struct {
		asked, refused string
		want           bool
	}{
		{"", "shop", true},
		{"", snapshot.ClientID, false},
		{"shop", "shop", true},
		{"shop", "bank", false},
		{snapshot.ClientID, snapshot.ClientID, true},
	} {
		q := Query{Client: c.asked}
		if got := q.selects(&event.Event{Client: c.refused}); got != c.want {
			t.Errorf("--client %q explains a refusal of %q: %t, want %t", c.asked, c.refused, got, c.want)
		}
	}
}
