package replication

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/replication/transport"
)

// pipelineDepth is the maximum number of appends in flight to one follower. In measurements, more gained nothing, and 1
// cost throughput.
const pipelineDepth = 2

// maxAppendEntries is the maximum number of entries that Raft puts into one append. It allocates space for that many each time.
const maxAppendEntries = 64

// A pipeline sends appends to one follower without waiting for each response. The first unsuccessful response breaks
// it: Raft then stops reading, and must not be left blocked in AppendEntries.
type pipeline struct {
	t         *groupTransport
	id        raft.ServerID
	semaphore chan struct{} // holds one element for each append in flight
	ready     chan raft.AppendFuture
	broken    chan struct{} // closed at the first failure, and by Close

	mu       sync.Mutex // guards the fields below
	isBroken bool
	inflight []*inflightAppend // in the order in which they were sent; excludes idle appends
}

// An inflightAppend is one append of a pipeline.
type inflightAppend struct {
	start    time.Time
	request  raft.AppendEntriesRequest
	response *raft.AppendEntriesResponse
	done     chan struct{}
	err      error // valid once done is closed
	finished bool  // guarded by pipeline.mu
	idle     bool  // sent with the heartbeats; no other append waits for it
}

var _ raft.AppendFuture = (*inflightAppend)(nil)

// Error blocks until the append has finished, and returns its transport error, if any.
func (f *inflightAppend) Error() error {
	<-f.done
	return f.err
}

// Start returns the time at which the append was sent.
func (f *inflightAppend) Start() time.Time { return f.start }

// Request returns the AppendEntries request that was sent.
func (f *inflightAppend) Request() *raft.AppendEntriesRequest { return &f.request }

// Response returns the follower's response. It is valid once Error has returned nil.
func (f *inflightAppend) Response() *raft.AppendEntriesResponse { return f.response }

// AppendEntriesPipeline implements raft.Transport. It returns a pipeline that sends appends to the follower id without
// waiting for each response.
//
// A follower that needs a snapshot gets no pipeline. Raft would leave it at the first deleted entry, and then wait for
// its timer.
func (t *groupTransport) AppendEntriesPipeline(id raft.ServerID, _ raft.ServerAddress) (raft.AppendPipeline, error) {
	if t.links == nil {
		return nil, errNoLink
	}
	if node, ok := nodeOf(id); ok && t.reportedProgress(node).match < t.store.log.Boundary().Index {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	return &pipeline{
		t: t, id: id, semaphore: make(chan struct{}, pipelineDepth),
		ready: make(chan raft.AppendFuture, 8*pipelineDepth), broken: make(chan struct{}),
	}, nil
}

// AppendEntries sends an append without waiting for its response, which is delivered through Consumer. It blocks while
// the pipeline is full. An append that carries nothing new is held back or not sent at all, and Raft then gets no
// response to it.
//
// Raft calls it once for each write, and otherwise only by its timer. So it also sends the entries that do not fit into
// one append, committed or not. It sets args.Entries to the entries that it sent last, after which Raft continues.
func (p *pipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if p.t.quiesce(p.id, args, p.broken) {
		return nil, nil // Raft takes futures only from Consumer
	}
	end := args.PrevLogEntry + uint64(len(args.Entries))
	if len(args.Entries) == maxAppendEntries {
		end = p.t.lastStored() // a later write brings another call
	}
	f, err := p.send(*args, resp)
	for err == nil {
		args.Entries = f.request.Entries
		next, ok := p.nextAppend(f.request, end)
		if !ok {
			return f, nil
		}
		f, err = p.send(next, new(raft.AppendEntriesResponse))
	}
	return nil, err
}

// nextAppend returns an append of the entries that follow those of sent, up to the index end. It returns false if there
// are none, or if the leadership has ended.
func (p *pipeline) nextAppend(sent raft.AppendEntriesRequest, end uint64) (next raft.AppendEntriesRequest, ok bool) {
	if len(sent.Entries) == 0 {
		return next, false
	}
	last := sent.Entries[len(sent.Entries)-1]
	next = sent
	next.PrevLogEntry, next.PrevLogTerm, next.Entries = last.Index, last.Term, nil
	next.LeaderCommitIndex = max(sent.LeaderCommitIndex, p.t.committed.Load())
	for index := last.Index + 1; index <= min(end, last.Index+maxAppendEntries); index++ {
		entry := new(raft.Log)
		if p.t.store.GetLog(index, entry) != nil {
			break // Raft reads this entry next, and handles the error
		}
		next.Entries = append(next.Entries, entry)
	}
	node, ok := nodeOf(p.id)
	return next, ok && len(next.Entries) > 0 && p.t.leads(node, sent.Term) // checked last: a follower's log can be replaced
}

// send sends as many entries of request as fit in one append. It blocks while the pipeline is full.
func (p *pipeline) send(request raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (*inflightAppend, error) {
	select {
	case p.semaphore <- struct{}{}:
	case <-p.broken:
		return nil, errPipelineBroken
	case <-p.t.stop:
		return nil, errOffline
	}
	f := &inflightAppend{start: time.Now(), request: request, response: resp, done: make(chan struct{})}
	f.idle = p.t.isIdleAppend(p.id, &f.request)
	p.mu.Lock()
	if p.isBroken {
		p.mu.Unlock()
		return nil, errPipelineBroken
	}
	send := p.t.sendIdle
	if !f.idle {
		p.inflight = append(p.inflight, f)
		send = p.t.sendAppend
	}
	p.mu.Unlock()
	send(p.id, &f.request, func(response *raft.AppendEntriesResponse, err error) {
		if err == nil {
			*resp = *response
		}
		p.finishAppend(f, err)
	})
	return f, nil
}

// finishAppend completes f with err, breaks the pipeline if the append failed, and delivers finished appends to Raft in
// the order in which they were sent. An idle append (an empty one, sent with the heartbeats) is delivered immediately,
// because it does not advance Raft.
func (p *pipeline) finishAppend(f *inflightAppend, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f.err, f.finished = err, true
	if err != nil || !f.response.Success {
		p.breakPipelineLocked()
	}
	close(f.done)
	if f.idle {
		p.deliverResponseLocked(f)
	}
	for len(p.inflight) > 0 && p.inflight[0].finished {
		p.deliverResponseLocked(p.inflight[0])
		p.inflight = p.inflight[1:]
	}
}

// deliverResponseLocked passes a finished append to Raft through the Consumer channel, and frees its place in the
// pipeline. If the channel is full, it breaks the pipeline.
func (p *pipeline) deliverResponseLocked(f *inflightAppend) {
	select {
	case p.ready <- f:
	default: // Raft has stopped reading
		p.breakPipelineLocked()
	}
	<-p.semaphore
}

func (p *pipeline) breakPipelineLocked() {
	if !p.isBroken {
		p.isBroken = true
		close(p.broken)
	}
}

// Consumer returns the channel from which Raft receives the finished appends.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.ready }

// Close stops the pipeline from sending. Responses to appends in flight still update the follower's progress.
func (p *pipeline) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.breakPipelineLocked()
	return nil
}

// isIdleAppend reports whether an append may be delayed and sent with the next heartbeat: it has no entries, and the
// follower is known to hold the preceding entry, so nothing in flight must arrive first. That matters because
// heartbeats use a different connection than entries, and the two are not ordered.
func (t *groupTransport) isIdleAppend(id raft.ServerID, args *raft.AppendEntriesRequest) bool {
	if t.prompt || len(args.Entries) > 0 || args.PrevLogEntry == 0 {
		return false
	}
	node, ok := nodeOf(id)
	return ok && t.reportedProgress(node).match >= args.PrevLogEntry
}

// sendIdle sends an append without entries (see isIdleAppend) together with the next heartbeat to the follower's node.
// It records the result in the follower's progress, and then calls done.
func (t *groupTransport) sendIdle(id raft.ServerID, args *raft.AppendEntriesRequest, done func(*raft.AppendEntriesResponse, error)) {
	sent := time.Now()
	sendRequest(t, id, transport.Idle{AppendEntriesRequest: args}, func(response *raft.AppendEntriesResponse, err error) {
		t.recordAppendResult(id, args, response, sent, err)
		done(response, err)
	})
}
