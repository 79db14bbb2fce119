package replication

import (
	"sync"

	"github.com/hashicorp/raft"
)

// maxBehind is the number of bytes that a follower may lack without being throttled as catching up.
const maxBehind = 512 << 10

// A throttle keeps followers that are catching up from starving the others, and bounds the leaders' memory. Only a few
// appends to a node that is far behind are in flight at a time, regardless of the number of partitions. Appends to a
// node that is nearly current never wait.
//
// An append has at most maxSendBytes, or one batch, and at most two are in flight to a node that is catching up. A node
// downloads at most maxStaging compacted logs at a time.
type throttle struct {
	staging chan struct{} // semaphore for downloads of compacted logs

	mu    sync.Mutex              // guards the fields below
	lanes map[int32]chan struct{} // by node, a semaphore for the appends in flight while it catches up
}

func newThrottle() *throttle {
	return &throttle{staging: make(chan struct{}, maxStaging), lanes: map[int32]chan struct{}{}}
}

func (t *throttle) lane(node int32) chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lanes[node] == nil {
		t.lanes[node] = make(chan struct{}, pipelineDepth)
	}
	return t.lanes[node]
}

// throttleAppend blocks until entries may be sent to the follower id. It waits only if the follower is far behind and
// too many such appends to its node are in flight. The caller must call done after the response.
func (t *groupTransport) throttleAppend(id raft.ServerID, entries []*raft.Log) (done func(), err error) {
	node, ok := nodeOf(id)
	if !ok || len(entries) == 0 || t.store.log.BytesFrom(entries[0].Index) <= maxBehind {
		return func() {}, nil
	}
	lane := t.throttle.lane(node)
	select {
	case lane <- struct{}{}:
		return func() { <-lane }, nil
	case <-t.stop:
		return nil, errOffline
	}
}
