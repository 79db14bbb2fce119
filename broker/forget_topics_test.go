package broker_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// The cluster metadata keeps the ids of deleted topics until no broker has their files, including a broker that was
// down during the deletion, and then drops them.
func TestDeletedTopicsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(c.Network.Dial))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		wantForgotten := func(what string) {
			t.Helper()
			time.Sleep(5 * time.Second)
			for _, s := range c.Servers {
				if n := s.DeletedTopics(); n > 0 {
					t.Errorf("%s: broker %d remembers %d topics", what, s.NodeID(), n)
				}
			}
		}
		use := func(name string) {
			t.Helper()
			if err := c.Servers[0].EnsureTopic(t.Context(), name, 2); err != nil {
				t.Fatal(err)
			}
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: name}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 10 {
			use(fmt.Sprint("t", i))
			if err := c.Reset(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		wantForgotten("after ten resets")
		use("last")
		if err := c.Kill(3); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second) // until the others notice
		if err := c.Servers[0].Reset(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if n := c.Servers[0].DeletedTopics(); n == 0 {
			t.Error("the topics are forgotten while a broker is down that has files of them")
		}
		if err := c.Start(t.Context(), 3); err != nil {
			t.Fatal(err)
		}
		wantForgotten("when all brokers run")
	})
}
