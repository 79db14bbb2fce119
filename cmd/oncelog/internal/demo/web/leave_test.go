package web

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// A leavingClient is the response to a client that disconnects after a number of steps.
type leavingClient struct {
	*httptest.ResponseRecorder
	t     *testing.T
	leave context.CancelFunc
	after int

	mu       sync.Mutex
	steps    int
	returned bool // the handler has returned
}

func (c *leavingClient) Write(step []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.returned {
		c.t.Errorf("the client left after step %d, and the handler has returned, but it writes %s", c.after, step)
	}
	if c.steps++; c.steps >= c.after {
		c.leave()
	}
	return len(step), nil
}

// leaveAfter plays a demo for a client that disconnects after the given step. It reports whether the demo has that step.
func leaveAfter(t *testing.T, s *stage, name string, step int) bool {
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	c := &leavingClient{ResponseRecorder: httptest.NewRecorder(), t: t, leave: leave, after: step}
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/?pace=fast", nil)
	r.SetPathValue("name", name)
	s.play(c, r)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.returned = true
	if c.Code != http.StatusOK {
		t.Fatalf("the demo for step %d does not start: status %d", step, c.Code)
	}
	return c.steps >= step
}

// A client can disconnect after any step of a demo: the process goes on, the handler's response is not used after it has returned,
// the next demo can start, and no goroutine remains.
func TestAClientCanLeaveADemoAfterAnyStep(t *testing.T) {
	const stride = 24 // each departure plays the demo from its start, so the seed selects some of the steps
	first, all := 1+int(testseed.Get(t)%stride), demo.All()
	for _, d := range sweep.Slice(slices.IndexFunc(all, func(d demo.Demo) bool { return d.Name == "idempotence" }), all) {
		t.Run(d.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				brokers, network := new(rig.Rig), memnet.New()
				if err := brokers.OpenMemory(t.Context(), d.Needs.Brokers, broker.Config{Listen: network.Listen}); err != nil {
					t.Fatal(err)
				}
				defer func() {
					if err := brokers.Close(context.Background()); err != nil {
						t.Error(err)
					}
				}()
				s := &stage{brokers: brokers.Bootstrap(), inside: brokers, network: network, healthy: allHealthy}
				step := first
				for leaveAfter(t, s, d.Name, step) {
					step += stride
				}
			})
		})
	}
}
