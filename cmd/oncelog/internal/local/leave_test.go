package local_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/service"
)

// A departure is a request whose client disconnects, and the requests that prepare it. Each is a method, a target and a body,
// with spaces between them. {n} is the number of the attempt, and so that of the rule or the worker that it has created.
type departure struct {
	route   string
	before  []string // a stream among them stays open
	request string
}

const (
	shareWorker = "GET /api/records?topic=orders&share=workers-{n}"
	processor   = "GET /api/records?topic=orders&group=billing-{n}&results=receipts&txid=billing"
	heldProduce = `POST /api/faults {"rule": "hold api=Produce topic=orders times=1"}`
	sendOrder   = `POST /api/records {"topic": "orders", "value": "o"}`
	openOrder   = `POST /api/records {"topic": "orders", "value": "o", "transaction": "open"}`
	newSchema   = `POST /subjects/s{n}/versions {"schema": "\"string\""}`
)

// departures lists the requests for the operations whose sample in operations is missing, does not wait, or cannot be repeated.
var departures = []departure{
	{"POST /api/clear", nil, "POST /api/clear"},
	{"GET /api/wait/idle", []string{processor}, "GET /api/wait/idle"},
	{"GET /api/wait/records", nil, "GET /api/wait/records?topic=orders&count=99"},
	{"GET /api/wait/group", nil, "GET /api/wait/group?group=billing&topic=orders"},
	{"GET /api/wait/group", []string{processor}, "GET /api/wait/group?group=billing-{n}&topic=orders"},
	{"GET /api/wait/transaction", []string{openOrder}, "GET /api/wait/transaction?id=page"},
	{"GET /api/wait/hit", []string{heldProduce}, "GET /api/wait/hit?rule=hold+api=Produce+topic=orders+times=1"},
	{"POST /api/rounds", []string{processor}, "POST /api/rounds"},
	{"POST /api/services", []string{processor}, `POST /api/services {"name": "billing"}`},
	{"POST /api/records", nil, `POST /api/records {"topic": "orders", "value": "o", "transaction": "commit"}`},
	{"POST /api/records", []string{"DELETE /api/faults", heldProduce}, sendOrder},
	{"POST /api/records/{end}", []string{openOrder}, "POST /api/records/commit"},
	{"GET /api/find", nil, "GET /api/find?topic=orders&follow=true"},
	{"GET /api/records", nil, "GET /api/records?topic=orders"},
	{"GET /api/records", nil, "GET /api/records?topic=orders&group=readers"},
	{"GET /api/records", nil, shareWorker},
	{"GET /api/records", nil, processor},
	{"POST /api/records/workers/{worker}/{do}", []string{processor}, "POST /api/records/workers/{n}/process"},
	{"POST /api/records/workers/{worker}/{do}", []string{processor, "POST /api/records/workers/{n}/process"},
		"POST /api/records/workers/{n}/commit"},
	{"POST /api/records/workers/{worker}/{do}", []string{shareWorker, "POST /api/records/workers/{n}/take"},
		"POST /api/records/workers/{n}/accept"},
	{"GET /api/group", nil, "GET /api/group?name=billing"},
	{"GET /api/subject", []string{newSchema}, "GET /api/subject?name=s{n}"},
	{"GET /api/events", nil, "GET /api/events"},
	{"POST /api/faults", []string{"DELETE /api/faults"}, `POST /api/faults {"rule": "pause node=1 for=100ms"}`},
	{"GET /api/faults/{id}/hits", []string{heldProduce}, "GET /api/faults/{n}/hits?wait=1"},
	{"POST /api/faults/{id}/next", []string{heldProduce, sendOrder}, "POST /api/faults/{n}/next"},
	{"POST /api/faults/{id}/end", []string{heldProduce, sendOrder}, "POST /api/faults/{n}/end"},
	{"DELETE /api/faults/{id}", []string{heldProduce, sendOrder}, "DELETE /api/faults/{n}"},
	{"GET /api/monitor", []string{"GET /api/records?topic=orders"}, "GET /api/monitor"},
	{"DELETE /api/topic", []string{`POST /api/topics {"topic": "t{n}", "partitions": 1}`}, "DELETE /api/topic?name=t{n}"},

	// Package registry tests each of its routes. These requests meet the proxy's faults in front of it.
	{"registry", []string{`POST /api/faults {"rule": "delay api=SchemaRegistry for=5ms times=1"}`}, newSchema},
	{"PUT /api/demos/topics", []string{`POST /api/topics {"topic": "lesson-acks", "partitions": 1}`},
		"PUT /api/demos/topics?name=lesson-acks"},
	{"registry", []string{`POST /api/faults {"rule": "hold api=SchemaRegistry for=2s times=1"}`}, newSchema},
	{"registry", []string{`POST /api/faults {"rule": "drop api=SchemaRegistry then=hang times=1"}`}, newSchema},
	{"registry", []string{`POST /api/faults {"rule": "lose-response api=SchemaRegistry then=hang times=1"}`}, newSchema},
}

// allDepartures returns at least one departure for each operation, but for those of a playing demo, which package web tests.
// It also leaves out those with the random ID of rounds or of a service, which run the code of the request that has returned it.
func allDepartures(t *testing.T) []departure {
	all := slices.Clone(departures)
	for _, o := range operations {
		method, path, _ := strings.Cut(o.route, " ")
		isListed := slices.ContainsFunc(departures, func(d departure) bool { return d.route == o.route })
		switch {
		case isListed, strings.HasPrefix(path, "/api/demos/{name}"):
		case strings.HasPrefix(path, "/api/rounds/"), strings.HasPrefix(path, "/api/services/"):
		case o.try != "":
			all = append(all, departure{o.route, nil, method + " " + o.try + " " + o.send})
		default:
			t.Errorf("add a request for %s to departures", o.route)
		}
	}
	return all
}

// hop is the time in which a message reaches a broker or the proxy, or returns from it.
const hop = time.Millisecond

// stays returns the times for which a client stays: until each of the first messages of its request, and until some later moments.
// With -short, it returns only a few.
func stays() (all []time.Duration) {
	if testing.Short() {
		return []time.Duration{0, 3 * hop, 7 * hop, 16 * hop, 600 * hop}
	}
	for stay := time.Duration(0); stay < 5*time.Second; stay += max(hop, stay/4) {
		all = append(all, stay)
	}
	return all
}

// A client can disconnect from any route at any step. The handler then returns, and its response is not used after that. The
// process goes on, no slot is lost, and no goroutine remains.
func TestAClientCanLeaveEachRouteAtAnyStep(t *testing.T) {
	for _, d := range allDepartures(t) {
		t.Run(d.route, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := openSite(t)
				for _, stay := range stays() {
					if s.attempt(d, stay) {
						break // later departures add nothing
					}
				}
			})
		})
	}
}

// A site is the console, the proxy and the registry of a broker, in a synctest bubble.
type site struct {
	t        *testing.T
	client   *http.Client
	address  string
	attempts atomic.Int32
	handlers atomic.Int32 // that have not returned
}

func openSite(t *testing.T) *site {
	s, pages := &site{t: t}, memnet.New()
	listener, err := pages.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	s.address = "http://" + listener.Addr().String()
	s.client = &http.Client{Transport: &http.Transport{DialContext: pages.Dial, DisableKeepAlives: true}}
	server := &http.Server{Handler: s.watch(s.openCluster())}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) }) // until it is closed
	t.Cleanup(func() {
		s.must(server.Close())
		serving.Wait()
	})
	s.prepare(t.Context(), `POST /api/reset {"topic": "orders", "value": "one"} {"topic": "users"} {"topic": "payments"} `+
		`{"topic": "receipts"} {"group": "billing", "topic": "orders", "offset": 0}`)
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// openCluster starts a broker and a proxy on a network with a delay of one hop, and returns the handler of all their routes.
func (s *site) openCluster() http.Handler {
	brokers, network, rules := new(rig.Rig), memnet.New(), new(fault.Set)
	c := &local.Cluster{Dir: s.t.TempDir(), Brokers: local.Here{Rig: brokers}, Events: event.NewRing(1000), Resets: true}
	properties := map[string]string{"oncelog.reset.enable": "true", "group.initial.rebalance.delay.ms": "0"}
	s.must(brokers.OpenMemory(s.t.Context(), 1, broker.Config{Properties: properties, Events: c.Events, Listen: network.Listen}))
	s.t.Cleanup(func() { s.must(brokers.Close(context.Background())) })
	network.Slow("", "", hop)
	p, err := proxy.Open(proxy.Config{
		Upstream: brokers.Bootstrap(), Listen: "127.0.0.1:0", Faults: rules, Inside: brokers, Registry: true,
		Listener: network.Listen, Dial: network.Dial,
	})
	s.must(err)
	s.t.Cleanup(func() { s.must(p.Close()) })
	c.Nodes = []*local.Node{{ID: 1, Address: brokers.Bootstrap()[0], Public: p.Address(), Properties: properties}}
	c.Access.Dial = network.Dial
	c.OpenRegistry(auth.Client{}, slog.New(slog.DiscardHandler))
	s.must(c.Publish(s.address, ""))
	page := c.Console(console.Config{Faults: p.Handler()}, true, true)
	s.t.Cleanup(func() {
		page.Close()
		s.must(c.Close())
	})
	mux := http.NewServeMux()
	mux.Handle("/api/", page)
	mux.Handle("/api/wait/hit", await.Handler(await.Config{Faults: rules})) // the cluster does not have this proxy's rules
	harness := service.New(service.Config{
		Reach:  func() []kgo.Opt { return []kgo.Opt{kgo.SeedBrokers(brokers.Bootstrap()...), kgo.Dialer(network.Dial)} },
		Faults: rules, Tests: await.Tests{Journal: new(await.Journal), Events: c.Events},
	})
	mux.Handle("/api/rounds", harness.Handler(nil, true)) // likewise
	mux.Handle("/", proxy.BeforeRegistry(rules, c.Registry()))
	return mux
}

// watch returns a handler that counts the running calls of next, and fails the test for a panic or for a late use of a response.
func (s *site) watch(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		watched := &watchedResponse{w: w, t: s.t}
		s.handlers.Add(1)
		defer func() {
			watched.returned.Store(true)
			s.handlers.Add(-1)
			if cause := recover(); cause != nil {
				if cause != http.ErrAbortHandler {
					s.t.Errorf("%s panics: %v", r.URL, cause)
				}
				panic(cause)
			}
		}()
		next.ServeHTTP(watched, r)
	})
}

// A watchedResponse fails the test if it is used after its handler has returned.
type watchedResponse struct {
	w        http.ResponseWriter
	t        *testing.T
	returned atomic.Bool
}

func (r *watchedResponse) Header() http.Header         { return r.Unwrap().Header() }
func (r *watchedResponse) Write(p []byte) (int, error) { return r.Unwrap().Write(p) }
func (r *watchedResponse) WriteHeader(status int)      { r.Unwrap().WriteHeader(status) }

func (r *watchedResponse) Unwrap() http.ResponseWriter {
	if r.returned.Load() {
		r.t.Error("a response is used after its handler has returned")
	}
	return r.w
}

// send makes a request, and reads its response until it ends or ctx is done. The status is 0 if no response has begun.
func (s *site) send(ctx context.Context, request string) (status int, body string, err error) {
	method, rest, _ := strings.Cut(strings.ReplaceAll(request, "{n}", fmt.Sprint(s.attempts.Load())), " ")
	target, body, _ := strings.Cut(rest, " ")
	r, err := http.NewRequestWithContext(ctx, method, s.address+target, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	response, err := s.client.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response.StatusCode, string(text), err
}

// prepare makes a request that must not fail, and gives it a second to take effect. If it lasts longer, it goes on until ctx is done.
func (s *site) prepare(ctx context.Context, request string) {
	go func() {
		if status, body, err := s.send(ctx, request); status >= 300 || err != nil && ctx.Err() == nil {
			s.t.Errorf("%s: status %d, %s, %v", request, status, body, err)
		}
	}()
	time.Sleep(time.Second)
}

// attempt makes the requests of d, and disconnects after stay. It reports whether the response had ended by then.
func (s *site) attempt(d departure, stay time.Duration) bool {
	s.attempts.Add(1)
	ctx, leaveAll := context.WithCancel(s.t.Context())
	defer leaveAll()
	for _, request := range d.before {
		s.prepare(ctx, request)
	}
	staying, leave := context.WithCancel(ctx)
	defer leave()
	go func() {
		synctest.Wait() // the request has arrived
		time.AfterFunc(stay, leave)
	}()
	status, body, err := s.send(staying, d.request)
	if status >= 300 {
		s.t.Errorf("%s, with a stay of %v: status %d, %s", d.request, stay, status, body)
	}
	leaveAll()
	s.awaitHandlers(fmt.Sprintf("%s, with a stay of %v", d.request, stay))
	return err == nil
}

// awaitHandlers waits until all handlers have returned. It waits for at least a second, which outdates the console's caches.
func (s *site) awaitHandlers(attempt string) {
	for began := time.Now(); ; {
		time.Sleep(time.Second)
		if s.handlers.Load() == 0 {
			return
		}
		if time.Since(began) > 10*time.Second {
			s.t.Fatalf("%s: a handler still runs 10 s after its client has left", attempt)
		}
	}
}
