package replication

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/log"
)

// startMaintenance starts one goroutine for each kind of periodic work: retention, compaction, producer expiry and
// flushes by interval. They are independent, because a long compaction must not delay the flushes that bound the loss
// in a power failure.
func (n *Node) startMaintenance(ctx context.Context) {
	every := func(interval time.Duration, work func(*Partition, context.Context)) {
		n.tasks.Go(func() { n.runMaintenance(ctx, interval, nil, work) })
	}
	every(n.cfg.RetentionCheckInterval, (*Partition).applyRetention)
	n.tasks.Go(func() { n.runMaintenance(ctx, n.cfg.CleanerBackoff, n.cleanerBackoff, (*Partition).compact) })
	every(n.cfg.ProducerExpiryInterval, (*Partition).expireProducers)
	if n.cfg.Fsync == FsyncInterval {
		every(n.cfg.FsyncInterval, (*Partition).syncLog)
	}
}

// SetCleanerBackoff changes log.cleaner.backoff.ms; the new interval starts now.
func (n *Node) SetCleanerBackoff(d time.Duration) {
	for {
		select {
		case n.cleanerBackoff <- d:
			return
		case <-n.cleanerBackoff: // replace a value that was not read yet
		}
	}
}

// runMaintenance calls work for each open partition that has a group, in sequence, every interval, until ctx is
// done. A value on changed replaces the interval.
func (n *Node) runMaintenance(
	ctx context.Context, interval time.Duration, changed <-chan time.Duration, work func(*Partition, context.Context),
) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case interval = <-changed:
			ticker.Reset(interval)
			continue
		case <-ticker.C:
		}
		for _, p := range n.foundedPartitions() {
			if ctx.Err() != nil {
				return
			}
			work(p, ctx)
		}
	}
}

// maintainConcurrency is the number of partitions that Maintain processes concurrently; they share syncs.
const maintainConcurrency = 64

// maxConcurrentCompactions limits the compactions among them, each of which holds several open files.
const maxConcurrentCompactions = 3

// leaderWaitTimeout is how long Maintain waits for partitions that have no leader.
const leaderWaitTimeout = 5 * time.Second

// Maintain immediately runs the time-based work that is due: retention, compaction and producer expiry. It returns when
// that is done for all partitions. Partitions without a leader come last, and wait up to 5 s for one.
func (n *Node) Maintain(ctx context.Context) {
	var led, leaderless []*Partition
	for _, p := range n.foundedPartitions() {
		if p.Leadership().Serving() >= 0 {
			led = append(led, p)
		} else {
			leaderless = append(leaderless, p)
		}
	}
	waitCtx, cancel := context.WithTimeout(ctx, leaderWaitTimeout)
	defer cancel()
	compactions := make(chan struct{}, maxConcurrentCompactions)
	for _, some := range [][]*Partition{led, leaderless} {
		var tasks errgroup.Group
		tasks.SetLimit(maintainConcurrency)
		for _, p := range some {
			tasks.Go(func() error {
				_ = p.WaitLed(waitCtx) // a replica that does not lead by then skips retention
				p.applyRetention(ctx)
				compactions <- struct{}{}
				p.compact(ctx)
				<-compactions
				p.expireProducers(ctx)
				return nil
			})
		}
		_ = tasks.Wait() // failures are logged, and retried at the next interval
	}
}

// maintenanceTimeout bounds the wait until one partition's new log start offset is
// committed.
const maintenanceTimeout = 30 * time.Second

// applyRetention raises the log start offset through Raft if the retention settings call for it. Only the leader does
// so; every replica then deletes its own segments.
func (p *Partition) applyRetention(ctx context.Context) {
	if !p.Leadership().Ready {
		return
	}
	offset, _ := p.Log().RetentionStart(time.Now(), p.HighWatermark())
	offset, ok := p.startToPropose(offset)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maintenanceTimeout)
	defer cancel()
	if err := p.raiseStart(ctx, offset); err != nil {
		p.logger.Warn("retention did not raise the log start", "offset", offset, "error", err)
		return
	}
	p.logger.Info("retention raised the log start", "offset", p.StartOffset())
}

// compact compacts the log if enough of it is dirty. Each replica does so independently. It does nothing while a
// follower is downloading the files of the last compaction.
func (p *Partition) compact(ctx context.Context) {
	l := p.Log()
	if !l.Config().CleanupCompact || p.isReadByFollower() {
		return
	}
	v := p.proposer.view.Load()
	limits := log.CompactLimits{
		HighWatermark:    v.highWatermark,
		LastStableOffset: v.lastStable,
		Applied:          p.group.Load().store.applied.Load(),
		Now:              time.Now(),
	}
	if row, err := l.Row(p.lowestMatch()); err == nil && v.leadership.Ready {
		limits.MinMatch = row.NextOffset()
	}
	done, err := l.Compact(ctx, limits)
	switch {
	case err != nil && ctx.Err() == nil:
		p.logger.Warn("compaction failed", "error", err)
	case done.Ran:
		p.logger.Info("compacted", "up_to", done.UpTo, "bytes_before", done.BytesBefore, "bytes_after", done.BytesAfter)
	}
}

// expireProducers removes the state of producers and the verification guards that have been idle for too long.
func (p *Partition) expireProducers(context.Context) {
	now := time.Now()
	p.proposer.expireGuards(now.Add(-p.node.cfg.ProducerExpiryInterval))
	if n := p.Log().ExpireProducers(now); n > 0 {
		p.logger.Debug("producers expired", "count", n)
	}
}

// syncLog syncs the partition's log to disk. An error takes the partition offline.
func (p *Partition) syncLog(context.Context) {
	g := p.group.Load()
	if g == nil {
		return // it was never written
	}
	if err := g.log.Sync(); err != nil {
		g.store.markFailed(err)
	}
}

// applyConfig stores the topic's settings in p, and starts or notifies the task that syncs the log if the topic has
// flush.ms. It does not pass them to the log.
func (p *Partition) applyConfig(c log.Config) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.config.Swap(&c).FlushInterval
	switch {
	case p.flushing && before != c.FlushInterval:
		select {
		case p.reflush <- struct{}{}:
		default: // a notification is already pending
		}
	case c.FlushInterval > 0 && !p.flushing && !p.closed:
		p.flushing = true
		p.tasks.Go(p.syncEveryFlushInterval)
	}
}

// syncEveryFlushInterval syncs the log every flush.ms, for as long as the topic has that
// setting.
func (p *Partition) syncEveryFlushInterval() {
	for {
		every, ok := p.flushInterval()
		if !ok {
			return
		}
		select {
		case <-time.After(every):
			p.syncLog(context.Background())
		case <-p.reflush:
		case <-p.closing:
			return
		}
	}
}

// flushInterval returns the topic's flush.ms. If that is not set, it returns false and records that the flush task,
// which must then exit, is no longer running.
func (p *Partition) flushInterval() (every time.Duration, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	every = p.config.Load().FlushInterval
	p.flushing = every > 0
	return every, p.flushing
}
