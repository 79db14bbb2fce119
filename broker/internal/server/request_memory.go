package server

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
)

// requestMemory limits the total size of the large requests in memory, while they arrive and while they are served
// (queued.max.request.bytes).
//
// A request first waits until its announced size fits beside those of the others, so that many producers are slowed down, as by
// Kafka. Clients that send slowly must not prolong this wait. So it ends without progress, and their requests soon stop counting.
// If the bytes that have arrived exceed the limit, the request that has been arriving for the longest time loses its connection.
//
// A request that exceeds the limit by itself waits until it is alone. While it is in memory, the limit is that of one request.
type requestMemory struct {
	announced *semaphore.Weighted // the announced sizes of the requests that are served or arrive promptly
	progress  atomic.Int64        // counts the admitted requests that have arrived promptly

	mu        sync.Mutex // guards the fields below
	bytes     int64
	oversized int // the requests that exceed the limit by themselves
	requests  map[*conn]*requestShare
}

const (
	// maxMemoryWait is how long a request waits for memory while no other request arrives.
	maxMemoryWait = 5 * time.Second
	// promptArrival is how long others wait for a request that is still arriving.
	promptArrival = 2 * time.Second
)

// errNoMemory ends a connection whose request does not fit. The broker logs it as a warning.
var errNoMemory = fmt.Errorf("not enough memory: %w", protocol.ErrClose)

// An admission counts the announced size of a request in requestMemory.announced.
type admission struct {
	release func()      // safe to call more than once
	slow    *time.Timer // calls release; stopped when the request has arrived
}

// admit waits until a request of size bytes fits within half of limit, which leaves the rest for slow ones, or until it is alone.
// It returns nil if there is no limit or the wait ended early.
// The request may then still be read, as far as reserve allows.
func (h *requestMemory) admit(ctx context.Context, size, limit int64) *admission {
	if limit < 0 {
		return nil
	}
	weight := min(2*size, limit)
	if !h.announced.TryAcquire(weight) && !h.awaitAdmission(ctx, weight) {
		return nil
	}
	release := sync.OnceFunc(func() { h.announced.Release(weight) })
	return &admission{release: release, slow: time.AfterFunc(promptArrival, release)}
}

// awaitAdmission acquires weight of h.announced, and reports whether it did. It waits as long as the requests before it proceed.
func (h *requestMemory) awaitAdmission(ctx context.Context, weight int64) bool {
	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel()
	watcher.Go(func() {
		defer cancel()
		for {
			before := h.progress.Load()
			if !sleep.For(ctx, maxMemoryWait) || h.progress.Load() == before {
				return
			}
		}
	})
	return h.announced.Acquire(ctx, weight) == nil
}

// A requestShare is the memory of one connection's request. It is guarded by
// requestMemory.
type requestShare struct {
	bytes     int64
	began     time.Time
	arriving  bool
	oversized bool
	refused   error // why the connection was closed
}

// reserve sets the reservation of the request arriving on c to size bytes. If the total would exceed limit, it closes
// the connections whose requests have been arriving longest. A negative limit means no limit.
//
// Errors: errNoMemory if the request on c is itself dropped.
func (h *requestMemory) reserve(c *conn, size int, limit int64) error {
	victims, err := h.reserveOrEvict(c, int64(size), limit)
	for _, victim := range victims {
		_ = victim.Close() // its own goroutine logs the reason
	}
	return err
}

func (h *requestMemory) reserveOrEvict(c *conn, size, limit int64) (victims []net.Conn, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	own := h.requests[c]
	if own == nil {
		own = &requestShare{began: time.Now(), arriving: true, oversized: limit >= 0 && int64(c.size) > limit}
		h.requests[c] = own
		if own.oversized {
			h.oversized++
		}
	}
	queued := limit
	if h.oversized > 0 {
		limit = min(memory.Current().MaxRequest(queued), max(queued, int64(c.server.cfg.Settings().RequestMaxBytes)))
	}
	for own.refused == nil && limit >= 0 && h.bytes-own.bytes+size > limit {
		victim := h.slowestLocked()
		gone := h.requests[victim]
		gone.refused = fmt.Errorf("a request of %d bytes that has been arriving for %v was dropped: all requests together have "+
			"%d bytes, and queued.max.request.bytes is %d: %w",
			gone.bytes, time.Since(gone.began), h.bytes, queued, errNoMemory)
		h.bytes -= gone.bytes
		gone.bytes, gone.arriving = 0, false
		if victim != c {
			victims = append(victims, victim.net)
		}
	}
	if own.refused == nil {
		h.bytes += size - own.bytes
		own.bytes = size
	}
	return victims, own.refused
}

// slowestLocked returns the connection whose request has been arriving for the longest time. There always is one: the
// caller's own request. The caller must hold h.mu.
func (h *requestMemory) slowestLocked() (slowest *conn) {
	for c, r := range h.requests {
		if r.arriving && (slowest == nil || r.began.Before(h.requests[slowest].began)) {
			slowest = c
		}
	}
	return slowest
}

// markArrived records that the request on c has arrived completely, so that it can no longer be dropped. It returns an
// error if it was dropped already.
func (h *requestMemory) markArrived(c *conn) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	own := h.requests[c]
	if own == nil {
		return nil
	}
	own.arriving = false
	return own.refused
}

// release releases the memory that is reserved for the request on c.
func (h *requestMemory) release(c *conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if own := h.requests[c]; own != nil {
		h.bytes -= own.bytes
		if own.oversized {
			h.oversized--
		}
		delete(h.requests, c)
	}
}
