package proxy

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol"
)

// This file decodes the requests that rules or watchers need, and asks the rules about them.

// inspects reports whether the proxy must decode the request r.
func (p *Proxy) inspects(r protocol.Request) bool {
	if kmsg.Key(r.Key) == kmsg.OffsetCommit { // before a rule too, to tell progress from a repeated commit
		return true
	}
	wanted := func(key kmsg.Key) bool { return p.faults.Wants(key.Int16()) }
	concernsRule := p.faults.Wants(r.Key) || p.tracksPositions(r) || slices.ContainsFunc(decision.Replaces(r.Key), wanted)
	return (concernsRule || p.watched() || p.tracksCommit(r) || p.mayWaitForBroker(r) || asksForCommits(r)) && !findsPage(r)
}

// inspect reads and decodes the client's next request, of size bytes, and passes it to the fault rules and the traffic
// watchers. It then forwards the request or applies the fault of the matching rule.
func (s *session) inspect(ctx context.Context, e *exchange, size int) error {
	if err := s.p.requests.reserve(ctx, size); err != nil {
		return err
	}
	defer s.p.requests.release(size)
	frame, message, err := s.readRequest(e, size)
	if err != nil {
		return err
	}
	if s.commitsAfterRemoval(message) {
		return s.respondWithError(ctx, e, message, kerr.UnknownMemberID.Code)
	}
	s.p.findChanges(e, message)
	s.seePositions(e, message)
	e.hit = s.decide(e, decision.Arrival, e.event)
	traffic.Of(s.p.faults).Progress.See(kmsg.Key(e.request.Key), message)
	e.commit = s.p.beginCommit(e, message)
	e.written = s.p.beginWrite(e)
	e.replicated = s.p.replicatedWriteOf(e.event, message)
	m := Message{At: time.Now(), Conn: s.id, Peer: s.client.RemoteAddr().String(), Size: size, Raw: frame[4:], Event: e.event, Hit: e.hit}
	s.p.notifyWatchers(m)
	produce, ok := message.(*kmsg.ProduceRequest)
	answered := !ok || produce.Acks != 0
	switch {
	case e.hit == nil && e.decision.NeedsPartitions:
		return s.endSession(ctx, e, message, frame)
	case e.hit == nil:
		return s.forward(ctx, e, frame, answered)
	}
	rule, frame := e.hit.RuleID, e.prepareHold(message, frame)
	if err = s.applyFault(ctx, e, message, frame, answered); e.ends {
		s.endedBy.Store(&rule)
	}
	return err
}

// readRequest reads and decodes the client's next request, of size bytes, and describes it in e.event.
func (s *session) readRequest(e *exchange, size int) (frame []byte, message kmsg.Request, err error) {
	if frame, err = s.client.readFrame(size); err != nil {
		return nil, nil, err
	}
	message, err = s.decodeRequest(e, frame)
	return frame, message, err
}

// decodeRequest decodes a request frame, and describes it in e.event.
func (s *session) decodeRequest(e *exchange, frame []byte) (kmsg.Request, error) {
	request, body, err := protocol.ParseRequest(frame[4:])
	if err != nil {
		return nil, err
	}
	message := kmsg.RequestForKey(request.Key)
	message.SetVersion(request.Version)
	if err := protocol.Decode(message, body); err != nil {
		return nil, err
	}
	e.event, e.bodyAt = s.eventOf(request), len(frame)-len(body)
	e.event.Describe(message, s.p.topicName)
	return message, nil
}

// eventOf returns an event with the header of a request.
func (s *session) eventOf(r protocol.Request) *fault.Event {
	return &fault.Event{
		Key: r.Key, Version: r.Version, Conn: s.id, Port: protocol.PortOf(s.upstream.LocalAddr()),
		Correlation: r.CorrelationID, Node: s.node, ClientID: r.ClientName(), ProducerID: -1, ProducerEpoch: -1,
	}
}

// decide returns the next fault for e, or nil. request describes e at this stage.
func (s *session) decide(e *exchange, stage decision.Stage, request *fault.Event) *fault.Hit {
	asked := *request
	e.decision.Stage = stage
	decision.Attach(&asked, &e.decision)
	hit := s.p.faults.Decide(asked)
	if hit == nil {
		return nil
	}
	s.p.logger.Info("fault hits", "rule", hit.RuleID, "act", hit.Act, "api", request.API(), "client", request.ClientID, "node", request.Node)
	s.p.seeContent(hit, e.contentOf(hit))
	return hit
}
