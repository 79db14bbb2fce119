package proxy

import (
	"cmp"
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/hangup"
	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol"
)

// This file holds a request back during a broker wait; see broker_wait.go.

// replicatedAPIs lists the requests that a broker wait can hold.
var replicatedAPIs = []kmsg.Key{
	kmsg.Produce, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn,
}

// mayWaitForBroker reports whether a broker wait may affect the request r now.
func (p *Proxy) mayWaitForBroker(r protocol.Request) bool {
	key := kmsg.Key(r.Key)
	return (slices.Contains(replicatedAPIs, key) || key == kmsg.FindCoordinator) && len(p.brokerWaits.active()) > 0
}

// A replicatedWrite is a request to which Kafka responds only when all in-sync replicas have stored it. Its methods do
// nothing on nil.
type replicatedWrite struct {
	parts      []fault.Part  // of a Produce request
	topic, key string        // otherwise the internal topic, and the group or the transactional id
	timeout    time.Duration // after which Kafka responds with an error; 0 for never

	// These are set once a broker wait holds it.
	turn     *turn
	timedOut bool      // it was let go at its timeout
	isSent   bool      // the broker has got it at once, and its response is held instead
	executed func()    // tells the waits that the broker has executed it, or never will
	answered chan bool // receives whether the client has got the response
}

// replicatedWriteOf returns the description of a decoded request, or nil if no broker wait can affect it.
func (p *Proxy) replicatedWriteOf(e *fault.Event, request kmsg.Request) *replicatedWrite {
	config := &p.config.Stalls
	if config.SessionTimeout <= 0 || !slices.Contains(replicatedAPIs, kmsg.Key(e.Key)) || decision.Spares("", e.ClientID) {
		return nil
	}
	switch request := request.(type) {
	case *kmsg.ProduceRequest:
		if request.Acks != -1 {
			return nil
		}
		return &replicatedWrite{parts: e.Parts, timeout: time.Duration(max(request.TimeoutMillis, 1)) * time.Millisecond}
	case *kmsg.OffsetCommitRequest:
		return &replicatedWrite{topic: leaders.Groups, key: request.Group, timeout: config.CommitTimeout}
	case *kmsg.TxnOffsetCommitRequest:
		return &replicatedWrite{topic: leaders.Groups, key: request.Group, timeout: config.CommitTimeout}
	}
	if e.TransactionalID == "" { // an idempotent producer gets its id without a write
		return nil
	}
	return &replicatedWrite{topic: leaders.Transactions, key: e.TransactionalID}
}

// covers reports whether writes to a partition wait during s.
func (s *brokerWait) covers(p partitionInfo) bool {
	return slices.Contains(p.Replicas, s.broker.NodeID)
}

// holds reports whether w waits during s.
func (s *brokerWait) holds(w *replicatedWrite) bool {
	if w.topic == "" {
		return slices.ContainsFunc(w.parts, func(part fault.Part) bool { return s.covers(s.partition(part.Topic, part.Partition)) })
	}
	return s.covers(s.partitionFor(w.topic, w.key))
}

// brokerWaitFor returns the oldest broker wait that holds w, or nil.
func (s *session) brokerWaitFor(w *replicatedWrite) *brokerWait {
	for _, one := range s.p.brokerWaits.active() {
		if one.ctx.Err() == nil && one.holds(w) {
			return one
		}
	}
	return nil
}

// isCutOff reports whether the broker of s is paused or isolated. Its requests then wait there, so the proxy need not hold them.
func (s *session) isCutOff() bool {
	state := s.p.config.Stalls.Brokers.State(s.node)
	return state == "paused" || state == "isolated"
}

// holdForBroker blocks while a broker wait holds the request of e, or until the request's timeout. It returns an error if ctx
// ends first.
func (s *session) holdForBroker(ctx context.Context, e *exchange) error {
	w := e.replicated
	if w == nil || e.silent {
		return nil
	}
	first := s.brokerWaitFor(w)
	if first == nil {
		return nil
	}
	w.executed = s.p.trackStalled(e, first)
	if s.isCutOff() {
		return nil
	}
	w.answered = make(chan bool, 1)
	w.isSent = w.topic != "" // Kafka's coordinator checks a request on its arrival
	if w.isSent {
		return nil
	}
	return s.waitOut(ctx, e)
}

// holdResponseForBroker blocks while a broker wait holds the response of e, or until the request's timeout.
func (s *session) holdResponseForBroker(ctx context.Context, e *exchange) error {
	if e.replicated == nil || !e.replicated.isSent {
		return nil
	}
	return s.waitOut(ctx, e)
}

// waitOut blocks until no broker wait holds e and its turn has come, or until its timeout. It returns an error if ctx ends first.
func (s *session) waitOut(ctx context.Context, e *exchange) error {
	w := e.replicated
	var timeout <-chan time.Time
	if w.timeout > 0 {
		timeout = time.After(w.timeout)
	}
	for next := s.brokerWaitFor(w); next != nil; next = s.brokerWaitFor(w) {
		earlier := w.turn
		w.turn = s.p.brokerWaits.join(next, s.node, e.event.ClientID)
		earlier.leave() // only now, so that neither the end of a test nor a later request slips in between
		for wait := next.ctx.Done(); wait != nil; wait = w.turn.previous() {
			select {
			case <-wait:
			case <-timeout:
				w.timedOut = true
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
	}
	return nil
}

// trackStalled tells the waits that s holds the request of e. It returns the function for replicatedWrite.executed.
func (p *Proxy) trackStalled(e *exchange, s *brokerWait) (executed func()) {
	w, end, written := e.replicated, p.stallRequest(e.event, s.hit), func() {}
	if e.request.Key == keyProduce {
		write := writeOf(e.event)
		write.Rule, write.Due = traffic.Rule{ID: s.hit.RuleID, Act: string(s.hit.Act)}, s.due
		written = traffic.Of(p.faults).HoldWrite(write)
	}
	return sync.OnceFunc(func() {
		written()
		if w.timedOut { // on Kafka, readers would not see it yet, and its client's retries follow
			context.AfterFunc(w.turn.wait.ctx, end)
		} else {
			end()
		}
	})
}

// settle reports that the broker has executed w, or never will.
func (w *replicatedWrite) settle() {
	if w != nil && w.executed != nil {
		w.executed()
		w.turn.leave()
	}
}

// reportAnswer reports whether the client has got the response to w. Only the first call counts.
func (w *replicatedWrite) reportAnswer(isSent bool) {
	if w != nil {
		select {
		case w.answered <- isSent:
		default:
		}
	}
}

// awaitAnswer blocks until the client has got the response to w, if a broker wait has held it. It returns an error if the client
// has gone. As on Kafka, the requests behind w are then discarded, so they cannot undo the client's later ones.
func (s *session) awaitAnswer(ctx context.Context, w *replicatedWrite) error {
	if w == nil || w.answered == nil {
		return nil
	}
	select {
	case isSent := <-w.answered:
		if !isSent || hangup.Seen(s.client.Conn) {
			return io.EOF
		}
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// withTimeout returns the response frame of e with the errors that Kafka gives to a write whose replicas are late. Such a
// write is stored nevertheless.
func (p *Proxy) withTimeout(e *exchange, frame []byte) ([]byte, error) {
	response, err := decodeResponse(e.request, frame)
	if err != nil {
		return nil, err
	}
	if produce, ok := response.(*kmsg.ProduceResponse); ok {
		wait := e.replicated.turn.wait
		for _, t := range produce.Topics {
			for i, one := range t.Partitions {
				if one.ErrorCode == 0 && wait.covers(wait.partition(cmp.Or(t.Topic, p.topicName(t.TopicID)), one.Partition)) {
					t.Partitions[i].ErrorCode = kerr.RequestTimedOut.Code
				}
			}
		}
	} else if outcomeOf(response) == "ok" {
		if err := (refusal{code: kerr.CoordinatorNotAvailable.Code}).apply(response); err != nil {
			return nil, err
		}
	}
	return protocol.AppendResponse(nil, e.request.CorrelationID, response)
}

// A turn is the place of a request in the queue of a broker wait. Kafka has stored such a request on its arrival, so a client's
// retry on another connection must not overtake it.
type turn struct {
	waits  *brokerWaits
	wait   *brokerWait
	node   int32
	client string
	left   chan struct{}
	remove func()
}

// join appends a client's request for the broker node to the queue of one. The end of its test waits until it has left.
func (s *brokerWaits) join(one *brokerWait, node int32, client string) *turn {
	t := &turn{waits: s, wait: one, node: node, client: client, left: make(chan struct{})}
	release := one.hit.HoldBack()
	t.remove = sync.OnceFunc(func() {
		s.mu.Lock()
		one.queue = slices.DeleteFunc(one.queue, func(other *turn) bool { return other == t })
		s.mu.Unlock()
		close(t.left)
		release()
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	one.queue = append(one.queue, t)
	return t
}

// leave removes t from its queue. It does nothing on nil, and can be repeated.
func (t *turn) leave() {
	if t != nil {
		t.remove()
	}
}

// previous returns a channel that is closed when the request before t leaves the queue, among those of the same client for
// the same broker. It returns nil if t is the first.
func (t *turn) previous() <-chan struct{} {
	t.waits.mu.Lock()
	defer t.waits.mu.Unlock()
	for _, other := range slices.Backward(t.wait.queue[:slices.Index(t.wait.queue, t)]) {
		if other.node == t.node && other.client == t.client {
			return other.left
		}
	}
	return nil
}
