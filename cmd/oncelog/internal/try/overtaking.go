package try

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// rejectAndAwaitOvertaking starts the program, and rejects the write of f. It kills the program if a commit passes a record of that
// write before the record is written again.
func (t *trial) rejectAndAwaitOvertaking(ctx context.Context, f plan.Failure) (came bool, err error) {
	o := &overtaking{
		traffic: t.cluster.traffic, faults: t.cluster.faults, topic: f.Step.Topic, unwritten: map[string]position{},
		overtaken: make(chan struct{}), committed: make(chan struct{}),
	}
	if o.inputs, err = t.newInputIndex(); err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, o.stop()) }()
	decided := o.traffic.watch(o.observe)
	if came, err = t.performAtStep(ctx, f); !came || err != nil || len(t.programs) == 0 {
		return came, err
	}
	p := t.programs[0]
	if err := t.awaitPassingCommit(ctx, p, o, decided); err != nil || !isClosed(o.committed) || p.process.over() {
		return true, err
	}
	t.failure.killedAtOvertake = true
	return true, t.kill(ctx, p, false)
}

// awaitPassingCommit waits until decided is closed, p has exited, or it has had the time to commit. It releases the writes that o
// holds after the time of one commit, and waits as long again for a program that commits only at the end of its batch.
func (t *trial) awaitPassingCommit(ctx context.Context, p *program, o *overtaking, decided <-chan struct{}) error {
	limit := autoCommit + t.usualPause()
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for overtaken, isHolding := o.overtaken, false; ; {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-decided:
			return nil
		case <-p.process.done:
			return nil
		case <-overtaken:
			overtaken, isHolding = nil, true
		case <-timer.C:
			if !isHolding {
				return nil
			}
			isHolding = false
			if err := o.releaseWrites(); err != nil {
				return err
			}
		}
		timer.Reset(limit)
	}
}

// An overtaking follows the records of a rejected write. Once a later record of their partition is stored, it holds all further
// writes, so that the outcome does not depend on a race between the retry and the commit. The mutex of traffic guards its state.
type overtaking struct {
	traffic *traffic
	faults  *fault.Set
	inputs  *inputIndex
	topic   string

	overtaken chan struct{} // closed when a later record is stored
	committed chan struct{} // closed when the broker has accepted a commit that passes an unwritten record

	rejected  bool
	unwritten map[string]position // the records of the rejected write that were not sent again
	commit    *story.Line         // that passes one of them
	rules     []string            // that hold requests
	stopped   bool
	err       error
}

// observe is a watch of traffic, which ends when the outcome is known. The proxy calls it before it forwards a message.
func (o *overtaking) observe(l *story.Line) (decided bool) {
	isRequest := l.AnsweredMs == 0
	switch {
	case o.stopped:
		return true
	case o.commit == l:
		if l.OK() {
			close(o.committed)
		}
		return true
	case o.commit != nil:
	case !isRequest && l.HasRecords():
		o.inputs.noteDelivery(l)
	case isRequest && isRejected(l):
		o.rejected = true
		o.eachRecord(l, func(key string, at position) { o.unwritten[key] = at })
	case isRequest && l.Commits() && o.passes(l):
		o.commit = l
		o.hold("Produce,OffsetCommit") // A commit of a lower offset would take it back.
	case !isRequest && l.API == "Produce" && l.OK():
		o.eachRecord(l, func(key string, _ position) { delete(o.unwritten, key) })
		o.eachRecord(l, o.noteStored)
	}
	return o.rejected && len(o.unwritten) == 0
}

// eachRecord calls do with each input record whose result the request l writes to the topic.
func (o *overtaking) eachRecord(l *story.Line, do func(key string, at position)) {
	for _, p := range l.Parts {
		for _, name := range p.Names() {
			key := o.inputs.keyOf(name)
			if at, known := o.inputs.read[key]; known && p.Topic == o.topic {
				do(key, at)
			}
		}
	}
}

// noteStored starts to hold writes if the stored record is the first that has overtaken an unwritten one.
func (o *overtaking) noteStored(_ string, stored position) {
	for _, at := range o.unwritten {
		if at.TopicPartition == stored.TopicPartition && at.offset < stored.offset && !isClosed(o.overtaken) {
			close(o.overtaken)
			o.hold("Produce")
		}
	}
}

// passes reports whether the commit l covers an unwritten record.
func (o *overtaking) passes(l *story.Line) bool {
	for _, at := range o.unwritten {
		covers := func(p story.Part) bool {
			return story.At(p.Topic, p.Partition) == at.TopicPartition && p.Finishes(at.offset)
		}
		if slices.ContainsFunc(l.Parts, covers) {
			return true
		}
	}
	return false
}

// hold makes the further requests of the APIs wait.
func (o *overtaking) hold(apis string) {
	rule, err := fault.Parse("hold times=all api=" + apis)
	if err == nil {
		var id string
		if id, err = o.faults.Add(rule); err == nil {
			o.rules = append(o.rules, id)
		}
	}
	o.err = errors.Join(o.err, err)
}

func (o *overtaking) releaseLocked() error {
	for _, id := range o.rules {
		o.err = errors.Join(o.err, o.faults.Remove(id))
		o.traffic.busy = time.Now() // The program was not idle, but waited.
	}
	o.rules = nil
	return o.err
}

// releaseWrites lets the held writes go on, unless a commit has passed a record.
func (o *overtaking) releaseWrites() error {
	o.traffic.mu.Lock()
	defer o.traffic.mu.Unlock()
	if o.commit != nil {
		return nil
	}
	return o.releaseLocked()
}

// stop releases all requests, and returns the error that a rule has had.
func (o *overtaking) stop() error {
	o.traffic.mu.Lock()
	defer o.traffic.mu.Unlock()
	o.stopped = true
	return o.releaseLocked()
}
