package local

import (
	"context"
	"net/http"
)

// catchUp collects the newest events of brokers in other processes, if there are such.
func (c *Cluster) catchUp(ctx context.Context) {
	if relay, isRelayed := c.Brokers.(interface{ CatchUp(context.Context) }); isRelayed {
		relay.CatchUp(ctx)
	}
}

// withAllEvents returns a handler that calls catchUp, and then next. It returns nil if next is nil.
func (c *Cluster) withAllEvents(next http.Handler) http.Handler {
	if next == nil {
		return nil
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.catchUp(r.Context())
		next.ServeHTTP(w, r)
	})
}
