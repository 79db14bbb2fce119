package brokertest_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/log/vfs"
)

// A killed controller closes within a second even while a metadata change is pending that cannot commit, because its
// followers respond but cannot write.
func TestBrokerClosesWhileAChangeOfTheMetadataWaits(t *testing.T) {
	t.Parallel()
	for node := int32(1); node <= 3; node++ { // one of them is the controller
		inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
			client := clusterClient(s.T, s.Cluster)
			followers := []*vfs.Err{s.Faults(node%3 + 1), s.Faults((node+1)%3 + 1)}
			for _, disk := range followers {
				disk.SetRules(vfs.Rule{Op: vfs.OpWrite, Delay: time.Hour})
			}
			repair := func() {
				for _, disk := range followers {
					disk.SetRules()
				}
			}
			defer repair()
			go func() { _, _ = kadm.NewClient(client).CreateTopic(s.Context(), 1, 1, nil, "new") }() // it fails
			time.Sleep(100 * time.Millisecond)

			began := time.Now()
			s.must(s.Kill(node))
			if took := time.Since(began); took > time.Second {
				s.Errorf("broker %d closed after %v", node, took)
			}
		})
	}
}
