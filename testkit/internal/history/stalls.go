package history

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// A Stall is a time in which a fault or an outage can have kept a producer from its responses.
type Stall struct {
	Evidence    *Event
	From, Until int64 // in nanoseconds since 1970; Until is math.MaxInt64 while it lasts
}

// producerRequests lists the requests that a record may have to wait for.
var producerRequests = []kmsg.Key{
	kmsg.Produce, kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.Metadata, kmsg.FindCoordinator,
	kmsg.InitProducerID, kmsg.AddPartitionsToTxn,
}

var diskFaults = []string{"slow-disk", "fail-disk"}

// stalls holds stalls by their beginning. Each ends later than those before it; the others would never be a result of StallDuring.
type stalls struct {
	ofBrokers []*Stall
	ofClients map[string][]*Stall
	firstSeen map[string]int64 // the time of each client's first event
}

func (h *History) findStalls() {
	s := stalls{ofClients: map[string][]*Stall{}, firstSeen: map[string]int64{}}
	for _, hit := range h.Hits() {
		switch {
		case slices.Contains(diskFaults, hit.State):
			s.ofBrokers = append(s.ofBrokers, hit.stall())
		case slices.Contains(producerRequests, kmsg.Key(hit.API)) && hit.Forwarded != event.Repeated:
			s.ofClients[hit.Client] = append(s.ofClients[hit.Client], hit.stall())
		}
	}
	for _, o := range h.Outages() {
		s.ofBrokers = append(s.ofBrokers, o.Stall())
	}
	for e := range h.all {
		if _, seen := s.firstSeen[e.Client]; !seen {
			s.firstSeen[e.Client] = e.At
		}
	}
	s.ofBrokers = withoutNested(s.ofBrokers)
	for client, own := range s.ofClients {
		s.ofClients[client] = withoutNested(own)
	}
	h.stalls = s
}

// Stall returns the time of the outage.
func (o *Outage) Stall() *Stall {
	stall := &Stall{o.Event, o.At, math.MaxInt64}
	if o.Cause != nil {
		stall.Evidence = o.Cause.Event
	}
	if o.End != nil {
		stall.Until = o.End.At
	}
	return stall
}

// KnewClientAt reports whether the client has an event up to the given time.
func (h *History) KnewClientAt(client string, at int64) bool {
	first, seen := h.stalls.firstSeen[client]
	return seen && first <= at
}

func (hit *Hit) stall() *Stall {
	switch {
	case hit.End != nil:
		return &Stall{hit.Event, hit.Began(), hit.End.At}
	case hit.Lasting:
		return &Stall{hit.Event, hit.Began(), math.MaxInt64}
	}
	return &Stall{hit.Event, hit.Began(), hit.At}
}

// withoutNested sorts stalls by their beginning, and removes those that lie within another.
func withoutNested(all []*Stall) (kept []*Stall) {
	slices.SortStableFunc(all, func(a, b *Stall) int { return cmp.Compare(a.From, b.From) })
	for _, s := range all {
		if len(kept) == 0 || s.Until > Newest(kept).Until {
			kept = append(kept, s)
		}
	}
	return kept
}

// StallDuring returns the earliest stall that overlaps the time from from to to, or nil. It prefers one of the client's own requests.
func (h *History) StallDuring(client string, from, to int64) *Stall {
	for _, list := range [][]*Stall{h.stalls.ofClients[client], h.stalls.ofBrokers} {
		if i := sort.Search(len(list), func(i int) bool { return list[i].Until >= from }); i < len(list) && list[i].From <= to {
			return list[i]
		}
	}
	return nil
}
