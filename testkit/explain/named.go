package explain

import (
	"net/http"

	"github.com/oncelog/oncelog/testkit/internal/account"
)

// WithNamed returns a copy of q whose account begins with the groups and topics in named.
func WithNamed(q Query, named *account.Named) Query {
	q.named = named
	return q
}

// NoteWaits returns a handler that adds the group and the topics of each wait to named, and then calls waits. The check for unread
// records does not count, because a package makes it for tests that have ended.
func NoteWaits(waits http.Handler, named *account.Named) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if values := r.URL.Query(); r.URL.Path != "/api/wait/unread" {
			named.Add(values.Get("group"), values["topic"]...)
		}
		waits.ServeHTTP(w, r)
	})
}

// Named remembers the groups and topics that tests have waited for or read.
type Named = account.Named
