package await_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/oncelog/oncelog/internal/notes"
	"github.com/oncelog/oncelog/protocol/event"
)

func TestADroppedRuleSetIsNotedOnce(t *testing.T) {
	onStage(t, func(s stage) {
		handler := s.handler()
		wantNotes := func(want ...string) {
			response := httptest.NewRecorder()
			handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/api/wait/records?topic=orders", nil))
			if got := response.Header().Values(notes.Header); response.Code != http.StatusOK || !slices.Equal(got, want) {
				s.Errorf("status %d with the notes %q, want %q", response.Code, got, want)
			}
		}
		s.write("orders")
		wantNotes()
		e := event.Of(event.Registry)
		e.State, e.Resource, e.Reason = event.RuleSetDropped, "subject:orders-value", "dropped it"
		s.server.Events().Sink(1).Add(&e)
		s.server.Events().Sink(1).Add(&e)
		wantNotes("subject orders-value: the schema registry dropped it")
		wantNotes()
	})
}
