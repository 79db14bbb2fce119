package share

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/oncelog/oncelog/broker/internal/deadletter"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication"
)

// A Config is what a Leader needs.
type Config struct {
	Store       Store
	DeadLetters deadletter.Writer // may be nil if no group has Settings.DeadLetters
	Settings    func(group string) Settings
	MaxSessions func() int      // group.share.max.share.sessions
	Stopping    <-chan struct{} // closed when the broker begins to stop; nil: it is closed without notice
	Logger      *slog.Logger
	Events      event.Sink
}

// A Leader delivers the records of the partitions that this broker leads to the members of share groups.
//
// It has nothing before the first member comes, and forgets a group's partitions when its last member has left. Tasks store
// changes and read the state of partitions; Close ends them.
type Leader struct {
	cfg   Config
	ctx   context.Context // of the tasks
	end   context.CancelFunc
	tasks sync.WaitGroup

	writers, builders *semaphore.Weighted // bound the memory for dead letters
	originals         deadletter.Reader   // belongs to the holder of builders

	mu         sync.Mutex // guards the fields below; closeIdle takes that of a Partition after it
	closed     bool
	partitions map[delivery.Key]*Partition
	sessions   map[sessionKey]*Session
	members    map[string]int   // of each group: those with a session, or whose records are being taken back
	conns      map[int64]string // the group whose session began last on a connection
}

// NewLeader makes a Leader without groups.
func NewLeader(cfg Config) *Leader {
	ctx, end := context.WithCancel(context.Background())
	return &Leader{
		cfg: cfg, ctx: ctx, end: end, writers: semaphore.NewWeighted(maxWriters), builders: semaphore.NewWeighted(1),
		partitions: map[delivery.Key]*Partition{}, sessions: map[sessionKey]*Session{}, members: map[string]int{}, conns: map[int64]string{},
	}
}

// Close ends the tasks. Changes that are not stored yet are lost, as if the broker had stopped before.
func (l *Leader) Close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.end()
	l.tasks.Wait()
	for _, p := range l.known() {
		p.close(errNotLeader)
	}
}

// start runs a task, unless the leader is closed.
func (l *Leader) start(task func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		l.tasks.Go(task)
	}
}

// Partition returns what a group has of a partition that this broker leads. If it is new here, its state is read first:
// until then it delivers nothing.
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

// find returns a partition that is known already, or nil.
func (l *Leader) find(key delivery.Key) *Partition {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.partitions[key]
}

// replace puts a partition in the place of another, unless somebody was faster.
func (l *Leader) replace(known, next *Partition) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.partitions[next.key] != known {
		return false
	}
	l.partitions[next.key] = next
	return true
}

// forget removes a partition that is closed.
func (l *Leader) forget(p *Partition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.partitions[p.key] == p {
		delete(l.partitions, p.key)
	}
}

// known lists all partitions.
func (l *Leader) known() []*Partition {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Values(l.partitions))
}

// Records lists what has become of a partition's records in a group: those before start are done with, and those behind the last
// range were never delivered. ok is false if this broker does not know.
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

// PassTime lets so much time go by at once for all locks on records.
func (l *Leader) PassTime(d time.Duration) {
	for _, p := range l.known() {
		p.passTime(d)
	}
}
