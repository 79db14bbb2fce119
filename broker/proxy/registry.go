package proxy

import (
	"io"
	"net/http"
	"strings"

	"github.com/oncelog/oncelog/broker/fault"
)

// BeforeRegistry returns a handler that injects faults in front of the schema registry handler: it applies the rules in
// faults to matching requests, and passes all others through.
func BeforeRegistry(faults *fault.Set, registry http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !faults.Wants(fault.SchemaRegistry) {
			registry.ServeHTTP(w, r)
			return
		}
		byID := strings.Contains(r.URL.Path, "/schemas/ids/")
		hit := faults.Decide(fault.RegistryRequest(r.UserAgent(), byID))
		if hit == nil || applyToRegistry(w, r, hit, registry) {
			registry.ServeHTTP(w, r)
		}
	})
}

// applyToRegistry carries out the fault of hit on a schema registry request, and reports whether the caller should now
// pass the request to the registry. For a lost request or response, it aborts the handler.
func applyToRegistry(w http.ResponseWriter, r *http.Request, hit *fault.Hit, registry http.Handler) bool {
	const givenUp = "the client gave up first"
	switch hit.Act {
	case fault.Delay:
		outcome, err := delay(r.Context(), hit)
		if err != nil {
			outcome = givenUp
		}
		hit.Done(outcome)
		return true
	case fault.Hold:
		hit.Begin("held")
		if hit.Last(r.Context()) != nil {
			hit.Over(givenUp)
		} else {
			hit.Over("let go")
		}
		return true
	case fault.UnknownID:
		hit.Done("responded that the schema does not exist")
		w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
		w.WriteHeader(http.StatusNotFound)
		_, _ = io.WriteString(w, `{"error_code":40403,"message":"Schema not found"}`) // the client has gone if this fails
		return false
	case fault.LoseAnswer:
		registry.ServeHTTP(discardWriter{http.Header{}}, r)
		hit.Done("the response is lost")
	default:
		hit.Done("the request is lost")
	}
	if hit.Rule.Hangs() {
		if r.Body != nil {
			_, _ = io.Copy(io.Discard, r.Body) // net/http notices a disconnect only after the end of the body
		}
		<-r.Context().Done() // the client gives up, or the registry closes
	}
	panic(http.ErrAbortHandler) // closes the connection without a response
}

// discardWriter is an http.ResponseWriter that discards the response.
type discardWriter struct{ header http.Header }

func (n discardWriter) Header() http.Header       { return n.header }
func (discardWriter) Write(b []byte) (int, error) { return len(b), nil }
func (discardWriter) WriteHeader(int)             {}
