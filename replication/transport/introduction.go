package transport

import (
	"context"
	"errors"
	"fmt"
)

// After the greeting, the dialer's first frame is a call in which both nodes introduce themselves. Either may then
// reject the other, before any Raft request has been exchanged.

// callIntroduction is the first byte of an introduction. No request of Config.Call may begin with it.
const callIntroduction = 0xff

// introductionHead precedes the introduction in its frame: a call without a time limit.
var introductionHead = []byte{0, 0, 0, 0, callIntroduction}

var (
	errNotAccepted    = fmt.Errorf("%w: it did not accept this node's introduction; its log says why", ErrUnreachable)
	errNoIntroduction = errors.New("the node does not introduce itself: upgrade it")
)

// An Introducer decides which nodes of the same cluster id may talk to this one.
type Introducer interface {
	// Introduce returns this node's introduction to another node, which is -1 if only its address is known.
	Introduce(ctx context.Context, to int32) ([]byte, error)
	// Check returns an error if this node must not talk to the other one.
	Check(ctx context.Context, other Introduction) error
}

// An Introduction describes the node at the other end of a connection.
type Introduction struct {
	Node    int32  // -1 if this node dialed an address only
	Address string // of its listener
	// Inbound reports whether it dialed this node as one of its peers.
	Inbound bool
	// Body is the result of its Introduce, and is valid only during Check.
	Body []byte
}

// introduce exchanges introductions (the descriptions of themselves that nodes check with Config.Introducer) on a
// connection that this node has just dialed, and returns an error if either side rejects the other. Without an
// Introducer it does nothing.
func (m *Mesh) introduce(ctx context.Context, c *conn, to int32, address string) error {
	if m.cfg.Introducer == nil {
		return nil
	}
	defer context.AfterFunc(ctx, func() { c.close(ctx.Err()) })()
	own, err := m.cfg.Introducer.Introduce(ctx, to)
	if err != nil {
		return err
	}
	if err := c.write(header{kind: kindCall}, introductionHead, own); err != nil {
		return err
	}
	h, b, err := c.read()
	if err != nil {
		return fmt.Errorf("introduction: %w", errors.Join(ctx.Err(), err))
	}
	defer b.release()
	response := *b.bytes
	switch {
	case h.kind == kindRefusal:
		return errNoIntroduction
	case h.kind != kindResponse || len(response) < 2:
		return fmt.Errorf("the response to an introduction is a frame of kind %d with %d bytes", h.kind, len(response))
	}
	if err := m.cfg.Introducer.Check(ctx, Introduction{Node: to, Address: address, Body: response[1:]}); err != nil {
		return err
	}
	if response[0] == 0 {
		return errNotAccepted
	}
	return nil
}

// introductionIn returns the sender's introduction (its description of itself for Config.Introducer) in a request
// frame, or nil if the frame is another request.
func introductionIn(h header, body []byte) []byte {
	if n := len(introductionHead); h.kind == kindCall && len(body) > n && body[n-1] == callIntroduction {
		return body[n:]
	}
	return nil
}

// checkDialer checks a dialer's introduction with the Introducer, and responds to request id with the verdict and this
// node's own introduction. introduction is nil if the dialer began with another request; nothing is sent then. After an
// error, the caller must close the connection.
func (m *Mesh) checkDialer(ctx context.Context, dialer hello, c *conn, id uint64, introduction []byte) error {
	if m.cfg.Introducer == nil {
		if introduction == nil {
			return nil
		}
		return c.write(header{kind: kindRefusal, id: id}, []byte("this node takes no introductions"))
	}
	if introduction == nil {
		return errNoIntroduction
	}
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	other := Introduction{Node: dialer.from, Address: dialer.address, Inbound: dialer.class != singleCall, Body: introduction}
	refusal := m.cfg.Introducer.Check(ctx, other)
	own, err := m.cfg.Introducer.Introduce(ctx, dialer.from)
	if err == nil {
		err = c.write(header{kind: kindResponse, id: id}, putBool(nil, refusal == nil), own)
	}
	return errors.Join(refusal, err)
}

// updateLinks applies the result of checkDialer to this node's outgoing connections to the dialer. It redials
// immediately if the first frame of the dialer's connection was accepted, and closes them if a later introduction was
// rejected.
func (m *Mesh) updateLinks(dialer hello, first bool, refusal error) {
	p := m.Peer(dialer.from)
	switch {
	case p == nil || dialer.class == singleCall:
	case first && refusal == nil: // not earlier, or nodes that reject each other would dial without a pause
		p.redial()
	case !first && refusal != nil: // they were accepted with its previous introduction
		p.closeConnections(fmt.Errorf("%w: %w", ErrUnreachable, refusal))
	}
}

// Reintroduce sends this node's introduction (its description of itself from Config.Introducer) again on its open
// connections, after it has changed. A peer that no longer accepts it closes them.
func (m *Mesh) Reintroduce(ctx context.Context) error {
	for _, p := range m.Peers() {
		own, err := m.cfg.Introducer.Introduce(ctx, p.node)
		if err != nil {
			return err
		}
		for _, l := range p.links {
			// A connection that fails is dialed again, and begins with an introduction.
			l.send(kindCall, Group{}, [][]byte{introductionHead, own}, func(any, []byte, error) {})
		}
	}
	return nil
}
