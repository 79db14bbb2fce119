package proxy

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
)

// seenBy sends a GET request for path, with the timeout patience, to a stub schema registry behind the fault rule. It
// returns the response body, or "closed" if the handler aborted, and whether the request reached the registry.
func seenBy(t *testing.T, path, rule string, patience time.Duration) (answer string, reached bool) {
	t.Helper()
	faults := new(fault.Set)
	if rule != "" {
		parsed, err := fault.Parse(rule)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := faults.Add(parsed); err != nil {
			t.Fatal(err)
		}
	}
	registry := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		reached = true
		_, _ = io.WriteString(w, "stored")
	})
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	recorder := httptest.NewRecorder()
	defer func() {
		if gone := recover(); gone == http.ErrAbortHandler {
			answer = "closed"
		}
	}()
	BeforeRegistry(faults, registry).ServeHTTP(recorder, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
	return recorder.Body.String(), reached
}

func TestFaultsOfARegistry(t *testing.T) {
	const unknown = `{"error_code":40403,"message":"Schema not found"}`
	for _, c := range []struct {
		path, rule string
		answer     string
		reached    bool
		took       time.Duration
	}{
		{"/subjects", "", "stored", true, 0},
		{"/subjects", "drop api=Produce", "stored", true, 0},
		{"/subjects", "drop", "stored", true, 0}, // without api=, a rule is for brokers
		{"/subjects", "drop api=SchemaRegistry", "closed", false, 0},
		{"/subjects", "drop api=SchemaRegistry then=hang", "closed", false, time.Minute},
		{"/subjects", "lose-response api=SchemaRegistry", "closed", true, 0},
		{"/subjects", "delay api=SchemaRegistry for=2s", "stored", true, 2 * time.Second},
		{"/subjects", "hold api=SchemaRegistry for=3s", "stored", true, 3 * time.Second},
		{"/subjects", "unknown-id", "stored", true, 0}, // the request is not for an id
		{"/schemas/ids/7", "unknown-id", unknown, false, 0},
		{"/schemas/ids/7", "unknown-id api=SchemaRegistry client=other", "stored", true, 0},
	} {
		t.Run(c.rule+" "+c.path, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				answer, reached := seenBy(t, c.path, c.rule, time.Minute)
				if took := time.Since(began); answer != c.answer || reached != c.reached || took != c.took {
					t.Errorf("%q after %v, reached %v; want %q after %v, reached %v", answer, took, reached, c.answer, c.took, c.reached)
				}
			})
		})
	}
}

func TestWrongRulesForARegistry(t *testing.T) {
	for _, rule := range []string{
		"error api=SchemaRegistry code=NOT_LEADER_OR_FOLLOWER", "drop api=SchemaRegistry,Produce", "unknown-id api=Produce",
		"delay api=SchemaRegistry for=1s at=response",
	} {
		if parsed, err := fault.Parse(rule); err == nil {
			t.Errorf("%q is accepted: %v", rule, parsed)
		}
	}
}
