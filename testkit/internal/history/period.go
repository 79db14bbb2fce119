package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/oncelog/oncelog/protocol/event"
)

// PartitionIDs returns the partitions that have had a leader or a write, sorted.
func (h *History) PartitionIDs() (ids []PartitionID) {
	for id, p := range h.partitions {
		if len(p.Leaders)+len(p.Writes) > 0 {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(a, b PartitionID) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return ids
}

// GroupNames returns the groups that have changed or committed, sorted.
func (h *History) GroupNames() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(h.groups)), func(name string) bool {
		return len(h.groups[name].Changes)+len(h.groups[name].Commits) == 0
	})
}

// CoversChangesSince reports whether h has all commits, changes of groups, rejections and faults since a time or, if that is later,
// since the brokers have started.
func (h *History) CoversChangesSince(since time.Time) bool {
	for e := range h.all {
		switch {
		case slices.Contains([]event.Kind{event.Request, event.Append, event.Advance, event.Delivery}, e.Kind): // discarded separately
		case !time.Unix(0, e.At).After(since), e.Kind == event.Broker && e.State == "started":
			return true
		case e.Client != "":
			return false
		}
	}
	return false
}

// CoversAllWrites reports whether each write that p has ever had has its event.
func (p *Partition) CoversAllWrites() bool {
	if last := Newest(p.Writes); last != nil {
		return p.CoveredEnd() > last.LastOffset
	}
	return p.Ends != nil && p.Ends.LogEndOffset == 0
}

// A Hit is one firing of a fault rule.
type Hit struct {
	*Event
	End *Event // of a lasting fault; nil while it lasts, and for other faults
}

// Hits returns the firings of fault rules. The caller must not change the list.
func (h *History) Hits() []*Hit { return h.hits }

func (h *History) findHits() {
	type key struct {
		rule        string
		conn        int64
		correlation int32
	}
	lasting := map[key]*Hit{}
	for e := range h.all {
		if e.Kind != event.Fault {
			continue
		}
		id := key{e.Rule, e.Conn, e.Correlation}
		if begun := lasting[id]; begun != nil && !e.Lasting {
			begun.End = e
			delete(lasting, id)
			continue
		}
		if h.hits = append(h.hits, &Hit{Event: e}); e.Lasting {
			lasting[id] = Newest(h.hits)
		}
	}
}

// An Outage is a time in which a broker was killed, stopped, paused or isolated.
type Outage struct {
	*Event
	End   *Event // nil if it lasts
	Cause *Hit   // nil unless a fault rule has caused it
}

// Outages returns the outages of all brokers. The caller must not change the list.
func (h *History) Outages() []*Outage { return h.outages }

func (h *History) findOutages() {
	lasting := slices.DeleteFunc(slices.Clone(h.hits), func(hit *Hit) bool { return !hit.Lasting })
	open := map[int32]*Outage{}
	for _, e := range h.brokers.states {
		switch o := open[e.Node]; {
		case o == nil && isDown(e):
			open[e.Node] = &Outage{Event: e, Cause: First(lasting, func(hit *Hit) bool { return hit.hasCaused(e) })}
			h.outages = append(h.outages, open[e.Node])
		case o != nil && !isDown(e):
			o.End = e
			delete(open, e.Node)
		}
	}
}

// hasCaused reports whether the fault has put a broker into the state of the event down.
func (hit *Hit) hasCaused(down *Event) bool {
	tolerance := time.Millisecond
	if hit.Node == down.Node { // on a busy machine, Began is too late: the event gets its time after its duration was measured
		tolerance = time.Second
	}
	return downStates[hit.State] == down.State && hit.Began()-int64(tolerance) <= down.At && down.At <= hit.At
}

// downStates has the state in which a fault leaves its broker.
var downStates = map[string]string{"kill": "killed", "pause": "paused", "isolate": "isolated"}
