package local

import (
	"context"
	"fmt"
	"net/http"

	"github.com/oncelog/oncelog/internal/notes"
)

// clearHandler returns the handler for POST /api/clear, which calls clearTopics and passes on its notes.
func clearHandler(clearTopics func(context.Context) ([]string, error)) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /api/clear", func(w http.ResponseWriter, r *http.Request) {
		for name := range r.URL.Query() {
			if name != "token" { // a caller that names a topic must not lose the others
				http.Error(w, fmt.Sprintf("nothing was cleared: a clear has no parameters, but the request has %q", name), http.StatusBadRequest)
				return
			}
		}
		found, err := clearTopics(r.Context())
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		for _, note := range found {
			notes.Add(w.Header(), note)
		}
		w.WriteHeader(http.StatusNoContent)
	})
	return mux
}
