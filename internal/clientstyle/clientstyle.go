// Package clientstyle lets the simulator make the clients of package verify behave as other libraries do. The command
// oncelog verify always uses the default, because it must work with any broker.
package clientstyle

import "context"

// A Style is a set of behaviors. In each one but Default, producers time out and raise their epoch, and a transactional producer goes on
// after it has aborted a failed transaction.
type Style string

// The styles.
const (
	Default      Style = ""
	OldVersions  Style = "old versions"   // no leader epochs or fetch sessions, as in KafkaJS; eager groups; a pipeline with TV1
	StaticEager  Style = "static members" // eager groups of static members; a pipeline with TV1
	ServerAssign Style = "KIP-848"        // groups of the new protocol; a pipeline with TV2
)

type key struct{}

// With returns a context that selects s.
func With(ctx context.Context, s Style) context.Context { return context.WithValue(ctx, key{}, s) }

// From returns the style that ctx selects.
func From(ctx context.Context) Style {
	s, _ := ctx.Value(key{}).(Style)
	return s
}
