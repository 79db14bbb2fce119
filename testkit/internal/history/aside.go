package history

import "github.com/oncelog/oncelog/protocol/event"

// SchemasTopic is the topic of the schema registry. Its writes have no events.
const SchemasTopic = "_schemas"

// Aside returns the events of the kind event.Strict or event.Registry. No other part of a History has them.
func (h *History) Aside(kind event.Kind) (found []*Event) {
	for i := range h.events {
		if h.events[i].Kind == kind {
			found = append(found, &h.events[i])
		}
	}
	return found
}
