package replication

import (
	"sync/atomic"
	"time"
)

// An instant holds the time of the last occurrence of an event, for concurrent use. It keeps the monotonic clock
// reading, so setting the wall clock does not affect it. The zero value means that the event has not occurred.
type instant struct{ at atomic.Pointer[time.Time] }

// mark records that the event occurs now.
func (i *instant) mark() {
	now := time.Now()
	i.at.Store(&now)
}

// within reports whether the event occurred less than d ago.
func (i *instant) within(d time.Duration) bool {
	at := i.at.Load()
	return at != nil && time.Since(*at) < d
}
