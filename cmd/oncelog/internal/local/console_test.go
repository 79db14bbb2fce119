package local

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/testkit/console"
)

// A classroom is the console of brokers with a fault proxy, in a synctest bubble.
type classroom struct {
	*testing.T
	cluster *Cluster
	page    *console.Server
	slow    string // the address of a broker to which the console cannot connect
}

func openClassroom(t *testing.T, brokers int) *classroom {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	r, network := new(rig.Rig), memnet.New()
	c := &Cluster{Dir: t.TempDir(), Brokers: Here{r}, Events: event.NewRing(1000)}
	room := &classroom{T: t, cluster: c}
	must(r.OpenMemory(t.Context(), brokers, broker.Config{Events: c.Events, Listen: network.Listen}))
	t.Cleanup(func() { must(r.Close(context.Background())) })
	var err error
	c.proxy, err = proxy.Open(proxy.Config{
		Upstream: r.Bootstrap(), Listen: "127.0.0.1:0", Faults: &c.rules, Inside: r, Listener: network.Listen, Dial: network.Dial,
	})
	must(err)
	t.Cleanup(func() { must(c.proxy.Close()) })
	for i, address := range r.Bootstrap() {
		c.Nodes = append(c.Nodes, &Node{ID: int32(i + 1), Address: address, Public: c.proxy.Address()})
	}
	c.Access.Dial = func(ctx context.Context, kind, address string) (net.Conn, error) {
		if address == room.slow {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return network.Dial(ctx, kind, address)
	}
	room.page = c.Console(console.Config{}, true, true)
	t.Cleanup(room.page.Close)
	return room
}

// ask sends a request such as `POST /api/records {}`, and returns the body of its response.
func (c *classroom) ask(request string) string {
	method, rest, _ := strings.Cut(request, " ")
	target, body, _ := strings.Cut(rest, " ")
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, target, strings.NewReader(body))
	r.Host = "localhost"
	c.page.ServeHTTP(w, r)
	if w.Code == http.StatusNoContent {
		return "done"
	}
	return w.Body.String()
}

// want fails the test unless the response to a request contains a text.
func (c *classroom) want(request, text string) {
	c.Helper()
	if got := c.ask(request); !strings.Contains(got, text) {
		c.Fatalf("%s: got %s, want %s", request, got, text)
	}
}

// A teacher talks for five minutes before each press of Next. The page's producer sends each request once.
func TestAHeldStepWaitsForItsUser(t *testing.T) {
	for _, c := range []struct{ options, steps, want string }{
		{`"idempotent": false`, "Produce", `"offset":0}]}`},
		{`"idempotent": true`, "InitProducerID Produce", `"offset":0}]}`},
		{`"transaction": "commit"`, "InitProducerID Produce EndTxn", `"offset":0}],"transaction":"committed"}`},
	} {
		t.Run(c.steps, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				room, result := openClassroom(t, 1), make(chan string, 1)
				room.want(`POST /api/faults {"rule": "hold api=Produce,InitProducerID,AddPartitionsToTxn,EndTxn times=all"}`, `"id":"1"`)
				go func() { result <- room.ask(`POST /api/records {"topic": "orders", ` + c.options + `}`) }()
				for range strings.Fields(c.steps) {
					time.Sleep(5*time.Minute + 10*time.Second)
					room.ask("POST /api/faults/1/next")
				}
				var steps []string
				got := <-result
				for _, hit := range room.cluster.rules.Hits("") {
					steps = append(steps, hit.API)
				}
				if !strings.Contains(got, c.want) || strings.Join(steps, " ") != c.steps {
					t.Errorf("after the steps %v, the response is %s", steps, got)
				}
			})
		})
	}
}

// A request that does not wait for the user times out as usual, and is sent again.
func TestThePageRetriesAfterOtherDelays(t *testing.T) {
	for _, rule := range []string{"delay api=Produce for=1m", "hold api=Produce for=1m"} {
		synctest.Test(t, func(t *testing.T) {
			room, began := openClassroom(t, 1), time.Now()
			room.want(fmt.Sprintf(`POST /api/faults {"rule": %q}`, rule), `"id"`)
			room.want(`POST /api/records {"topic": "orders"}`, `"offset":0}`)
			if took := time.Since(began); took > 30*time.Second {
				t.Errorf("%s: the record took %v", rule, took)
			}
		})
	}
}

func TestATransactionOfThePageAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const send = `POST /api/records {"topic": "orders", "transaction": "open"`
		room := openClassroom(t, 1)
		for range 2 {
			room.want(send+"}", `}],"transaction":"open"}`)
			time.Sleep(5*time.Minute + 30*time.Second)
		}
		room.want("POST /api/records/commit", `"committed"`)

		room.want(send+"}", `"offset":3}]`)
		time.Sleep(16 * time.Minute)
		room.want(send+`, "new_transaction": true}`, `"offset":5}],"transaction":"open"}`)
		room.want(`POST /api/records {"topic": "orders", "new_transaction": true}`, "requires transaction")
	})
}

func TestAFencedSendGivesItsAdviceOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const send = `POST /api/records {"topic": "orders", "transaction": "open"}`
		room := openClassroom(t, 1)
		room.want(send, `"open"`)
		room.want(`POST /api/faults {"rule": "bump-epoch txid=page"}`, `"id"`)
		time.Sleep(time.Second)
		if got := room.ask(send); strings.Count(got, "Send again") != 1 {
			t.Error(got)
		}
		room.want(send, `}],"transaction":"open"}`)
	})
}

func TestATooLargeRecordNamesTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = "topic orders takes at most 1048588 bytes in one batch (max.message.bytes)"
		room := openClassroom(t, 1)
		room.want(`POST /api/topics {"topic": "orders", "partitions": 1}`, "done")
		room.want(`POST /api/faults {"rule": "error code=MESSAGE_TOO_LARGE api=Produce times=all"}`, `"id"`)
		room.want(`POST /api/record {"topic": "orders"}`, limit)
		room.want(`POST /api/records {"topic": "orders"}`, limit)
	})
}

func TestASlowBrokerIsNotCalledDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		room := openClassroom(t, 3)
		room.slow = room.cluster.Nodes[2].Address
		var got string
		for range 10 { // the first query can go to that broker, and fail
			if got = room.ask("GET /api/state"); strings.Contains(got, `"nodes"`) {
				break
			}
		}
		if strings.Count(got, `"state":"up"`) != 3 || !strings.Contains(got, "node 3: ") {
			t.Errorf("want three brokers that are up, and a warning: %s", got)
		}
	})
}

func TestTheCleanUpKnowsTheNamesOfDemos(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		room := openClassroom(t, 1)
		for name, goes := range map[string]bool{
			"oncelog-demo-sales-1-2024": false, "oncelog-demo-lost-answer-1-0a1b": true, "oncelog-demo-poison-3-0a1b-failed": true,
		} {
			room.want(fmt.Sprintf(`POST /api/topics {"topic": %q, "partitions": 1}`, name), "done")
			if listed := room.ask("GET /api/demos/topics"); strings.Contains(listed, name) != goes {
				t.Errorf("%s should be listed: %t, but the list is %s", name, goes, listed)
			}
		}
	})
}
