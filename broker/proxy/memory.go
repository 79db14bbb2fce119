package proxy

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/oncelog/oncelog/protocol"
)

const (
	// uncounted is the size up to which a frame does not count against a budget.
	uncounted = 64 << 10
	// stallTime is how long a client may take for writeSize bytes of its response while other responses wait for memory.
	stallTime = 2 * time.Second
)

// A frameBudget limits the bytes of the large frames in memory. A frame that exceeds the limit passes alone.
//
// Requests and responses have one each. Otherwise a request could hold the memory until the broker reads it, while the
// broker waits until the proxy has the memory for the previous response.
type frameBudget struct {
	limit   int64
	free    *semaphore.Weighted
	waiting atomic.Int64 // calls of reserve that are blocked
}

func newFrameBudget(limit int64) *frameBudget {
	return &frameBudget{limit: limit, free: semaphore.NewWeighted(limit)}
}

func (b *frameBudget) weight(size int) int64 {
	if size <= uncounted {
		return 0
	}
	return min(int64(size), b.limit)
}

// reserve blocks until a frame of size bytes fits. Unless it fails, the caller must call release.
func (b *frameBudget) reserve(ctx context.Context, size int) error {
	if weight := b.weight(size); weight > 0 && !b.free.TryAcquire(weight) {
		b.waiting.Add(1)
		defer b.waiting.Add(-1)
		return b.free.Acquire(ctx, weight)
	}
	return nil
}

func (b *frameBudget) release(size int) {
	if weight := b.weight(size); weight > 0 {
		b.free.Release(weight)
	}
}

// keep reports whether a request of size bytes can stay in memory beyond its exchange. If so, the caller must call drop.
// Small requests count too, because nothing else limits their number.
func (b *frameBudget) keep(size int) bool { return b.free.TryAcquire(int64(size)) }

func (b *frameBudget) drop(size int) { b.free.Release(int64(size)) }

// readResponse waits for the memory of the response that beginFrame has found on from, and reads it with its length
// prefix. Unless it fails, the caller must call p.responses.release with size.
func (p *Proxy) readResponse(ctx context.Context, from *side, size int) ([]byte, error) {
	if err := p.responses.reserve(ctx, size); err != nil {
		return nil, err
	}
	// A buffer that grows would leave as many bytes of garbage as were reserved.
	frame, err := protocol.ReadBody(from.in, 4+size, make([]byte, 4+size), nil)
	if err == nil {
		err = from.endFrame()
	}
	if err != nil {
		p.responses.release(size)
		return nil, err
	}
	return frame, nil
}

// closeIfStalled closes the client's connection if it stops reading its response while other responses wait for memory.
// It watches until stop is called.
func (s *session) closeIfStalled() (stop func()) {
	done := make(chan struct{})
	s.p.wg.Go(func() {
		ticker := time.NewTicker(stallTime / 4)
		defer ticker.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
			}
			if s.p.responses.waiting.Load() > 0 && s.client.blockedFor() >= stallTime {
				s.p.logger.Warn("closing a connection that has not read its response, because other responses need the memory",
					"peer", s.client.RemoteAddr().String(), "limit", s.p.responses.limit)
				_ = s.client.Close() // the blocked write reports it
				return
			}
		}
	})
	return func() { close(done) }
}
