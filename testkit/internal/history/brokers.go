package history

import (
	"maps"
	"slices"

	"github.com/oncelog/oncelog/protocol/event"
)

type brokers struct {
	states  []*Event
	resets  []*Event
	clears  []*Event
	cleared []*Event // the partitions of all clears
	// covered has the oldest event of each broker that it discards as early as the events of writes. The key -1 stands for any broker.
	covered map[int32]*Event
}

func (h *History) findBrokers() {
	h.brokers.covered = map[int32]*Event{}
	for e := range h.all {
		switch e.Kind {
		case event.Broker:
			switch {
			case IsReset(e.Event):
				h.brokers.resets = append(h.brokers.resets, e)
			case isClear(e):
				h.brokers.clears = append(h.brokers.clears, e)
			case isCleared(e):
				h.brokers.cleared = append(h.brokers.cleared, e)
			case !movesClock(e) && !e.Deletes(e.Topic):
				h.brokers.states = append(h.brokers.states, e)
			}
		case event.Request, event.Append, event.Advance:
			for _, node := range []int32{e.Node, -1} {
				if h.brokers.covered[node] == nil {
					h.brokers.covered[node] = e
				}
			}
		}
	}
}

func isDown(state *Event) bool {
	return slices.Contains([]string{"killed", "stopped", "paused", "isolated"}, state.State)
}

// Down returns the last change of each broker that is killed, stopped, paused or isolated at the end of the history.
func (h *History) Down() []*Event { return downAfter(h.brokers.states) }

// DownAt is like Down for the time of e.
func (h *History) DownAt(e *Event) []*Event { return downAfter(Before(h.brokers.states, e)) }

func downAfter(states []*Event) []*Event {
	down := map[int32]*Event{}
	for _, e := range states {
		if isDown(e) {
			down[e.Node] = e
		} else {
			delete(down, e.Node)
		}
	}
	return slices.SortedFunc(maps.Values(down), (*Event).Compare)
}

// WritesSince returns the oldest event from which on the writes are known, or nil if there is none.
func (h *History) WritesSince() *Event { return h.brokers.covered[-1] }

// CoversWritesSince reports whether h has each write to the partition of e since that event. Brokers keep the events of
// writes for a shorter time than those of faults and rejections, and the events of a later leader can be missing.
func (h *History) CoversWritesSince(e *Event) bool {
	for _, elected := range After(h.Partition(e.PartitionID()).Leaders, e) {
		if elected.Leader >= 0 && h.brokers.covered[elected.Leader] == nil {
			return false
		}
	}
	oldest := h.brokers.covered[e.Node]
	return oldest != nil && oldest.Before(e)
}
