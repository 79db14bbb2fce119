package processes

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
)

// SchemaRegistry returns a reverse proxy to the schema registry of a running broker.
func (p *Brokers) SchemaRegistry(logger *slog.Logger) http.Handler {
	return &httputil.ReverseProxy{
		Transport: &http.Transport{DialContext: p.Access.Dial}, // this is TLS if the brokers use it
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: p.registry()})
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			logger.Info("no broker has responded to a request for the schema registry", "error", err)
			w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
			w.WriteHeader(http.StatusInternalServerError)
			// fails only if the client has disconnected
			_, _ = fmt.Fprint(w, `{"error_code":50003,"message":"No broker responds to requests for the schema registry"}`)
		},
	}
}

// registry returns the schema registry address of a running broker, preferably one that is not isolated, or "" if none is running.
func (p *Brokers) registry() (address string) {
	for _, one := range p.list() {
		if state, _ := one.state(); state == local.Running && (address == "" || p.State(one.ID) == "") {
			address = one.Registry
		}
	}
	return address
}
