package history

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/event"
)

// DismissalOf returns the fault that has caused a removal, or nil. A rule that sends
// UNKNOWN_MEMBER_ID leaves the group in the name of the member, which is no mistake of the program.
func (h *History) DismissalOf(removal *Event) *Event {
	if removal.Action != event.Leave {
		return nil
	}
	hit := First(During(h.Hits(), removal.At, math.MaxInt64), func(hit *Hit) bool {
		isOwn := hit.Group == removal.Group && hit.Member == removal.Member
		return isOwn && hit.Code == kerr.UnknownMemberID.Code && hit.Began() <= removal.At+ResponseWindow
	})
	if hit == nil {
		return nil
	}
	return hit.Event
}
