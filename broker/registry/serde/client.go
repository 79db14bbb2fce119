// Package serde converts records to JSON and back with schemas of any registry that has Confluent's API.
//
// Such a key or value begins with a byte 0 and the id of its schema. A Client asks for each schema of a subject once.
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

	"github.com/oncelog/oncelog/broker/registry/schema"
)

const (
	// maxKnown limits how many schemas a Client remembers.
	maxKnown = 1000
	// failureTime is how long a schema that could not be had is not asked for again.
	failureTime = 5 * time.Second
)

// Why a key or value that begins with the id of a schema is not decoded.
var (
	ErrNoRegistry = errors.New("no schema registry was found")
	ErrNoAnswer   = errors.New("the schema registry does not answer")
	ErrMismatch   = errors.New("the bytes do not fit the schema")
)

// A Refusal is an error that the registry answers with.
type Refusal struct {
	error
	Status int // of HTTP
}

// A Client is one of a registry. Any goroutine may use it.
type Client struct {
	URL  string       // it can have a user and a password
	HTTP *http.Client // logs in if the URL has none, and the registry asks for it

	mu    sync.Mutex // guards the field below
	known map[question]*answer
}

// A Place is where keys or values are. Each context of a registry gives its own ids, so an id alone does not name a schema.
type Place struct {
	Topic string
	Key   bool // false: the values
	// Life is another one for each topic that has had this name, such as its id. After a reset, an id can mean another schema.
	// A caller that never sees two such topics can leave it out.
	Life [16]byte
}

// Subject is the name under which serializers register the schemas of the place. Source: TopicNameStrategy.
func (p Place) Subject() string {
	if p.Key {
		return p.Topic + "-key"
	}
	return p.Topic + "-value"
}

// A question is for a schema. Only the registry can tell in which context a subject is, so places do not share answers.
type question struct {
	at Place
	id int
}

// An answer is a schema, or why there is none.
type answer struct {
	schema *schema.Schema
	err    error
	until  time.Time // of an error
}

// A stored schema is one as the registry tells it.
type stored struct {
	ID         int                `json:"id"`
	Subject    string             `json:"subject,omitempty"` // with its context; older registries leave it out
	Kind       schema.Kind        `json:"schemaType,omitempty"`
	Text       string             `json:"schema"`
	References []schema.Reference `json:"references,omitempty"`
}

// ask sends one request. The path is escaped already.
func (c *Client) ask(ctx context.Context, method, path string, body, into any) error {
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
		return fmt.Errorf("the answer of the schema registry is cut: %w", err)
	}
	if response.StatusCode == http.StatusOK {
		return json.Unmarshal(text, into)
	}
	var refusal struct{ Message string }
	if json.Unmarshal(text, &refusal) != nil || refusal.Message == "" {
		refusal.Message = response.Status
	}
	return Refusal{fmt.Errorf("the schema registry at %s answers: %s", request.URL.Host, refusal.Message), response.StatusCode}
}

// Get sends a GET request to the registry and decodes the JSON of the response. The path must be escaped.
func (c *Client) Get(ctx context.Context, path string, into any) error {
	return c.ask(ctx, http.MethodGet, path, nil, into)
}

// Schema returns the schema that an id means at a place. Source: CachedSchemaRegistryClient.getSchemaBySubjectAndId.
func (c *Client) Schema(ctx context.Context, at Place, id int) (*schema.Schema, error) {
	c.mu.Lock()
	found := c.known[question{at, id}]
	c.mu.Unlock()
	if found != nil && (found.err == nil || time.Now().Before(found.until)) {
		return found.schema, found.err
	}
	var one stored
	err := c.ask(ctx, http.MethodGet, fmt.Sprintf("/schemas/ids/%d?subject=%s", id, url.QueryEscape(at.Subject())), nil, &one)
	found = &answer{err: err, until: time.Now().Add(failureTime)}
	if err == nil {
		found.schema, found.err = c.parse(ctx, &one)
	}
	if ctx.Err() == nil || errors.Is(ctx.Err(), context.DeadlineExceeded) {
		c.remember(question{at, id}, found)
	}
	return found.schema, found.err
}

func (c *Client) remember(asked question, one *answer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known == nil || len(c.known) >= maxKnown {
		c.known = map[question]*answer{}
	}
	c.known[asked] = one
}

// parse reads a schema, and asks for those that it refers to.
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

// qualified is the subject of a reference. If it names no context, it is in that of the schema.
func (s *stored) qualified(r schema.Reference) string {
	name := strings.TrimPrefix(r.Subject, ":.:") // the default context counts as none
	if !strings.HasPrefix(s.Subject, ":.") || strings.HasPrefix(name, ":.") {
		return name
	}
	within, _, _ := strings.Cut(s.Subject[1:], ":")
	return ":" + within + ":" + name
}

// collect adds what a schema refers to, each schema after those that it needs itself.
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
		if err := c.ask(ctx, http.MethodGet, path, nil, &one); err != nil {
			return err
		}
		if err := c.collect(ctx, &one, known, needed); err != nil {
			return err
		}
		*needed = append(*needed, schema.Named{Name: r.Name, Text: one.Text})
	}
	return nil
}

// Register stores a schema in a subject, if it is not there, and returns its id.
func (c *Client) Register(ctx context.Context, subject string, kind schema.Kind, text string) (id int, err error) {
	return c.register(ctx, subject, stored{Kind: kind, Text: text})
}

func (c *Client) register(ctx context.Context, subject string, request stored) (id int, err error) {
	var one stored
	err = c.ask(ctx, http.MethodPost, "/subjects/"+url.PathEscape(subject)+"/versions", request, &one)
	return one.ID, err
}

// Latest returns the id of the newest schema of a subject.
func (c *Client) Latest(ctx context.Context, subject string) (id int, err error) {
	var one stored
	err = c.ask(ctx, http.MethodGet, "/subjects/"+url.PathEscape(subject)+"/versions/latest", nil, &one)
	return one.ID, err
}
