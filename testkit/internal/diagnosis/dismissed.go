package diagnosis

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// dismissalOf returns the fault that has caused a removal, or nil. A rule that sends
// UNKNOWN_MEMBER_ID leaves the group in the name of the member, which is no mistake of the program.
func dismissalOf(h *history.History, removal *history.Event) *history.Event {
	if removal.Action != event.Leave {
		return nil
	}
	hit := history.First(history.During(h.Hits(), removal.At, math.MaxInt64), func(hit *history.Hit) bool {
		isOwn := hit.Group == removal.Group && hit.Member == removal.Member
		return isOwn && hit.Code == kerr.UnknownMemberID.Code && hit.Began() <= removal.At+history.ResponseWindow
	})
	if hit == nil {
		return nil
	}
	return hit.Event
}
