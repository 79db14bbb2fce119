package console

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/console/page"
	"github.com/oncelog/oncelog/testkit/internal/snapshot"
	"github.com/oncelog/oncelog/testkit/search"
)

// A Config configures a Server.
type Config struct {
	// Client holds the options for connecting to the cluster: at least kgo.SeedBrokers.
	Client []kgo.Opt
	// Software is the name of the broker software. If empty, it is guessed from ApiVersions.
	Software string
	// Command is the command that users type to run oncelog, such as bin/oncelog. The default is oncelog.
	Command string
	// Events holds the cluster's events. If it is nil, pages poll the State instead.
	Events *event.Ring
	// Begin, if not nil, is called once, before the first request is served. It lets the caller postpone collecting data
	// until the page is used.
	Begin func()
	// Notes are included in the State's warnings.
	Notes []string
	// Consoles holds the console URLs of brokers in other processes, by node ID.
	Consoles map[int32]string
	// Inside provides the internal state of the brokers in this process. If it is nil, the page shows only what Kafka's
	// protocol exposes.
	Inside Inside
	// Brokers returns the brokers that this process runs or has started, without asking them. With it, there is a State even
	// while none responds. It may be nil.
	Brokers func() []Node
	// RulesVersion returns a text that changes whenever a fault rule is added, hits or ends. It may be nil.
	RulesVersion func() string
	// Faults serves /api/faults, /api/hits and /api/monitor. If it is nil, faults are unavailable.
	Faults http.Handler
	// Demos serves /api/demos and the paths below it. If it is nil, demos are unavailable.
	Demos http.Handler
	// Records holds the connection options, such as a proxy's address, for the clients with which /api/records produces
	// and consumes. If it is nil, that route is unavailable.
	Records []kgo.Opt
	// Holds lets the producers of Records wait for the user. It is the zero value without faults.
	Holds Holds
	// Text decodes keys and values that have a schema. If it is nil, they are shown unchanged.
	Text Text
	// Deserialize decodes keys and values for /api/find and /api/record. It is nil if there is no schema registry.
	Deserialize search.Deserializer
	// Why serves /api/why. If it is nil, the page shows only its built-in explanations.
	Why http.Handler
	// Problems serves /api/problems. It may be nil.
	Problems http.Handler
	// History returns the response of /api/history for a record of a topic, without looking for its copies unless copies
	// is true. It returns nil and no error if the record does not exist. If History is nil, the route is not served.
	History func(ctx context.Context, topic *TopicOverview, partition int32, offset int64, copies bool) (any, error)
	// Copies sets what the events show in a state: Doubled, Lost and the Counts from Checked on in its partitions, and Copies, Checked
	// and Mistaken in their batches. It is not called concurrently, and may be nil.
	Copies func(ctx context.Context, client *kgo.Client, s *State)
	// Registry sends a GET request to the schema registry and decodes its JSON. The path is escaped. Registry is nil if
	// there is no registry.
	Registry func(ctx context.Context, path string, into any) error
	// Wait serves the paths below /api/wait. If it is nil, they are unavailable.
	Wait http.Handler
	// Service serves /api/services, /api/rounds and the paths below them. If it is nil, they are unavailable.
	Service http.Handler
	// Reset serves /api/reset. If it is nil, the brokers cannot be reset.
	Reset http.Handler
	// Clear serves /api/clear. If it is nil, the topics cannot be cleared.
	Clear http.Handler
	// Send serves /api/send. If it is nil, that route is unavailable.
	Send http.Handler
	// Clock serves /api/clock. If it is nil, the brokers' clock cannot be moved.
	Clock http.Handler
	// Commands serves /api/cluster. If it is nil, the brokers cannot be killed or paused there.
	Commands http.Handler
	// Changes serves the routes that empty and delete topics, send one record and move groups. If it is nil, they are unavailable.
	Changes http.Handler
	// Fixture serves /api/fixture. If it is nil, records cannot be copied as a fixture.
	Fixture http.Handler
	// Token is required with each request. If it is empty, none is required, which is safe only on loopback.
	Token string
}

// A Server serves the page and its API. It queries the cluster only on demand, and closes its connections when it is idle.
//
// Only the goroutine that holds viewMu queries the cluster.
type Server struct {
	cfg     Config
	run     string // see State.Run
	mux     *http.ServeMux
	begin   func()        // Config.Begin, once
	readers chan struct{} // a semaphore for event streams
	clients *clients      // nil if Config.Records is nil
	ctx     context.Context
	cancel  context.CancelFunc
	finder  *finder

	viewMu iomutex.Mutex // held while the cluster is queried; guards view
	view   *view
	idle   *time.Timer
	newest atomic.Pointer[cachedState]

	lastRead *State            // the newest during which no broker changed its state; guarded by viewMu, and kept when the server is idle
	ledgers  map[place]*ledger // guarded by viewMu, and kept when the server is idle
	surveyor *surveyor         // guarded by viewMu, like view
	changes  atomic.Uint64     // counts the requests after which no earlier survey may be used
}

// A cachedState is a State encoded as JSON, with its time.
type cachedState struct {
	at   time.Time
	json []byte
}

// ClientID is the client ID with which the console queries the brokers.
const ClientID = snapshot.ClientID

const (
	// freshness is how long a cached State is reused.
	freshness = 200 * time.Millisecond
	// queryTimeout limits the total time of the queries for one State.
	queryTimeout = 5 * time.Second
	// idleTime is how long connections and cached log tails are kept after the last query.
	idleTime = 30 * time.Second
)

// New returns a Server for the web console and its JSON API. It opens no connections to the cluster yet.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, run: rand.Text(), mux: http.NewServeMux(), readers: make(chan struct{}, maxReaders), viewMu: iomutex.New()}
	s.ledgers = map[place]*ledger{}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.begin = sync.OnceFunc(func() {
		if cfg.Begin != nil {
			cfg.Begin()
		}
	})
	s.mux.HandleFunc("GET /api/state", s.serveState)
	s.mux.HandleFunc("GET /api/batches", serveJSON(s.batchesBefore))
	s.mux.HandleFunc("GET /api/events", s.serveEvents)
	s.handleOverview()
	s.handleFind()
	for _, path := range []string{"/api/faults", "/api/faults/", "/api/hits", "/api/monitor"} {
		s.mux.Handle(path, orNone(cfg.Faults, "faults are not enabled: start the broker with oncelog dev --faults"))
	}
	for _, path := range []string{"/api/demos", "/api/demos/"} {
		s.mux.Handle(path, orNone(cfg.Demos, "demos are not available here: start a broker with oncelog dev"))
	}
	var records http.Handler
	if cfg.Records != nil {
		s.clients = newClients(&s.cfg)
		records = s.clients.handler()
	}
	for _, path := range []string{"/api/records", "/api/records/", "/api/topics"} {
		s.mux.Handle(path, orNone(records, "the console cannot send or read records here: start a broker with oncelog dev"))
	}
	for _, route := range []string{"DELETE /api/topic", "DELETE /api/topic/records", "POST /api/record", "POST /api/group/offsets"} {
		s.mux.Handle(route, orNone(cfg.Changes, "the console is read-only here: start a broker with oncelog dev"))
	}
	s.mux.Handle("POST /api/fixture", orNone(cfg.Fixture, "records cannot be copied here: use oncelog save"))
	s.mux.Handle("/api/why", orNone(cfg.Why, "nothing is explained here"))
	s.mux.Handle("GET /api/problems", orNone(cfg.Problems, "problems cannot be listed here: this console gets no events from the brokers"))
	s.mux.Handle("/api/wait/", orNone(cfg.Wait, "nobody can wait for anything here"))
	for _, path := range []string{"/api/services", "/api/services/", "/api/rounds", "/api/rounds/"} {
		s.mux.Handle(path, orNone(cfg.Service, noService))
	}
	s.mux.Handle("/api/cluster", orNone(cfg.Commands, noCommands))
	s.mux.Handle("/api/reset", orNone(s.withNewProducers(cfg.Reset), noReset))
	s.mux.Handle("/api/clear", orNone(cfg.Clear, noClear))
	s.mux.Handle("POST /api/send", orNone(cfg.Send, noSend))
	s.mux.Handle("/api/clock", orNone(cfg.Clock, noClock))
	s.mux.HandleFunc("/api/", func(w http.ResponseWriter, r *http.Request) {
		fail(w, http.StatusNotFound, "no such address: "+r.URL.Path)
	})
	files := sync.OnceValue(page.Handler)
	s.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { files().ServeHTTP(w, r) })
	return s
}

const noCommands = "brokers cannot be killed or paused here: start them with oncelog dev --faults or --processes"

const noReset = "a reset is not allowed here, because it deletes all topics: use a broker of oncelog dev, or start the broker with --set oncelog.reset.enable=true"

const noClear = "a clear is not allowed here, because it deletes the records of all topics: " +
	"use a broker of oncelog dev, or start the broker with --set oncelog.reset.enable=true"

const noService = "run and each_fault need a broker of oncelog dev, or one with --set oncelog.reset.enable=true"

const noSend = "records cannot be sent here: use a broker of oncelog dev, or start the broker with --set oncelog.reset.enable=true"

const noClock = "the clock cannot be moved here, because records and offsets expire by it: " +
	"use a broker of oncelog dev, or start the broker with --set oncelog.reset.enable=true"

// orNone returns h or, if h is nil, a handler that responds with 404 and the message why.
func orNone(h http.Handler, why string) http.Handler {
	if h != nil {
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fail(w, http.StatusNotFound, why) })
}

// ServeHTTP serves the console's web page and JSON API, after checking the request's host, origin and token.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	protect(w.Header())
	if s.guard(w, r) {
		s.begin()
		if r.Method != http.MethodGet {
			defer s.changes.Add(1)
		}
		s.mux.ServeHTTP(w, r)
	}
}

// Close ends all event streams and closes the connections to the cluster.
func (s *Server) Close() {
	s.cancel()
	if s.clients != nil {
		s.clients.close()
	}
	s.viewMu.Lock() // never unlocked
	s.forget()
}

func (s *Server) serveState(w http.ResponseWriter, r *http.Request) {
	state, err := s.state(r.Context())
	if err != nil {
		fail(w, http.StatusBadGateway, fmt.Sprintf("the cluster did not respond: %v", err))
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(state) // the client has gone if this fails
}

// State returns the current state of the cluster, as GET /api/state does. It may be up to 200 ms old.
func (s *Server) State(ctx context.Context) (*State, error) {
	text, err := s.state(ctx)
	if err != nil {
		return nil, err
	}
	state := new(State)
	return state, json.Unmarshal(text, state)
}

// state returns a recent State as JSON, from the cache or by querying the cluster. Concurrent callers share one query.
func (s *Server) state(ctx context.Context) ([]byte, error) {
	if known := s.fresh(); known != nil {
		return known, nil
	}
	if err := s.lockView(ctx); err != nil {
		return nil, err
	}
	defer s.viewMu.Unlock()
	if known := s.fresh(); known != nil {
		return known, nil // another caller refreshed it while this one waited
	}
	return s.refresh()
}

// lockView locks s.viewMu, unless ctx ends or the server is closed first. After success, the caller must unlock it.
func (s *Server) lockView(ctx context.Context) error {
	select {
	case s.viewMu <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
}

// fresh returns the cached State as JSON, or nil if there is none or it is older than freshness.
func (s *Server) fresh() []byte {
	if known := s.newest.Load(); known != nil && time.Since(known.at) < freshness {
		return known.json
	}
	return nil
}

// refresh queries the cluster, and caches and returns the State as JSON. The caller must hold viewMu. The query uses
// the server's context, not a request's, because other requests may wait for it.
func (s *Server) refresh() ([]byte, error) {
	brokers := s.cfg.brokers()
	state, err := s.query()
	switch {
	case err == nil:
		if slices.Equal(brokers, s.cfg.brokers()) { // a broker that fails during the query leaves gaps that no event fills
			s.lastRead = state
		}
	case errors.Is(err, errNoBroker) || s.cfg.hasOutage():
		state = s.staleState()
	default:
		return nil, err
	}
	state.Run = s.run
	text, err := json.Marshal(state)
	if err != nil {
		return nil, err
	}
	s.newest.Store(&cachedState{time.Now(), text})
	return text, nil
}

// query returns the State according to the brokers. The caller must hold viewMu.
func (s *Server) query() (*State, error) {
	if s.cfg.allSilent() {
		return nil, errNoBroker
	}
	ctx, cancel := context.WithTimeout(s.ctx, queryTimeout)
	defer cancel()
	if err := s.connect(); err != nil {
		return nil, err
	}
	return s.view.state(ctx)
}

// connect creates s.view, which holds the Kafka client that queries the cluster, if there is none, and restarts the
// idle timer that closes it. The caller must hold viewMu.
func (s *Server) connect() error {
	if s.view == nil {
		client, err := kgo.NewClient(slices.Concat([]kgo.Opt{
			kgo.ClientID(ClientID), kgo.DialTimeout(time.Second), kgo.RetryTimeout(queryTimeout), kgo.DisableClientMetrics(),
		}, impatient(), s.cfg.Client)...)
		if err != nil {
			return err
		}
		s.view = newView(client, &s.cfg, s.ledgers)
		s.idle = time.AfterFunc(idleTime, s.closeIdle)
	}
	s.idle.Reset(idleTime)
	return nil
}

// closeIdle closes the connections and drops the cached state when the idle timer fires, unless a query is running.
func (s *Server) closeIdle() {
	if !s.viewMu.TryLock() {
		return // a query is running, and has reset the timer
	}
	s.forget()
	s.viewMu.Unlock()
}

func (s *Server) forget() {
	if s.view == nil {
		return
	}
	s.idle.Stop()
	s.view.client.Close()
	s.view, s.surveyor = nil, nil
	s.newest.Store(nil)
}

// fail responds with the status code and the JSON body {"error": why}.
func fail(w http.ResponseWriter, code int, why string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(map[string]string{"error": why}) // the client has gone if this fails
}
