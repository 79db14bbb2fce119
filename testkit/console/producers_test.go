package console_test

import (
	"bufio"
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

func TestAProcessorReportsItsDeletedResults(t *testing.T) {
	for _, txid := range []string{"", "billing"} {
		synctest.Test(t, func(t *testing.T) {
			d := newVirtualDesk(t)
			d.expect("/api/records", `{"topic": "orders", "count": 2}`, `"offset":1}`)
			server := httptest.NewTestServer(t, d.page)
			response, err := server.Client().Get("http://localhost/api/records?topic=orders&group=billing&results=receipts&txid=" + txid)
			succeed(t, err)
			defer response.Body.Close()
			lines := bufio.NewScanner(response.Body)
			awaitRecord := func() {
				for lines.Scan() && !strings.Contains(lines.Text(), `"offset"`) {
				}
				succeed(t, lines.Err())
			}
			awaitRecord()
			d.expect("/api/records/workers/1/process", "", "")
			d.expect("/api/records/workers/1/commit", "", "")
			awaitRecord()
			d.deleteTopic("receipts")
			got := d.during(t.Context(), "/api/records/workers/1/process", "")
			if !strings.Contains(got, "must be restarted: topic receipts was deleted") {
				t.Errorf("txid %q: the response does not name the deleted topic: %s", txid, got)
			}
			d.hasTopics("orders")
		})
	}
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

func (d *virtualDesk) createTopic(name string, partitions int32) {
	d.Helper()
	_, err := d.admin.CreateTopic(d.Context(), partitions, -1, nil, name)
	succeed(d.T, err)
}

// hasEndOffset waits until all requests are handled, and checks the end offset of a partition.
func (d *virtualDesk) hasEndOffset(topic string, partition int32, want int64) {
	d.Helper()
	synctest.Wait()
	ends, err := d.admin.ListEndOffsets(d.Context(), topic)
	if got := ends[topic][partition].Offset; err != nil || got != want {
		d.Fatalf("partition %d of %s ends at %d, %v; want %d", partition, topic, got, err, want)
	}
}

// producerKinds has the settings of a send for each kind of producer.
var producerKinds = map[string]string{
	"acks=0":        `"idempotent": false, "acks": "0"`,
	"acks=1":        `"idempotent": false, "acks": "1"`,
	"idempotent":    `"idempotent": true`,
	"transactional": `"transaction": "commit"`,
}

// A send reaches the topic that has its name now, even if no response would report the loss.
func TestASendAfterItsTopicWasDeleted(t *testing.T) {
	for name, kind := range producerKinds {
		for _, c := range []struct{ created, partition int32 }{{0, 0}, {1, 0}, {3, 2}} {
			t.Run(fmt.Sprintf("%s, created with %d partitions", name, c.created), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					d := newVirtualDesk(t)
					const send = `{"topic": "orders", "partition": %d, %s}`
					d.expect("/api/records", fmt.Sprintf(send, 0, kind), `"records"`)
					synctest.Wait()
					d.deleteTopic("orders")
					if c.created > 0 {
						d.createTopic("orders", c.created)
					}
					d.expect("/api/records", fmt.Sprintf(send, c.partition, kind), `"records"`)
					want := int64(1)
					if name == "transactional" {
						want++ // the marker
					}
					d.hasEndOffset("orders", c.partition, want)
				})
			})
		}
	}
}

func TestAnOpenTransactionLearnsOfNewPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newVirtualDesk(t)
		d.expect("/api/records", `{"topic": "orders", "transaction": "open"}`, `"open"`)
		_, err := d.admin.CreatePartitions(t.Context(), 2, "orders")
		succeed(t, err)
		d.expect("/api/records", `{"topic": "orders", "partition": 2, "transaction": "open"}`, `"offset":0}],"transaction":"open"`)
		d.expect("/api/records/commit", "", `"committed"`)
	})
}

// A send that fails does not end another one that shares its producer.
func TestAHeldSendOutlastsAFailedOne(t *testing.T) {
	for failing, want := range map[string]string{
		`{"topic": "orders", "partition": 7}`: "has no partition 7",
		`{"topic": "other", "partition": 7}`:  "has no partition 7",
		`{"topic": "missing"}`:                "topic missing does not exist",
	} {
		t.Run(failing, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newVirtualDesk(t)
				d.expect("/api/records", `{"topic": "orders"}`, `"offset":0}`)
				d.breaks("error code=UNKNOWN_TOPIC_OR_PARTITION api=Metadata topic=missing times=all")
				d.breaks("hold api=Produce times=all")
				held := make(chan string, 1)
				go func() { held <- d.during(t.Context(), "/api/records", `{"topic": "orders"}`) }()
				synctest.Wait()
				d.expect("/api/records", failing, want)
				succeed(t, d.faults.End(t.Context()))
				if got := <-held; !strings.Contains(got, `"offset":1}`) {
					t.Errorf("the held send: %s, want offset 1", got)
				}
			})
		})
	}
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
