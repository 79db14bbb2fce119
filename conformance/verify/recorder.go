package verify

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// A Tally counts the clients' progress so far.
type Tally struct {
	Events      int
	Acked       int // records
	Ended       int // transactions with a known outcome
	Transformed int // pipeline output records that a read_committed reader received
	Read        int // records that tailing readers received, including control records
	ReadStable  int // the part of Read with read_committed
	Positions   int // commits of groups without a transaction
	Taken       int // distinct records that members of the group upgrade received
	Shared      int // deliveries to workers of the share group
	Waiting     int // partitions of producers without an acknowledgement since the last heal
	Piped       int // the same for partitions of pipelines, which also wait for their groups

	restarts int // runs of the restart command
}

// A Recorder collects the history of a run. It is safe for concurrent use.
type Recorder struct {
	began time.Time

	mu      sync.Mutex // guards the fields below
	history History
	tally   Tally
	written map[partition]writtenTo
	acked   map[string]struct{} // topics
	taken   map[place]struct{}
	waiters map[*waiter]struct{}
}

// A writtenTo is the state of a partition that was written to.
type writtenTo struct{ piped, served bool }

// A waiter is a call of Await that waits for a condition on the tally.
type waiter struct {
	cond func(Tally) bool
	done chan struct{}
}

// NewRecorder returns a Recorder with an empty history whose clock starts now.
func NewRecorder() *Recorder {
	return &Recorder{
		began: time.Now(), written: make(map[partition]writtenTo), acked: make(map[string]struct{}), taken: make(map[place]struct{}),
		waiters: make(map[*waiter]struct{}),
	}
}

// Add appends an event and sets its time.
func (r *Recorder) Add(e Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e.At = time.Since(r.began)
	r.history = append(r.history, e)
	r.countLocked(&e)
	for w := range r.waiters {
		if w.cond(r.tally) {
			delete(r.waiters, w)
			close(w.done)
		}
	}
}

func (r *Recorder) countLocked(e *Event) {
	r.tally.Events++
	switch e.Kind {
	case Send:
		if _, known := r.written[e.partition()]; !known {
			r.waitLocked(e.partition(), writtenTo{piped: e.Source != ""}, 1)
		}
	case Ack:
		r.tally.Acked++
		r.acked[e.Topic] = struct{}{}
		if w := r.written[e.partition()]; !w.served {
			r.waitLocked(e.partition(), writtenTo{w.piped, true}, -1)
		}
	case Healed:
		for p, w := range r.written {
			if w.served {
				r.waitLocked(p, writtenTo{piped: w.piped}, 1)
			}
		}
	case Ended:
		r.tally.Ended++
	case Read:
		r.tally.Read++
		if e.Stable {
			r.tally.ReadStable++
			if e.Source != "" {
				r.tally.Transformed++
			}
		}
	case Take:
		if e.Deliveries > 0 {
			r.tally.Shared++
			return
		}
		r.taken[e.place()] = struct{}{}
		r.tally.Taken = len(r.taken)
	case Committed:
		r.tally.Positions++
	case Restart:
		r.tally.restarts++
	}
}

// waitLocked stores w as the state of partition p, and adds by to the count of partitions that await an
// acknowledgement: Tally.Piped for a pipeline's, otherwise Tally.Waiting. The caller must hold r.mu.
func (r *Recorder) waitLocked(p partition, w writtenTo, by int) {
	r.written[p] = w
	if w.piped {
		r.tally.Piped += by
	} else {
		r.tally.Waiting += by
	}
}

// Now returns the current length of the history. A caller reads it before sending a request, and uses it as Since in
// the event for the response.
func (r *Recorder) Now() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.history)
}

// Tally returns the current progress counts.
func (r *Recorder) Tally() Tally {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.tally
}

// AckedTopics returns the sorted names of the topics in which a record has been acknowledged.
func (r *Recorder) AckedTopics() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.acked))
}

// Await blocks until cond is true for the tally, or ctx is done. cond is called for every event and must not call the recorder.
func (r *Recorder) Await(ctx context.Context, cond func(Tally) bool) error {
	w := &waiter{cond, make(chan struct{})}
	r.mu.Lock()
	if cond(r.tally) {
		r.mu.Unlock()
		return nil
	}
	r.waiters[w] = struct{}{}
	r.mu.Unlock()
	select {
	case <-w.done:
		return nil
	case <-ctx.Done():
		r.mu.Lock()
		delete(r.waiters, w)
		r.mu.Unlock()
		return context.Cause(ctx)
	}
}

// History returns the events up to now.
func (r *Recorder) History() History {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.history[:len(r.history):len(r.history)]
}
