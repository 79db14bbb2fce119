// Package registry is a schema registry with the API of Confluent's. It stores its schemas in the topic _schemas, in the same
// records, so each of the two can take over the other's data.
package registry

// A response depends only on the request and on the committed records: see view.go. These files contain the handlers:
//
//	route.go     the routes, and the parsing of requests
//	read.go      schemas, by subject, id and guid
//	register.go  new versions, lookups and compatibility checks; parse.go reads schemas and compares them
//	protobuf.go  Protobuf files that are the same although their texts differ
//	delete.go    deletions
//	config.go    settings of subjects and contexts; mode.go has the modes
//
// large.go limits the memory for bodies and responses. highest_ids.go keeps the ids of deleted schemas from being reused.
// events.go reports refusals and registrations, for the account of a failed test. rules.go warns of dropped rule sets.
// excerpt.go selects the records that an export of some topics needs.
//
// Package schema implements Avro, JSON Schema and Protobuf. Package store shares the topic among registries.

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
	"github.com/oncelog/oncelog/internal/iomutex"
)

// A Broker is the interface through which a registry uses a broker.
type Broker interface {
	// ExchangeSchemas reads the topic _schemas, and appends to it.
	ExchangeSchemas(context.Context, store.Request) (store.Answer, error)
	// AdmitToSchemas returns an error unless the sender of a request may read schemas or, if change is set, change them.
	AdmitToSchemas(r *http.Request, change bool) error
	ClusterID() string
}

// A Registry serves the HTTP API. It caches the state that it has read from the topic. Any number of registries can
// serve a cluster.
type Registry struct {
	broker func() Broker
	logger *slog.Logger
	viewMu iomutex.Mutex // held while a request reads or changes the schemas
	view   *view         // guarded by viewMu
	large  chan struct{} // the semaphore of the slots
}

// New returns a registry, which reads nothing before the first request. broker must return a running broker, or nil if
// there is none.
func New(broker func() Broker, logger *slog.Logger) *Registry {
	return &Registry{
		broker: broker, logger: logger, view: newView([16]byte{}),
		viewMu: iomutex.New(), large: make(chan struct{}, slots),
	}
}

const (
	// maxBody limits a request, in bytes.
	maxBody = 2 * maxStored
	// requestTimeout is how long a request waits for brokers, for other requests, and for its client.
	requestTimeout = 20 * time.Second
)

// Media types, the preferred one first. Requests without a type are JSON.
var mediaTypes = []string{"application/vnd.schemaregistry.v1+json", "application/vnd.schemaregistry+json", "application/json"}

// crossOrigin rejects changes requested by web pages of other origins. It does not affect other programs.
var crossOrigin = http.NewCrossOriginProtection()

// ServeHTTP implements http.Handler.
func (g *Registry) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	kind := acceptedType(r.Header.Get("Accept"))
	w.Header().Set("Content-Type", kind)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	largeSlot := &slot{semaphore: g.large}
	defer largeSlot.release()
	resp, err := g.serve(w, r, kind != "", largeSlot)
	switch {
	case err == nil && resp.dropsRules:
		g.reportDroppedRules(r)
	case err == nil:
		g.report(r, nil)
	default:
		apiErr := errorOf(err)
		g.report(r, apiErr)
		if apiErr.status() == http.StatusUnauthorized {
			w.Header().Set("WWW-Authenticate", `Basic realm="schema registry"`)
		}
		if kind == "" {
			w.Header().Set("Content-Type", mediaTypes[2])
		}
		w.WriteHeader(apiErr.status())
		resp = new(response)
		resp.body, _ = compact(apiErr) // cannot fail for a number and a string
	}
	if resp.body == nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	if err := resp.send(r.Context(), w); err != nil {
		g.logger.Debug("a response of the schema registry was not sent whole", "error", err)
	}
}

// serve routes and authorizes a request, reads its body, and returns its response. If the body or the response is
// large, it acquires largeSlot, a slot of the semaphore for large requests. acceptable is false if the client accepts
// none of the supported media types.
func (g *Registry) serve(w http.ResponseWriter, r *http.Request, acceptable bool, largeSlot *slot) (*response, error) {
	method := r.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	to, req, err := find(method, r.URL)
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
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	if req.body, err = readBody(ctx, w, r, largeSlot); err != nil {
		return nil, err
	}
	req.cluster = broker.ClusterID()
	resp, err := g.execute(ctx, broker, to, req, largeSlot)
	if !errors.Is(err, errNeedsSlot) {
		return resp, err
	}
	if err := largeSlot.acquire(ctx); err != nil {
		return nil, err
	}
	return g.execute(ctx, broker, to, req, largeSlot)
}

// acceptedType returns the media type of the response for an Accept header, or "" if the client accepts no supported type.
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

// execute reads the latest records of the schemas topic, runs the route's handler, stores its changes and returns its
// response. If another registry has stored records meanwhile, it runs the handler again. It returns errNeedsSlot if the
// response is large and the semaphore for large requests has no free slot.
func (g *Registry) execute(ctx context.Context, broker Broker, to *route, req *request, largeSlot *slot) (*response, error) {
	if err := g.viewMu.LockContext(ctx); err != nil {
		return nil, err
	}
	defer g.viewMu.Unlock()
	if err := g.exchange(ctx, broker, nil); err != nil {
		return nil, err
	}
	for {
		resp, records, err := g.view.decide(ctx, to, req)
		if err != nil && len(err.Error()) > maxSmall && !largeSlot.try() || err == nil && resp.isLarge() && !largeSlot.try() {
			return nil, errNeedsSlot
		}
		if err != nil || len(records) == 0 {
			return &resp, err
		}
		if err := g.exchange(ctx, broker, records); !errors.Is(err, errOutdated) {
			return &resp, err
		}
	}
}

// decide runs the route's handler on the registry state v. It returns the encoded response, and the records to store
// before it is sent. It stops early with an error if ctx ends.
func (v *view) decide(ctx context.Context, to *route, req *request) (resp response, records []store.Record, err error) {
	if ctx.Err() != nil {
		return resp, nil, ctx.Err()
	}
	v.ended = ctx.Err
	result, changes, err := to.handle(v, v.withoutAliases(to, *req))
	if ctx.Err() != nil {
		return resp, nil, ctx.Err() // a search may have stopped before it found its result
	}
	if err != nil {
		return resp, nil, err
	}
	for _, one := range v.withHighestIDs(changes) {
		record, err := one.encode()
		if err != nil {
			return resp, nil, err
		}
		records = append(records, record)
	}
	resp, err = encodeResponse(result)
	resp.dropsRules = to.changes() && hasRuleSet(req.body)
	return resp, records, err
}

// errOutdated means that nothing was stored, because the registry had not read all records.
var errOutdated = errors.New("another registry was faster")

// exchange appends records, if any, to the schemas topic, and applies all committed records to the cached state g.view.
// It returns errOutdated if the append was rejected because that state was stale.
func (g *Registry) exchange(ctx context.Context, broker Broker, records []store.Record) error {
	resp, err := broker.ExchangeSchemas(ctx, store.Request{After: g.view.at, Append: records})
	appended := resp.Appended
	resumed := g.view.at.Offset > 0
	for err == nil {
		if resp.End.Topic != g.view.at.Topic {
			g.view = g.view.renewed(resp.End.Topic) // the topic was deleted; keep only its highest ids
			resumed = false
		}
		var gaps bool
		if gaps, err = g.view.read(resp, g.logger); err != nil {
			break
		}
		if gaps && resumed { // compaction has removed records since the last request, possibly tombstones
			g.view = g.view.renewed(resp.End.Topic)
			resumed = false
		} else if g.view.at.Offset >= resp.End.Offset { // it can be higher if compaction removed the last records
			g.view.at = resp.End
			break
		}
		resp, err = broker.ExchangeSchemas(ctx, store.Request{After: g.view.at})
	}
	if err == nil && len(records) > 0 && !appended {
		return errOutdated
	}
	return err
}

// withoutAliases returns a copy of a request in which a subject alias is replaced by the subject that it stands for.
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

// withoutAlias returns the subject that name is an alias for, or name itself if its config sets no alias. Source: AliasFilter.
func (v *view) withoutAlias(name string) string {
	s := parseSubject(name)
	if c := v.configs[s.String()]; name != "" && c != nil && c.Alias != nil && *c.Alias != "" {
		return s.within(*c.Alias).String()
	}
	return name
}
