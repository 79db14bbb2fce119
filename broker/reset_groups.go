package broker

import (
	"context"
	"strings"
)

// maxAbandonedText is the length after which the event of a reset names no further groups.
const maxAbandonedText = 4 << 10

// abandonedGroups returns the field Abandoned for the event of a reset. It leaves out a group that it cannot check, so that a wait
// allows its members the time to return.
func (b *core) abandonedGroups(ctx context.Context) string {
	if !b.events.On() {
		return ""
	}
	groups, err := askRunning(ctx, b, peerGroupPositions, struct{}{}, b.localGroupPositions)
	if err != nil {
		b.logger.Debug("reset: not all groups could be checked for connected members", "error", err)
	}
	var names strings.Builder
	for _, g := range groups {
		if len(g.Gone) == 0 || g.Running || strings.Contains(g.Group, " ") || names.Len()+len(g.Group) > maxAbandonedText {
			continue
		}
		evidence, err := b.fetchEvidence(ctx, g.Gone) // only the connection to the coordinator may have ended
		if err == nil && !evidence.HasFetches() {
			names.WriteString(g.Group + " ")
		}
	}
	return strings.TrimSuffix(names.String(), " ")
}
