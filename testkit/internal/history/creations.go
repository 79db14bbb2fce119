package history

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// IsMissingRetry reports whether e shows a client that has disconnected without asking again for the topic that its Metadata
// request had created.
func IsMissingRetry(e *event.Event) bool {
	return e.Kind == event.Request && e.API == kmsg.Metadata.Int16() && e.Action == event.Disconnect
}

// MissingRetries returns the events since the last reset that satisfy IsMissingRetry.
func (h *History) MissingRetries() []*Event { return After(h.missingRetries, h.LastReset()) }

// PendingRetry returns the newest Metadata request that has created a topic, if no later event shows its client. Otherwise it
// returns nil.
func (h *History) PendingRetry() *Rejection {
	r := Last(h.Rejections, func(r *Rejection) bool {
		return r.API == kmsg.Metadata.Int16() && r.TopicCreated != nil && r.TopicCreated.Before(r.Event)
	})
	if r == nil || h.SucceededAfter(r) || Newest(h.missingRetries).After(r.Event) {
		return nil
	}
	return r
}
