package serde

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/internal/schema"
)

// header is the size of the prefix before the payload: a zero byte and the schema id.
const header = 5

// idOf returns the schema id in the header of a key or value. ok is false if b does not start with a zero byte and a
// positive id. Unrelated bytes can look like such a header.
func idOf(b []byte) (id int, ok bool) {
	if len(b) < header || b[0] != 0 {
		return 0, false
	}
	number := int32(binary.BigEndian.Uint32(b[1:]))
	return int(number), number > 0
}

// decodeTimeout is how long Decode waits for a schema if the HTTP client has no timeout. That is so for the registry in
// this process, which must not stop the console page while its brokers are down.
const decodeTimeout = 500 * time.Millisecond

// Decode converts a key or value to JSON. It returns nil and no error if the bytes do not begin with a schema id. c may
// be nil if there is no registry. Each request may take the timeout of c.HTTP; without one, all may take 500 ms.
//
// Errors: ErrNoRegistry, ErrNoAnswer, a Refusal, ErrMismatch, or an error from parsing the schema.
func (c *Client) Decode(at Place, b []byte) (json []byte, err error) {
	return c.decodeByID(context.Background(), at, b)
}

func (c *Client) decodeByID(ctx context.Context, at Place, b []byte) (json []byte, err error) {
	id, ok := idOf(b)
	if !ok {
		return nil, nil
	}
	if json, err = c.decode(ctx, at, nil, b); err != nil {
		return nil, fmt.Errorf("schema %d: %w", id, err)
	}
	return json, nil
}

// DecodeWithHeader is like Decode for a record that may have the header __key_schema_id or __value_schema_id. named is
// the value of that header, or nil.
func (c *Client) DecodeWithHeader(at Place, named, b []byte) (json []byte, err error) {
	return c.DecodeContext(context.Background(), at, named, b)
}

// DecodeContext is like DecodeWithHeader, but stops waiting for the registry when ctx is done.
func (c *Client) DecodeContext(ctx context.Context, at Place, named, b []byte) (json []byte, err error) {
	if named == nil {
		return c.decodeByID(ctx, at, b)
	}
	if json, err = c.decode(ctx, at, named, b); err == nil {
		return json, nil
	}
	if json, other := c.decodeByID(ctx, at, b); other == nil && json != nil { // the header was copied from another record
		return json, nil
	}
	return nil, fmt.Errorf("the schema in its header: %w", err)
}

func (c *Client) decode(ctx context.Context, at Place, named, b []byte) (json []byte, err error) {
	if c != nil && c.HTTP.Timeout == 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, decodeTimeout)
		defer cancel()
	}
	known, payload, err := c.Resolve(ctx, at, named, b)
	if err != nil || known == nil {
		return nil, err
	}
	if json, err = known.Decode(payload); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMismatch, err)
	}
	return json, nil
}

// Encode converts JSON to a key or value, including its header, using the registry's schema with the given id.
func (c *Client) Encode(ctx context.Context, at Place, id int, json []byte) ([]byte, error) {
	known, err := c.Schema(ctx, at, id)
	if err != nil {
		return nil, err
	}
	return Encode(known, id, json)
}

// Encode converts JSON to a key or value with the schema known, and prefixes it with a header that contains id.
func Encode(known *schema.Schema, id int, json []byte) ([]byte, error) {
	payload, err := known.Encode(json)
	if err != nil {
		return nil, err
	}
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), payload...), nil
}

// Within returns a Client that calls the handler of a registry in this process directly. user is "" if the registry
// requires no login.
func Within(registry http.Handler, user, password string) *Client {
	at := url.URL{Scheme: "http", Host: "localhost"}
	if user != "" {
		at.User = url.UserPassword(user, password)
	}
	return &Client{URL: at.String(), HTTP: &http.Client{Transport: transport{registry}}}
}

// A transport is an http.RoundTripper that passes requests to a handler.
type transport struct{ handler http.Handler }

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil {
		r.Body = http.NoBody
	}
	r = r.Clone(r.Context())
	r.Header.Set("User-Agent", library.Own) // the registry reports no refusal of such a request
	w := &recorder{header: http.Header{}, status: http.StatusOK}
	t.handler.ServeHTTP(w, r)
	return &http.Response{
		Status: http.StatusText(w.status), StatusCode: w.status, Header: w.header, Body: &w.body, Request: r, ProtoMajor: 1, ProtoMinor: 1,
	}, nil
}

// A recorder is an http.ResponseWriter that stores the response in memory.
type recorder struct {
	header http.Header
	status int
	body   closer
}

func (w *recorder) Header() http.Header         { return w.header }
func (w *recorder) WriteHeader(status int)      { w.status = status }
func (w *recorder) Write(b []byte) (int, error) { return w.body.Write(b) }

type closer struct{ bytes.Buffer }

func (*closer) Close() error { return nil }
