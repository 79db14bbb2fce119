package local

import (
	"io"
	"net/http"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/httpaccess"
)

// Registry returns the schema registry's handler for clients, with the fault rules applied.
func (c *Cluster) Registry() http.Handler { return proxy.BeforeRegistry(&c.rules, c.registry) }

// OnlyLocal wraps a registry on a loopback address so that it rejects requests whose Host is not local. This prevents
// DNS rebinding, by which a web page could read and change the schemas.
func OnlyLocal(registry http.Handler) http.Handler {
	return refuseHosts(registry, func(r *http.Request) bool { return !protocol.IsLocal(r.Host) })
}

// NotRebound wraps a registry that programs reach by any host name, such as that of a container, so that it rejects
// requests that may come from a web page through DNS rebinding.
func NotRebound(registry http.Handler) http.Handler {
	return refuseHosts(registry, httpaccess.MayBeRebound)
}

func refuseHosts(registry http.Handler, refused func(*http.Request) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !refused(r) {
			registry.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
		w.WriteHeader(http.StatusMisdirectedRequest)
		_, _ = io.WriteString(w, `{"error_code":421,"message":"This server does not accept the host name: use localhost or its IP address"}`)
	})
}
