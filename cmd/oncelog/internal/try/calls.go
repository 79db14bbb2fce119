package try

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/internal/relay"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/internal/phrase"
)

const (
	// maxCalls limits the calls that a run records. A program that makes more will never finish.
	maxCalls = 200_000
	// maxCallTexts limits the bytes of their texts in the same way.
	maxCallTexts = 256 << 20
	// maxIdempotencyKey limits the length of a key in the story.
	maxIdempotencyKey = 100
)

// A call is an HTTP request that names an input record.
type call struct {
	service string
	result       // its method, path and body are compared
	reads   bool // its method is GET, HEAD or OPTIONS
}

// A callLog holds the calls that took effect in a run, from all instances of the program.
type callLog struct {
	mu     sync.Mutex // guards the fields below
	calls  []call
	size   int                     // of their texts
	keys   map[idempotencyKey]call // the first call with each key
	reused string                  // describes the first key that came with two different calls
}

// An idempotencyKey is valid for one endpoint of a service.
type idempotencyKey struct{ service, endpoint, key string }

// add records an HTTP call to a mock service, unless an earlier call had the same non-empty Idempotency-Key or the log
// is full. It also notes the first key that is reused for a different call.
func (c *callLog) add(one call, key idempotencyKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	first, known := c.keys[key]
	switch {
	case known && (first.first != one.first || first.compared != one.compared) && c.reused == "":
		c.reused = fmt.Sprintf("it sent the same Idempotency-Key to %s for different requests, of %s and of %s",
			one.service, story.InLine(first.first), story.InLine(one.first))
	case known, len(c.calls) == maxCalls, c.size > maxCallTexts:
	default:
		if c.keys == nil {
			c.keys = map[idempotencyKey]call{}
		}
		if key.key != "" {
			c.keys[key] = one
		}
		c.calls, c.size = append(c.calls, one), c.size+len(one.Text)
	}
}

// of returns the recorded HTTP calls to the named mock service, without those that were dropped as idempotent repeats.
// It omits calls such as GET unless reads is true.
func (c *callLog) of(service string, reads bool) (all []result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, one := range c.calls {
		if one.service == service && (reads || !one.reads) {
			all = append(all, one.result)
		}
	}
	return all
}

// checkKeys returns an error if a mock service dropped an HTTP call because the program had used its Idempotency-Key
// for a different request.
func (c *callLog) checkKeys() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reused == "" {
		return nil
	}
	return &programError{c.reused + ", so the second call had no effect. Derive the key from the id of the record"}
}

// openCalls starts the mock HTTP service whose URL the program under test gets in the --calls variable name. program is
// the number of the program's instance, and m finds the input record that a call refers to.
func (t *trial) openCalls(program int, name string, m *match.Matcher) (*service, error) {
	l, err := relay.Listen()
	if err != nil {
		return nil, err
	}
	s := &service{name: name, value: "http://" + l.Addr().String(), listener: l}
	traffic, faults := t.cluster.traffic, t.cluster.serviceFaults
	place := t.places[name]
	serve := func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxLine))
		if err != nil {
			http.Error(w, "oncelog try cannot read the request: "+err.Error(), http.StatusBadRequest)
			return
		}
		key := cmp.Or(r.Header.Get("Idempotency-Key"), r.Header.Get("X-Idempotency-Key"))
		line := &story.Line{Program: program, API: story.APICall, Service: name, Word: r.Method, Record: recordOfCall(m, r, body, key)}
		line.IdempotencyKey = phrase.Shorten(t.settings.Secrets.Hide(key), maxIdempotencyKey)
		endpoint := r.Method + " " + r.URL.Path
		one := call{name, result{first: line.Record, compared: t.comparable(endpoint + " " + string(body))}, line.ServiceStep().OnlyReads()}
		if t.learned == nil || !place.IsZero() { // otherwise the first key is all that counts
			one.Key, one.Text = key, t.settings.Secrets.Hide(r.Method+" "+unescaped(r.URL.RequestURI())+" "+unescaped(string(body)))
		}
		if !place.IsZero() && line.Record != "" {
			line.Record = cmp.Or(append(m.At(place, one.Result), line.Record)...)
		}
		line.Target = endpointOf(t.settings.Secrets.Hide(r.URL.EscapedPath()), line.Record)
		takeEffect := func() { t.calls.add(one, idempotencyKey{name, endpoint, key}) }
		t.serveCall(w, r, s, traffic.begin(line, false).count(faults), takeEffect)
	}
	server := &http.Server{
		Handler:           http.HandlerFunc(serve),
		ReadHeaderTimeout: time.Minute,
		ErrorLog:          slog.NewLogLogger(slog.DiscardHandler, slog.LevelError), // errors about connections that a failure has cut
	}
	go func() { _ = server.Serve(l) }() // returns when the instance's services are closed
	s.close = server.Close
	return s, nil
}

// serveCall handles one call to the mock service: it calls takeEffect and writes the response, subject to the injected
// faults. If a fault loses the request or the response, it aborts the handler, which closes the connection.
func (t *trial) serveCall(w http.ResponseWriter, r *http.Request, s *service, x *exchange, takeEffect func()) {
	if !x.Send(r.Context()) {
		panic(http.ErrAbortHandler)
	}
	status, body := cmp.Or(t.settings.CallsStatus, http.StatusOK), cmp.Or(t.settings.CallsResponse, "{}")
	failed := ""
	errorStatus := int(s.errorStatus.Load())
	if x.hit != nil && x.hit.Act == fault.Error {
		errorStatus = http.StatusServiceUnavailable
		x.hit.Done("rejected")
	}
	if errorStatus != 0 {
		status, body = errorStatus, `{"error":"unavailable"}`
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
	if status == http.StatusTooManyRequests {
		w.Header().Set("Retry-After", "1")
	}
	w.WriteHeader(status)
	_, _ = io.WriteString(w, body) // the program is gone, or the status has no body
}

// recordOfCall returns the key of the input record that an HTTP call mentions in its body, its URL or its
// Idempotency-Key key, or "" if there is none. If the program has no input, the text of the call serves as the key.
func recordOfCall(m *match.Matcher, r *http.Request, body []byte, key string) string {
	texts := []string{string(body), r.URL.RequestURI(), key}
	texts = append(texts, unescaped(texts[0]), unescaped(texts[1]))
	for _, text := range texts {
		if record, found := m.Line(text); found && strings.TrimSpace(text) != "" {
			return story.Identity([]byte(record), nil)
		}
	}
	for _, text := range texts { // --match may be meant for another effect
		if record, found := m.Find(text); found {
			return record
		}
	}
	return ""
}

// fixedSegment matches the parts of a path that are words or a version, and so are unlikely to vary by record.
var fixedSegment = lazy.Regexp(`^(v\d\w{0,8}|([A-Z]?[a-z]+|[_.:-])*)$`)

// endpointOf returns the escaped path of a call for record, with {id} in place of each part that may vary by record:
// one that has the record's key, or is neither a word nor a version such as v1.
func endpointOf(path, record string) string {
	const maxPath = 200
	parts := strings.Split(path, "/")
	for i, part := range parts {
		id, verb, custom := strings.Cut(part, ":") // as in /orders/7:cancel
		if !fixedSegment().MatchString(part) || record != "" && story.Mentions(part, record) {
			parts[i] = "{id}"
			if custom && id == record && fixedSegment().MatchString(verb) {
				parts[i] += ":" + verb
			}
		}
	}
	return phrase.Shorten(strings.Join(parts, "/"), maxPath)
}

// unescaped decodes a form or a query, and returns any other text unchanged.
func unescaped(text string) string {
	if plain, err := url.QueryUnescape(text); err == nil && !json.Valid([]byte(text)) {
		return plain
	}
	return text
}
