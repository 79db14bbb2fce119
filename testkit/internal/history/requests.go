package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

const (
	// InFlight is how many of a connection's last requests may have been without a response when it ended.
	InFlight = 16
	// ResponseWindow is the longest time, in nanoseconds, between a request and a failure that may have cost it its response.
	ResponseWindow = int64(time.Second)
	// RetryTime is how long after a request its retry can come: librdkafka's message.timeout.ms, the longest default of the clients.
	RetryTime = int64(5 * time.Minute)
)

// A Failure is a reason why a request may reach a broker again.
type Failure int

// The failures of requests.
const (
	NoFailure     Failure = iota
	ResponseLost          // the proxy has ended the connection
	ClientGaveUp          // the client has ended the connection
	BrokerFailed          // before it responded
	ErrorResponse         // for any partition: some clients then repeat the whole request
	Repeated              // the proxy has sent it twice
)

// An Outcome is what became of a request and its response.
type Outcome struct {
	Failure Failure
	// Evidence shows the failure. Without one, it is a delay or an outage so near that the client may have missed the response.
	Evidence *Event
	HeldBy   *Event // the fault that held the request back on its way; nil if none did
}

// A Request is a client's request that has caused events.
type Request struct {
	Outcome
	Events   []*Event
	Response *Event   // the broker's; nil if it sent none, or has discarded the event
	Faults   []*Event // that hit it
	CopyOf   *Request // the client's own request, if the proxy has sent this one

	refusals []*Event
	received *Event // the broker's first event; nil if there is none
}

// Outcome returns the outcome of the request that caused e, or the zero value if none did.
func (e *Event) Outcome() Outcome {
	if e.Request == nil {
		return Outcome{}
	}
	return e.Request.Outcome
}

// A Connection identifies a client's connection to a broker.
type Connection struct{ node, port int32 }

// Connection returns the connection of the request that caused e.
func (e *Event) Connection() Connection { return Connection{e.Node, e.Port} }

// EndsDelay reports whether e is the end of a delay in which a client may have stopped waiting. e may be nil.
func (e *Event) EndsDelay() bool {
	switch {
	case e == nil || e.Lasting:
		return false
	case e.Kind == event.Request:
		return e.API == kmsg.Produce.Int16() && int64(e.Took) >= ResponseWindow
	}
	return e.Forwarded == event.Delayed || e.Delivered == event.Delayed
}

// Began returns when the request or the fault of e began, in nanoseconds since 1970.
func (e *Event) Began() int64 { return e.At - int64(e.Took) }

func (e *Event) isNear(o *Event) bool { return max(e.At-o.At, o.At-e.At) <= ResponseWindow }

// InTransitAt returns the fault that shows that the proxy already had the request of e at the given time, or nil.
func (e *Event) InTransitAt(at int64) *Event {
	if e.Request == nil {
		return nil
	}
	return First(cmp.Or(e.Request.CopyOf, e.Request).Faults, func(fault *Event) bool {
		return fault.Began() < at && at <= fault.At && fault.isNear(e)
	})
}

// acknowledges reports whether the client was told that the batch e of this request is stored. With acks=0, it assumes so.
func (r *Request) acknowledges(e *Event) bool {
	if r == nil || r.Response == nil || r.CopyOf != nil {
		return false
	}
	if !slices.Contains([]Failure{NoFailure, Repeated, ErrorResponse}, r.Failure) {
		return false
	}
	if slices.ContainsFunc(r.Faults, func(fault *Event) bool { return fault.Delivered == event.Replaced && !fault.Spares(e) }) {
		return false
	}
	if len(r.refusals) == 0 {
		return r.Response.Code == 0
	}
	return !slices.ContainsFunc(r.refusals, func(refusal *Event) bool { return refusal.PartitionID() == e.PartitionID() })
}

// Spares reports whether the fault e has given its error to other partitions of a request, and not to that of batch.
func (e *Event) Spares(batch *Event) bool {
	return slices.Contains(strings.Fields(e.Served), fmt.Sprint(batch.Topic, "-", batch.Partition))
}

func (h *History) findRequests() {
	requests := h.groupByRequest()
	linkCopies(requests)
	interruptions := h.interruptions()
	for _, r := range requests {
		r.applyOwnEvents()
		r.applyInterruptions(interruptions[r.Events[0].Connection()])
		r.applyOutages(h.brokers.states)
		if r.Events[0].API == kmsg.Fetch.Int16() && r.mayHaveWastedResponse() {
			h.FailedFetches = append(h.FailedFetches, r)
		}
	}
}

// mayHaveWastedResponse reports whether the broker has served the request, but a fault came between its response and the client.
func (r *Request) mayHaveWastedResponse() bool {
	if slices.ContainsFunc(r.Faults, func(fault *Event) bool { return fault.Forwarded == event.Dropped }) {
		return false
	}
	return r.Evidence != nil && r.Evidence.Kind == event.Fault
}

// groupByRequest sets Request in the events, and returns all requests.
func (h *History) groupByRequest() (requests []*Request) {
	type key struct {
		event.RequestID
		client string
	}
	newest := map[key]*Request{}
	for e := range h.all {
		id, ok := e.RequestID()
		if !ok {
			continue
		}
		r := newest[key{id, e.Client}]
		if r == nil || r.isOfEarlierConnection(e) {
			r = new(Request)
			newest[key{id, e.Client}], requests = r, append(requests, r)
		}
		r.add(e)
	}
	return requests
}

// isOfEarlierConnection reports whether r has the id of the request of e only because its port was used again.
// The proxy and the broker number their connections separately.
func (r *Request) isOfEarlierConnection(e *Event) bool {
	if e.Kind == event.Fault {
		return len(r.Faults) > 0 && r.Faults[0].Conn != e.Conn
	}
	if e.Kind == event.Request && r.Response != nil {
		return true
	}
	return r.received != nil && r.received.Conn != e.Conn
}

func (r *Request) add(e *Event) {
	e.Request, r.Events = r, append(r.Events, e)
	switch e.Kind {
	case event.Fault:
		r.Faults = append(r.Faults, e)
		return
	case event.Request:
		r.Response = e
	case event.Refused:
		r.refusals = append(r.refusals, e)
	}
	r.received = cmp.Or(r.received, e)
}

// linkCopies sets CopyOf. The proxy sends a copy with the original's header, as the only such request of a new connection,
// and then reports the fault.
func linkCopies(requests []*Request) {
	type header struct {
		client      string
		api         int16
		correlation int32
	}
	type route struct {
		Connection
		api int16
	}
	repeats, counts := map[header][]*Event{}, map[route]int{}
	for _, r := range requests {
		counts[route{r.Events[0].Connection(), r.Events[0].API}]++
		for _, e := range r.Faults {
			if key := (header{e.Client, e.API, e.Correlation}); e.Forwarded == event.Repeated {
				repeats[key] = append(repeats[key], e)
			}
		}
	}
	for _, r := range requests {
		e := Newest(r.Events)
		if len(r.Faults) > 0 || counts[route{e.Connection(), e.API}] > 1 {
			continue
		}
		sent := func(fault *Event) bool { return fault.Began() <= e.At && fault.isNear(e) }
		if fault := Last(repeats[header{e.Client, e.API, e.Correlation}], sent); fault != nil {
			r.CopyOf, r.Failure, r.Evidence = fault.Request, Repeated, fault
		}
	}
}

// interruptions returns the faults and slow requests that affect other requests of their connections too.
func (h *History) interruptions() map[Connection][]*Event {
	found := map[Connection][]*Event{}
	for e := range h.all {
		if e.Request == nil || e.Delivered != event.Dropped && !e.EndsDelay() {
			continue
		}
		last := Newest(found[e.Connection()])
		if last != nil && last.Forwarded == event.Dropped && e.Forwarded == event.Dropped {
			continue // the first one has ended the connection
		}
		found[e.Connection()] = append(found[e.Connection()], e)
	}
	return found
}

func (r *Request) applyOwnEvents() {
	for _, e := range r.Events {
		switch {
		case r.CopyOf != nil: // its response goes to the proxy
		case e.Forwarded == event.Repeated:
			r.Failure, r.Evidence = Repeated, e
		case r.Failure == Repeated:
		case e == r.Response && e.Action == event.Disconnect:
			r.Failure, r.Evidence = ClientGaveUp, e
		case e.Code != 0 && r.Failure == NoFailure:
			r.Failure, r.Evidence = ErrorResponse, e
		}
	}
}

// applyInterruptions notes the interruptions of r's connection. Responses are sent in order, so each also affects the requests
// behind it.
func (r *Request) applyInterruptions(all []*Event) {
	own := cmp.Or(r.received, r.Events[0])
	next := len(Before(all, own))
	for _, e := range all[max(next-InFlight, 0):min(next+InFlight, len(all))] {
		behind, ends := own.Correlation >= e.Correlation, e.Delivered == event.Dropped
		switch {
		case e.Client != own.Client, own.At-e.At > RetryTime: // another connection had this port
		case behind && ends && e.Action == event.Disconnect:
			r.Failure, r.Evidence = ClientGaveUp, e
		case behind && ends:
			r.Failure, r.Evidence = ResponseLost, e
			return
		case own.At < e.Began()-ResponseWindow, own.At > e.At+ResponseWindow && e.Request != r:
		case behind || ends:
			if behind && e.Before(own) && e.Kind == event.Fault {
				r.HeldBy = e
			}
			if r.Failure == NoFailure {
				r.Evidence = e
			}
		}
	}
}

// applyOutages notes a failure of r's broker before the response, or near it.
func (r *Request) applyOutages(states []*Event) {
	if r.received == nil {
		return
	}
	for _, e := range states {
		switch interrupts := isDown(e) || e.State == "resumed"; {
		case r.Failure != NoFailure:
			return
		case e.Node != r.received.Node || !interrupts:
		case r.Response == nil && e.After(r.received):
			r.Failure, r.Evidence = BrokerFailed, e
		case e.isNear(r.received):
			r.Evidence = e
		}
	}
}
