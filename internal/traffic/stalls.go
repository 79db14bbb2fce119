package traffic

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// RetryTime is how long a client may take to repeat a request that has failed. It is longer than the first backoff of
// common clients, and leaves a test time to end within Jest's default timeout of 5 s.
const RetryTime = 2 * time.Second

// WriteRetryTime is how long a client may take to repeat a write that has got no response, or a retriable error. franz-go first
// refreshes its metadata, which it does at most every 5 s, and a service can have a backoff of its own.
const WriteRetryTime = 10 * time.Second

// A Stalled is a request whose outcome a rule puts off: it is held, delayed, left without a response, or sent again later.
type Stalled struct {
	Client string
	API    kmsg.Key
	Topics []string
	Groups []string
	Rule   Rule
	Dead   *DeadBroker // if not nil, the stall is that of all requests for a killed broker, and only Rule describes it further

	Ended time.Time // zero while the stall lasts
}

// A DeadBroker is a killed broker that applications cannot reach until its session ends.
type DeadBroker struct {
	Node int32
	Led  []Partition // those that it has led
	Due  time.Time   // the end of its session
}

// Stall records that a request is stalled, until the caller calls end.
func (t *Tracker) Stall(s Stalled) (end func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stalls == nil {
		t.stalls = map[*Stalled]int64{}
	}
	t.pruneStallsLocked()
	t.lastStall++
	t.stalls[&s] = t.lastStall
	return sync.OnceFunc(func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		s.Ended = time.Now()
	})
}

// Stalls returns the requests that are stalled, or were until less than WriteRetryTime ago, oldest first.
func (t *Tracker) Stalls() (stalls []Stalled) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pruneStallsLocked()
	byAge := func(a, b *Stalled) int { return cmp.Compare(t.stalls[a], t.stalls[b]) }
	for _, s := range slices.SortedFunc(maps.Keys(t.stalls), byAge) {
		stalls = append(stalls, *s)
	}
	return stalls
}

func (t *Tracker) pruneStallsLocked() {
	maps.DeleteFunc(t.stalls, func(s *Stalled, _ int64) bool { return !s.Ended.IsZero() && time.Since(s.Ended) >= WriteRetryTime })
}
