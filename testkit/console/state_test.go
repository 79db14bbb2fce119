package console_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/console"
)

// A rig is a broker with a console.
type rig struct {
	*testing.T
	broker *brokertest.Server
	page   *console.Server
}

func newRig(t *testing.T) *rig {
	ring := event.NewRing(0)
	r := &rig{T: t, broker: brokertest.Start(t, brokertest.Options{Events: ring})}
	r.page = console.New(console.Config{Client: r.client(), Events: ring, Inside: within{r.broker}})
	t.Cleanup(r.page.Close)
	return r
}

func (r *rig) client(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.SeedBrokers(r.broker.Address()), kgo.Dialer(r.broker.Dial), kgo.AllowAutoTopicCreation()}, more...)
}

// within gives the console access to the internals of a single broker.
type within struct{ *brokertest.Server }

func (within) State(int32) string { return "" }

func (within) Address(int32) string { return "" }

func (w within) Replica(node int32, topic string, partition int32) console.Copy {
	if held, ok := w.Server.Replica(topic, partition); ok && node == w.NodeID() {
		return held
	}
	return nil
}

// get sends a GET request for path to the console.
func get(page http.Handler, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, path, nil)
	r.Host = "localhost:10092"
	page.ServeHTTP(w, r)
	return w
}

func (r *rig) state() (s console.State) {
	r.Helper()
	time.Sleep(time.Second) // until the cached state expires
	w := get(r.page, "/api/state")
	if err := json.Unmarshal(w.Body.Bytes(), &s); err != nil || w.Code != http.StatusOK || len(s.Warnings) > 0 {
		r.Fatalf("state: %d, %v, %s", w.Code, err, w.Body)
	}
	return s
}

// formatPartition describes a partition's offsets and batches in one line.
func formatPartition(p console.Partition) string {
	var b strings.Builder
	fmt.Fprintf(&b, "lso=%d hw=%d leo=%d", p.LastStableOffset, p.HighWatermark, p.LogEndOffset)
	for _, batch := range p.Batches {
		fmt.Fprintf(&b, " %d-%d:%s%s", batch.Base, batch.Last, batch.Outcome, strings.Repeat("!", min(len(batch.Control), 1)))
		for _, r := range batch.Records {
			fmt.Fprintf(&b, " %s=%s", r.Key, r.Value)
		}
	}
	return b.String()
}

func TestATransactionHoldsTheLastStableOffsetUntilItsMarker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		client, err := kgo.NewClient(r.client(kgo.DefaultProduceTopic("orders"), kgo.TransactionalID("pay"), kgo.ConsumerGroup("g"))...)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		for _, step := range []struct {
			end        kgo.TransactionEndTry
			open, done string
		}{
			{kgo.TryCommit, "lso=0 hw=1 leo=1 0-0:open k=<b>", "lso=2 hw=2 leo=2 0-0:committed k=<b> 1-1:committed!"},
			{kgo.TryAbort, "lso=2 hw=3 leo=3 0-0:committed k=<b> 1-1:committed! 2-2:open k=<b>", "lso=4 hw=4 leo=4 0-0:committed k=<b> 1-1:committed! 2-2:aborted k=<b> 3-3:aborted!"},
		} {
			if err := client.BeginTransaction(); err != nil {
				t.Fatal(err)
			}
			if err := client.ProduceSync(t.Context(), &kgo.Record{Key: []byte("k"), Value: []byte("<b>")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			s := r.state()
			topic := s.Topics[slices.IndexFunc(s.Topics, func(t console.Topic) bool { return t.Name == "orders" })]
			if got := formatPartition(topic.Partitions[0]); got != step.open {
				t.Errorf("open:\n%s, want\n%s", got, step.open)
			}
			if got := s.Transactions; len(got) != 1 || got[0].State != "Ongoing" || len(got[0].Partitions) != 1 {
				t.Errorf("transactions %+v", got)
			}
			p := topic.Partitions[0].Producers
			if len(p) != 1 || p[0].TxnFirstOffset != topic.Partitions[0].LastStableOffset || len(p[0].Window) != 1 || p[0].Window[0].Base != p[0].TxnFirstOffset {
				t.Errorf("producers %+v, want one whose open transaction holds the last stable offset", p)
			}
			if err := client.EndTransaction(t.Context(), step.end); err != nil {
				t.Fatal(err)
			}
			s = r.state()
			topic = s.Topics[slices.IndexFunc(s.Topics, func(t console.Topic) bool { return t.Name == "orders" })]
			if got := formatPartition(topic.Partitions[0]); got != step.done {
				t.Errorf("ended:\n%s, want\n%s", got, step.done)
			}
		}
	})
}

// The console's state omits a negative committed offset from a group's positions, because it only selects where to start.
func TestANegativeOffsetIsNoPosition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		if err := r.broker.EnsureTopic(t.Context(), "orders", 2); err != nil {
			t.Fatal(err)
		}
		client, err := kgo.NewClient(r.client()...)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		var offsets kadm.Offsets
		offsets.AddOffset("orders", 0, -2, -1)
		offsets.AddOffset("orders", 1, 7, -1)
		if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "g", offsets); err != nil {
			t.Fatal(err)
		}
		if g := r.state().Groups; len(g) != 1 || len(g[0].Offsets) != 1 || g[0].Offsets[0].Partition != 1 {
			t.Errorf("groups %+v, want one position, of partition 1", g)
		}
	})
}

// Ten concurrent requests for /api/state cause no more broker requests than one, and the console holds no broker
// connections before the first request or a minute after the last.
func TestReadersShareAnAnswerAndConnectionsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := brokertest.Start(t, brokertest.Options{})
		var open, req atomic.Int32
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := b.Dial(ctx, network, address)
			open.Add(1)
			return counted{c, &open, &req}, err
		}
		page := console.New(console.Config{Client: []kgo.Opt{kgo.SeedBrokers(b.Address()), kgo.Dialer(dial)}})
		defer page.Close()
		time.Sleep(time.Hour)
		if open.Load() != 0 {
			t.Fatalf("%d connections before anybody has asked", open.Load())
		}
		get(page, "/api/state")
		time.Sleep(time.Second)
		req.Store(0)
		get(page, "/api/state")
		one := req.Swap(0)
		time.Sleep(time.Second)
		var readers sync.WaitGroup
		for range 10 {
			readers.Go(func() {
				if w := get(page, "/api/state"); w.Code != http.StatusOK {
					t.Errorf("%d %s", w.Code, w.Body)
				}
			})
		}
		readers.Wait()
		if ten := req.Load(); one == 0 || ten > one {
			t.Errorf("ten readers sent the broker %d requests, one %d", ten, one)
		}
		time.Sleep(time.Minute)
		if open.Load() != 0 {
			t.Errorf("%d connections a minute after the last question", open.Load())
		}
	})
}

// A counted is a connection that counts its requests, and counts itself while it is open.
type counted struct {
	net.Conn
	open, req *atomic.Int32
}

func (c counted) Write(b []byte) (int, error) {
	c.req.Add(1)
	return c.Conn.Write(b)
}

func (c counted) Close() error {
	c.open.Add(-1)
	return c.Conn.Close()
}

// When a partition's leader is killed, the console's /api/state still responds within 2 s, shows the same log, and
// within 10 s shows a newer leader epoch and the broker as down.
func TestALeaderDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		page := console.New(console.Config{Client: []kgo.Opt{kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(c.Network.Dial)}})
		defer page.Close()
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(c.Network.Dial), kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("orders"))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if err := client.ProduceSync(t.Context(), kgo.StringRecord("a")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		now := func() (p console.Partition, nodes string) {
			var s console.State
			began := time.Now()
			w := get(page, "/api/state")
			if err := json.Unmarshal(w.Body.Bytes(), &s); err != nil || w.Code != http.StatusOK || time.Since(began) > 2*time.Second {
				t.Fatalf("%d, %v, %s after %v", w.Code, err, w.Body, time.Since(began))
			}
			for _, n := range s.Nodes {
				nodes += n.State + " "
			}
			return s.Topics[slices.IndexFunc(s.Topics, func(t console.Topic) bool { return t.Name == "orders" })].Partitions[0], nodes
		}
		before, _ := now()
		if err := c.Kill(before.Leader); err != nil {
			t.Fatal(err)
		}
		for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(250 * time.Millisecond) {
			p, nodes := now()
			if formatPartition(p) != formatPartition(before) {
				t.Fatalf("%s, want %s", formatPartition(p), formatPartition(before))
			}
			if p.LeaderEpoch > before.LeaderEpoch && strings.Count(nodes, "up") == 2 && strings.Count(nodes, "down") == 1 {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("leader %d in epoch %d, nodes %s", p.Leader, p.LeaderEpoch, nodes)
			}
		}
	})
}

// For small and very large records, the console's /api/state shows the newest batches of a long log without a gap, in a
// response of bounded size.
func TestTheEndOfALongLogIsShown(t *testing.T) {
	for name, size := range map[string]int{"small records": 10, "large ones": 5000, "one batch larger than an answer": 300_000} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				client, err := kgo.NewClient(r.client(kgo.DefaultProduceTopic("orders"))...)
				if err != nil {
					t.Fatal(err)
				}
				defer client.Close()
				for range 60 {
					var records []*kgo.Record
					for range 3 {
						records = append(records, &kgo.Record{Value: bytes.Repeat([]byte{'a'}, size)})
					}
					if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
						t.Fatal(err)
					}
				}
				for range 2 {
					s := r.state()
					p := s.Topics[slices.IndexFunc(s.Topics, func(t console.Topic) bool { return t.Name == "orders" })].Partitions[0]
					if p.HighWatermark != 180 || len(p.Batches) == 0 || len(p.Batches) > 40 || p.Batches[len(p.Batches)-1].Last != 179 {
						t.Fatalf("%d batches up to %d", len(p.Batches), p.HighWatermark)
					}
					for i, b := range p.Batches[1:] {
						if b.Base != p.Batches[i].Last+1 {
							t.Fatalf("a gap before %d", b.Base)
						}
					}
					if text, err := json.Marshal(p); err != nil || len(text) > 40_000 {
						t.Errorf("%d bytes, %v", len(text), err)
					}
				}
			})
		})
	}
}

// A new leader can reject the first fetches. The console must not conclude that the log is too long to read.
func TestRejectedFetchesHideNoBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		client, err := kgo.NewClient(r.client(kgo.DefaultProduceTopic("orders"))...)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		for range 3 {
			if err := client.ProduceSync(t.Context(), kgo.KeyStringRecord("k", "v")).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		r.broker.Fault(t, "error api=Fetch topic=orders code=NOT_LEADER_OR_FOLLOWER times=3 client="+console.ClientID)
		for range 3 {
			r.state()
		}
		s := r.state()
		p := s.Topics[slices.IndexFunc(s.Topics, func(t console.Topic) bool { return t.Name == "orders" })].Partitions[0]
		if got, want := formatPartition(p), "lso=3 hw=3 leo=3 0-0:plain k=v 1-1:plain k=v 2-2:plain k=v"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
