package local

import (
	"context"
	"fmt"
	"net/http"

	"github.com/oncelog/oncelog/internal/exactjson"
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
		if err := checkNoBody(r); err != nil {
			http.Error(w, "nothing was cleared: a clear has no body: "+err.Error(), http.StatusBadRequest)
			return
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

// checkNoBody returns an error unless the body of r is empty, or is an empty object, which some programs send with every request.
func checkNoBody(r *http.Request) error {
	if err := exactjson.DecodeBody(r, 4<<10, new(struct{})); err != exactjson.ErrNoBody {
		return err
	}
	return nil
}
