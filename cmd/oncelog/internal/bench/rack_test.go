package bench

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// With three racks, the consume benchmark reports that 0% of the records came from followers in the leader's rack, and
// 100% in the other two. Without a rack, it reports no share.
func TestRackSaysHowMuchCameFromFollowers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		racks := []string{"a", "b", "c"}
		c := brokertest.StartCluster(t, len(racks), brokertest.Options{Racks: racks})
		dial := func(_ context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
			return kgo.NewClient(append(opts, kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(c.Network.Dial))...)
		}
		s := small(Consume)
		s.Topic, s.Partitions = "orders", 1
		var lines []string
		for _, s.Rack = range append([]string{""}, racks...) {
			r, err := Run(t.Context(), Options{Kind: Consume, Settings: s, Brokers: c.Addresses(), Timeout: time.Minute, Dial: dial})
			if err != nil || !r.OK() || (r.FromFollowers == nil) != (s.Rack == "") {
				t.Fatalf("rack %q: %v; %v from followers; %s", s.Rack, err, r.FromFollowers, r.verdict())
			}
			var table strings.Builder
			if err := r.WriteTable(&table); err != nil {
				t.Fatal(err)
			}
			lines = append(lines, table.String())
			s.Records = 0           // the next runs read the same records
			time.Sleep(time.Second) // the followers catch up
		}
		all := strings.Join(lines, "")
		if strings.Count(all, ": 100 % of the records came from followers") != 2 || strings.Count(all, ": 0 % of the records") != 1 {
			t.Errorf("want two racks with 100 %% and one with 0 %%:\n%s", all)
		}
	})
}
