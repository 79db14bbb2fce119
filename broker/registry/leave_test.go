package registry

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/broker/registry/store"
)

// A leavingClient disconnects at a step of its request: a read of the body, an exchange with the broker, or a write of the response.
type leavingClient struct {
	*world
	*httptest.ResponseRecorder
	body     io.Reader
	leave    context.CancelFunc
	left     int // the number of steps until it disconnects
	returned bool
}

func (c *leavingClient) step() error {
	if c.returned {
		c.Error("the request goes on after its handler has returned")
	}
	if c.left--; c.left >= 0 {
		return nil
	}
	c.leave()
	return io.ErrClosedPipe
}

func (c *leavingClient) Read(p []byte) (int, error) {
	if err := c.step(); err != nil {
		return 0, err
	}
	return c.body.Read(p[:min(len(p), maxSmall/2)])
}

func (c *leavingClient) Write(p []byte) (int, error) { return len(p), c.step() }

func (c *leavingClient) ExchangeSchemas(ctx context.Context, r store.Request) (store.Answer, error) {
	_ = c.step() // the broker sees only the end of ctx
	return c.world.ExchangeSchemas(ctx, r)
}

// leaveAt sends a request whose client disconnects after the given number of steps, and reports whether it had more steps.
func leaveAt(t *testing.T, to route, steps int) bool {
	w := newWorld(t)
	w.run(`POST /subjects/a/versions avro "int"`)
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	body := `{"schema": "\"long\"", "compatibility": "NONE", "mode": "READWRITE"}`
	if to.path == "subjects/{subject}/versions" {
		body += strings.Repeat(" ", maxSmall) // it needs a slot
	}
	c := &leavingClient{world: w, ResponseRecorder: httptest.NewRecorder(), body: strings.NewReader(body), leave: leave, left: steps}
	w.registry = New(func() Broker { return c }, slog.New(slog.DiscardHandler))
	w.registry.ServeHTTP(c, httptest.NewRequestWithContext(ctx, to.method, addressOf(to), c))
	c.returned = true
	synctest.Wait()
	w.registry.broker = func() Broker { return w }
	if got := w.run(`POST /subjects/b/versions avro "int"`); !strings.HasPrefix(got, "200") || len(w.registry.large) > 0 {
		t.Errorf("%s %s, left after %d steps: %d slots are held, and the next request gets %s",
			to.method, to.path, steps, len(w.registry.large), got)
	}
	if c.left >= 0 && c.Code >= http.StatusInternalServerError {
		t.Errorf("%s %s: a client that stays gets status %d", to.method, to.path, c.Code)
	}
	return c.left < 0
}

// A client can disconnect from any route at any step. Its request then ends, and the registry serves the next one.
func TestAClientCanLeaveEachRouteAtAnyStep(t *testing.T) {
	for _, to := range routes {
		synctest.Test(t, func(t *testing.T) {
			steps := 0
			for leaveAt(t, to, steps) {
				steps++
			}
			if steps < 2 {
				t.Errorf("%s %s has only %d steps", to.method, to.path, steps)
			}
		})
	}
}
