// Package serde converts records to JSON and back with schemas of any registry that has Confluent's API.
//
// Such a key or value begins with a zero byte and the id of its schema, or a header of its record names the schema.
// A Client fetches each schema of a subject once and caches it.
package serde

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/schema"
)

const (
	// maxKnown limits how many schemas a Client caches.
	maxKnown = 1000
	// failureTime is how long a failure to fetch a schema is cached at least.
	failureTime = 5 * time.Second
)

// Errors for a key or value that begins with a schema id but cannot be decoded.
var (
	ErrNoRegistry = errors.New("no schema registry was found")
	ErrNoAnswer   = errors.New("the schema registry does not respond")
	ErrMismatch   = errors.New("the bytes do not fit the schema")
)

// A Refusal is an error response from the registry.
type Refusal struct {
	error
	Status int // the HTTP status code
}

// A Client is a client of a schema registry. It is safe for concurrent use.
type Client struct {
	URL  string       // may include a user and a password
	HTTP *http.Client // must add credentials if the registry requires them and the URL has none

	mu     sync.Mutex // guards the fields below
	known  map[cacheKey]*cacheEntry
	outage *cacheEntry // the last fetch that got no response
}

// A Place identifies the keys or the values of a topic. Each context of a registry assigns its own ids, so an id alone
// does not identify a schema.
type Place struct {
	Topic string
	Key   bool // false for the values
	// Life distinguishes topics that have had the same name; the topic id is a suitable value. After a reset, an id can
	// refer to another schema. A caller that never sees two such topics can leave it zero.
	Life [16]byte
}

// Subject returns the name under which serializers register the schemas of the topic's keys or values: the topic with
// -key or -value appended. Source: TopicNameStrategy.
func (p Place) Subject() string {
	if p.Key {
		return p.Topic + "-key"
	}
	return p.Topic + "-value"
}

// A cacheKey identifies a cached schema. Only the registry can determine a subject's context, so places do not share entries.
type cacheKey struct {
	at       Place
	id       int
	guid     [16]byte // instead of id
	subjects bool     // the entry has the subjects of the schema
}

// A cacheEntry is a schema or its subjects, or the error from fetching them.
type cacheEntry struct {
	schema   *schema.Schema
	subjects []string
	err      error
	until    time.Time // when a cached error expires
}

// A stored is a schema in the JSON form of the registry's API.
type stored struct {
	ID         int                `json:"id"`
	Subject    string             `json:"subject,omitempty"` // includes its context; older registries omit it
	Kind       schema.Kind        `json:"schemaType,omitempty"`
	Text       string             `json:"schema"`
	References []schema.Reference `json:"references,omitempty"`
}

// do sends one request to the registry, with body as JSON unless it is nil, and decodes the response into into. The
// path must be escaped. A status other than 200 is returned as a Refusal.
func (c *Client) do(ctx context.Context, method, path string, body, into any) error {
	var content io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return err
		}
		content = bytes.NewReader(text)
	}
	request, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(c.URL, "/")+path, content)
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	response, err := c.HTTP.Do(request)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoAnswer, err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, schema.MaxText))
	if err != nil {
		return fmt.Errorf("%w completely: %w", ErrNoAnswer, err)
	}
	if response.StatusCode == http.StatusOK {
		return json.Unmarshal(text, into)
	}
	var refusal struct{ Message string }
	if json.Unmarshal(text, &refusal) != nil || refusal.Message == "" {
		refusal.Message = response.Status
	}
	return Refusal{fmt.Errorf("the schema registry at %s responded: %s", request.URL.Host, refusal.Message), response.StatusCode}
}

// Get sends a GET request to the registry and decodes the JSON of the response. The path must be escaped.
func (c *Client) Get(ctx context.Context, path string, into any) error {
	return c.do(ctx, http.MethodGet, path, nil, into)
}

// Schema returns the parsed schema with the given id for the topic keys or values that at identifies, fetching it from
// the registry if necessary. It caches schemas, and errors for a few seconds. Source:
// CachedSchemaRegistryClient.getSchemaBySubjectAndId.
func (c *Client) Schema(ctx context.Context, at Place, id int) (*schema.Schema, error) {
	found := c.cached(ctx, cacheKey{at: at, id: id}, func(entry *cacheEntry) {
		var one stored
		entry.err = c.Get(ctx, fmt.Sprintf("/schemas/ids/%d?subject=%s", id, url.QueryEscape(at.Subject())), &one)
		if entry.err == nil {
			entry.schema, entry.err = c.parse(ctx, &one)
		}
	})
	return found.schema, found.err
}

// cached returns the entry for key. If it is missing or has expired, fetch fills a new one.
func (c *Client) cached(ctx context.Context, key cacheKey, fetch func(*cacheEntry)) *cacheEntry {
	c.mu.Lock()
	old := c.known[key]
	c.mu.Unlock()
	succeeded := old != nil && old.err == nil
	if succeeded && !key.subjects || old.isFresh() { // a schema can get more subjects
		return old
	}
	found := c.fetchUnlessDown(ctx, fetch)
	if found.err != nil && succeeded { // records that were decoded stay so during an outage
		found = &cacheEntry{subjects: old.subjects, until: found.until}
	}
	if ctx.Err() == nil || errors.Is(ctx.Err(), context.DeadlineExceeded) {
		c.remember(key, found)
	}
	return found
}

// fetchUnlessDown returns a new entry that fetch has filled, or the failure of a recent fetch that got no response. In
// binary data each record can appear to have another id, and must not wait for a timeout of its own.
func (c *Client) fetchUnlessDown(ctx context.Context, fetch func(*cacheEntry)) *cacheEntry {
	c.mu.Lock()
	outage := c.outage
	c.mu.Unlock()
	if outage.isFresh() {
		return outage
	}
	began, found := time.Now(), new(cacheEntry)
	fetch(found)
	found.until = time.Now().Add(max(failureTime, time.Since(began)))
	if errors.Is(found.err, ErrNoAnswer) && ctx.Err() == nil {
		c.mu.Lock()
		c.outage = found
		c.mu.Unlock()
	}
	return found
}

// isFresh reports whether e exists and has not expired.
func (e *cacheEntry) isFresh() bool { return e != nil && time.Now().Before(e.until) }

func (c *Client) remember(key cacheKey, one *cacheEntry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known == nil || len(c.known) >= maxKnown {
		c.known = map[cacheKey]*cacheEntry{}
	}
	c.known[key] = one
}

// parse fetches the schemas that the schema one references from the registry, and returns one parsed with them.
func (c *Client) parse(ctx context.Context, one *stored) (*schema.Schema, error) {
	if one.Kind == "" {
		one.Kind = schema.Avro
	}
	var needed []schema.Named
	if err := c.collect(ctx, one, map[string]bool{}, &needed); err != nil {
		return nil, err
	}
	return schema.ParseStored(one.Kind, one.Text, needed)
}

// qualified returns the subject of a reference, qualified with the context of s unless it has its own.
func (s *stored) qualified(r schema.Reference) string {
	name := strings.TrimPrefix(r.Subject, ":.:") // the default context counts as none
	if !strings.HasPrefix(s.Subject, ":.") || strings.HasPrefix(name, ":.") {
		return name
	}
	within, _, _ := strings.Cut(s.Subject[1:], ":")
	return ":" + within + ":" + name
}

// collect fetches the schemas that of references, recursively, and appends each to *needed after its own dependencies.
// known holds the names that were already visited.
func (c *Client) collect(ctx context.Context, of *stored, known map[string]bool, needed *[]schema.Named) error {
	for _, r := range of.References {
		if known[r.Name] {
			continue
		}
		if known[r.Name] = true; len(known) > maxKnown {
			return fmt.Errorf("the schema refers to more than %d others", maxKnown)
		}
		var one stored
		path := fmt.Sprintf("/subjects/%s/versions/%d?deleted=true", url.PathEscape(of.qualified(r)), r.Version)
		if err := c.do(ctx, http.MethodGet, path, nil, &one); err != nil {
			return err
		}
		if err := c.collect(ctx, &one, known, needed); err != nil {
			return err
		}
		*needed = append(*needed, schema.Named{Name: r.Name, Text: one.Text})
	}
	return nil
}

// Register registers a schema under a subject, unless it is already there, and returns its id.
func (c *Client) Register(ctx context.Context, subject string, kind schema.Kind, text string) (id int, err error) {
	return c.register(ctx, subject, stored{Kind: kind, Text: text})
}

func (c *Client) register(ctx context.Context, subject string, request stored) (id int, err error) {
	var one stored
	err = c.do(ctx, http.MethodPost, "/subjects/"+url.PathEscape(subject)+"/versions", request, &one)
	return one.ID, err
}

// Latest returns the id of the newest schema of a subject.
func (c *Client) Latest(ctx context.Context, subject string) (id int, err error) {
	var one stored
	err = c.do(ctx, http.MethodGet, "/subjects/"+url.PathEscape(subject)+"/versions/latest", nil, &one)
	return one.ID, err
}
