package serde

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/oncelog/oncelog/broker/registry/schema"
)

// header is how many bytes stand before the payload: a 0, and the id of the schema.
const header = 5

// idOf returns the id of the schema that a key or value was written with. Other bytes can look the same.
func idOf(b []byte) (id int, ok bool) {
	if len(b) < header || b[0] != 0 {
		return 0, false
	}
	number := int32(binary.BigEndian.Uint32(b[1:]))
	return int(number), number > 0
}

// lookTime is how long somebody who looks at records waits for a schema.
const lookTime = 500 * time.Millisecond

// Decode converts a key or value to JSON. It returns nil and no error if the bytes do not begin with the id of a schema.
// c is nil if there is no registry.
//
// Errors: ErrNoRegistry, ErrNoAnswer, a Refusal, ErrMismatch, or what is wrong with the schema.
func (c *Client) Decode(at Place, b []byte) (json []byte, err error) {
	id, ok := idOf(b)
	if !ok {
		return nil, nil
	}
	if c == nil {
		return nil, fmt.Errorf("schema %d: %w", id, ErrNoRegistry)
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookTime)
	defer cancel()
	known, err := c.Schema(ctx, at, id)
	if err != nil {
		return nil, fmt.Errorf("schema %d: %w", id, err)
	}
	if json, err = known.Decode(b[header:]); err != nil {
		return nil, fmt.Errorf("schema %d: %w: %w", id, ErrMismatch, err)
	}
	return json, nil
}

// Encode converts JSON to a value with the schema of an id.
func (c *Client) Encode(ctx context.Context, at Place, id int, json []byte) ([]byte, error) {
	known, err := c.Schema(ctx, at, id)
	if err != nil {
		return nil, err
	}
	return Encode(known, id, json)
}

// Encode converts JSON to a value with a schema, which has the id.
func Encode(known *schema.Schema, id int, json []byte) ([]byte, error) {
	payload, err := known.Encode(json)
	if err != nil {
		return nil, err
	}
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), payload...), nil
}

// Within makes a Client of a registry in this process. user is "" if the registry asks for no login.
func Within(registry http.Handler, user, password string) *Client {
	at := url.URL{Scheme: "http", Host: "localhost"}
	if user != "" {
		at.User = url.UserPassword(user, password)
	}
	return &Client{URL: at.String(), HTTP: &http.Client{Transport: transport{registry}}}
}

// A transport hands requests to a handler.
type transport struct{ handler http.Handler }

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil {
		r.Body = http.NoBody
	}
	w := &recorder{header: http.Header{}, status: http.StatusOK}
	t.handler.ServeHTTP(w, r)
	return &http.Response{
		Status: http.StatusText(w.status), StatusCode: w.status, Header: w.header, Body: &w.body, Request: r, ProtoMajor: 1, ProtoMinor: 1,
	}, nil
}

// A recorder keeps an answer.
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
