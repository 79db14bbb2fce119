package explain_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

// The /api/why handler describes a request's events in time order, even if a lost response is relayed from another
// process before the append of its batch. It returns an error for an unknown event.
func TestTheHandlerOrdersEventsByTime(t *testing.T) {
	ring := event.NewRing(0)
	for _, e := range []struct {
		kind event.Kind
		at   int64
	}{{event.Fault, 2}, {event.Append, 1}} {
		one := event.Of(e.kind)
		one.At, one.Client, one.API, one.Correlation, one.Node, one.Port = e.at, "shop", 0, 7, 1, 40000
		one.Topic, one.Partition, one.State, one.Rule, one.Outcome = topic, 0, "lose-response", "1", "the response was lost"
		one.Offset, one.LastOffset = 4, 4
		ring.Relay(&one)
	}
	w := httptest.NewRecorder()
	explain.Handler(nil, ring).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/api/why?about=request:1,2&about=event:3", nil))
	var got []explain.Answer
	if err := json.NewDecoder(w.Body).Decode(&got); err != nil || len(got) != 2 {
		t.Fatalf("%v, %+v", err, got)
	}
	stored, lost := strings.Index(got[0].Text, "offset 4"), strings.Index(got[0].Text, "the response was lost")
	if stored < 0 || lost < stored {
		t.Errorf("got %s", got[0].Text)
	}
	if got[1].Error == "" {
		t.Errorf("an event that nobody has told is explained: %+v", got[1])
	}
}

func TestTheHandlerBoundsQuestions(t *testing.T) {
	for _, query := range []string{"", "about=orders", "about=orders:0@-1", "about=event:1,2", strings.Repeat("about=event:1&", 501)} {
		w := httptest.NewRecorder()
		explain.Handler(nil, nil).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/api/why?"+query, nil))
		if w.Code != http.StatusBadRequest || w.Body.Len() == 0 {
			t.Errorf("%.40q: %d %s", query, w.Code, w.Body)
		}
	}
}
