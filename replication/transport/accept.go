package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"
)

// accept takes connections until the mesh closes.
func (m *Mesh) accept() {
	for {
		c, err := m.cfg.Listener.Accept()
		if err != nil {
			if m.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			m.cfg.Logger.Warn("a node's connection was not accepted", "error", err)
			select {
			case <-time.After(minRedial): // out of file descriptors, say
			case <-m.ctx.Done():
			}
			continue
		}
		m.tasks.Go(func() { m.serve(c) })
	}
}

// maxHandshakes bounds the connections whose handshake is not finished.
const maxHandshakes = 64

// beginHandshake ends the oldest handshake if there are too many: a node needs milliseconds for
// its own, so others cannot keep it out by doing nothing. end must be called after the handshake.
func (m *Mesh) beginHandshake(cancel context.CancelFunc) (end func()) {
	own := &cancel
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.handshakes = append(m.handshakes, own); len(m.handshakes) > maxHandshakes {
		(*m.handshakes[0])() // a node dials again
		m.handshakes = slices.Delete(m.handshakes, 0, 1)
	}
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.handshakes = slices.DeleteFunc(m.handshakes, func(one *context.CancelFunc) bool { return one == own })
	}
}

// serve answers one connection until it ends.
func (m *Mesh) serve(raw net.Conn) {
	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })() // ends a handshake that hangs
	end := m.beginHandshake(cancel)
	r := newReader(raw)
	h, err := m.acceptHandshake(ctx, raw, r)
	end()
	if err != nil {
		_ = raw.Close() // it was told why, if it is a node
		if silent := h.version == 0 && errors.Is(err, io.EOF); !silent && ctx.Err() == nil {
			m.cfg.Logger.Warn("a connection to the nodes' listener was refused", "remote", raw.RemoteAddr().String(), "error", err)
		}
		return
	}
	c := newConn(raw, r, h.class)
	c.dialer = h
	if h.class == singleCall {
		c.close(m.readRequests(h, c))
		return
	}
	if !m.registerInbound(h, c) {
		c.close(ErrClosed)
		return
	}
	err = m.readRequests(h, c)
	c.close(err)
	m.unregisterInbound(h, c)
}

// registerInbound makes c the node's connection of this class. The older one is closed:
// what it sent late must not arrive after what this one brings.
func (m *Mesh) registerInbound(h hello, c *conn) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return false
	}
	key := inboundKey{h.from, h.class}
	if old := m.inbound[key]; old != nil {
		old.close(fmt.Errorf("node %d connected again", h.from))
	}
	m.inbound[key], m.incarnations[h.from] = c, h.incarnation
	return true
}

func (m *Mesh) unregisterInbound(h hello, c *conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if key := (inboundKey{h.from, h.class}); m.inbound[key] == c {
		delete(m.inbound, key)
	}
}

// maxUnanswered bounds the bytes of a connection's requests that wait for their
// answers; nothing more is read then.
const maxUnanswered = maxData

// readRequests hands requests on, in the order in which they came.
func (m *Mesh) readRequests(dialer hello, c *conn) error {
	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()
	room := semaphore.NewWeighted(maxUnanswered)
	for first := true; ; first = false {
		h, b, err := c.read()
		if err != nil {
			return err
		}
		introduction := introductionIn(h, *b.bytes)
		if first || introduction != nil {
			err := m.checkDialer(ctx, dialer, c, h.id, introduction)
			m.updateLinks(dialer, first, err)
			if err != nil {
				return err
			}
		}
		if introduction != nil {
			b.release()
			continue
		}
		if err := room.Acquire(ctx, int64(h.size)); err != nil {
			return err
		}
		done := func(answered bool) {
			room.Release(int64(h.size))
			if answered {
				b.release()
			}
		}
		if err := m.dispatch(ctx, dialer.from, c, h, *b.bytes, done); err != nil {
			return err
		}
	}
}

// dispatch puts a request in line and has its answer written when it is there;
// done says whether there was one. An error is of the frame itself and ends the
// connection.
func (m *Mesh) dispatch(ctx context.Context, from int32, c *conn, h header, body []byte, done func(answered bool)) error {
	var wait func(context.Context) ([]byte, error)
	if c.class == singleCall && h.kind != kindCall {
		return fmt.Errorf("transport: frame of kind %d from a visitor, who may call only", h.kind)
	}
	switch h.kind {
	case kindPing:
		if err := m.receivePing(from, body); err != nil {
			return err
		}
		wait = func(context.Context) ([]byte, error) { return nil, nil }
	case kindHeartbeats:
		if len(body)%heartbeatSize != 0 {
			return fmt.Errorf("transport: heartbeats of %d bytes, want a multiple of %d", len(body), heartbeatSize)
		}
		wait = m.answerHeartbeats(from, body)
	case kindCall:
		if len(body) < 4 {
			return fmt.Errorf("transport: call of %d bytes, want at least 4", len(body))
		}
		wait = func(ctx context.Context) ([]byte, error) { return m.call(ctx, from, body) }
	default:
		request, err := decode(h.kind, from, body)
		if err != nil {
			return err
		}
		answer := m.cfg.Receive(from, h.group, request)
		wait = func(ctx context.Context) ([]byte, error) {
			a, err := answer(ctx)
			if err != nil {
				return nil, err
			}
			return encodeAnswer(a)
		}
	}
	m.tasks.Go(func() {
		done(m.answer(ctx, c, h.id, wait))
	})
	return nil
}

// answer writes the answer to a request, and says whether there was one. If the request
// failed, its handler may still be reading it, so its memory is not used again.
func (m *Mesh) answer(ctx context.Context, c *conn, id uint64, wait func(context.Context) ([]byte, error)) (answered bool) {
	out := header{kind: kindAnswer, id: id}
	body, err := wait(ctx)
	answered = err == nil
	if err != nil {
		out.kind, body = kindRefusal, []byte(err.Error())
	}
	if errors.Is(err, ErrNotOpen) {
		out.kind, body = kindNotOpen, nil
	}
	if err := c.write(out, body); err != nil && ctx.Err() == nil {
		c.close(err) // an answer that cannot be sent would be waited for
	}
	return answered
}

// call answers another broker, in the time that it gives.
func (m *Mesh) call(ctx context.Context, from int32, body []byte) ([]byte, error) {
	if ms := binary.BigEndian.Uint32(body); ms > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, min(time.Duration(ms)*time.Millisecond, maxCall))
		defer cancel()
	}
	return m.cfg.Call(ctx, from, body[4:])
}

// Readmit closes the connections of nodes that Config.Admit refuses by now.
func (m *Mesh) Readmit(ctx context.Context) {
	m.mu.Lock()
	inbound := maps.Clone(m.inbound)
	m.mu.Unlock()
	for key, c := range inbound {
		if err := m.askAdmit(ctx, c.dialer, c.Conn); err != nil && ctx.Err() == nil {
			m.cfg.Logger.Warn("the connection of a node was closed", "peer", key.from, "error", err)
			c.close(err)
		}
	}
}
