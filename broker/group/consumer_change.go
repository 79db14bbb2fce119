package group

import (
	"context"
	"time"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard"
)

// env returns the time, topics and settings needed to compute a change to a KIP-848 consumer group or a share group. g
// is nil for a new group, which gets the settings of a consumer group.
func (c *Coordinator) env(id string, g *consumerGroup, now time.Time) consumer.Env {
	e := consumer.Env{Now: now, Topics: c.config.Consumer.Topics(), Config: c.config.settings(id, g != nil && g.Share)}
	e.TopicsChanged = g == nil || g.topicsVersion != e.Topics.Version()
	return e
}

// A consumerDecision computes a change to g, a group of the new protocol, which is nil if the group does not exist. It
// runs under the view lock. The records in before are stored ahead of the outcome's.
type consumerDecision func(v *view, g *consumerGroup, env consumer.Env) (before []record.Record, out consumer.Outcome, err error)

// A changeKind says whether max.message.bytes of __consumer_offsets limits the records of a change.
type changeKind int8

const (
	ordinaryChange changeKind = iota
	removal                   // of members or of share state; has no limit, so that a group can always be emptied and deleted
)

// changeConsumer calls decide to compute a change to the KIP-848 consumer group or share group id, and appends the
// resulting records to the log. It then starts the follow-up work (resolving regular expressions, starting a downgraded
// classic group) and emits events. If the records are committed after OffsetCommitTimeout, that happens in the background.
//
// Errors: those of decide and of the shard (this partition of __consumer_offsets).
func (s *servedPartition) changeConsumer(ctx context.Context, id string, kind changeKind, decide consumerDecision) error {
	var at *view
	var out consumer.Outcome
	var report consumerReport
	finish := func() { s.finishChange(ctx, at, id, out, report) }
	bounded, cancel := limitWait(ctx, s.c.config.OffsetCommitTimeout)
	defer cancel()
	_, err := s.shard.Update(bounded, id, func(v *view, _ int32) (w shard.Write, err error) {
		now, g := v.now(), v.consumers[id]
		at, w.Limited = v, kind != removal
		env := s.c.env(id, g, now)
		if w.Records, out, err = decide(v, g, env); err != nil {
			return shard.Write{}, err
		}
		g.noteTopics(out, env)
		report = s.c.startReportLocked(v, id, out, env)
		if w.Records, err = appendConsumer(w.Records, out.Records, now); err != nil {
			return shard.Write{}, err
		}
		if out.Classic != nil {
			var r record.Record
			r, err = classicRecord(out.Classic, now)
			w.Records = append(w.Records, r)
		}
		w.CommittedLate = func() { s.c.runInBackground(finish) }
		return w, err
	})
	if err == nil {
		finish()
	}
	return err
}

// finishChange does the follow-up work for out, a change of the group id that was decided on the state at and is committed.
func (s *servedPartition) finishChange(ctx context.Context, at *view, id string, out consumer.Outcome, report consumerReport) {
	var next *pendingRecord
	served := s.afterUpdate(at, func(v *view) {
		if g := v.groups[id]; g != nil && out.Classic != nil {
			next = s.startClassicLocked(v, g, out)
		}
		s.findPatternsLocked(ctx, v, id, out.Resolve)
		report.endLocked(v, id)
	})
	s.appendPending(at, id, next)
	if served {
		s.c.emitConsumerChange(id, report, out)
	}
}

// noteTopics records env's metadata version as the one for which the group's topic hash is up to date, if out says that
// the two were compared. g may be nil.
func (g *consumerGroup) noteTopics(out consumer.Outcome, env consumer.Env) {
	if g != nil && out.TopicsCompared {
		g.topicsVersion = env.Topics.Version()
	}
}

// findPatternsLocked matches regular expressions against the topic names and stores the result in the group. It does so
// in the background, because matching can be slow.
func (s *servedPartition) findPatternsLocked(ctx context.Context, v *view, id string, patterns []string) {
	g := v.consumers[id]
	if g == nil || g.resolving || len(patterns) == 0 {
		return
	}
	g.resolving = true
	ctx = context.WithoutCancel(ctx)
	s.c.runInBackground(func() {
		version, now := s.c.config.Consumer.Topics().Version(), s.c.now()
		found := consumer.Match(patterns, s.c.config.Consumer.TopicNames(ctx), version, now)
		resolve := func(_ *view, g *consumerGroup, env consumer.Env) ([]record.Record, consumer.Outcome, error) {
			if g == nil {
				return nil, consumer.Outcome{}, nil
			}
			return nil, g.Resolve(found, env), nil
		}
		err := s.changeConsumer(s.c.ctx, id, ordinaryChange, resolve)
		s.whileServed(v, func(*view) { g.resolving = false })
		s.logBackgroundError(notChanged, err, "group", id)
	})
}

const notChanged = "group could not be changed"

// setConsumerTimerLocked sets the group's timer to its next deadline.
func (s *servedPartition) setConsumerTimerLocked(v *view, g *consumerGroup) {
	if g.isLate() {
		g.set(v.now(), func() { s.c.runInBackground(func() { s.removeOverdue(v, g) }) })
	}
}

// retryRemoval is the delay before a failed removal of members is retried.
const retryRemoval = time.Second

// removeOverdue removes the members of g whose session or rebalance deadlines have passed, and sets the group's timer
// again. at is the state of the partition in which the timer was set.
func (s *servedPartition) removeOverdue(at *view, g *consumerGroup) {
	// Only a deadline that has passed while the coordinator served counts. An update does not check that, and an outage only
	// delays its commit.
	var served time.Time
	if !s.whileServed(at, func(v *view) { served = v.now() }) {
		return
	}
	remove := func(_ *view, now *consumerGroup, env consumer.Env) ([]record.Record, consumer.Outcome, error) {
		if now != g {
			return nil, consumer.Outcome{}, nil
		}
		return nil, g.Remove(g.overdue(served), env), nil
	}
	s.logBackgroundError(notChanged, s.changeConsumer(s.c.ctx, g.ID, removal, remove), "group", g.ID)
	s.whileServed(at, func(v *view) {
		g.timerAt = time.Time{}
		g.findNextDeadline(v.now().Add(retryRemoval))
		if v.consumers[g.ID] == g {
			s.setConsumerTimerLocked(v, g)
		}
	})
}
