package console_test

import (
	"context"
	"encoding/binary"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/testkit/console"
)

// An outage makes a broker fail at the first request with a key, once it is armed. A second broker, which leads nothing, fails
// when the outage is total.
type outage struct {
	key                 kmsg.Key
	state               string // "down" or "paused"
	armed, begun, total atomic.Bool
}

func (o *outage) brokers() []console.Node {
	states := map[bool]string{false: "up", true: o.state}
	return []console.Node{{ID: 1, State: states[o.begun.Load()]}, {ID: 2, State: states[o.total.Load()]}}
}

// failingConn is a connection to the broker of an outage.
type failingConn struct {
	net.Conn
	*outage
}

func (c failingConn) Write(b []byte) (int, error) {
	if c.armed.Load() && kmsg.Key(binary.BigEndian.Uint16(b[4:])) == c.key {
		c.begun.Store(true)
	}
	switch {
	case !c.begun.Load():
		return c.Conn.Write(b)
	case c.state == "paused":
		return len(b), nil
	}
	return 0, &net.OpError{Op: "write", Err: net.ErrClosed}
}

// A page applies only the events after State.Event. If a reading that the outage has cut short replaced the last whole one, the
// page would lack records, transactions and groups until the broker returns.
func TestAnOutageDuringAReadingKeepsThePreviousOne(t *testing.T) {
	keys := []kmsg.Key{kmsg.Metadata, kmsg.ListOffsets, kmsg.Fetch, kmsg.DescribeProducers, kmsg.ListTransactions, kmsg.ListGroups}
	for _, key := range keys {
		for _, state := range []string{"down", "paused"} {
			t.Run(state+" at "+key.Name(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { checkReadingInOutage(t, &outage{key: key, state: state}) })
			})
		}
	}
}

func checkReadingInOutage(t *testing.T, o *outage) {
	c := brokertest.StartCluster(t, 1, brokertest.Options{})
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := c.Network.Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return failingConn{conn, o}, nil
	}
	seeds := kgo.SeedBrokers(c.Addresses()...)
	page := console.New(console.Config{Client: []kgo.Opt{seeds, kgo.Dialer(dial)}, Brokers: o.brokers, Events: c.Servers[0].Events()})
	defer page.Close()
	client := connect(t, seeds, kgo.Dialer(c.Network.Dial), kgo.DefaultProduceTopic("orders"), kgo.AllowAutoTopicCreation())

	succeed(t, client.ProduceSync(t.Context(), kgo.StringRecord("read")).FirstErr())
	before := fetchJSON[console.State](t, page, "/api/state")
	succeed(t, client.ProduceSync(t.Context(), kgo.StringRecord("unread")).FirstErr())
	o.armed.Store(true)
	if fetchJSON[console.State](t, page, "/api/state"); !o.begun.Load() {
		t.Fatal("the reading sent no such request")
	}
	o.total.Store(true)

	s := fetchJSON[console.State](t, page, "/api/state")
	if !s.Stale || s.Event != before.Event || len(s.Topics) != 1 {
		t.Fatalf("stale %t, event %d and %d topics; want true, %d and 1", s.Stale, s.Event, len(s.Topics), before.Event)
	}
	if got, want := formatPartition(s.Topics[0].Partitions[0]), "lso=1 hw=1 leo=1 0-0:plain =read"; got != want {
		t.Errorf("the log is %q, want %q", got, want)
	}
}

// A search has a new client, whose first request can go to any broker.
func TestASearchGetsPastAPausedBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := brokertest.Start(t, brokertest.Options{})
		if err := b.EnsureTopic(t.Context(), "t", 1); err != nil {
			t.Fatal(err)
		}
		paused := &outage{state: "paused"}
		paused.begun.Store(true)
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := b.Dial(ctx, network, b.Address())
			if err != nil || address != "paused:1" {
				return conn, err
			}
			return failingConn{conn, paused}, nil
		}
		for _, seeds := range [][]string{{"paused:1", b.Address()}, {b.Address(), "paused:1"}} {
			page := console.New(console.Config{Client: []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.Dialer(dial)}, Brokers: paused.brokers})
			t.Cleanup(page.Close)
			began, w := time.Now(), httptest.NewRecorder()
			page.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/api/find?topic=t", nil))
			if took := time.Since(began); !strings.Contains(w.Body.String(), `"complete":true`) || took > 5*time.Second {
				t.Fatalf("after %v: %s", took, w.Body)
			}
		}
	})
}
