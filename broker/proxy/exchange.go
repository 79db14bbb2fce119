package proxy

import (
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/commits"
	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/protocol"
)

// An exchange is a request and the plan for its response.
type exchange struct {
	request protocol.Request
	local   []byte // the response, if the proxy generates it
	hit     *fault.Hit
	event   *fault.Event // nil if the request was not inspected
	frame   []byte       // of a request that is sent again
	silent  bool         // no response of the broker is awaited
	sent    chan error   // if not nil, gets the result of the write that a silent exchange must wait for
	ends    bool         // nothing on this connection is forwarded after it
	resumed bool         // the broker has got the request before the proxy took over the connection
	bodyAt  int          // where the body begins in the frame of an inspected request

	decision    decision.State
	rejections  []rejection  // the errors for single partitions, which are not in hit
	delivery    *fault.Event // has the partitions with records; nil unless the rules were asked about the response
	deliveryHit *fault.Hit   // their fault, until it becomes hit
	shownHit    *fault.Hit   // the same, or their first rejection, for the watchers

	executed func()           // of Hit.HoldBack; nil unless a fault has held the request back
	commit   *commits.Attempt // nil unless the request is a commit that is tracked
	written  func()           // of Proxy.beginWrite
	confirm  func()           // of Progress.BeginCommit; nil unless the request is an OffsetCommit that changes an offset
	check    func()           // of session.recordCheck, for the end of a fault that lets the connection hang
}

// settle reports that the broker has executed the request of e, or never will.
func (e *exchange) settle() {
	if e.executed != nil {
		e.executed()
	}
}

// endWrite reports that a Produce request that a rule has held back, or its duplicate, can store nothing any more.
func (e *exchange) endWrite() {
	if e.written != nil {
		e.written()
	}
}

// takeHit returns the injected fault that applies to e, if any, and clears it, so that only one caller records its outcome.
func (e *exchange) takeHit() *fault.Hit {
	hit := e.hit
	e.hit = nil
	return hit
}

// abandon cleans up a request whose connection has ended: it records that as the outcome of its injected fault, if any,
// and releases the memory of its kept frame.
func (s *session) abandon(e *exchange) {
	e.settle()
	e.commit.End(commits.Failed)
	e.endWrite()
	e.missRejections(disconnected)
	if e.check != nil {
		e.check()
	}
	if e.hit != nil {
		e.hit.Miss(disconnected(e.hit))
	}
	if e.deliveryHit != nil {
		e.deliveryHit.Miss(disconnected(e.deliveryHit))
	}
	if e.frame != nil {
		s.p.requests.drop(len(e.frame))
	}
	e.hit, e.deliveryHit, e.frame, e.check = nil, nil, nil, nil
}
