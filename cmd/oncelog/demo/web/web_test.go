package web

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/cmd/oncelog/demo"
)

func TestDemosThatAreNotPlayed(t *testing.T) {
	busy := &stage{brokers: []string{"127.0.0.1:1"}}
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
		s := stage{brokers: test.brokers, inside: test.inside}
		if got := s.here(&d); got != test.here {
			t.Errorf("%s on %d brokers, faults %v: here is %v, want %v", test.demo, len(test.brokers), test.inside != nil, got, test.here)
		}
	}
}
