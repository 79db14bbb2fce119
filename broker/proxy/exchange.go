package proxy

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol"
)

// An exchange is a request and its response. It passes three stages, and each has its own fields:
//
//  1. arrival: inspect decodes the request, and asks the rules about it.
//  2. plan: applyFault carries out a fault of the request, and decides how the response is made.
//  3. delivery: forwardResponse asks the rules about the records of a fetch, and carries out the faults of the response.
//
// The goroutine of the requests owns the exchange until enqueue, at the end of the plan. Then that of the responses does.
//
// Each hit of a rule gets exactly one outcome. Until then, it is in one of these places:
//
//	place         from                  ended by
//	hit           arrival, or delivery  the function that carries out the fault; it calls takeHit
//	rejections    plan, or delivery     finishRejections; missRejections if the client cannot get them
//	delivery.hit  delivery              applyDeliveryFault moves it to hit, once an earlier fault has ended
//
// If the connection ends first, abandon ends the hits in all three.
type exchange struct {
	arrival
	plan
	delivery delivery

	decision   decision.State // what the rules remember between the stages
	hit        *fault.Hit     // the present fault of the whole exchange
	rejections []rejection    // the errors for single partitions
	held       *fault.Hit     // a hold that the response judges; see prepareHold
}

// An arrival is a request, and the trackers that wait for its outcome.
type arrival struct {
	request protocol.Request
	resumed bool // the broker has got the request before the proxy took over the connection

	// These are set only if the request was inspected.
	event   *fault.Event
	bodyAt  int              // where the body begins in its frame
	commit  *traffic.Attempt // nil unless the request is a commit that is tracked
	confirm func()           // of Offsets.BeginCommit; nil unless the request is an OffsetCommit
	written func()           // of Proxy.beginWrite

	replicated *replicatedWrite // nil unless a broker wait can hold the request
}

// A plan is how a request gets its response. The zero value forwards that of the broker.
type plan struct {
	local    []byte     // the response, if the proxy generates it
	silent   bool       // no response of the broker is awaited
	sent     chan error // if not nil, gets the result of the write that a silent exchange must wait for
	ends     bool       // nothing on this connection is forwarded after it
	frame    []byte     // of a request that is sent again
	removal  string     // the result of removeMember, for the outcome of the local response
	executed func()     // of Hit.HoldBack; nil unless a fault has held the request back
	victim   *victim    // the broker that a fault breaks at the response; nil if it was not surveyed

	// These are for an error that changes the broker's response.
	refusal     refusal
	replacement kmsg.Response // takes the place of that response; if it is nil, refusal is applied to it
	lookup      *lookup       // of a Metadata request; see rejectTopics
}

// A delivery is the response to a fetch that has records. It is zero unless the rules were asked about them.
type delivery struct {
	event *fault.Event // has the partitions with records
	hit   *fault.Hit   // a fault of the whole response
}

// settle reports that the broker has executed the request of e, or never will.
func (e *exchange) settle() {
	if e.executed != nil {
		e.executed()
	}
	e.replicated.settle()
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

// abandon cleans up a request whose connection has ended: it records that as the outcome of its injected faults, and releases
// the memory of its kept frame.
func (s *session) abandon(e *exchange) {
	e.settle()
	e.replicated.reportAnswer(false)
	e.commit.End(traffic.Failed)
	e.endWrite()
	e.missRejections(disconnected)
	for _, hit := range []*fault.Hit{e.hit, e.delivery.hit} {
		if hit != nil {
			hit.Miss(disconnected(hit))
		}
	}
	if e.frame != nil {
		s.p.requests.drop(len(e.frame))
	}
	e.hit, e.delivery.hit, e.frame = nil, nil, nil
}
