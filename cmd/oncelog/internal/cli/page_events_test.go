package cli

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"
)

func TestUnreachableConsolesAreOneLine(t *testing.T) {
	f := EventFlags{Consoles: []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"}}
	_, err := f.Read(t.Context(), nil, url.Values{})
	const want = "--console: no console at 127.0.0.1:1, 127.0.0.1:2, 127.0.0.1:3: connect: connection refused"
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

// A console that responds, but is slow to send all its events, gets the whole timeout of the command.
func TestSlowEventsAreATimeoutOfTheCommand(t *testing.T) {
	t.Parallel()
	console := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("kind") == "" {
			<-r.Context().Done()
		}
		fmt.Fprint(w, "[]")
	}))
	defer console.Close()
	ctx, cancel := context.WithTimeout(t.Context(), GuessTime+time.Second)
	defer cancel()
	f := EventFlags{Consoles: []string{console.URL}}
	if _, err := f.Read(ctx, nil, url.Values{}); err == nil || !strings.Contains(err.Error(), "raise --timeout") {
		t.Errorf("got %v, want the advice to raise --timeout", err)
	}
}
