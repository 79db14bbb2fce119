package verify

import (
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Other workers must keep their clients, because a new one could hide a broker's stuck session.
func TestOnlyAWorkerThatFetchedFromASeedGetsANewClient(t *testing.T) {
	const seed = math.MinInt32
	for _, c := range []struct {
		node       int32
		key        kmsg.Key
		calm, want bool
	}{
		{seed, kmsg.ShareFetch, true, true},
		{seed, kmsg.ShareFetch, false, false},
		{seed, kmsg.Metadata, true, false},
		{0, kmsg.ShareFetch, true, false},
	} {
		w := &worker{Load: new(Load)}
		w.calm.Store(c.calm)
		kgo.HookBrokerWrite(w).OnBrokerWrite(kgo.BrokerMetadata{NodeID: c.node}, c.key.Int16(), 0, 0, 0, nil)
		if got := w.needsNewClient(); got != c.want {
			t.Errorf("%+v: needsNewClient() = %v", c, got)
		}
	}
}
