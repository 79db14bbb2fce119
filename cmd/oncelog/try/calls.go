package try

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/try/internal/relay"
	"github.com/oncelog/oncelog/protocol"
)

const (
	// maxCalls is how many effects of calls a run keeps. A program that makes more never ends.
	maxCalls = 200_000
	// maxIdempotencyKey is how much of a key the story has.
	maxIdempotencyKey = 100
)

// A call is an HTTP request that names an input record.
type call struct {
	service string
	record  string
	text    string // method, path and body
}

// A callLog has the calls that took effect in a run, over all starts of the program.
type callLog struct {
	mu     sync.Mutex // guards the fields below
	calls  []call
	keys   map[idempotencyKey]call // the first call with each
	reused string                  // describes the first key that came with two different calls
}

// An idempotencyKey is valid for one endpoint of a service.
type idempotencyKey struct{ service, endpoint, key string }

// add counts a call, unless one with the same Idempotency-Key came before.
func (c *callLog) add(one call, key idempotencyKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	first, known := c.keys[key]
	switch {
	case known && first != one && c.reused == "":
		c.reused = fmt.Sprintf("it sent the same Idempotency-Key to %s for different requests, of %s and of %s",
			one.service, inLine(first.record), inLine(one.record))
	case known, len(c.calls) == maxCalls:
	case key.key == "":
		c.calls = append(c.calls, one)
	default:
		if c.keys == nil {
			c.keys = map[idempotencyKey]call{}
		}
		c.keys[key] = one
		c.calls = append(c.calls, one)
	}
}

// of returns the calls of a service that took effect.
func (c *callLog) of(service string) []call {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.calls), func(one call) bool { return one.service != service })
}

// checkKeys returns an error if the service dropped a call because its key belonged to another request.
func (c *callLog) checkKeys() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reused == "" {
		return nil
	}
	return &programError{c.reused + ", so the second call had no effect. Derive the key from the id of the record"}
}

// openCalls opens the HTTP service of a variable for one start of the program.
func (t *trial) openCalls(program int, name string, m *matcher) (*service, error) {
	l, err := relay.Listen()
	if err != nil {
		return nil, err
	}
	s := &service{name: name, value: "http://" + l.Addr().String(), listener: l}
	traffic, faults := t.cluster.traffic, t.cluster.serviceFaults
	serve := func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxLine))
		if err != nil {
			http.Error(w, "oncelog try cannot read the request: "+err.Error(), http.StatusBadRequest)
			return
		}
		key := cmp.Or(r.Header.Get("Idempotency-Key"), r.Header.Get("X-Idempotency-Key"))
		line := &Line{Program: program, API: apiCall, Service: name, Word: r.Method, Record: recordOfCall(m, r, body, key)}
		line.IdempotencyKey = protocol.Shorten(t.settings.secrets.hide(key), maxIdempotencyKey)
		endpoint := r.Method + " " + r.URL.Path
		one := call{name, line.Record, t.comparable(endpoint + " " + string(body))}
		takeEffect := func() { t.calls.add(one, idempotencyKey{name, endpoint, key}) }
		t.serveCall(w, r, s, traffic.begin(line, false).count(faults), takeEffect)
	}
	server := &http.Server{
		Handler:           http.HandlerFunc(serve),
		ReadHeaderTimeout: time.Minute,
		ErrorLog:          slog.NewLogLogger(slog.DiscardHandler, slog.LevelError), // about connections that a failure has cut
	}
	go func() { _ = server.Serve(l) }() // it returns when the program's start closes the server
	s.close = server.Close
	return s, nil
}

// serveCall lets a call take effect and responds, as far as the failures allow. An abort closes the connection.
func (t *trial) serveCall(w http.ResponseWriter, r *http.Request, s *service, x *exchange, takeEffect func()) {
	if !x.Send(r.Context()) {
		panic(http.ErrAbortHandler)
	}
	status, body := cmp.Or(t.settings.CallsStatus, http.StatusOK), cmp.Or(t.settings.CallsResponse, "{}")
	failed := ""
	if s.unavailable.Load() {
		status, body = http.StatusServiceUnavailable, `{"error":"unavailable"}`
		failed = strconv.Itoa(status)
	} else if x.line != nil && x.line.Record != "" {
		takeEffect()
	}
	if !x.respond(r.Context(), failed) {
		panic(http.ErrAbortHandler)
	}
	if json.Valid([]byte(body)) {
		w.Header().Set("Content-Type", "application/json")
	}
	w.WriteHeader(status)
	_, _ = io.WriteString(w, body) // the program is gone, or the status has no body
}

// recordOfCall returns the input record that a call names in its body, its URL or its Idempotency-Key; "" for none. The
// calls of a producer stand for themselves.
func recordOfCall(m *matcher, r *http.Request, body []byte, key string) string {
	texts := []string{string(body), r.URL.RequestURI(), key}
	for _, text := range texts[:2] {
		if plain, err := url.QueryUnescape(text); err == nil { // otherwise it is not a form or a query
			texts = append(texts, plain)
		}
	}
	for _, text := range texts {
		if record, found := m.line(text); found && strings.TrimSpace(text) != "" {
			return identity([]byte(record), nil)
		}
	}
	for _, text := range texts { // --match may be meant for another effect
		if record, found := m.find(text); found {
			return record
		}
	}
	return ""
}
