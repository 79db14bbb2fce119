package console_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/testkit/console"
)

// A virtualDesk is a desk in virtual time, whose requests go straight to the handler.
type virtualDesk struct {
	desk
	config  console.Config
	page    *console.Server
	admin   *kadm.Client
	lookups atomic.Int32 // the Metadata requests of the console's producers
}

func newVirtualDesk(t *testing.T) *virtualDesk {
	b := brokertest.Start(t, brokertest.Options{})
	d := &virtualDesk{desk: desk{T: t, broker: b, faults: new(fault.Set)}}
	between, err := proxy.Open(proxy.Config{
		Upstream: []string{b.Address()}, Listen: "127.0.0.1:19092", Faults: d.faults, Listener: b.Network.Listen, Dial: b.Dial,
	})
	succeed(t, err)
	d.config.Client = []kgo.Opt{kgo.SeedBrokers(b.Address()), kgo.Dialer(b.Dial)}
	d.config.Records = []kgo.Opt{kgo.SeedBrokers(between.Address()), kgo.Dialer(b.Dial), kgo.WithHooks(d)}
	d.page = console.New(d.config)
	d.admin = kadm.NewClient(connect(t, d.config.Client...))
	t.Cleanup(func() {
		d.page.Close()
		succeed(t, between.Close())
	})
	return d
}

func (d *virtualDesk) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.Metadata.Int16() {
		d.lookups.Add(1)
	}
}

// during posts body to path until ctx ends, and returns the response's text.
func (d *virtualDesk) during(ctx context.Context, path, body string) string {
	w := httptest.NewRecorder()
	d.page.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodPost, "http://localhost"+path, strings.NewReader(body)))
	return w.Body.String()
}

// expect posts body to path, and requires want in the response.
func (d *virtualDesk) expect(path, body, want string) {
	d.Helper()
	if got := d.during(d.Context(), path, body); !strings.Contains(got, want) {
		d.Fatalf("%s %s: %s, want %s", path, body, got, want)
	}
}

func (d *virtualDesk) deleteTopic(name string) {
	d.Helper()
	_, err := d.admin.DeleteTopic(d.Context(), name)
	succeed(d.T, err)
}

func (d *virtualDesk) hasTopics(want ...string) {
	d.Helper()
	time.Sleep(10 * time.Second) // the client caches its last list
	topics, err := d.admin.ListTopics(d.Context())
	if err != nil || !slices.Equal(topics.Names(), want) {
		d.Fatalf("the topics are %q, %v; want %q", topics.Names(), err, want)
	}
}

// No producer creates a deleted topic again, neither after a time nor at a send to another topic. Only a send to it does.
func TestADeletedTopicStaysDeleted(t *testing.T) {
	for _, kind := range []string{`"idempotent": true`, `"idempotent": false`, `"transaction": "commit"`, `"transaction": "open"`} {
		synctest.Test(t, func(t *testing.T) {
			d := newVirtualDesk(t)
			send := func(topic string) {
				t.Helper()
				d.expect("/api/records", fmt.Sprintf(`{"topic": %q, %s}`, topic, kind), `"offset":0}`)
			}
			staysQuiet := func() {
				t.Helper()
				before := d.lookups.Load()
				time.Sleep(6 * time.Minute)
				if n := d.lookups.Load() - before; n > 0 {
					t.Errorf("%s: an idle producer has sent %d Metadata requests", kind, n)
				}
			}
			send("orders")
			d.deleteTopic("orders")
			staysQuiet()
			d.hasTopics()
			send("other")
			if strings.Contains(kind, "open") {
				d.hasTopics("other")
				d.expect("/api/records/abort", "", `"aborted"`)
			}
			staysQuiet()
			d.hasTopics("other")
			send("orders")
			d.hasTopics("orders", "other")
		})
	}
}

func TestAProcessorLeavesItsDeletedResultsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newVirtualDesk(t)
		d.expect("/api/records", `{"topic": "orders"}`, `"offset":0}`)
		const address = "http://localhost/api/records?topic=orders&group=billing&results=receipts"
		go d.page.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, address, nil))
		time.Sleep(time.Minute)
		d.expect("/api/records/workers/1/process", "", "")
		d.hasTopics("orders", "receipts")
		d.deleteTopic("receipts")
		d.deleteTopic("orders")
		time.Sleep(time.Minute)
		d.hasTopics()
	})
}

func TestAProducerLearnsOfNewPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newVirtualDesk(t)
		d.expect("/api/records", `{"topic": "orders"}`, `"offset":0}`)
		_, err := d.admin.CreatePartitions(t.Context(), 1, "orders")
		succeed(t, err)
		d.expect("/api/records", `{"topic": "orders", "partition": 1}`, `"partition":1,"offset":0}`)
		time.Sleep(6 * time.Minute)
		before := d.lookups.Load()
		d.expect("/api/records", `{"topic": "orders", "partition": 1}`, `"partition":1,"offset":1}`)
		synctest.Wait()
		if d.lookups.Load() == before {
			t.Error("a send has kept metadata that is six minutes old")
		}
	})
}

// A transaction whose producer has ended can be aborted. No send or commit pretends to continue it.
func TestATransactionWithoutItsProducer(t *testing.T) {
	const open = `{"topic": "orders", "transaction": "open"}`
	for name, endProducer := range map[string]func(*virtualDesk){
		"a reload during a held send": func(d *virtualDesk) {
			d.breaks("hold api=Produce times=all")
			ctx, cancel := context.WithTimeout(d.Context(), time.Second)
			defer cancel()
			d.during(ctx, "/api/records", open)
			succeed(d.T, d.faults.End(d.Context()))
		},
		"a restart": func(d *virtualDesk) {
			d.page.Close()
			d.page = console.New(d.config)
		},
	} {
		for path, body := range map[string]string{
			"/api/records/abort": "", "/api/records": `{"topic": "orders", "transaction": "abort", "new_transaction": true}`,
		} {
			synctest.Test(t, func(t *testing.T) {
				d := newVirtualDesk(t)
				d.expect("/api/records", open, `"open"`)
				endProducer(d)
				d.expect("/api/records/commit", "", "abort it")
				d.expect("/api/records", `{"topic": "orders", "transaction": "commit"}`, "abort it")
				d.expect(path, body, `"transaction":"aborted"`)
				time.Sleep(time.Second)
				stable, err := d.admin.ListCommittedOffsets(t.Context(), "orders")
				if err != nil || stable["orders"][0].Offset < 2 {
					t.Errorf("after %s, read_committed consumers still wait: %v, %v", name, stable, err)
				}
				d.expect("/api/records/abort", "", "no open transaction")
				d.expect("/api/records", `{"topic": "orders", "transaction": "commit"}`, `"committed"`)
			})
		}
	}
}
