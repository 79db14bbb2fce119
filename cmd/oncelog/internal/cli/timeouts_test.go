package cli

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/internal/pagelookup"
	"github.com/oncelog/oncelog/internal/sleep"
)

// slowConsoles is a transport on which the host "paused" never responds, and every other one after 3 s.
type slowConsoles struct{}

func (slowConsoles) RoundTrip(r *http.Request) (*http.Response, error) {
	delay, body := 3*time.Second, "[]"
	if r.URL.Hostname() == "paused" {
		delay = time.Hour
	}
	if r.URL.Path == pagelookup.Path {
		body = `{"page_id": "ours"}`
	}
	if !sleep.For(r.Context(), delay) {
		return nil, r.Context().Err()
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(body)), Request: r}, nil
}

// This test must not be parallel, because it replaces the default transport.
func TestOnlyAGuessedAddressGetsAShortTimeout(t *testing.T) {
	original := http.DefaultTransport
	http.DefaultTransport = slowConsoles{}
	defer func() { http.DefaultTransport = original }()
	read := func(consoles ...string) func(context.Context) error {
		return func(ctx context.Context) error {
			_, err := (&EventFlags{Consoles: consoles}).Read(ctx, nil, url.Values{})
			return err
		}
	}
	locate := func(page pagelookup.Page) func(context.Context) error {
		return func(ctx context.Context) error {
			_, err := (&brokerPages{address: "slow:9092"}).locate(ctx, page, GuessTime)
			return err
		}
	}
	for name, c := range map[string]struct {
		run   func(context.Context) error
		takes time.Duration
		fails bool
	}{
		"named":                     {read("slow:1"), 3 * time.Second, false},
		"named and paused":          {read("paused:1"), 20 * time.Second, true},
		"named beside a paused one": {read("paused:1", "slow:1"), 16 * time.Second, false},
		"reported":                  {locate(pagelookup.Page{ID: "ours", Port: 10092}), 3 * time.Second, false},
		"guessed":                   {locate(pagelookup.Page{}), GuessTime, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			began := time.Now()
			if err := c.run(ctx); (err != nil) != c.fails || time.Since(began) != c.takes {
				t.Errorf("%s: error %v after %v, want failure %v after %v", name, err, time.Since(began), c.fails, c.takes)
			}
		})
	}
}
