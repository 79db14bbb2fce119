package proxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol"
)

const (
	keyProduce       = 0
	keyFetch         = 1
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
	socket           net.Conn // of the client, below TLS
	dial             dialFunc // opens further connections for the client's requests
	queue            chan *exchange
	arrived          chan error    // bytes from the broker are available, or its connection has failed
	next             chan struct{} // they were read
	relayed          bool          // the client has dialed the broker's own address; see Proxy.Relay
	began            bool          // the client has sent a request
	own              bool          // the client is one of oncelog's commands that control a test

	endedBy atomic.Pointer[string] // the id of the rule after whose fault nothing is forwarded
	fetch   atomic.Pointer[keptFetch]

	removedFrom atomic.Pointer[string] // the group from which a rule has removed the client, until it joins again
}

func newSession(p *Proxy, client, upstream net.Conn, node int32) *session {
	return &session{
		p: p, id: p.lastConn.Add(1), node: node, client: newSide(client), upstream: newSide(upstream), dial: p.config.Dial,
		socket: client, queue: make(chan *exchange, maxInFlight), arrived: make(chan error), next: make(chan struct{}),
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
		if s.endedBy.Load() != nil {
			return s.discardRequests(ctx)
		}
		isFirst := !s.began
		s.began = true
		request, body, err := protocol.ParseRequest(head)
		switch {
		case isFirst && s.isRefused(request): // the older connections have ended with the kill
			reset(s.socket)
			return errFault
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
		s.seeJoin(request)
		e := &exchange{request: request}
		s.keepFetch(e, head, size)
		if deletesOffsets(request) {
			traffic.Of(s.p.faults).Offsets.Forget()
		}
		answered, known := expectsResponse(request, body)
		if s.p.inspects(request) || !known {
			err = s.inspect(ctx, e, size)
		} else {
			traffic.Of(s.p.faults).Progress.See(kmsg.Key(request.Key), nil)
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
		if err := s.awaitAnswer(ctx, e.replicated); err != nil {
			return err
		}
	}
}

// identify stops counting the session as that of a client, if r shows that it only waits or looks for the page.
func (s *session) identify(r protocol.Request) {
	if !s.own && r.Key == keyApiVersions && (findsPage(r) || r.ClientName() == traffic.WaitClientID) {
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
	local, err := protocol.AppendResponse(nil, r.CorrelationID, unsupportedVersion(new(kmsg.ApiVersionsRequest).MaxVersion()))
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

// forward sends a request's frame to the broker, once no broker wait holds it. If answered reports that a response is expected,
// it first queues e, so that the reader of the response finds it.
func (s *session) forward(ctx context.Context, e *exchange, frame []byte, answered bool) error {
	if err := s.holdForBroker(ctx, e); err != nil {
		s.abandon(e)
		return err
	}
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
		e.replicated.reportAnswer(true)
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
	if err := s.holdResponseForBroker(ctx, e); err != nil {
		return err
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
