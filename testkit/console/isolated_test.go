package console_test

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/testkit/console"
)

// cutOff gives the console access to the internals of a cluster in which one broker is cut off.
type cutOff struct {
	*brokertest.Cluster
	node int32
}

func (c *cutOff) State(node int32) string {
	if node == c.node {
		return "isolated"
	}
	return ""
}

func (*cutOff) Address(int32) string { return "" }

func (c *cutOff) Replica(node int32, topic string, partition int32) console.Copy {
	if held, ok := c.Servers[node-1].Replica(topic, partition); ok {
		return held
	}
	return nil
}

// After a leader is cut off and keeps accepting acks=1 writes for a while, the console's /api/state shows the log of
// its successor, not the records that only the old leader has.
func TestTheLogIsThatOfTheNewLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cutOff{Cluster: brokertest.StartCluster(t, 3, brokertest.Options{})}
		to := []kgo.Opt{kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(c.Network.Dial)}
		page := console.New(console.Config{Client: to, Inside: c})
		defer page.Close()
		partition := func() console.Partition {
			t.Helper()
			time.Sleep(time.Second) // until the cached state expires
			var s console.State
			if w := get(page, "/api/state"); json.Unmarshal(w.Body.Bytes(), &s) != nil || len(s.Topics) != 1 {
				t.Fatalf("state: %d %s", w.Code, w.Body)
			}
			return s.Topics[0].Partitions[0]
		}
		client, err := kgo.NewClient(append(to, kgo.DefaultProduceTopic("orders"), kgo.AllowAutoTopicCreation(), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))...)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		send := func(value string) {
			t.Helper()
			if err := client.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		send("kept")
		old := partition().Leader
		for other := range c.Servers {
			if name := brokertest.HostName(int32(other + 1)); int32(other+1) != old {
				c.Network.Cut(brokertest.HostName(old), name)
				c.Network.Cut(name, brokertest.HostName(old))
			}
		}
		c.node = old
		send("lost")
		time.Sleep(2 * time.Second) // the others elect a leader
		if p := partition(); p.Leader == old || formatPartition(p) != "lso=1 hw=1 leo=1 0-0:plain =kept" {
			t.Errorf("leader %d after %d: %s", p.Leader, old, formatPartition(p))
		}
		c.Network.HealAll()
	})
}
