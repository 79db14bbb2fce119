package explain

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/account"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// StrictText returns the lines that end the text of a test which has failed in the strict mode. events may be nil.
func StrictText(events *event.Ring, since time.Time) string {
	needed := slices.DeleteFunc(events.Kept(), func(e event.Event) bool { return e.Kind == event.Append || e.Kind == event.Advance })
	return strings.Join(account.StrictLines(history.New(needed), since), "\n") + "\n"
}

// WithStrictText returns a handler of GET /api/problems that adds StrictText to the text for a failed test.
func WithStrictText(problems http.Handler, events *event.Ring) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q, err := parseQuery(r.URL.Query())
		problems.ServeHTTP(w, r)
		if err == nil && r.URL.Query().Get("format") == "text" {
			_, _ = io.WriteString(w, StrictText(events, q.Since)) // fails only if the client has disconnected
		}
	})
}
