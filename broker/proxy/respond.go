package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/internal/wire"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
)

// This file sends responses to the client, and carries out the faults that affect them.

// finishLocally completes an exchange that does not wait for the broker: it writes the proxy's own response, or else
// closes the client's connection as the fault requires.
func (s *session) finishLocally(ctx context.Context, e *exchange) error {
	if e.local != nil {
		if _, err := s.client.Write(e.local); err != nil {
			return err
		}
		e.commit.End(traffic.Failed)
		s.notifyWatchers(e, e.local, nil)
		if e.hit != nil {
			e.hit.Delivered = event.Replaced
			e.hit.Done("responded with " + wire.CodeName(e.hit.Rule.Code) + e.removal)
		}
		s.p.countResponse(e)
		return nil
	}
	if e.hit == nil { // see forwardRemainder
		return errFault
	}
	if e.sent != nil {
		if err := <-e.sent; err != nil {
			return err
		}
	}
	outcome := "dropped before it reached the broker"
	if rule := e.hit.Rule; rule.Act == fault.Close || rule.Act == fault.LoseAnswer || rule.At == "response" {
		outcome = "sent to the broker, without waiting for the response"
	}
	return s.closeClient(ctx, e, outcome)
}

// closeClient records outcome as the result of the fault injected into e, and returns an error that ends the client's
// connection. If the rule has then=hang, it first blocks until ctx or the test ends, so that the client waits without a response.
func (s *session) closeClient(ctx context.Context, e *exchange, outcome string) error {
	hit := e.takeHit()
	hit.Delivered = event.Dropped
	if hit.Rule.Hangs() {
		hit.Action = cmp.Or(hit.Action, event.Hang)
		defer s.p.stall(hit)()
	}
	if e.silent && hit.Act == fault.LoseAnswer {
		hit.Miss(outcome + ": a request with acks=0 gets no response that could be lost")
	} else {
		hit.Done(outcome)
	}
	if hit.Rule.Hangs() {
		select {
		case <-ctx.Done(): // the client gives up, or the proxy closes
			return context.Cause(ctx)
		case <-hit.Finished():
		}
	}
	return errFault
}

// forwardResponse reads the broker's response to e, which has begun to arrive, and forwards it to the client, after
// rewriting broker addresses and applying any fault.
func (s *session) forwardResponse(ctx context.Context, e *exchange) error {
	size, head, err := s.upstream.beginFrame(minResponse, s.p.config.MaxFrame)
	if err != nil {
		return err
	}
	if id := correlation(head); id != e.request.CorrelationID {
		return fmt.Errorf("the broker responded to request %d instead of %d: %w", id, e.request.CorrelationID, protocol.ErrClose)
	}
	isRewritten, isReviewed := rewrites(e.request) && !e.resumed, s.needsReview(e)
	if e.event == nil && !isRewritten && !isReviewed {
		return s.upstream.copyFrame(s.client, size)
	}
	frame, err := s.p.readResponse(ctx, s.upstream, size)
	if err != nil {
		return err
	}
	defer s.p.responses.release(size)
	if size > uncounted {
		defer s.closeIfStalled()()
	}
	if isRewritten { // before the errors of rules, which must not be lost
		frame, err = s.p.nameDeadBrokers(e, frame)
		if err != nil {
			return err
		}
	}
	if e.lookup != nil {
		if frame, err = s.failTopics(e, frame); err != nil || frame == nil {
			return err
		}
	}
	if e.replicated != nil && e.replicated.timedOut {
		if frame, err = s.p.withTimeout(e, frame); err != nil {
			return err
		}
	}
	if isRewritten {
		if frame, err = s.rewrite(e, frame); err != nil {
			return err
		}
	}
	var atDelivery *fault.Hit
	if isReviewed {
		if frame, atDelivery, err = s.review(e, frame); err != nil {
			return err
		}
	}
	s.notifyWatchers(e, frame, atDelivery)
	return s.deliver(ctx, e, frame)
}

// deliver sends the client the response frame of e, subject to its faults.
func (s *session) deliver(ctx context.Context, e *exchange, frame []byte) (err error) {
	s.p.countResponse(e)
	outcome := e.commitOutcome(frame)
	switch {
	case e.delivery.hit != nil:
		err = s.applyDeliveryFault(ctx, e, frame)
	case e.hit != nil:
		err = s.applyResponseFault(ctx, e, frame, s.client)
	default:
		err = e.writeResponse(s.client, frame)
	}
	if err == nil {
		e.commit.End(outcome)
	}
	return err
}

// applyResponseFault carries out the fault of e.hit on the broker's response frame, and sends the client whatever the
// fault lets through.
func (s *session) applyResponseFault(ctx context.Context, e *exchange, frame []byte, client io.Writer) error {
	e.hit.Delivered = event.Passed
	if e.hit.Rule.Act.Apart() {
		s.p.applyBrokerFault(ctx, e.takeHit(), e.victim)
		return e.writeResponse(client, frame)
	}
	response, err := decodeResponse(e.request, frame)
	if err != nil {
		return err
	}
	outcome := "the broker responded with " + outcomeOf(response)
	switch rule := e.hit.Rule; rule.Act {
	case fault.LoseAnswer:
		return s.closeClient(ctx, e, outcome+", but the response was lost")
	case fault.Close:
		_, err := client.Write(frame[:len(frame)/2])
		return errors.Join(s.closeClient(ctx, e, outcome+", but only half of the response was sent"), err)
	case fault.Delay:
		end := s.p.stall(e.hit)
		delayed, err := delay(ctx, e.hit)
		end()
		if err != nil {
			e.takeHit().Done(delayed) // the client has given up, which is an effect of the delay
			return err
		}
		e.hit.Delivered = event.Delayed
		outcome += ", which was " + delayed
	case fault.Error:
		outcome += ", which was replaced with " + wire.CodeName(rule.Code) + s.removeMember(ctx, e.hit, response)
		e.refusal.code = rule.Code // a fetch that has matched by its records has no plan
		if e.replacement != nil {
			response = e.replacement
		} else if err := e.refusal.apply(response); err != nil {
			e.takeHit().Fail(err)
			return e.writeResponse(client, frame)
		}
		e.hit.Delivered, e.hit.Rejected = event.Replaced, s.p.namesOf(placesOf(response))
		if frame, err = protocol.AppendResponse(nil, e.request.CorrelationID, response); err != nil {
			return err
		}
	}
	if err := e.writeResponse(client, frame); err != nil {
		return err
	}
	switch {
	case e.hit.Rule.Act != fault.Duplicate:
		e.takeHit().Done(outcome)
	case s.p.config.Login != nil && isDenied(response):
		e.takeHit().Miss("not sent again: " + outcome + ", and the proxy would repeat the request as its own user")
		e.endWrite()
		s.p.requests.drop(len(e.frame))
		e.frame = nil
	default:
		s.sendDuplicate(e)
	}
	return nil
}
