package console

import "net/http"

// withNewProducers wraps the handler of resets, so that the page's producers do not carry their
// sequence numbers and their open transaction into the new cluster.
func (s *Server) withNewProducers(reset http.Handler) http.Handler {
	if reset == nil || s.clients == nil {
		return reset
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		noted := &statusNoter{ResponseWriter: w}
		if reset.ServeHTTP(noted, r); noted.status < http.StatusBadRequest {
			s.clients.dropProducers()
		}
	})
}

// A statusNoter remembers the status of a response.
type statusNoter struct {
	http.ResponseWriter
	status int
}

func (n *statusNoter) WriteHeader(status int) {
	n.status = status
	n.ResponseWriter.WriteHeader(status)
}

// Unwrap serves http.ResponseController.
func (n *statusNoter) Unwrap() http.ResponseWriter { return n.ResponseWriter }
