package local

import (
	"context"
	"net/http"
)

// withAllEvents returns a handler that first collects the newest events of brokers in other processes, if there are such.
func (c *Cluster) withAllEvents(next http.Handler) http.Handler {
	relay, isRelayed := c.Brokers.(interface{ CatchUp(context.Context) })
	if !isRelayed || next == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		relay.CatchUp(r.Context())
		next.ServeHTTP(w, r)
	})
}
