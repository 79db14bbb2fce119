package share

import (
	"context"
	"errors"
	"time"

	"github.com/oncelog/oncelog/broker/share/deadletter"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/replication"
)

// If a group has a dead-letter topic, a record is archived in three steps: the state Archiving is stored, the dead
// letter is committed, and the state Archived is stored. A leader that finds the first state repeats the other two
// steps.

const (
	// maxLetters is the largest number of dead letters in a batch.
	maxLetters = 1000
	// maxWriters is the number of partitions of a broker that may hold a batch of dead letters concurrently.
	maxWriters = 8
	// The pause after a failed attempt doubles from firstPause to longestPause.
	firstPause   = 100 * time.Millisecond
	longestPause = 3 * time.Second
	// A delay is reported after firstReport, and then after each nextReport.
	firstReport = 5 * time.Second
	nextReport  = time.Minute
)

// Resume starts writing the dead letters that a share group's stored state for a partition still requires, even if the
// group has no members.
func (l *Leader) Resume(key delivery.Key, log *replication.Partition) {
	p := l.Partition(key, log)
	p.mu.Lock()
	loaded := p.state != nil
	p.resumed = !loaded
	p.mu.Unlock()
	if loaded {
		p.startDeadLetters() // before the partition can be closed
		l.closeIdle(p, true)
	}
}

// startDeadLetters starts the goroutine that writes dead letters, if any are due and it is not already running.
func (p *Partition) startDeadLetters() {
	p.mu.Lock()
	starts := !p.writing && p.state != nil && len(p.state.Archiving(delivery.Limits{}, 1)) > 0
	p.writing = p.writing || starts
	p.mu.Unlock()
	if starts {
		p.leader.start(p.writeDeadLetters)
	}
}

// writeDeadLetters writes dead letters and archives their records, until there are no more or the partition is closed.
func (p *Partition) writeDeadLetters() {
	defer p.leader.releaseOriginals()
	ctx := p.leader.ctx
	w := letterWriter{p: p, source: deadletter.Source{Group: p.key.Group, Topic: p.log.Topic(), Partition: p.key.Partition}}
	pause, reportAt := firstPause, time.Now().Add(firstReport)
	for {
		due, idle := p.nextDeadLetters()
		if len(due) == 0 {
			if idle {
				p.leader.closeIdle(p, false)
			}
			return
		}
		done, err := w.write(ctx, due)
		if err == nil {
			if !p.archive(done) {
				return
			}
			pause, reportAt = firstPause, time.Now().Add(firstReport)
			continue
		}
		if !time.Now().Before(reportAt) && ctx.Err() == nil {
			w.reportDelay(due, err)
			reportAt = time.Now().Add(nextReport)
		}
		if !sleep.For(ctx, pause) {
			return
		}
		pause = min(2*pause, longestPause)
		p.closeIfOutdated()
	}
}

// releaseOriginals frees the cached batch that the last dead letters were copied from. If another goroutine is using
// the batch, that goroutine frees it later.
func (l *Leader) releaseOriginals() {
	if l.builders.TryAcquire(1) {
		l.originals.Reset()
		l.builders.Release(1)
	}
}

// nextDeadLetters returns the first records that need dead letters. If there are none, it clears p.writing, and idle
// reports whether the partition may close.
func (p *Partition) nextDeadLetters() (due []deadletter.Span, idle bool) {
	s := p.leader.cfg.Settings(p.key.Group)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state != nil {
		for _, c := range p.state.Archiving(s.limits(), maxLetters) {
			due = append(due, deadletter.Span{First: c.First, Last: c.Last, Deliveries: c.Deliveries, Rejected: c.Action != delivery.DeadLetter})
		}
	}
	p.writing = len(due) > 0
	return due, p.idle
}

// archive stores the state Archived for the records in done. It retries until that succeeds or the partition is closed,
// so that the dead letters are not written again. It returns false if the leader is closed.
func (p *Partition) archive(done []deadletter.Span) bool {
	for {
		stored := make(chan error, 1)
		p.change(pending{done: stored}, func() (changes []delivery.Change, _ error) {
			for _, s := range done {
				changes = append(changes, p.state.Archive(s.First, s.Last)...)
			}
			return changes, nil
		})
		select {
		case err := <-stored:
			if err == nil || p.isClosed() {
				return true
			}
		case <-p.leader.ctx.Done():
			return false
		}
		if !sleep.For(p.leader.ctx, retryPause) {
			return false
		}
	}
}

// closeIfOutdated closes the share partition if a newer leader has read its state from the share coordinator, or if
// that state was replaced or deleted.
func (p *Partition) closeIfOutdated() {
	stored, err := p.leader.cfg.Store.Read(p.leader.ctx, p.key, p.epoch)
	p.mu.Lock()
	replaced := err == nil && p.state != nil && p.state.Update(nil).Created != stored.Created
	p.mu.Unlock()
	switch {
	case isOutdated(err):
		p.close(storeError(err))
	case replaced:
		p.close(errReplaced)
	}
}

// A letterWriter writes the dead letters of one partition.
type letterWriter struct {
	p      *Partition
	source deadletter.Source
	topic  string // the dead-letter topic of the last attempt
}

// write makes one attempt to write dead letters for the first records of due. It returns the records that can be
// archived: their dead letters are committed, or the topic has rejected them. It emits events for both outcomes.
func (w *letterWriter) write(ctx context.Context, due []deadletter.Span) (done []deadletter.Span, err error) {
	target, err := w.p.leader.cfg.DeadLetters.Target(ctx, w.source)
	w.topic = target.Topic
	if refusal := deadletter.AsRefusal(err); refusal != nil {
		w.reportLoss(due, refusal.Reason)
		return due, nil
	}
	if err != nil {
		return nil, err
	}
	if err := w.p.leader.writers.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer w.p.leader.writers.Release(1)
	return w.writeTo(ctx, target, due)
}

// writeTo appends one batch of dead letters to target and returns the records that can be archived. If the topic
// rejects the batch, it retries with the first record alone, and then, if that is too large, without its key and value.
func (w *letterWriter) writeTo(ctx context.Context, target deadletter.Target, due []deadletter.Span) ([]deadletter.Span, error) {
	var options deadletter.Options
	for {
		letters, err := w.build(ctx, target, due, options)
		base := int64(-1)
		if err == nil && letters.Batch != nil {
			base, err = w.p.leader.cfg.DeadLetters.Append(ctx, w.source, target, letters.Batch)
		}
		refusal := deadletter.AsRefusal(err)
		switch {
		case err != nil && refusal == nil:
			return nil, err
		case err != nil && letters.Batch.Count() > 1:
			options.Single = true
		case err != nil && refusal.TooLarge && target.Copy && !options.Bare:
			options.Single, options.Bare = true, true
		default:
			return w.report(letters, target, base, refusal), nil
		}
	}
}

// build reads the original records from the log and builds one batch of dead letters. Only one partition of a broker
// does so at a time, because a batch of the log may be large.
func (w *letterWriter) build(
	ctx context.Context, target deadletter.Target, due []deadletter.Span, options deadletter.Options,
) (deadletter.Letters, error) {
	if err := w.p.leader.builders.Acquire(ctx, 1); err != nil {
		return deadletter.Letters{}, err
	}
	defer w.p.leader.builders.Release(1)
	view := w.p.view()
	if l := w.p.log.Leadership(); !l.Ready || l.Epoch != w.p.epoch { // checked after taking the view: a follower's log may lack the records
		return deadletter.Letters{}, errors.New("this broker does not lead the partition")
	}
	return w.p.leader.originals.Build(&view, w.source, target, due, options)
}
