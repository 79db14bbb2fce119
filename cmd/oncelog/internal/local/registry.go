package local

import (
	"io"
	"net/http"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/internal/httpaccess"
	"github.com/oncelog/oncelog/protocol/event"
)

// Registry returns the schema registry's handler for clients, with the fault rules applied.
func (c *Cluster) Registry() http.Handler { return proxy.BeforeRegistry(&c.rules, c.registry) }

// OnlyLocal wraps a registry on a loopback address so that it rejects requests whose Host is not local. This prevents
// DNS rebinding, by which a web page could read and change the schemas.
func OnlyLocal(registry http.Handler) http.Handler {
	return hostGuard{registry: registry, refused: func(r *http.Request) bool { return !httpaccess.IsLocal(r.Host) }}
}

// NotRebound wraps a registry that programs reach by any host name, such as that of a container, so that it rejects
// requests that may come from a web page through DNS rebinding.
func NotRebound(registry http.Handler) http.Handler {
	return hostGuard{registry: registry, refused: httpaccess.MayBeRebound}
}

// ReportingHosts returns a handler that calls guarded, which is the result of OnlyLocal or NotRebound, and emits an event for each
// host name that it rejects. The registry itself reports all other refusals.
func (c *Cluster) ReportingHosts(guarded http.Handler) http.Handler {
	guard, ok := guarded.(hostGuard)
	if !ok {
		return guarded
	}
	guard.events = c.Events.Sink(-1)
	return guard
}

// A hostGuard passes the requests to a registry that refused does not select.
type hostGuard struct {
	registry http.Handler
	refused  func(*http.Request) bool
	events   event.Sink
}

func (g hostGuard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !g.refused(r) {
		g.registry.ServeHTTP(w, r)
		return
	}
	e := event.Of(event.Registry)
	e.State, e.Software = event.SchemaRefused, r.UserAgent()
	e.Reason = "responded with 421 to " + r.Method + " " + r.URL.Path + ": it does not accept the host name " + r.Host
	g.events.Add(&e)
	w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	w.WriteHeader(http.StatusMisdirectedRequest)
	_, _ = io.WriteString(w, `{"error_code":421,"message":"This server does not accept the host name: use localhost or its IP address"}`)
}
