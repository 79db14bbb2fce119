// Package registry is a schema registry with the API of Confluent's. It stores its schemas in the topic _schemas, in the same
// records, so each of the two can take over the other's data.
//
// An answer depends only on the request and on the records that are committed: see view.go. These files decide the answers:
//
//	route.go     the addresses, and what a request says
//	read.go      schemas, by subject, id and guid
//	register.go  new versions, lookups and compatibility checks; parse.go reads schemas and compares them
//	protobuf.go  Protobuf files that are the same although their texts differ
//	delete.go    deletions
//	config.go    settings of subjects and contexts; mode.go has the modes
//
// large.go limits the memory for bodies and responses. highest_ids.go keeps the ids of deleted schemas from being given again.
//
// Package schema knows Avro, JSON Schema and Protobuf. Package store shares the topic among registries.
package registry

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/protocol/iomutex"
)

// A Broker is what a registry needs of a broker.
type Broker interface {
	// ExchangeSchemas reads the topic _schemas, and appends to it.
	ExchangeSchemas(context.Context, store.Request) (store.Answer, error)
	// AdmitToSchemas decides whether the sender of a request may read or change schemas.
	AdmitToSchemas(r *http.Request, change bool) error
	ClusterID() string
}

// A Registry answers HTTP requests. It remembers what it has read of the topic. Any number of them can serve a cluster.
type Registry struct {
	broker func() Broker
	logger *slog.Logger
	viewMu iomutex.Mutex // held while a request reads or changes the schemas
	view   *view         // guarded by viewMu
	large  chan struct{} // the semaphore of the slots
}

// New makes a registry, which reads nothing before the first request. broker returns one that runs, or nil.
func New(broker func() Broker, logger *slog.Logger) *Registry {
	return &Registry{
		broker: broker, logger: logger, view: newView([16]byte{}),
		viewMu: iomutex.New(), large: make(chan struct{}, slots),
	}
}

const (
	// maxBody limits a request, in bytes.
	maxBody = 2 * maxStored
	// patience is how long a request waits for brokers and for other requests.
	patience = 20 * time.Second
)

// Media types, the preferred one first. Requests without a type are JSON.
var mediaTypes = []string{"application/vnd.schemaregistry.v1+json", "application/vnd.schemaregistry+json", "application/json"}

// crossOrigin refuses changes by web pages of other servers. Programs may make them.
var crossOrigin = http.NewCrossOriginProtection()

// ServeHTTP implements http.Handler.
func (g *Registry) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	kind := acceptedType(r.Header.Get("Accept"))
	w.Header().Set("Content-Type", kind)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	place := &slot{semaphore: g.large}
	defer place.release()
	answer, err := g.serve(w, r, kind != "", place)
	if err != nil {
		told := errorOf(err)
		if told.status() == http.StatusUnauthorized {
			w.Header().Set("WWW-Authenticate", `Basic realm="schema registry"`)
		}
		if kind == "" {
			w.Header().Set("Content-Type", mediaTypes[2])
		}
		w.WriteHeader(told.status())
		answer = new(response)
		answer.body, _ = compact(told) // a number and a text
	}
	if answer.body == nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	if err := answer.send(r.Context(), w); err != nil {
		g.logger.Debug("a response of the schema registry was not sent whole", "error", err)
	}
}

// serve reads a request and returns its response. If either is large, it acquires the slot.
func (g *Registry) serve(w http.ResponseWriter, r *http.Request, acceptable bool, place *slot) (*response, error) {
	method := r.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	to, asked, err := find(method, r.URL)
	if err != nil {
		return nil, err
	}
	content, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";")
	switch hasBody := method == http.MethodPost || method == http.MethodPut; {
	case !acceptable:
		return nil, fail(http.StatusNotAcceptable, "HTTP 406 Not Acceptable")
	case hasBody && content != "" && content != "application/octet-stream" && !slices.Contains(mediaTypes, strings.TrimSpace(content)):
		return nil, fail(http.StatusUnsupportedMediaType, "HTTP 415 Unsupported Media Type")
	}
	if err := crossOrigin.Check(r); err != nil {
		return nil, fail(http.StatusForbidden, "web pages of another origin cannot change schemas: %v", err)
	}
	broker := g.broker()
	if broker == nil {
		return nil, errors.New("no broker is running")
	}
	if err := broker.AdmitToSchemas(r, to.changes()); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	if asked.body, err = readBody(ctx, w, r, place); err != nil {
		return nil, err
	}
	asked.cluster = broker.ClusterID()
	answer, err := g.answer(ctx, broker, to, asked, place)
	if !errors.Is(err, errNeedsSlot) {
		return answer, err
	}
	if err := place.acquire(ctx); err != nil {
		return nil, err
	}
	return g.answer(ctx, broker, to, asked, place)
}

// acceptedType chooses the type of the answer, "" if the client accepts none.
func acceptedType(accept string) string {
	if accept == "" || strings.Contains(accept, "*/*") || strings.Contains(accept, "application/*") {
		return mediaTypes[0]
	}
	for _, one := range mediaTypes {
		if strings.Contains(accept, one) {
			return one
		}
	}
	return ""
}

// answer decides an answer, and stores the changes. If another registry has stored something meanwhile, it decides again.
func (g *Registry) answer(ctx context.Context, broker Broker, to *route, asked *request, place *slot) (*response, error) {
	if err := g.viewMu.LockContext(ctx); err != nil {
		return nil, err
	}
	defer g.viewMu.Unlock()
	if err := g.exchange(ctx, broker, nil); err != nil {
		return nil, err
	}
	for {
		answer, records, err := g.view.decide(ctx, to, asked)
		if err != nil && len(err.Error()) > maxSmall && !place.try() || err == nil && answer.isLarge() && !place.try() {
			return nil, errNeedsSlot
		}
		if err != nil || len(records) == 0 {
			return &answer, err
		}
		if err := g.exchange(ctx, broker, records); !errors.Is(err, errOutdated) {
			return &answer, err
		}
	}
}

// decide returns the response to a request, and the records to store before it is sent. It stops early if ctx ends.
func (v *view) decide(ctx context.Context, to *route, asked *request) (answer response, records []store.Record, err error) {
	if ctx.Err() != nil {
		return answer, nil, ctx.Err()
	}
	v.ended = ctx.Err
	said, changes, err := to.answer(v, v.withoutAliases(to, *asked))
	if ctx.Err() != nil {
		return answer, nil, ctx.Err() // a search may have stopped before it found its result
	}
	if err != nil {
		return answer, nil, err
	}
	for _, one := range v.withHighestIDs(changes) {
		record, err := one.encode()
		if err != nil {
			return answer, nil, err
		}
		records = append(records, record)
	}
	answer, err = encodeResponse(said)
	return answer, records, err
}

// errOutdated says that the registry had not read all records, and has stored nothing.
var errOutdated = errors.New("another registry was faster")

// exchange stores records, and reads all that is committed.
func (g *Registry) exchange(ctx context.Context, broker Broker, records []store.Record) error {
	answer, err := broker.ExchangeSchemas(ctx, store.Request{After: g.view.at, Append: records})
	appended := answer.Appended
	resumed := g.view.at.Offset > 0
	for err == nil {
		if answer.End.Topic != g.view.at.Topic {
			g.view = g.view.renewed(answer.End.Topic) // the topic was deleted, and nothing else of it may come back
			resumed = false
		}
		var gaps bool
		if gaps, err = g.view.read(answer, g.logger); err != nil {
			break
		}
		if gaps && resumed { // compaction has removed records since the last request, perhaps those that delete something
			g.view = g.view.renewed(answer.End.Topic)
			resumed = false
		} else if g.view.at.Offset >= answer.End.Offset { // it can be higher if compaction removed the last records
			g.view.at = answer.End
			break
		}
		answer, err = broker.ExchangeSchemas(ctx, store.Request{After: g.view.at})
	}
	if err == nil && len(records) > 0 && !appended {
		return errOutdated
	}
	return err
}

// withoutAliases returns a copy of a request that names the subject itself in place of its alias.
func (v *view) withoutAliases(to *route, r request) *request {
	if strings.Contains(to.path, "subjects/{subject}") {
		r.path = maps.Clone(r.path)
		r.path["subject"] = v.withoutAlias(r.path["subject"])
	} else if strings.HasPrefix(to.path, "schemas/ids/") {
		r.query = maps.Clone(r.query)
		r.query.Set("subject", v.withoutAlias(r.query.Get("subject")))
	}
	return &r
}

// withoutAlias is the subject that the config of another one names, if it does. Source: AliasFilter.
func (v *view) withoutAlias(name string) string {
	s := parseSubject(name)
	if c := v.configs[s.String()]; name != "" && c != nil && c.Alias != nil && *c.Alias != "" {
		return s.within(*c.Alias).String()
	}
	return name
}
