package replication

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// sendTimeoutNow makes this replica campaign at once, without a pre-vote: Raft gets a
// TimeoutNow request.
func (t *groupTransport) sendTimeoutNow() {
	select {
	case t.consumer <- raft.RPC{Command: newTimeoutNow(), RespChan: make(chan raft.RPCResponse, 1)}:
	case <-t.stop:
	}
}

func newTimeoutNow() *raft.TimeoutNowRequest {
	return &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
}

// tryEnqueue gives Raft a request of this node's own, if its queue has room.
func (t *groupTransport) tryEnqueue(command any) bool {
	select {
	case t.consumer <- raft.RPC{Command: command, RespChan: make(chan raft.RPCResponse, 1)}:
		return true
	default:
		return false
	}
}

// A campaign counts the answers to the vote requests of this replica.
type campaign struct {
	mu         sync.Mutex // guards the fields below
	unanswered int
	ended      time.Time // when the last answer came; zero while some are missing
	ballot     *ballot   // of the newest term; nil if there has been none
}

// reset forgets the last campaign.
func (c *campaign) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = time.Time{}
}

func (c *campaign) requestSent() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unanswered++
	c.ended = time.Time{}
}

func (c *campaign) requestAnswered() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unanswered--; c.unanswered == 0 {
		c.ended = time.Now()
	}
}

// tallyTime is how long Raft may take to count the votes after the last answer.
const tallyTime = 50 * time.Millisecond

// hasEnded says whether every voter has answered. A candidate that does not lead by then
// has lost.
func (c *campaign) hasEnded(now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.ended.IsZero() && now.Sub(c.ended) >= tallyTime
}
