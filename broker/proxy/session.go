package proxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/commits"
	"github.com/oncelog/oncelog/protocol"
)

const (
	keyProduce       = 0
	keySASLHandshake = 17
	keyApiVersions   = 18
	// maxInFlight limits the requests of a connection that await their response.
	maxInFlight = 1024
	minRequest  = 8 // a request's key, version and correlation id
	minResponse = 4 // a correlation id
)

// A session is a client's connection and the corresponding connection to a broker.
//
// forwardRequests runs in the session's own goroutine, and forwardResponses in a second. A third waits for bytes from
// the broker, so that the end of its connection is noticed while no response is due. The queue passes exchanges from
// the first to the second, in request order.
type session struct {
	p                *Proxy
	id               int64
	node             int32
	client, upstream *side
	queue            chan *exchange
	arrived          chan error    // bytes from the broker are available, or its connection has failed
	next             chan struct{} // they were read
	lastRule         string        // the id of the newest rule that has hit a request
	relayed          bool          // the client has dialed the broker's own address; see Proxy.Relay
	began            bool          // the client has sent a request
	own              bool          // the client is one of oncelog's commands that control a test
}

// An exchange is a request and the plan for its response.
type exchange struct {
	request protocol.Request
	local   []byte // the response, if the proxy generates it
	hit     *fault.Hit
	event   *fault.Event // nil if the request was not inspected
	frame   []byte       // of a request that is sent again
	silent  bool         // no response of the broker is awaited
	ends    bool         // nothing on this connection is forwarded after it

	executed func()           // of Hit.HoldBack; nil unless a fault has held the request back
	commit   *commits.Attempt // nil unless the request is a commit that is tracked
	written  func()           // of Proxy.beginWrite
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

func newSession(p *Proxy, client, upstream net.Conn, node int32) *session {
	return &session{
		p: p, id: p.lastConn.Add(1), node: node, client: newSide(client), upstream: newSide(upstream),
		queue: make(chan *exchange, maxInFlight), arrived: make(chan error), next: make(chan struct{}),
	}
}

// run forwards frames in both directions until one side ends, and returns the cause, or nil if a fault ended the session.
func (s *session) run() error {
	ctx, cancel := context.WithCancelCause(s.p.ctx)
	var tasks sync.WaitGroup
	end := func(err error) {
		cancel(err) // the first cause stays
		_ = s.client.Close()
		_ = s.upstream.Close()
	}
	tasks.Go(func() { s.listen(ctx) })
	tasks.Go(func() { end(s.forwardResponses(ctx)) })
	end(s.forwardRequests(ctx))
	tasks.Wait()
	close(s.queue)
	for e := range s.queue {
		s.abandon(e)
	}
	if cause := context.Cause(ctx); !errors.Is(cause, errFault) {
		return cause
	}
	return nil // the hit was logged
}

// errFault ends a session because of a fault rule.
var errFault = errors.New("a fault ends the connection")

// forwardRequests reads the client's requests and forwards them to the broker, subject to the fault rules, until an
// error or the end of the connection.
func (s *session) forwardRequests(ctx context.Context) error {
	for {
		size, head, err := s.client.beginFrame(minRequest, s.p.config.MaxFrame)
		if err != nil {
			return err
		}
		s.began = true
		request, body, err := protocol.ParseRequest(head)
		switch {
		case err != nil && request.Key == keyApiVersions && request.Version > 0:
			if err := s.rejectVersion(ctx, request, size); err != nil {
				return err
			}
			continue
		case err != nil:
			return err
		case request.Key == keySASLHandshake && request.Version == 0:
			return fmt.Errorf("SaslHandshake v0 is not supported; use v1: %w", protocol.ErrClose)
		}
		s.identify(request)
		e := &exchange{request: request}
		look := (s.p.faults.Wants(request.Key) || s.p.watched() || s.p.tracksCommit(request) || asksForCommits(request)) && !findsPage(request)
		look = look || s.p.tracksTarget(request)
		// Before an outage too, to tell progress from a repeated commit.
		look = look || s.p.config.Inside != nil && kmsg.Key(request.Key) == kmsg.OffsetCommit
		answered, known := expectsResponse(request, body)
		if look || !known {
			err = s.inspect(ctx, e, size)
		} else {
			commits.Of(s.p.faults).Progress.See(kmsg.Key(request.Key), nil)
			if answered {
				err = s.enqueue(ctx, e)
			}
			if err == nil {
				err = s.client.copyFrame(s.upstream, size)
			}
		}
		if err != nil {
			return err
		}
		if e.ends {
			return s.discardRequests(ctx)
		}
	}
}

// identify stops counting the session as that of a client, if r shows that it only waits or looks for the page.
func (s *session) identify(r protocol.Request) {
	if !s.own && r.Key == keyApiVersions && (findsPage(r) || r.ClientName() == commits.WaitClientID) {
		s.own = true
		s.p.clients.Add(-1)
	}
}

// expectsResponse reports, as answered, whether a request gets a response: only a Produce with acks=0 gets none. body
// may be a prefix of the request's body; known is false if acks cannot be read from it.
func expectsResponse(r protocol.Request, body []byte) (answered, known bool) {
	if r.Key != keyProduce {
		return true, true
	}
	b := body
	if r.Version >= 3 { // a transactional id comes first, compact from v9 on
		var size int
		if r.Version >= 9 {
			if len(b) == 0 || b[0] >= 0x80 {
				return false, false
			}
			size, b = int(b[0])-1, b[1:]
		} else {
			if len(b) < 2 {
				return false, false
			}
			size, b = int(int16(b[0])<<8|int16(b[1])), b[2:]
		}
		if size > len(b) {
			return false, false
		}
		b = b[max(size, 0):]
	}
	if len(b) < 2 {
		return false, false
	}
	return b[0] != 0 || b[1] != 0, true
}

// rejectVersion discards an ApiVersions request whose version the proxy cannot parse, and responds with
// UNSUPPORTED_VERSION as a broker would (KIP-511). The client then retries with an older version.
func (s *session) rejectVersion(ctx context.Context, r protocol.Request, size int) error {
	if _, err := io.CopyN(io.Discard, s.client.in, int64(4+size)); err != nil {
		return noEOF(err)
	}
	if err := s.client.endFrame(); err != nil {
		return err
	}
	response := kmsg.NewPtrApiVersionsResponse()
	response.ErrorCode = kerr.UnsupportedVersion.Code
	own := kmsg.NewApiVersionsResponseApiKey()
	own.ApiKey, own.MaxVersion = keyApiVersions, new(kmsg.ApiVersionsRequest).MaxVersion()
	response.ApiKeys = append(response.ApiKeys, own)
	local, err := protocol.AppendResponse(nil, r.CorrelationID, response)
	if err != nil {
		return err
	}
	return s.enqueue(ctx, &exchange{request: r, local: local})
}

func (s *session) enqueue(ctx context.Context, e *exchange) error {
	select {
	case s.queue <- e:
		return nil
	case <-ctx.Done():
		s.abandon(e)
		return context.Cause(ctx)
	}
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
	e.hit = s.p.faults.Decide(*e.event)
	commits.Of(s.p.faults).Progress.See(kmsg.Key(e.request.Key), message)
	s.p.seeTarget(e.event, e.hit)
	e.commit = s.p.beginCommit(e, message)
	e.written = s.p.beginWrite(e)
	s.p.notifyWatchers(Message{At: time.Now(), Conn: s.id, Peer: s.client.RemoteAddr().String(), Size: size, Raw: frame[4:], Event: e.event, Hit: e.hit})
	produce, ok := message.(*kmsg.ProduceRequest)
	answered := !ok || produce.Acks != 0
	if e.hit == nil {
		return s.forward(ctx, e, frame, answered)
	}
	s.lastRule = e.hit.RuleID
	s.p.logger.Info("fault hits", "rule", e.hit.RuleID, "act", e.hit.Act, "api", e.event.API(), "client", e.event.ClientID, "node", e.event.Node)
	return s.applyFault(ctx, e, message, frame, answered)
}

// readRequest reads and decodes the client's next request, of size bytes, and describes it in e.event.
func (s *session) readRequest(e *exchange, size int) (frame []byte, message kmsg.Request, err error) {
	if frame, err = s.client.readFrame(size); err != nil {
		return nil, nil, err
	}
	request, body, err := protocol.ParseRequest(frame[4:])
	if err != nil {
		return nil, nil, err
	}
	message = kmsg.RequestForKey(request.Key)
	message.SetVersion(request.Version)
	if err := protocol.Decode(message, body); err != nil {
		return nil, nil, err
	}
	e.event = &fault.Event{
		Key: request.Key, Version: request.Version, Conn: s.id, Port: protocol.PortOf(s.upstream.LocalAddr()),
		Correlation: request.CorrelationID, Node: s.node, ClientID: request.ClientName(),
	}
	e.event.Describe(message, s.p.topicName)
	return frame, message, nil
}

// forward sends a request's frame to the broker. If answered reports that a response is expected, it first queues e, so
// that the reader of the response finds it.
func (s *session) forward(ctx context.Context, e *exchange, frame []byte, answered bool) error {
	e.commit.Forward()
	if answered {
		if err := s.enqueue(ctx, e); err != nil {
			return err
		}
	}
	_, err := s.upstream.Write(frame)
	return err
}

// listen signals on s.arrived each time that a frame from the broker begins, or its connection ends. It waits for
// s.next before it checks again.
func (s *session) listen(ctx context.Context) {
	for {
		_, err := s.upstream.in.Peek(4)
		select {
		case s.arrived <- err:
		case <-ctx.Done():
			return
		}
		if err != nil {
			return
		}
		select {
		case <-s.next:
		case <-ctx.Done():
			return
		}
	}
}

// forwardResponses sends the client the responses, in the order of the requests, until an error ends the session.
func (s *session) forwardResponses(ctx context.Context) error {
	arrived := false // bytes from the broker have arrived
	for {
		e, err := s.nextExchange(ctx, &arrived)
		if err != nil {
			return err
		}
		if err := s.respond(ctx, e, &arrived); err != nil {
			s.abandon(e)
			return err
		}
	}
}

// respond completes one exchange: it waits for the broker's response and forwards it, unless the proxy handles the
// exchange itself. *arrived tracks whether unread bytes from the broker have been signaled.
func (s *session) respond(ctx context.Context, e *exchange, arrived *bool) error {
	if e.local != nil || e.silent {
		return s.finishLocally(ctx, e)
	}
	if !*arrived {
		select {
		case err := <-s.arrived:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	e.settle()
	if err := s.forwardResponse(ctx, e); err != nil {
		return err
	}
	*arrived = false
	select {
	case s.next <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// abandon cleans up a request whose connection has ended: it records that as the outcome of its injected fault, if any,
// and releases the memory of its kept frame.
func (s *session) abandon(e *exchange) {
	e.settle()
	e.commit.End(commits.Failed)
	e.endWrite()
	if e.hit != nil {
		e.hit.Miss(disconnected(e.hit))
	}
	if e.frame != nil {
		s.p.requests.drop(len(e.frame))
	}
	e.hit, e.frame = nil, nil
}

// nextExchange waits for the next queued exchange, or for the end of the session. It sets *arrived if bytes from the
// broker come first. An exchange is queued before its request is sent, so bytes with an empty queue are an error.
func (s *session) nextExchange(ctx context.Context, arrived *bool) (*exchange, error) {
	if !*arrived {
		select {
		case e := <-s.queue:
			return e, nil
		case err := <-s.arrived:
			if err != nil {
				return nil, err
			}
			*arrived = true
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	select {
	case e := <-s.queue:
		return e, nil
	default:
		return nil, fmt.Errorf("the broker sent a response without a request: %w", protocol.ErrClose)
	}
}
