package web

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
	"github.com/oncelog/oncelog/protocol/memnet"
)

func allHealthy() bool { return true }

func TestDemosThatAreNotPlayed(t *testing.T) {
	busy := &stage{brokers: []string{"127.0.0.1:1"}, healthy: allHealthy}
	busy.playing.Store(&reader{demo: "billing"})
	mux := http.NewServeMux()
	mux.HandleFunc("POST /api/demos/{name}", busy.play)
	for path, want := range map[string]int{"nothing": http.StatusNotFound, "payments?pace=soon": http.StatusBadRequest, "payments": http.StatusConflict} {
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/api/demos/"+path, nil))
		if w.Code != want {
			t.Errorf("%s: %d %s, want %d", path, w.Code, w.Body, want)
		}
	}
}

func TestEveryDemoPlaysWithADeadBroker(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long; make test-all runs it")
	}
	synctest.Test(t, func(t *testing.T) {
		brokers, network := new(rig.Rig), memnet.New()
		if err := brokers.OpenMemory(t.Context(), 3, broker.Config{Listen: network.Listen}); err != nil {
			t.Fatal(err)
		}
		defer func() {
			if err := brokers.Close(context.Background()); err != nil {
				t.Error(err)
			}
		}()
		s := &stage{brokers: brokers.Bootstrap(), inside: brokers, network: network, healthy: func() bool { return brokers.State(2) == "" }}
		if _, _, err := brokers.Do(t.Context(), fault.Rule{Act: fault.Kill}, fault.Event{Node: 2}); err != nil {
			t.Fatal(err)
		}
		for _, d := range demo.All() {
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/?pace=fast", nil)
			r.SetPathValue("name", d.Name)
			s.play(w, r)
			steps := w.Body.String()
			if _, why, failed := strings.Cut(steps, `"kind":"failed"`); failed || strings.Count(steps, `"kind":"count"`) != len(d.Scenes) {
				t.Errorf("%s did not end as expected: %s", d.Name, why)
			}
		}
	})
}

// The console page runs a demo on the brokers that it shows only if there are enough of them and they accept the faults
// that the demo needs.
func TestWhereDemosPlay(t *testing.T) {
	three := []string{"a:1", "b:1", "c:1"}
	for _, test := range []struct {
		demo    string
		brokers []string
		inside  proxy.Inside
		here    bool
	}{
		{"payments", three[:1], nil, true},
		{"acks", three, nil, false},
		{"acks", three, new(rig.Rig), true},
		{"acks", three[:1], new(rig.Rig), false},
		{"unclean-election", three, new(rig.Rig), false},
	} {
		d, err := demo.Find(test.demo)
		if err != nil {
			t.Fatal(err)
		}
		s := stage{brokers: test.brokers, inside: test.inside, healthy: allHealthy}
		if got := s.here(&d); got != test.here {
			t.Errorf("%s on %d brokers, faults %v: here is %v, want %v", test.demo, len(test.brokers), test.inside != nil, got, test.here)
		}
	}
}
