package serde

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const (
	commandTimeout = 15 * time.Second
	// ambiguous is both the integer 17064290 and the string "ab" with schema 1.
	ambiguous = "\x00\x00\x00\x00\x01\x04ab"
)

// A fakeRegistry has the schema "string" in the subject names-value, under every id.
type fakeRegistry struct {
	schemaDelay, subjectsDelay time.Duration
	subjectsStatus             int // 0 for success
}

func (f *fakeRegistry) RoundTrip(r *http.Request) (*http.Response, error) {
	delay, status, body := f.schemaDelay, 0, `{"schema": "\"string\""}`
	if strings.HasSuffix(r.URL.Path, "/subjects") {
		delay, status, body = f.subjectsDelay, f.subjectsStatus, `["names-value"]`
	}
	select {
	case <-time.After(delay):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	return transport{http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(max(status, http.StatusOK))
		fmt.Fprint(w, body)
	})}.RoundTrip(r)
}

func (f *fakeRegistry) client() *Client {
	return &Client{URL: "http://localhost", HTTP: &http.Client{Transport: f, Timeout: commandTimeout}}
}

func TestDecodeWithASlowOrFailingRegistry(t *testing.T) {
	own, other := Place{Topic: "names"}, Place{Topic: "counts", Key: true}
	for name, c := range map[string]struct {
		registry fakeRegistry
		at       Place
		want     string
		fails    bool
	}{
		"each request gets the timeout":   {fakeRegistry{schemaDelay: 14 * time.Second, subjectsDelay: 14 * time.Second}, own, `"ab"`, false},
		"late subjects reveal an integer": {fakeRegistry{subjectsDelay: 3 * time.Second}, other, "", false},
		"a timeout proves no schema":      {fakeRegistry{subjectsDelay: time.Hour}, other, "", true},
		"a server error proves no schema": {fakeRegistry{subjectsStatus: 503}, other, "", true},
		"a rate limit proves no schema":   {fakeRegistry{subjectsStatus: 429}, other, "", true},
		"subjects need not be supported":  {fakeRegistry{subjectsStatus: 404}, own, `"ab"`, false},
		"subjects need not be allowed":    {fakeRegistry{subjectsStatus: 403}, own, `"ab"`, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			got, err := c.registry.client().Decode(c.at, []byte(ambiguous))
			if string(got) != c.want || (err != nil) != c.fails {
				t.Errorf("%s: got %q and error %v, want %q", name, got, err, c.want)
			}
		})
	}
}

func TestAnOutageCostsOneTimeoutAndKeepsKnownSchemas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var registry fakeRegistry
		client, at := registry.client(), Place{Topic: "names"}
		mustDecode := func(b string) {
			t.Helper()
			if got, err := client.Decode(at, []byte(b)); string(got) != `"ab"` {
				t.Errorf("%q: got %q, %v", b, got, err)
			}
		}
		mustDecode(ambiguous)
		registry = fakeRegistry{schemaDelay: time.Hour, subjectsDelay: time.Hour}
		began := time.Now()
		for id := range byte(100) {
			if _, err := client.Decode(at, []byte{0, 0, 0, 1, id, 0}); !errors.Is(err, ErrNoAnswer) {
				t.Fatalf("got %v, want ErrNoAnswer", err)
			}
		}
		mustDecode(ambiguous)
		if waited := time.Since(began); waited != commandTimeout {
			t.Errorf("waited %v, want %v", waited, commandTimeout)
		}
		registry = fakeRegistry{}
		time.Sleep(commandTimeout)
		mustDecode("\x00\x00\x00\x01\x01\x04ab")
	})
}
