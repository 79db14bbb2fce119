package web

import (
	"context"
	"net/http"
	"strconv"
	"sync/atomic"
)

// A reader is the user who follows a demo on the page. With the pace "step", the demo waits for the user after each explanation.
type reader struct {
	demo  string
	stop  context.CancelFunc
	ended chan struct{} // closed when another demo can start

	explained atomic.Int64  // the number of the newest explanation
	read      atomic.Int64  // the number of the last explanation that the user has read
	moved     chan struct{} // capacity 1; signals that read has advanced
}

// wait blocks until the user has confirmed the newest explanation or ctx is done. It is a function for demo.Options.Pace.
func (r *reader) wait(ctx context.Context) error {
	for r.read.Load() < r.explained.Load() {
		select {
		case <-r.moved:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// advance marks the explanations up to the given step number as read, so that the demo continues. It is idempotent.
func (r *reader) advance(step int64) {
	for {
		read := r.read.Load()
		if step <= read {
			return
		}
		if r.read.CompareAndSwap(read, step) {
			break
		}
	}
	select {
	case r.moved <- struct{}{}:
	default:
	}
}

// reader returns the state of the user who follows the running demo that the request names. If that demo is not
// running, it responds with status 409 and returns nil.
func (s *stage) reader(w http.ResponseWriter, r *http.Request) *reader {
	playing := s.playing.Load()
	if name := r.PathValue("name"); playing == nil || playing.demo != name {
		http.Error(w, "demo "+name+" does not play", http.StatusConflict)
		return nil
	}
	return playing
}

func (s *stage) next(w http.ResponseWriter, r *http.Request) {
	step, err := strconv.ParseInt(r.FormValue("step"), 10, 32)
	if err != nil || step < 1 {
		http.Error(w, "step must be the number of the explanation that you have read", http.StatusBadRequest)
		return
	}
	if follower := s.reader(w, r); follower != nil {
		follower.advance(step)
		w.WriteHeader(http.StatusNoContent)
	}
}

// stop handles a request to stop the running demo. It responds when the demo has ended its faults and another one can start.
func (s *stage) stop(w http.ResponseWriter, r *http.Request) {
	follower := s.reader(w, r)
	if follower == nil {
		return
	}
	follower.stop()
	select {
	case <-follower.ended:
		w.WriteHeader(http.StatusNoContent)
	case <-r.Context().Done():
	}
}
