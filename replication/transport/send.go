package transport

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// Send sends a Raft request to a group's replica on the peer, without waiting for the response. done is called once
// with the response or, at the latest when the connection ends, with an error; it must not block. The request's bytes
// may be reused when Send returns.
func (p *Peer) Send(group Group, req any, done func(response any, err error)) {
	switch r := req.(type) {
	case Idle:
		p.beats.add(group, r.AppendEntriesRequest, false, done)
		return
	case Urgent:
		if req = r.AppendEntriesRequest; isHeartbeat(r.AppendEntriesRequest) {
			p.beats.add(group, r.AppendEntriesRequest, true, done)
			return
		}
	case *raft.AppendEntriesRequest:
		if isHeartbeat(r) {
			p.beats.add(group, r, false, done)
			return
		}
	}
	k, parts, err := encode(req)
	if err != nil {
		done(nil, err)
		return
	}
	class := control
	if k == kindAppend || k == kindInstall {
		class = data
	}
	p.links[class].send(k, group, parts, func(response any, _ []byte, err error) { done(response, err) })
}

// Call sends a request to the peer's Config.Call handler, and blocks until the response arrives or ctx is done.
//
// Errors: ErrUnreachable (which may be ErrNotSent), the context's error, and the text of the peer's error.
func (p *Peer) Call(ctx context.Context, request []byte) ([]byte, error) {
	type result struct {
		response []byte
		err      error
	}
	wait := make(chan result, 1)
	var head [4]byte
	binary.BigEndian.PutUint32(head[:], callBudget(ctx))
	cancel := p.links[control].send(kindCall, Group{}, [][]byte{head[:], request}, func(_ any, body []byte, err error) {
		wait <- result{bytes.Clone(body), err}
	})
	select {
	case r := <-wait:
		return r.response, r.err
	case <-ctx.Done():
		cancel()
		return nil, fmt.Errorf("call to node %d: %w", p.node, ctx.Err())
	}
}

// CallAddress sends a request to the broker of whichever node listens at address, on a connection of its own, and
// returns the response. A new node that is not a peer yet uses it to announce itself.
//
// Errors: ErrRefused, those of Config.Introducer, the context's error, and the text of the other node's error.
func (m *Mesh) CallAddress(ctx context.Context, address string, request []byte) (response []byte, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(m.ctx, cancel)()
	raw, r, err := m.connect(ctx, address, anyNode, singleCall)
	if err != nil {
		return nil, fmt.Errorf("visit %s: %w", address, err)
	}
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })() // interrupts a call that hangs
	c := newConn(raw, r, singleCall)
	defer c.close(ErrClosed)
	if err := m.introduce(ctx, c, anyNode, address); err != nil {
		return nil, fmt.Errorf("visit %s: %w", address, err)
	}
	var head [4]byte
	binary.BigEndian.PutUint32(head[:], callBudget(ctx))
	if err := c.write(header{kind: kindCall, id: 1}, head[:], request); err != nil {
		return nil, fmt.Errorf("visit %s: %w", address, err)
	}
	h, b, err := c.read()
	if err != nil {
		return nil, fmt.Errorf("visit %s: %w", address, errors.Join(ctx.Err(), err))
	}
	defer b.release()
	if h.kind != kindResponse {
		return nil, fmt.Errorf("visit %s: %s", address, *b.bytes)
	}
	return bytes.Clone(*b.bytes), nil
}

// callBudget returns the time until ctx's deadline in ms, at least 1 and at most maxCall, as the peer's limit for a
// call. It returns 0, for no limit, if there is no deadline.
func callBudget(ctx context.Context) uint32 {
	deadline, ok := ctx.Deadline()
	if !ok {
		return 0
	}
	return uint32(max(1, min(time.Until(deadline), maxCall).Milliseconds()))
}

const maxCall = 10 * time.Minute
