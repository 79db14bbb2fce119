package search

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
)

// A readAhead is the fetch of a chunk that will probably be read next. It runs while the current chunk is searched.
type readAhead struct {
	fetch    *fetch
	to       int64
	cancel   context.CancelFunc
	done     chan struct{}
	response kmsg.Response // these two are valid once done is closed
	err      error
}

// startAhead starts to fetch, in the background, the chunk of records that the backward search will probably read next:
// that of the partition on top of q or, if q is empty, the one before current. It does nothing if read-ahead is off,
// already running or not worthwhile.
func (r *Run) startAhead(ctx context.Context, q queue, current *fetch) {
	if !r.Limits.ReadAhead || r.ahead != nil || !r.matcher.filters() || !current.hasBatch() {
		return
	}
	p, to := current.partition, record.Batch(current.response.RecordBatches).BaseOffset()
	if len(q) > 0 {
		p, to = q[0], q[0].next
	}
	f := r.newFetch(p, max(to-p.span, p.start), to)
	if f.offset >= to || f.maxBytes < r.Limits.Chunk/2 || len(p.pending) > 0 || p.leader < 0 || r.unreachable[p.leader] != nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	ahead := &readAhead{fetch: f, to: to, cancel: cancel, done: make(chan struct{})}
	leader, request := r.Client.Broker(int(p.leader)), requestOf([]*fetch{f})
	go func() {
		defer close(ahead.done)
		ahead.response, ahead.err = leader.Request(ctx, request)
	}()
	r.ahead = ahead
}

// takeAhead waits for and returns the fetch of p's next chunk of records, with its result, if a read-ahead has started
// it. Otherwise it returns nil.
func (r *Run) takeAhead(p *partition) *fetch {
	ahead := r.ahead
	if ahead == nil || ahead.fetch.partition != p {
		return nil
	}
	<-ahead.done
	r.stopAhead()
	if ahead.to != p.next {
		return nil
	}
	setResults([]*fetch{ahead.fetch}, ahead.response, ahead.err)
	return ahead.fetch
}

// stopAhead cancels the read-ahead fetch, if there is one, and waits for its goroutine.
func (r *Run) stopAhead() {
	if r.ahead != nil {
		r.ahead.cancel()
		<-r.ahead.done
		r.ahead = nil
	}
}
