package local

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/oncelog/oncelog/broker/fault"
)

// A request to a broker that the new rule has paused would delay the response until the pause is over, and the test would not
// meet its fault. So the brokers get requests only for a new rule that needs them.
func TestOnlyANewRuleMakesCoordinatorsReady(t *testing.T) {
	var dialed atomic.Bool
	c := &Cluster{Nodes: []*Node{{Address: "broker.invalid:1"}}}
	c.Access.Dial = func(context.Context, string, string) (net.Conn, error) {
		dialed.Store(true)
		return nil, errors.New("the broker is down")
	}
	for _, step := range []struct {
		rule  string // "" for a request that adds none, such as the one that ends a fault
		dials bool
	}{
		{"lose-response api=InitProducerId", true},
		{"pause node=1 for=2s", false},
		{"drop api=Produce", false},
		{"", false},
		{"drop", true},
	} {
		add := func(http.ResponseWriter, *http.Request) {
			if step.rule == "" {
				return
			}
			rule, err := fault.Parse(step.rule)
			if err == nil {
				_, err = c.rules.Add(rule)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		c.withReadyCoordinators(http.HandlerFunc(add)).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil))
		if got := dialed.Swap(false); got != step.dials {
			t.Errorf("after the rule %q, the broker was dialed: %t, want %t", step.rule, got, step.dials)
		}
	}
}
