// Package registry is a schema registry with the API of Confluent's. It stores its schemas in the topic _schemas, in the same
// records, so each of the two can take over the other's data.
//
// An answer depends only on the request and on the records that are committed: see view.go. These files decide the answers:
//
//	route.go     the addresses, and what a request says
//	read.go      schemas, by subject, id and guid
//	register.go  new versions, lookups and compatibility checks; parse.go reads schemas and compares them
//	delete.go    deletions
//	config.go    settings of subjects and contexts; mode.go has the modes
//
// Package schema knows Avro, JSON Schema and Protobuf. Package store shares the topic among registries.
package registry

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/broker/registry/store"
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
	turn   chan struct{} // full while somebody has it
	view   *view         // belongs to who has the turn
}

// New makes a registry, which reads nothing before the first request. broker returns one that runs, or nil.
func New(broker func() Broker, logger *slog.Logger) *Registry {
	return &Registry{broker: broker, logger: logger, turn: make(chan struct{}, 1), view: newView([16]byte{})}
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
	answer, err := g.serve(r, kind != "")
	if err != nil {
		told := errorOf(err)
		if told.status() == http.StatusUnauthorized {
			w.Header().Set("WWW-Authenticate", `Basic realm="schema registry"`)
		}
		if kind == "" {
			w.Header().Set("Content-Type", mediaTypes[2])
		}
		w.WriteHeader(told.status())
		answer, _ = compact(told) // a number and a text
	}
	if answer == nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	_, _ = w.Write(answer) // the client has gone if this fails
}

// serve returns the body of the answer, nil if it has none.
func (g *Registry) serve(r *http.Request, acceptable bool) ([]byte, error) {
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
	if asked.body, err = io.ReadAll(io.LimitReader(r.Body, maxBody+1)); err != nil {
		return nil, fail(http.StatusBadRequest, "the body did not arrive whole: %v", err)
	}
	if len(asked.body) > maxBody {
		return nil, errTooLarge
	}
	asked.cluster = broker.ClusterID()
	ctx, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	return g.answer(ctx, broker, to, asked)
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
func (g *Registry) answer(ctx context.Context, broker Broker, to *route, asked *request) ([]byte, error) {
	select {
	case g.turn <- struct{}{}:
		defer func() { <-g.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if err := g.exchange(ctx, broker, nil); err != nil {
		return nil, err
	}
	if strings.Contains(to.path, "subjects/{subject}") {
		asked.path["subject"] = g.view.withoutAlias(asked.path["subject"])
	} else if strings.HasPrefix(to.path, "schemas/ids/") {
		asked.query.Set("subject", g.view.withoutAlias(asked.query.Get("subject")))
	}
	for {
		said, changes, err := to.answer(g.view, asked)
		if err != nil {
			return nil, err
		}
		told, err := encodeAnswer(said)
		if err != nil || len(changes) == 0 {
			return told, err
		}
		records := make([]store.Record, len(changes))
		for i, one := range changes {
			if records[i], err = one.encode(); err != nil {
				return nil, err
			}
		}
		if err := g.exchange(ctx, broker, records); !errors.Is(err, errOutdated) {
			return told, err
		}
	}
}

// errOutdated says that the registry had not read all records, and has stored nothing.
var errOutdated = errors.New("another registry was faster")

// exchange stores records, and reads all that is committed.
func (g *Registry) exchange(ctx context.Context, broker Broker, records []store.Record) error {
	answer, err := broker.ExchangeSchemas(ctx, store.Request{After: g.view.at, Append: records})
	appended := answer.Appended
	for err == nil {
		if answer.End.Topic != g.view.at.Topic {
			given := g.view.maxIDs             // programs that run on remember these ids, so no other schema may get them
			g.view = newView(answer.End.Topic) // the topic was deleted, and nothing else of it may come back
			g.view.maxIDs = given
		}
		if err = g.view.read(answer, g.logger); err != nil {
			break
		}
		if g.view.at.Offset >= answer.End.Offset { // it can be higher if compaction removed the last records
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

// encodeAnswer writes JSON, or the text of a schema as it is.
func encodeAnswer(answer any) ([]byte, error) {
	switch answer := answer.(type) {
	case nil:
		return nil, nil
	case plainText:
		return []byte(answer), nil
	}
	return compact(answer)
}

// withoutAlias is the subject that the config of another one names, if it does. Source: AliasFilter.
func (v *view) withoutAlias(name string) string {
	s := parseSubject(name)
	if c := v.configs[s.String()]; name != "" && c != nil && c.Alias != nil && *c.Alias != "" {
		return s.within(*c.Alias).String()
	}
	return name
}
