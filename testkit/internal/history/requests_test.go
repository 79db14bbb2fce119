package history

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// A wire builds the events of Produce requests on one connection, a millisecond apart.
type wire struct {
	events []*event.Event
	now    int64
}

func (w *wire) add(kind event.Kind, correlation int32) *event.Event {
	e := new(event.Of(kind))
	w.now += 1e6
	e.At, e.Node, e.Client = w.now, 1, "shop"
	e.Port, e.Conn = 40000, 1
	e.API, e.Correlation = kmsg.Produce.Int16(), correlation
	w.events = append(w.events, e)
	return e
}

// store appends the batch whose outcome is checked, in request 5.
func (w *wire) store() *event.Event {
	e := w.add(event.Append, 5)
	e.Topic, e.Partition = "orders", 0
	e.Offset, e.LastOffset = 0, 0
	return e
}

func (w *wire) respond() *event.Event { return w.add(event.Request, 5) }

// serve stores the batch, and responds.
func (w *wire) serve() *event.Event {
	w.store()
	return w.respond()
}

func (w *wire) reject(topic string) {
	e := w.add(event.Refused, 5)
	e.Topic, e.Partition, e.Code = topic, 0, kerr.RequestTimedOut.Code
	w.respond().Code = e.Code
}

func (w *wire) loseResponse(correlation int32) *event.Event {
	e := w.add(event.Fault, correlation)
	e.Delivered = event.Dropped
	return e
}

func (w *wire) kill(node int32) {
	e := new(event.Of(event.Broker))
	w.now += 1e6
	e.At, e.Node, e.State = w.now, node, "killed"
	w.events = append(w.events, e)
}

func TestOutcomes(t *testing.T) {
	type result struct {
		failure                   Failure
		hasEvidence, acknowledged bool
	}
	success := result{NoFailure, false, true}
	for name, c := range map[string]struct {
		play func(*wire)
		want result
	}{
		"a response":                        {func(w *wire) { w.serve() }, success},
		"the event of its response is gone": {func(w *wire) { w.store() }, result{}},
		"its response is lost":              {func(w *wire) { w.serve(); w.loseResponse(5) }, result{ResponseLost, true, false}},
		"an earlier response is lost":       {func(w *wire) { w.serve(); w.loseResponse(4) }, result{ResponseLost, true, false}},
		"the next response is lost":         {func(w *wire) { w.serve(); w.loseResponse(6) }, result{NoFailure, true, true}},
		"a much later response is lost":     {func(w *wire) { w.serve(); w.now += 5e9; w.loseResponse(6) }, success},
		"another connection loses one":      {func(w *wire) { w.serve(); w.loseResponse(5).Port++ }, success},
		"another client had this port":      {func(w *wire) { w.loseResponse(5).Client = "mail"; w.serve() }, success},
		"the client disconnects":            {func(w *wire) { w.serve().Action = event.Disconnect }, result{ClientGaveUp, true, false}},
		"an error for its partition":        {func(w *wire) { w.store(); w.reject("orders") }, result{ErrorResponse, true, false}},
		"an error for another partition":    {func(w *wire) { w.store(); w.reject("audit") }, result{ErrorResponse, true, true}},
		"an error without details":          {func(w *wire) { w.serve().Code = kerr.RequestTimedOut.Code }, result{ErrorResponse, true, false}},
		"its broker is killed first":        {func(w *wire) { w.store(); w.kill(1) }, result{BrokerFailed, true, false}},
		"its broker is killed just after":   {func(w *wire) { w.serve(); w.kill(1) }, result{NoFailure, true, true}},
		"another broker is killed":          {func(w *wire) { w.serve(); w.kill(2) }, success},
		"it disconnects during a fault": {
			func(w *wire) { w.serve(); w.loseResponse(5).Action = event.Disconnect }, result{ClientGaveUp, true, false},
		},
		"its response is delayed": {
			func(w *wire) { w.serve(); w.add(event.Fault, 5).Delivered = event.Delayed }, result{NoFailure, true, true},
		},
		"the proxy sends it twice": {
			func(w *wire) { w.serve(); w.add(event.Fault, 5).Forwarded = event.Repeated }, result{Repeated, true, true},
		},
		"its response is replaced": {func(w *wire) {
			w.serve()
			e := w.add(event.Fault, 5)
			e.Delivered, e.Code = event.Replaced, kerr.RequestTimedOut.Code
		}, result{ErrorResponse, true, false}},
		"its retry is acknowledged": {func(w *wire) {
			w.serve()
			w.loseResponse(5)
			retry, response := w.store(), w.respond()
			retry.Kind = event.Duplicate
			retry.Port, response.Port = 40001, 40001
		}, result{ResponseLost, true, true}},
	} {
		var w wire
		c.play(&w)
		var all []event.Event
		for _, e := range w.events {
			all = append(all, *e)
		}
		b := New(all).Batches[0]
		if got := (result{b.Outcome().Failure, b.Outcome().Evidence != nil, b.Acknowledged}); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
