package share

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/oncelog/oncelog/broker/share/deadletter"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication"
)

// A Config holds the dependencies of a Leader.
type Config struct {
	Store       Store
	DeadLetters deadletter.Writer // may be nil if no group has Settings.DeadLetters
	Settings    func(group string) Settings
	MaxSessions func() int      // group.share.max.share.sessions
	Stopping    <-chan struct{} // closed when the broker starts to shut down; nil if Close comes without notice
	Logger      *slog.Logger
	Events      event.Sink
}

// A Leader delivers the records of the partitions that this broker leads to the members of share groups.
//
// It holds no state until the first member arrives, and drops a group's partitions when its last member has left.
// Background goroutines store changes and load the state of partitions; Close stops them.
type Leader struct {
	cfg   Config
	ctx   context.Context // context of the background goroutines
	end   context.CancelFunc
	tasks sync.WaitGroup

	writers, builders *semaphore.Weighted // bound the memory for dead letters
	originals         deadletter.Reader   // guarded by builders

	mu         sync.Mutex // guards the fields below; closeIdle locks Partition.mu after it
	closed     bool
	partitions map[delivery.Key]*Partition
	sessions   map[sessionKey]*Session
	members    map[string]int   // per group, the members that have a session or whose records are being released
	conns      map[int64]string // per connection, the group of the session that started last
}

// NewLeader returns a Leader, which delivers records to share groups, that has no groups yet.
func NewLeader(cfg Config) *Leader {
	ctx, end := context.WithCancel(context.Background())
	return &Leader{
		cfg: cfg, ctx: ctx, end: end, writers: semaphore.NewWeighted(maxWriters), builders: semaphore.NewWeighted(1),
		partitions: map[delivery.Key]*Partition{}, sessions: map[sessionKey]*Session{}, members: map[string]int{}, conns: map[int64]string{},
	}
}

// Close stops the background goroutines and closes all partitions. Changes that are not yet stored are lost, as if the
// broker had stopped earlier.
func (l *Leader) Close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.end()
	l.tasks.Wait()
	for _, p := range l.allPartitions() {
		p.close(errNotLeader)
	}
}

// start runs task in a goroutine that Close waits for, unless the leader is closed.
func (l *Leader) start(task func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		l.tasks.Go(task)
	}
}

// Partition returns a group's delivery state for a partition that this broker leads, creating it if necessary. A new
// Partition loads its stored state in the background and delivers nothing until then.
func (l *Leader) Partition(key delivery.Key, log *replication.Partition) *Partition {
	epoch := log.Leadership().Epoch
	for {
		known := l.find(key)
		// The first move of an unused partition opens its replica again, in the same epoch.
		if known != nil && !known.isOver() && (known.epoch > epoch || known.epoch == epoch && known.log == log) {
			return known
		}
		next := &Partition{leader: l, key: key, log: log, epoch: epoch}
		if l.replace(known, next) {
			if known != nil {
				known.close(errNotLeader)
			}
			l.start(next.load)
			return next
		}
	}
}

// find returns the Partition for key, or nil if there is none.
func (l *Leader) find(key delivery.Key) *Partition {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.partitions[key]
}

// replace registers the share partition next in place of known, which may be nil. It returns false if another goroutine
// has changed the entry first.
func (l *Leader) replace(known, next *Partition) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.partitions[next.key] != known {
		return false
	}
	l.partitions[next.key] = next
	return true
}

// forget removes a closed partition from the leader.
func (l *Leader) forget(p *Partition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.partitions[p.key] == p {
		delete(l.partitions, p.key)
	}
}

// allPartitions returns the share partitions of all groups on this broker.
func (l *Leader) allPartitions() []*Partition {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Values(l.partitions))
}

// Records returns the states of a partition's records in a group. Records before start are complete, and records after
// the last range were never delivered. ok is false if this broker has not loaded the state.
func (l *Leader) Records(key delivery.Key) (start int64, ranges []delivery.Range, ok bool) {
	p := l.find(key)
	if p == nil {
		return 0, nil, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state == nil {
		return 0, nil, false
	}
	return p.state.Start(), p.state.Ranges(), true
}

// PassTime advances the time of all record locks by d, and expires the locks that are then due.
func (l *Leader) PassTime(d time.Duration) {
	for _, p := range l.allPartitions() {
		p.passTime(d)
	}
}
