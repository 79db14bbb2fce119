package membership

import "context"

type allStoppingKey struct{}

// WithAllStopping returns a context for the stop of nodes that all stop, one after the other.
func WithAllStopping(ctx context.Context) context.Context {
	return context.WithValue(ctx, allStoppingKey{}, true)
}

// AllStopping reports whether ctx comes from WithAllStopping.
func AllStopping(ctx context.Context) bool { return ctx.Value(allStoppingKey{}) != nil }
