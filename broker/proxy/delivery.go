package proxy

import (
	"context"
	"encoding/binary"
	"errors"
	"io"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/wire"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
)

// This file applies rules to a fetch that matches them only by its response: it was already waiting when the rule was added, or it
// belongs to a session, whose requests leave out most partitions. The response names each partition for which it has records, so the
// proxy need not follow sessions.
//
// Following sessions would take memory for each partition, and fail for one that began before the
// proxy. A Fetch with an error for some partitions is forwarded whole, so that the broker's session
// matches the client's. A ShareFetch has changed the broker's state by the time of its response, so
// it then gets only faults for responses.

// A keptFetch is the newest fetch of a connection.
type keptFetch struct {
	of    *exchange
	frame []byte
}

// keepFetch keeps the request of e for a later rule, if it is a fetch, and head has all its size bytes.
func (s *session) keepFetch(e *exchange, head []byte, size int) {
	if protocol.IsFetch(e.request.Key) && len(head) == size {
		s.fetch.Store(&keptFetch{e, append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+size), uint32(size)), head...)})
	}
}

// fetchOf returns the request frame of e, or nil if it was not kept.
func (s *session) fetchOf(e *exchange) []byte {
	if kept := s.fetch.Load(); kept != nil && kept.of == e {
		return kept.frame
	}
	return nil
}

// resume queues the requests that the broker has got before s took over their connection. It must precede run.
func (s *session) resume(pending []decision.Pending) {
	s.queue = make(chan *exchange, maxInFlight+len(pending))
	for _, request := range pending {
		e := &exchange{request: request.Request, resumed: true}
		if s.queue <- e; request.Frame != nil {
			s.fetch.Store(&keptFetch{e, request.Frame})
		}
	}
}

// needsReview reports whether rules are concerned with the partitions in the response to e.
func (s *session) needsReview(e *exchange) bool {
	concernsRule := protocol.IsFetch(e.request.Key) && (e.hit != nil || s.p.faults.Wants(e.request.Key))
	return len(e.rejections) > 0 || concernsRule || s.p.tracksPositions(e.request)
}

// review asks the rules about the records in the response frame of e, and returns it with the errors for single partitions.
// Any other fault is left in e.delivery. first is the first of these faults, or nil.
func (s *session) review(e *exchange, frame []byte) (_ []byte, first *fault.Hit, err error) {
	response, err := decodeResponse(e.request, frame)
	if err != nil {
		return nil, nil, err
	}
	if fetch, ok := response.(*kmsg.FetchResponse); ok && fetch.ErrorCode != 0 { // the client reads none of its partitions
		e.missRejections(func(*fault.Hit) string {
			return "the broker failed the whole Fetch with " + wire.CodeName(fetch.ErrorCode)
		})
	}
	if protocol.IsFetch(e.request.Key) {
		first = s.decideDelivery(e, response)
	}
	if len(e.rejections) > 0 {
		frame, err = s.reject(e, response, len(frame))
	}
	return frame, first, err
}

// decideDelivery finds the faults for the records in a response, and returns the first one, or nil.
func (s *session) decideDelivery(e *exchange, response kmsg.Response) *fault.Hit {
	places, parts := s.p.deliveredParts(response)
	s.seePositions(e, response)
	s.p.seeHeld(e, response, parts)
	if e.hit != nil {
		if s.p.seeRecords(e.hit, parts); !passesResponse(e.hit.Act) {
			return nil
		}
	}
	for i := range e.rejections {
		places, parts = e.rejections[i].take(places, parts)
	}
	if len(parts) == 0 {
		return nil
	}
	e.delivery.event = withParts(s.fetchEvent(e), parts...)
	hit := s.decide(e, decision.Delivery, e.delivery.event)
	if hit == nil {
		return nil
	}
	hit.Forwarded = event.Passed
	if e.decision.FailsPartitions {
		s.assignPlaces(e, hit, places, parts)
	} else {
		e.delivery.hit = hit
	}
	return hit
}

// passesResponse reports whether the client gets the broker's response despite a fault at that response.
func passesResponse(act fault.Act) bool {
	return act == fault.Delay || act == fault.Duplicate || act.Apart()
}

// fetchEvent returns the event for a fetch, also if it was not inspected.
func (s *session) fetchEvent(e *exchange) *fault.Event {
	if e.event != nil {
		return e.event
	}
	if frame := s.fetchOf(e); frame != nil { // a ShareFetch names its group
		var again exchange
		if _, err := s.decodeRequest(&again, frame); err == nil {
			return again.event
		}
	}
	return s.eventOf(e.request)
}

// applyDeliveryFault carries out e.delivery.hit, after any earlier fault. The broker has served the fetch, so a fault of the request
// affects the response frame instead, which looks the same to the client.
func (s *session) applyDeliveryFault(ctx context.Context, e *exchange, frame []byte) (err error) {
	if e.hit != nil {
		if err := s.applyResponseFault(ctx, e, frame, io.Discard); err != nil {
			return err
		}
	}
	e.hit, e.delivery.hit = e.delivery.hit, nil
	rule := e.hit.Rule
	if rule.Act == fault.Drop || rule.Act == fault.LoseAnswer {
		s.endedBy.Store(&e.hit.RuleID)
	}
	switch atRequest := rule.At != "response"; {
	case rule.Act == fault.Drop, rule.Act == fault.Close && atRequest:
		return s.closeClient(ctx, e, "the broker had served it already, so its response with records was discarded")
	case rule.Act == fault.Kill && atRequest:
		e.hit.Delivered = event.Dropped
		s.p.applyBrokerFault(ctx, e.takeHit(), nil)
		return errFault
	case rule.Act == fault.Pause && atRequest:
		hit := e.takeHit()
		hit.Delivered = event.Delayed
		if s.p.applyBrokerFault(ctx, hit, nil); !hit.Failed {
			err = hit.Last(ctx)
		}
	case rule.Act == fault.Hold, rule.Act == fault.Reorder:
		e.hit.Delivered = event.Delayed
		err = s.wait(ctx, e.takeHit(), "the broker had served it already, so its response with records was held")
	case rule.Act == fault.Duplicate && !s.keepForDuplicate(e):
		e.takeHit().Fail(errors.New("the Fetch was waiting already, and the proxy had not kept it"))
	default:
		return s.applyResponseFault(ctx, e, frame, s.client)
	}
	if err == nil {
		_, err = s.client.Write(frame)
	}
	return err
}

// keepForDuplicate sets e.frame to the request of a fetch, and reports whether that was possible.
func (s *session) keepForDuplicate(e *exchange) bool {
	if frame := s.fetchOf(e); frame != nil && s.p.requests.keep(len(frame)) {
		e.frame = frame
	}
	return e.frame != nil
}
