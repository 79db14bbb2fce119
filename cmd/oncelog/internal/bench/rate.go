package bench

import (
	"context"
	"time"

	"github.com/oncelog/oncelog/internal/sleep"
)

// A schedule determines when each record or transaction is due, regardless of the outcome of earlier ones (an open
// loop). If a broker stalls, later sends are late and the delay counts toward their latency, which avoids coordinated
// omission.
type schedule struct {
	rate float64 // per second; 0 means that each is due as soon as it can be sent
}

// due returns when the nth send is due, relative to the start of the load. It is computed from n alone, so that
// rounding errors do not accumulate.
func (s schedule) due(n int64) time.Duration {
	whole := n / int64(max(1, s.rate))
	if s.rate < 1 || s.rate != float64(int64(s.rate)) {
		return time.Duration(float64(n) / s.rate * float64(time.Second))
	}
	rest := n - whole*int64(s.rate)
	return time.Duration(whole)*time.Second + time.Duration(float64(rest)/s.rate*float64(time.Second))
}

// aborts reports whether a producer's nth transaction is to be aborted. Aborts are spread evenly, so that they make up
// ratio of the first n.
func aborts(n int64, ratio float64) bool {
	return int64(float64(n+1)*ratio) > int64(float64(n)*ratio)
}

// coarse is how long before a deadline sleepUntil switches from a Go timer to the more precise preciseSleep.
const coarse = 2 * time.Millisecond

// sleepUntil sleeps until the given time and returns true, or returns false if ctx is done first.
func sleepUntil(ctx context.Context, at time.Time) bool {
	left := time.Until(at)
	if left > coarse {
		if !sleep.For(ctx, left-coarse) {
			return false
		}
		left = time.Until(at)
	}
	if left > 0 {
		preciseSleep(left)
	}
	return true
}
