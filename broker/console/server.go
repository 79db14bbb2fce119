package console

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/console/page"
	"github.com/oncelog/oncelog/broker/logread"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/iomutex"
)

// A Config says what a Server shows.
type Config struct {
	// Client says how the cluster is reached: at least kgo.SeedBrokers.
	Client []kgo.Opt
	// Software names the broker. Empty: what its ApiVersions look like.
	Software string
	// Command is what people type to run oncelog, such as bin/oncelog. Empty: oncelog.
	Command string
	// Events holds what happens. nil: it is not known, and pages ask for the State now and then.
	Events *event.Ring
	// Begin is called once, before the first question is answered: who must fetch what the
	// page shows need not do so while nobody looks. nil: there is nothing to begin.
	Begin func()
	// Notes are told in the State's warnings.
	Notes []string
	// Consoles are the URLs of the consoles that brokers in other processes have, by node id.
	Consoles map[int32]string
	// Inside looks into the brokers of this process. nil: only what clients are told is known.
	Inside Inside
	// Faults serves /api/faults, /api/hits and /api/monitor. nil: there are no faults here.
	Faults http.Handler
	// Demos serves /api/demos and what is below. nil: there are none.
	Demos http.Handler
	// Records says how clients reach the cluster, such as through a proxy: those by which
	// /api/records sends and reads. nil: there are none.
	Records []kgo.Opt
	// Text makes text of keys and values that have a schema. nil: they are shown as they are.
	Text Text
	// Decode decodes keys and values for /api/find and /api/record. nil: there is no schema registry.
	Decode logread.Decoder
	// Why serves /api/why. nil: the page says what it knows itself.
	Why http.Handler
	// History returns the response of /api/history for a record of a topic, without looking for its copies unless copies is true.
	// It returns nil and no error if the record does not exist. nil: the route is not served.
	History func(ctx context.Context, topic *TopicOverview, partition int32, offset int64, copies bool) (any, error)
	// Registry sends a GET request to the schema registry and decodes its JSON. The path is escaped. nil: there is no registry.
	Registry func(ctx context.Context, path string, into any) error
	// Wait serves what is below /api/wait. nil: nobody can wait here.
	Wait http.Handler
	// Reset serves /api/reset. nil: the brokers cannot be reset.
	Reset http.Handler
	// Clock serves /api/clock. nil: the clock of the brokers cannot be moved.
	Clock http.Handler
	// Commands serves /api/cluster. nil: nobody can kill or pause the brokers there.
	Commands http.Handler
	// Changes serves the routes that empty and delete topics, send one record and move groups. nil: the page only reads.
	Changes http.Handler
	// Fixture serves /api/fixture. nil: records cannot be copied as a fixture.
	Fixture http.Handler
	// Token is asked for with each request. Empty: none, which is for loopback alone.
	Token string
}

// A Server serves the page and what is behind it. It asks the cluster only when
// somebody asks it, and closes its connections soon after.
//
// Whoever holds turn asks the cluster; view belongs to it.
type Server struct {
	cfg     Config
	mux     *http.ServeMux
	begin   func()        // Config.Begin, once
	readers chan struct{} // one element for each reader of events
	clients *clients      // nil: Config.Records is
	ctx     context.Context
	cancel  context.CancelFunc
	finder  *finder

	viewMu iomutex.Mutex // held while the cluster is queried; guards view
	view   *view
	idle   *time.Timer
	newest atomic.Pointer[answer]

	surveyor *surveyor     // guarded by viewMu, like view
	changes  atomic.Uint64 // counts the requests that may have changed the cluster
}

// An answer is a State as it is sent.
type answer struct {
	at   time.Time
	json []byte
}

// ClientID is what the page is called by the brokers that it asks.
const ClientID = "oncelog-console"

const (
	// freshness is how long an answer serves all readers.
	freshness = 200 * time.Millisecond
	// patience bounds how long the cluster may take for all questions.
	patience = 5 * time.Second
	// idleTime is how long connections and the memory of the logs' ends outlive the last question.
	idleTime = 30 * time.Second
)

// New makes a Server. It connects to nothing yet.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, mux: http.NewServeMux(), readers: make(chan struct{}, maxReaders), viewMu: iomutex.New()}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.begin = sync.OnceFunc(func() {
		if cfg.Begin != nil {
			cfg.Begin()
		}
	})
	s.mux.HandleFunc("GET /api/state", s.serveState)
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
		s.clients = newClients(cfg.Records, s.cfg.Text)
		records = s.clients.handler()
	}
	for _, path := range []string{"/api/records", "/api/records/", "/api/topics"} {
		s.mux.Handle(path, orNone(records, "the page cannot send or read records here: start a broker with oncelog dev"))
	}
	for _, route := range []string{"DELETE /api/topic", "DELETE /api/topic/records", "POST /api/record", "POST /api/group/offsets"} {
		s.mux.Handle(route, orNone(cfg.Changes, "the page only reads here: start a broker with oncelog dev"))
	}
	s.mux.Handle("POST /api/fixture", orNone(cfg.Fixture, "records cannot be copied here: use oncelog save"))
	s.mux.Handle("/api/why", orNone(cfg.Why, "nothing is explained here"))
	s.mux.Handle("/api/wait/", orNone(cfg.Wait, "nobody can wait for anything here"))
	s.mux.Handle("/api/cluster", orNone(cfg.Commands, noCommands))
	s.mux.Handle("/api/reset", orNone(cfg.Reset, noReset))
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

const noClock = "the clock cannot be moved here, because records and offsets expire by it: " +
	"use a broker of oncelog dev, or start the broker with --set oncelog.reset.enable=true"

// orNone is the handler, or one that says why there is none.
func orNone(h http.Handler, why string) http.Handler {
	if h != nil {
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fail(w, http.StatusNotFound, why) })
}

// ServeHTTP answers whom guard lets in.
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

// Close ends readers of events and closes the connections to the cluster.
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
		fail(w, http.StatusBadGateway, fmt.Sprintf("the cluster did not answer: %v", err))
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(state) // the reader has gone if this fails
}

// State is what GET /api/state answers.
func (s *Server) State(ctx context.Context) (*State, error) {
	text, err := s.state(ctx)
	if err != nil {
		return nil, err
	}
	state := new(State)
	return state, json.Unmarshal(text, state)
}

// state is a State of the last moment, as JSON. One reader asks for all that wait.
func (s *Server) state(ctx context.Context) ([]byte, error) {
	if known := s.fresh(); known != nil {
		return known, nil
	}
	if err := s.lockView(ctx); err != nil {
		return nil, err
	}
	defer s.viewMu.Unlock()
	if known := s.fresh(); known != nil {
		return known, nil // somebody asked while this reader waited
	}
	return s.ask()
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

// fresh is the newest answer, nil when it is too old.
func (s *Server) fresh() []byte {
	if known := s.newest.Load(); known != nil && time.Since(known.at) < freshness {
		return known.json
	}
	return nil
}

// ask asks the cluster, for whoever has the turn. It outlives the reader that
// began it: others may wait for the same.
func (s *Server) ask() ([]byte, error) {
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	if err := s.connect(); err != nil {
		return nil, err
	}
	state, err := s.view.state(ctx)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(state)
	if err != nil {
		return nil, err
	}
	s.newest.Store(&answer{time.Now(), text})
	return text, nil
}

// connect creates the view if there is none, and restarts the idle timer. The caller must hold the turn.
func (s *Server) connect() error {
	if s.view == nil {
		client, err := kgo.NewClient(append([]kgo.Opt{
			kgo.ClientID(ClientID), kgo.DialTimeout(time.Second), kgo.RequestTimeoutOverhead(time.Second), kgo.RetryTimeout(patience),
			kgo.DisableClientMetrics(),
		}, s.cfg.Client...)...)
		if err != nil {
			return err
		}
		s.view = newView(client, &s.cfg)
		s.idle = time.AfterFunc(idleTime, s.rest)
	}
	s.idle.Reset(idleTime)
	return nil
}

// rest forgets the cluster once nobody has asked for a while.
func (s *Server) rest() {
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

// fail answers an error as JSON.
func fail(w http.ResponseWriter, code int, why string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(map[string]string{"error": why}) // the reader has gone if this fails
}
