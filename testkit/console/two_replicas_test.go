package console_test

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/testkit/console"
)

// From outside, the brokers of brokertest look like Kafka's, because they list no pages.
func TestTwoReplicasAreMarkedOnlyForOncelog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := brokertest.StartCluster(t, 3, brokertest.Options{})
		options := []kgo.Opt{kgo.SeedBrokers(cluster.Addresses()...), kgo.Dialer(cluster.Network.Dial)}
		own := console.New(console.Config{Client: options, Inside: within{cluster.Servers[0]}})
		defer own.Close()
		other := console.New(console.Config{Client: options})
		defer other.Close()
		admin := kadm.NewClient(connect(t, options...))
		for i, name := range []string{"one", "two", "three"} {
			_, err := admin.CreateTopic(t.Context(), 1, int16(i+1), nil, name)
			succeed(t, err)
			for page, want := range map[*console.Server]bool{own: name == "two", other: false} {
				got := fetchJSON[console.TopicOverview](t, page, "/api/topic?name="+name)
				if got.TwoReplicas != want || len(got.Warnings) > 0 {
					t.Errorf("topic %s, own brokers %v: marked %v, warnings %v", name, page == own, got.TwoReplicas, got.Warnings)
				}
			}
		}
	})
}
