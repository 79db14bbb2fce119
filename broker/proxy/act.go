package proxy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
)

// applyFault carries out the fault of e.hit on a request, given decoded and as its frame, or arranges for it to be
// applied to the response. answered reports whether the request expects a response.
func (s *session) applyFault(ctx context.Context, e *exchange, request kmsg.Request, frame []byte, answered bool) error {
	rule := e.hit.Rule
	e.hit.Forwarded = event.Passed
	if !answered {
		e.hit.Action = event.NoResponse
	}
	if rule.Act.Apart() {
		if rule.At == "response" && answered {
			if s.p.causesBrokerWait(rule) { // now, so that the fault follows the response at once
				e.victim = s.p.survey(ctx, s.node)
			}
			return s.forward(ctx, e, frame, true)
		}
		s.p.applyBrokerFault(ctx, e.takeHit(), nil)
		return s.forward(ctx, e, frame, answered)
	}
	switch rule.Act {
	case fault.Drop:
		s.p.withhold(e.hit, event.Dropped, request)
		e.ends, e.silent = true, true
		return s.enqueue(ctx, e)
	case fault.LoseAnswer, fault.Close:
		e.ends = true
		if answered && (rule.Act == fault.LoseAnswer || rule.At == "response") {
			return s.forward(ctx, e, frame, true)
		}
		e.silent, e.sent = true, make(chan error, 1)
		err := s.forward(ctx, e, frame, true) // queues e first, because the broker can respond before the write returns
		e.sent <- err
		return err
	case fault.Delay, fault.Reorder, fault.Hold:
		if rule.Act == fault.Delay && rule.At == "response" && answered {
			return s.forward(ctx, e, frame, true)
		}
		s.p.withhold(e.hit, event.Delayed, request)
		return s.holdBack(ctx, e, frame, answered)
	case fault.Duplicate:
		return s.duplicate(ctx, e, frame, answered)
	case fault.Error:
		if metadata, ok := request.(*kmsg.MetadataRequest); ok && decision.IsPartitionError(e.request.Key, rule.Code) {
			return s.rejectTopics(ctx, e, metadata, frame)
		}
		if e.decision.FailsPartitions {
			return s.rejectPartitions(ctx, e, request, frame, answered)
		}
		return s.injectError(ctx, e, request, frame, answered)
	}
	panic("an act that nobody does: " + rule.Act)
}

// stores lists the requests that store records or offsets, and that a broker answers without waiting for other clients.
var stores = []kmsg.Key{kmsg.Produce, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.EndTxn}

// holdBack forwards a request once its Delay, Reorder or Hold rule lets it go.
func (s *session) holdBack(ctx context.Context, e *exchange, frame []byte, answered bool) (err error) {
	hit := e.takeHit()
	defer e.endWrite()
	executed, signalExecuted := context.WithCancel(ctx)
	defer signalExecuted()
	if answered && slices.Contains(stores, kmsg.Key(e.request.Key)) {
		release := hit.HoldBack()
		e.executed = func() {
			release()
			signalExecuted()
		}
	}
	if err = s.wait(ctx, hit, "held"); err != nil {
		s.abandon(e)
		return err
	}
	if err = s.forward(ctx, e, frame, answered); err == nil && answered && e.written != nil {
		<-executed.Done() // if the client has gone, the next read would end the session before the broker responds
	}
	return err
}

// wait blocks until the Delay, Reorder or Hold rule of hit lets its message go. It records the outcome, which for Hold is held,
// and returns an error if ctx ends first.
func (s *session) wait(ctx context.Context, hit *fault.Hit, held string) error {
	defer s.p.stall(hit)()
	switch hit.Act {
	case fault.Delay:
		outcome, err := delay(ctx, hit)
		hit.Done(outcome)
		return err
	case fault.Reorder:
		return s.reorder(ctx, hit)
	}
	hit.Begin(held)
	if hit.Last(ctx) != nil {
		hit.Over(disconnected(hit))
		return context.Cause(ctx)
	}
	hit.Over("let go")
	return nil
}

// reorder blocks until enough other requests have overtaken that of hit, or the time of its Reorder rule is over. It
// records the outcome, and returns an error if ctx ends first.
func (s *session) reorder(ctx context.Context, hit *fault.Hit) error {
	o := s.p.startReorder(s.id, hit.Rule)
	defer s.p.endReorder(o)
	select {
	case <-o.done:
		hit.Done(fmt.Sprintf("overtaken by %d", hit.Rule.Behind))
	case <-time.After(hit.Rule.For):
		hit.Miss(fmt.Sprintf("no other request overtook it within %v", hit.Rule.For))
	case <-hit.Finished():
		hit.Miss("no other request overtook it before the test ended")
	case <-ctx.Done():
		hit.Miss(disconnected(hit))
		return context.Cause(ctx)
	}
	return nil
}

// delay blocks for the duration of the Delay rule of hit, or until its test has ended. It returns a description of the
// outcome, and an error if ctx ends first.
func delay(ctx context.Context, hit *fault.Hit) (outcome string, err error) {
	select {
	case <-time.After(hit.Rule.For):
		return fmt.Sprintf("delayed by %v", hit.Rule.For), nil
	case <-hit.Finished():
		return "delayed until the test ended", nil
	case <-ctx.Done():
		return disconnected(hit), context.Cause(ctx)
	}
}

// disconnected notes that the connection of hit has ended before its fault, and returns that outcome.
func disconnected(hit *fault.Hit) string {
	hit.Action = cmp.Or(hit.Action, event.Disconnect)
	hit.Delivered = event.Dropped
	if hit.Forwarded == event.Delayed {
		hit.Forwarded = event.Dropped
	}
	return "the connection ended first"
}

// A reorderWait is a request that is held until other requests have got their responses.
type reorderWait struct {
	conn int64
	rule fault.Rule
	left int64
	done chan struct{}
}

func (p *Proxy) startReorder(conn int64, rule fault.Rule) *reorderWait {
	o := &reorderWait{conn: conn, rule: rule, left: rule.Behind, done: make(chan struct{})}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.slow[o] = struct{}{}
	return o
}

func (p *Proxy) endReorder(o *reorderWait) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.slow, o)
}

// countResponse counts the completed exchange e as overtaking each matching request that a Reorder rule holds on
// another connection, and releases those that have been overtaken often enough.
func (p *Proxy) countResponse(e *exchange) {
	if e.event == nil && e.delivery.event == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for o := range p.slow {
		if o.left == 0 || !o.isOvertakenBy(e) {
			continue
		}
		if o.left--; o.left == 0 {
			close(o.done)
		}
	}
}

// isOvertakenBy reports whether e is on another connection, and the rule of o matches it.
func (o *reorderWait) isOvertakenBy(e *exchange) bool {
	match := &o.rule.Match
	matches := func(event *fault.Event) bool {
		return event != nil && event.Conn != o.conn && match.Matches(event) && !decision.Spares(match.Client, event.ClientID)
	}
	skipsIdle := o.rule.Idle == "no" && decision.CanBeIdle(e.request.Key) && e.changesFor(match) == 0
	skipsLookup := len(match.APIs) == 0 && o.rule.Times > 0 && decision.IsLookup(e.request.Key)
	return matches(e.event) && !skipsIdle && !skipsLookup || matches(e.delivery.event)
}

// duplicate forwards a request and keeps its frame, so that it is sent again after the response. It does not repeat a
// request without a response (answered is false): the proxy could not see that the client lacks a permission, and would
// use its own.
func (s *session) duplicate(ctx context.Context, e *exchange, frame []byte, answered bool) error {
	switch {
	case !answered:
		e.takeHit().Miss("not sent again: a client with acks=0 does not retry, so set acks=1 or acks=all")
		e.endWrite()
	case !s.p.requests.keep(len(frame)):
		e.takeHit().Fail(fmt.Errorf("the proxy holds too much data to keep %d more bytes", len(frame)))
		e.endWrite()
	default:
		e.frame = frame
	}
	return s.forward(ctx, e, frame, answered)
}

// sendDuplicate starts a goroutine that resends the request of e on a new connection after the fault rule's delay, and
// then records the outcome in e's hit.
func (s *session) sendDuplicate(e *exchange) {
	p, hit, frame, node := s.p, e.takeHit(), e.frame, s.node
	e.frame = nil
	sent := p.stall(hit)
	p.wg.Go(func() {
		defer sent()
		defer e.endWrite()
		defer p.requests.drop(len(frame))
		if hit.Rule.After > 0 {
			select {
			case <-time.After(hit.Rule.After):
			case <-p.ctx.Done():
			case <-hit.Finished():
				hit.Fail(fmt.Errorf("the test ended before the request was sent again, %v later", hit.Rule.After))
				return
			}
		}
		hit.Forwarded = event.Repeated
		outcome, err := p.resend(s.dial, e.request, frame, node)
		if err != nil {
			hit.Miss(fmt.Sprint("not sent again: ", err))
			return
		}
		hit.Done(outcome)
	})
}

// resend sends a request's frame to node on a new connection of dial, and returns a description of the outcome.
func (p *Proxy) resend(dial dialFunc, r protocol.Request, frame []byte, node int32) (outcome string, err error) {
	c, _, err := p.dialWith(p.ctx, dial, node)
	if err != nil {
		return "", err
	}
	defer p.untrackConn(c)
	if err := p.trackConn(c); err != nil {
		return "", err
	}
	up := newSide(c)
	if err := p.logIn(p.ctx, up); err != nil {
		return "", err
	}
	response, err := p.roundTrip(up, r, frame)
	if err != nil {
		return "", err
	}
	return "sent again; the broker responded with " + outcomeOf(response), nil
}

// injectError carries out an Error rule: it queues an error response instead of forwarding the request or, with
// at=response, forwards it so that the broker's response gets the error. If answered is false, meaning that no response
// is expected, it has the connection closed.
//
// NOT_LEADER_OR_FOLLOWER names no new leader, so the client requests metadata. A response without a
// field for the code passes unchanged. For Metadata, a code that is not one of a topic or its
// partitions (see rejectTopics) gives a response without brokers, which most clients ignore.
func (s *session) injectError(ctx context.Context, e *exchange, request kmsg.Request, frame []byte, answered bool) error {
	rule := e.hit.Rule
	places, _ := s.p.requestedParts(request)
	if !decision.IsSessionError(e.request.Key, rule.Code) {
		e.hit.Rejected = s.p.namesOf(places)
	}
	if rule.At != "response" {
		s.p.withhold(e.hit, event.Dropped, request)
	}
	switch {
	case !answered: // a broker can reject a Produce with acks=0 only by disconnecting
		e.ends, e.silent = true, true
		if rule.At == "response" {
			if _, err := s.upstream.Write(frame); err != nil {
				s.abandon(e)
				return err
			}
		}
		return s.enqueue(ctx, e)
	case rule.At == "response":
		needsResult := request.Key() == kmsg.JoinGroup.Int16() && rule.Code == kerr.MemberIDRequired.Code // this error gives the member its id
		if e.refusal = refusalOf(request, rule.Code); !needsResult && !listsResults(e.request.Key) {
			if response, err := errorResponse(request, rule.Code); err == nil { // otherwise the broker's response may have a field for it
				e.replacement = response
			}
		}
		return s.forward(ctx, e, frame, true)
	}
	response, err := errorResponse(request, rule.Code)
	if err == nil {
		e.local, err = protocol.AppendResponse(nil, e.request.CorrelationID, response)
	}
	if err != nil {
		e.hit.Forwarded, e.hit.Digests, e.hit.Event.DigestsWithoutHeaders = event.Passed, "", ""
		e.takeHit().Fail(err)
		return s.forward(ctx, e, frame, true)
	}
	e.removal = s.removeMember(ctx, e.hit, nil)
	return s.enqueue(ctx, e)
}

// listsResults reports whether the responses of an API key can have partitions that the request does not name.
func listsResults(key int16) bool {
	return protocol.IsFetch(key) || kmsg.Key(key) == kmsg.OffsetFetch || kmsg.Key(key) == kmsg.Metadata
}

// endSession responds to a fetch as if its session were out of step. The client then names all its partitions in its next fetch,
// and replaces the session. It forwards a request that is in no session, or that closes it.
//
// This lets a rule reject the partitions that a session leaves out. The rule's error would never
// reach the application as an error of the whole response, and an idle consumer would miss it if
// the rule waited for a record.
func (s *session) endSession(ctx context.Context, e *exchange, request kmsg.Request, frame []byte) error {
	var code int16
	if fetch, ok := request.(*kmsg.FetchRequest); ok && fetch.SessionEpoch > 0 {
		code = kerr.InvalidFetchSessionEpoch.Code
	} else if fetch, ok := request.(*kmsg.ShareFetchRequest); ok && fetch.ShareSessionEpoch > 0 {
		code = kerr.InvalidShareSessionEpoch.Code
	} else {
		return s.forward(ctx, e, frame, true)
	}
	return s.respondWithError(ctx, e, request, code)
}

// respondWithError queues an error response for a request that no rule has hit, instead of forwarding it.
func (s *session) respondWithError(ctx context.Context, e *exchange, request kmsg.Request, code int16) error {
	response, err := errorResponse(request, code)
	if err == nil {
		e.local, err = protocol.AppendResponse(nil, e.request.CorrelationID, response)
	}
	if err != nil {
		return err
	}
	return s.enqueue(ctx, e)
}
