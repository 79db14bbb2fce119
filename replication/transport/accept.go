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
	"syscall"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/oncelog/oncelog/internal/memory"
)

// accept accepts connections from the listener until the mesh closes, and serves each in its own goroutine.
func (m *Mesh) accept() {
	var logged time.Time
	for {
		c, err := m.cfg.Listener.Accept()
		if err != nil {
			if m.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			if errors.Is(err, syscall.EMFILE) {
				err = fmt.Errorf("%w: raise the limit on open files (ulimit -n)", err)
			}
			if time.Since(logged) >= time.Second {
				logged = time.Now()
				m.cfg.Logger.Warn("a node's connection was not accepted", "error", err)
			}
			select {
			case <-time.After(minRedial): // for example, out of file descriptors
			case <-m.ctx.Done():
			}
			continue
		}
		m.tasks.Go(func() { m.serve(c) })
	}
}

// maxHandshakes is the maximum number of connections with an unfinished handshake.
const maxHandshakes = 64

// beginHandshake registers a handshake that cancel aborts, and aborts the oldest one if there are more than
// maxHandshakes. A real node needs only milliseconds, so idle connections cannot lock it out. The caller must call end
// after the handshake.
func (m *Mesh) beginHandshake(cancel context.CancelFunc) (end func()) {
	own := &cancel
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.handshakes = append(m.handshakes, own); len(m.handshakes) > maxHandshakes {
		(*m.handshakes[0])() // a real node will dial again
		m.handshakes = slices.Delete(m.handshakes, 0, 1)
	}
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.handshakes = slices.DeleteFunc(m.handshakes, func(one *context.CancelFunc) bool { return one == own })
	}
}

// serve performs the handshake on an accepted connection, and then handles its requests until it closes.
func (m *Mesh) serve(raw net.Conn) {
	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })() // interrupts a handshake that hangs
	end := m.beginHandshake(cancel)
	r := newReader(raw)
	h, err := m.acceptHandshake(ctx, raw, r)
	end()
	if err != nil {
		_ = raw.Close() // a node has already been sent the reason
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

// registerInbound makes c the inbound connection for the node and connection class in the greeting h, or returns false
// if the mesh is closed. It closes the previous connection, whose late requests must not arrive after those of the new
// one.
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

// readRequests reads requests from c and dispatches them in arrival order, until the connection fails. It checks that
// the dialer may talk to this node at the first frame, and whenever the dialer introduces itself again.
func (m *Mesh) readRequests(dialer hello, c *conn) error {
	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()
	// At this total size of the requests that await their responses, no more are read. A larger request passes alone.
	maxPending := memory.Current().PeerRequests
	pending := semaphore.NewWeighted(maxPending)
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
		weight := min(int64(h.size), maxPending)
		if err := pending.Acquire(ctx, weight); err != nil {
			return err
		}
		done := func(succeeded bool) {
			pending.Release(weight)
			if succeeded {
				b.release()
			}
		}
		if err := m.dispatch(ctx, dialer.from, c, h, *b.bytes, done); err != nil {
			return err
		}
	}
}

// dispatch passes the request in a frame to its handler, and starts a goroutine that writes the response. That
// goroutine then calls done, with whether the handler succeeded. An error means that the frame is invalid, and ends the
// connection.
func (m *Mesh) dispatch(ctx context.Context, from int32, c *conn, h header, body []byte, done func(succeeded bool)) error {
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
			return fmt.Errorf("transport: heartbeats of %d bytes; the size must be a multiple of %d", len(body), heartbeatSize)
		}
		wait = m.handleHeartbeats(from, body)
	case kindCall:
		if len(body) < 4 {
			return fmt.Errorf("transport: call of %d bytes; it must have at least 4", len(body))
		}
		wait = func(ctx context.Context) ([]byte, error) { return m.call(ctx, from, body) }
	default:
		request, err := decode(h.kind, from, body)
		if err != nil {
			return err
		}
		await := m.cfg.Receive(from, h.group, request)
		wait = func(ctx context.Context) ([]byte, error) {
			a, err := await(ctx)
			if err != nil {
				return nil, err
			}
			return encodeResponse(a)
		}
	}
	m.tasks.Go(func() {
		done(m.respond(ctx, c, h.id, wait))
	})
	return nil
}

// respond calls wait for the result of request id, and writes it to c as a response or an error frame. It reports
// whether the request succeeded. If it failed, its handler may still be reading it, so its buffer must not be reused.
func (m *Mesh) respond(ctx context.Context, c *conn, id uint64, wait func(context.Context) ([]byte, error)) (succeeded bool) {
	out := header{kind: kindResponse, id: id}
	body, err := wait(ctx)
	succeeded = err == nil
	if err != nil {
		out.kind, body = kindRefusal, []byte(err.Error())
	}
	if errors.Is(err, ErrNotOpen) {
		out.kind, body = kindNotOpen, nil
	}
	if err := c.write(out, body); err != nil && ctx.Err() == nil {
		c.close(err) // otherwise the peer would keep waiting for the response
	}
	return succeeded
}

// call passes another broker's call to Config.Call and returns the response. The first 4 bytes of body are the caller's
// timeout in ms, or 0 for none.
func (m *Mesh) call(ctx context.Context, from int32, body []byte) ([]byte, error) {
	if ms := binary.BigEndian.Uint32(body); ms > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, min(time.Duration(ms)*time.Millisecond, maxCall))
		defer cancel()
	}
	return m.cfg.Call(ctx, from, body[4:])
}

// Readmit checks all inbound connections against Config.Admit again, and closes those that it now rejects.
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
