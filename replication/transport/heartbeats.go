package transport

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A heartbeatBatch collects the heartbeats and idle appends of all groups to one peer for a short time, and sends them
// as one frame. A thousand groups would otherwise send a thousand frames.
type heartbeatBatch struct {
	peer *Peer

	first  chan struct{} // signaled when the first heartbeat of a batch is added
	urgent chan struct{} // signaled when an Urgent heartbeat is added

	mu      sync.Mutex // guards the fields below
	waiting []heartbeat
	ended   bool // run has exited, so no more are sent
}

// run sends each batch of heartbeats to the peer BeatInterval after its first heartbeat was added, or urgentInterval
// after the first one that a caller waits for. It returns when the peer is removed.
func (b *heartbeatBatch) run() {
	for {
		select {
		case <-b.first:
			select {
			case <-time.After(b.peer.mesh.cfg.BeatInterval):
			case <-b.urgent:
				select {
				case <-time.After(urgentInterval):
				case <-b.peer.ctx.Done():
				}
			case <-b.peer.ctx.Done():
			}
			b.flush()
		case <-b.peer.ctx.Done():
			b.close()
			return
		}
	}
}

// An Idle is an append without entries that may wait for the next batch of heartbeats. It carries the commit index to a
// follower that holds the whole log.
type Idle struct{ *raft.AppendEntriesRequest }

// An Urgent is a heartbeat for whose response a caller is waiting.
type Urgent struct{ *raft.AppendEntriesRequest }

// urgentInterval is how long urgent heartbeats are collected, because all groups of a node may send one at the same time.
const urgentInterval = 50 * time.Millisecond

type heartbeat struct {
	group   Group
	request *raft.AppendEntriesRequest
	done    func(any, error)
}

// An encoded heartbeat consists of the group (24 bytes), the term (8), and the index (8) and term (8) of the previous
// entry and the commit index (8), which are zero except in an idle append. Its result is 1 byte that is nonzero if
// there is a response, followed by the response to an append.
const (
	heartbeatSize         = groupSize + 4*8
	heartbeatResponseSize = 1 + 8 + 8 + 1 + 1
	maxHeartbeats         = maxControl / heartbeatSize
)

// isHeartbeat reports whether an append carries nothing but its leader's term.
func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	return len(a.Entries) == 0 && a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && a.LeaderCommitIndex == 0
}

// close makes the batch reject further heartbeats, and flushes the waiting ones, which fail because the connection is gone.
func (b *heartbeatBatch) close() {
	b.mu.Lock()
	b.ended = true
	b.mu.Unlock()
	b.flush()
}

func (b *heartbeatBatch) add(group Group, a *raft.AppendEntriesRequest, urgent bool, done func(any, error)) {
	b.mu.Lock()
	if b.ended {
		b.mu.Unlock()
		done(nil, ErrUnreachable)
		return
	}
	b.waiting = append(b.waiting, heartbeat{group, a, done})
	first := len(b.waiting) == 1
	b.mu.Unlock()
	if first {
		signal(b.first)
	}
	if urgent {
		signal(b.urgent)
	}
}

// signal sends to c without blocking. If a signal is already pending, it does nothing, because the receiver will handle
// everything that came before.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// flush sends all collected heartbeats to the peer, in as few frames as possible. If there is no connection, their
// callbacks receive an error.
func (b *heartbeatBatch) flush() {
	b.mu.Lock()
	batch := b.waiting
	b.waiting = nil
	b.mu.Unlock()
	for len(batch) > 0 {
		n := min(len(batch), maxHeartbeats)
		b.send(batch[:n])
		batch = batch[n:]
	}
}

func (b *heartbeatBatch) send(batch []heartbeat) {
	out := make([]byte, 0, len(batch)*heartbeatSize)
	for _, one := range batch {
		out = putAppend(one.group.put(out), one.request)
	}
	b.peer.links[control].send(kindHeartbeats, Group{}, [][]byte{out}, func(_ any, body []byte, err error) {
		if err == nil && len(body) != len(batch)*heartbeatResponseSize {
			err = fmt.Errorf("node %d responded to %d heartbeats with %d bytes", b.peer.node, len(batch), len(body))
		}
		for i, one := range batch {
			if err != nil {
				one.done(nil, err)
				continue
			}
			one.done(decodeHeartbeatResponse(b.peer.node, body[i*heartbeatResponseSize:(i+1)*heartbeatResponseSize]))
		}
	})
}

func decodeHeartbeatResponse(node int32, b []byte) (any, error) {
	if b[0] == 0 {
		return nil, fmt.Errorf("node %d sent no response to a heartbeat of this group", node)
	}
	return decodeResponse(kindHeartbeats, node, b[1:])
}

// heartbeatTimeout bounds the wait for the groups of one frame, so that one that hangs does not hold back the responses
// of the others.
const heartbeatTimeout = 2 * time.Second

// handleHeartbeats passes each heartbeat in the frame body to Config.Receive. It returns a function that waits for
// their responses and encodes them as the body of one frame.
func (m *Mesh) handleHeartbeats(from int32, body []byte) func(context.Context) ([]byte, error) {
	waits, h := make([]Wait, len(body)/heartbeatSize), RequestHeader(from)
	for i := range waits {
		one := body[i*heartbeatSize : (i+1)*heartbeatSize]
		waits[i] = m.cfg.Receive(from, groupOf(one), readAppend(readerOf(one[groupSize:]), h))
	}
	return func(ctx context.Context) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, heartbeatTimeout)
		defer cancel()
		out := make([]byte, len(waits)*heartbeatResponseSize)
		for i, wait := range waits {
			response, err := wait(ctx)
			if err != nil {
				continue // leaves the status byte at 0, for no response
			}
			b, err := encodeResponse(response)
			if at := out[i*heartbeatResponseSize : (i+1)*heartbeatResponseSize]; err == nil && len(b) == len(at)-1 {
				at[0] = 1
				copy(at[1:], b)
			}
		}
		return out, nil
	}
}
