package pages

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"
)

// A relay stands between the browser and the console. It counts requests by path, and can cut the streams of searches.
type relay struct {
	*httptest.Server

	mu      sync.Mutex
	changed chan struct{} // closed and replaced when a request begins or ends
	open    map[string]int
	seen    map[string]int
	cut     cut
}

// A cut is what the relay does to a search instead of sending its last event.
type cut int

const (
	whole   cut = iota
	broken      // the stream ends
	stalled     // the stream stays open and silent
)

func newRelay(t *testing.T, console string) *relay {
	t.Helper()
	target, err := url.Parse(console)
	if err != nil {
		t.Fatal(err)
	}
	r := &relay{changed: make(chan struct{}), open: map[string]int{}, seen: map[string]int{}}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = r.modify
	proxy.ErrorLog = log.New(t.Output(), "", 0)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		r.count(request.URL.Path, 1)
		defer r.count(request.URL.Path, -1)
		proxy.ServeHTTP(w, request)
	}))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	r.Server = server
	return r
}

func (r *relay) count(path string, by int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.open[path] += by
	r.seen[path] += max(by, 0)
	close(r.changed)
	r.changed = make(chan struct{})
}

// requests returns how many HTTP requests for path the proxy has received.
func (r *relay) requests(path string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.seen[path]
}

// untilOpen waits until exactly want HTTP requests for path are in progress in the proxy, and fails the test on a timeout.
func (r *relay) untilOpen(t *testing.T, path string, want int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for {
		r.mu.Lock()
		open, changed := r.open[path], r.changed
		r.mu.Unlock()
		if open == want {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			t.Fatalf("%d requests of %s are open, want %d", open, path, want)
		}
	}
}

// cutSearches sets whether the proxy passes on, breaks off or stalls the response streams of record searches that begin
// from now on.
func (r *relay) cutSearches(how cut) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cut = how
}

func (r *relay) modify(response *http.Response) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cut != whole && response.Request.URL.Path == "/api/find" {
		response.Body = &cutBody{ReadCloser: response.Body, lines: bufio.NewReader(response.Body), how: r.cut, ctx: response.Request.Context()}
	}
	return nil
}

// A cutBody passes the lines of a stream on, up to the event that ends a search.
type cutBody struct {
	io.ReadCloser
	lines *bufio.Reader
	rest  []byte
	how   cut
	ctx   context.Context
}

func (b *cutBody) Read(into []byte) (n int, err error) {
	if len(b.rest) == 0 {
		b.rest, err = b.lines.ReadBytes('\n')
	}
	if bytes.HasPrefix(b.rest, []byte(`data: {"end"`)) {
		if b.how == stalled {
			<-b.ctx.Done()
		}
		return 0, io.EOF
	}
	n = copy(into, b.rest)
	b.rest = b.rest[n:]
	return n, err
}
