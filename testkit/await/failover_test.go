package await_test

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/logread"
)

// dialPaused dials a broker through a relay that makes it seem paused once it is killed: its connections stay open, and
// it accepts new ones, but never responds.
func (s stage) dialPaused(ctx context.Context, network, address string) (net.Conn, error) {
	near, far := net.Pipe()
	broker, err := s.server.Dial(ctx, network, address)
	go func() { // the copies end with an error when either side closes
		if err == nil {
			defer broker.Close()
			go io.Copy(far, broker)
			io.Copy(broker, far)
		}
		io.Copy(io.Discard, far)
	}()
	return near, nil
}

func TestAWaitFollowsACoordinatorThatFails(t *testing.T) {
	waits := map[string]func(context.Context, *await.Cluster) error{
		"members": func(ctx context.Context, c *await.Cluster) error { return c.Members(ctx, "billing", 1) },
		"topic":   func(ctx context.Context, c *await.Cluster) error { return c.Group(ctx, "billing", "orders") },
	}
	for _, failure := range []string{"killed", "paused"} {
		for name, wait := range waits {
			t.Run(failure+"/"+name, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { testFailover(t, failure == "paused", wait) })
			})
		}
	}
}

func testFailover(t *testing.T, paused bool, wait func(context.Context, *await.Cluster) error) {
	cluster := brokertest.StartCluster(t, 3, brokertest.Options{})
	s := newStage(t, cluster.Servers[0])
	admin := kadm.NewClient(s.client())
	if _, err := admin.CreateTopic(t.Context(), 1, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	s.produce(s.client(), 2)
	s.commit("billing", 1)
	coordinator := admin.FindGroupCoordinators(t.Context(), "billing")["billing"].NodeID
	s.server = cluster.Servers[coordinator%3] // another broker
	options := append(logread.ClientOptions(), kgo.ClientID(await.ClientID))
	if paused {
		options = append(options, kgo.Dialer(s.dialPaused))
	}
	c := &await.Cluster{Client: s.client(options...)}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- wait(ctx, c) }()
	time.Sleep(time.Second)
	if err := cluster.Kill(coordinator); err != nil {
		t.Fatal(err)
	}
	time.Sleep(10 * time.Second)
	if len(ended) > 0 {
		t.Fatalf("the wait ends too early: %v", <-ended)
	}
	began := time.Now()
	s.commit("billing", 2)
	s.member("classic", "billing")
	if err := <-ended; err != nil || time.Since(began) > 12*time.Second {
		t.Errorf("after %v: %v", time.Since(began), err)
	}
}
