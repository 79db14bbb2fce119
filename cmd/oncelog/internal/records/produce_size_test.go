package records

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyAKnownLimitIsBlamedForALargeRecord(t *testing.T) {
	for _, c := range []struct {
		limit             int64
		codec, acks, want string
	}{
		{0, "none", "all", "<nil>"},
		{0, "none", "0", "a record of 2000000 bytes may exceed"},
		{1000, "gzip", "1", "<nil>"},
		{1000, "gzip", "0", "a record of 2000000 bytes may exceed"},
		{1000, "none", "0", "MESSAGE_TOO_LARGE"},
		{3_000_000, "none", "0", "<nil>"},
	} {
		s := &sender{flags: &produceFlags{codec: c.codec, acks: c.acks}, topicLimit: func() int64 { return c.limit }}
		if got := fmt.Sprint(s.checkSize(2_000_000)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
