package local

import (
	"io"
	"net/http"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/httpaccess"
)

// Healthy is a broker that runs, rather one that no fault keeps from the others. nil: none runs.
func (h Here) Healthy() (found *broker.Broker) {
	for _, b := range h.Brokers() {
		if found == nil || h.State(b.NodeID()) == "" {
			found = b
		}
	}
	return found
}

// Registry is the schema registry as clients reach it, with the faults of the rules.
func (c *Cluster) Registry() http.Handler { return proxy.BeforeRegistry(&c.rules, c.registry) }

// OnlyLocal guards a registry that only programs on this machine can reach. A web page whose name an attacker's name server
// points here could otherwise read and change the schemas.
func OnlyLocal(registry http.Handler) http.Handler {
	return refuseHosts(registry, func(r *http.Request) bool { return !protocol.IsLocal(r.Host) })
}

// NotRebound guards a registry that programs reach by any host name, such as that of a container, against the same web pages.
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
