package verify

import (
	"testing"
	"time"
)

func TestEpochsBeginAnewOnlyWithAnotherProtocol(t *testing.T) {
	for name, c := range map[string]struct {
		mishap string
		later  time.Duration
		want   int
	}{
		"the first owner may have expired": {ProtocolChange, 10 * time.Second, 0},
		"the first owner is a member":      {ProtocolChange, 2 * time.Second, 1},
		"the protocol is the same":         {ClientKill, 10 * time.Second, 1},
	} {
		found := newIndex(History{
			{Kind: Own, Process: "a", Group: "g", Topic: "t", Generation: 2},
			{Kind: Mishap, Process: "b", Value: c.mishap, At: time.Second},
			{Kind: Own, Process: "b", Group: "g", Topic: "t", Generation: 2, At: c.later},
		}).run(owners)
		if len(found) != c.want {
			t.Errorf("%s: found %v, want %d anomalies", name, found, c.want)
		}
	}
}
