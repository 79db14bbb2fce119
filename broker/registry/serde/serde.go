package serde

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/url"
	"time"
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

// Decode converts a key or value to JSON. ok is false if it was written without a schema.
func (c *Client) Decode(ctx context.Context, at Place, b []byte) (json []byte, ok bool, err error) {
	id, ok := idOf(b)
	if !ok {
		return nil, false, nil
	}
	known, err := c.Schema(ctx, at, id)
	if err == nil {
		json, err = known.Decode(b[header:])
	}
	if err != nil {
		return nil, true, fmt.Errorf("schema %d: %w", id, err)
	}
	return json, true, nil
}

// lookTime is how long somebody who looks at records waits for a schema.
const lookTime = 500 * time.Millisecond

// Text returns a key or value as people read it: as JSON, or as it is if there is no schema for it.
func (c *Client) Text(at Place, b []byte) []byte {
	if _, ok := idOf(b); !ok || c == nil {
		return b
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookTime)
	defer cancel()
	if json, _, err := c.Decode(ctx, at, b); err == nil {
		return json
	}
	return b
}

// Encode converts JSON to a value with the schema of an id.
func (c *Client) Encode(ctx context.Context, at Place, id int, json []byte) ([]byte, error) {
	known, err := c.Schema(ctx, at, id)
	if err != nil {
		return nil, err
	}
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
