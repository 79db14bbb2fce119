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
		traffic: t.cluster.traffic, faults: t.cluster.faults, topic: f.Step.Topic, learned: t.learned, records: t.recordsByKey(),
		copies: t.settings.Copies(), stored: map[string]int{}, storedAnywhere: map[string]int{},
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
	if err := t.awaitPassingCommit(ctx, p, o, decided); err != nil || !isClosed(o.committed) || p.process.IsOver() {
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
		case <-p.process.Done():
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

// An overtaking follows the records of a rejected write. Once a later record of their partition has all its results, it holds all
// further writes, so that the outcome does not depend on a race between the retry and the commit.
//
// A write names only the key of its record. So it counts the writes of each key, and compares that with the baseline run.
// A later record with the same key can therefore hide the rejected one, and results that name no
// input record are not followed. The verdict does not name these gaps.
//
// The mutex of traffic guards its state.
type overtaking struct {
	traffic *traffic
	faults  *fault.Set
	inputs  *inputIndex
	learned *plan.Learned
	topic   string
	records map[string]int // of each key, in one input topic
	copies  int            // input topics that have each record

	overtaken chan struct{} // closed when a later record has its results
	committed chan struct{} // closed when the broker has accepted a commit that passes an unwritten record

	stored         map[string]int // the records in topic, by the key of their input
	storedAnywhere map[string]int // the same for all topics
	rejected       bool
	unwritten      []string    // the keys in the rejected write that still lack a result
	commit         *story.Line // that passes a record of one of them
	rules          []string    // that hold requests
	stopped        bool
	err            error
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
		o.eachRecord(l, func(topic, key string) {
			if topic == o.topic {
				o.unwritten = append(o.unwritten, key)
			}
		})
	case isRequest && l.Commits() && slices.ContainsFunc(o.unwritten, func(key string) bool { return o.passes(l, key) }):
		o.commit = l
		o.hold("Produce,OffsetCommit") // A commit of a lower offset would take it back.
	case !isRequest && l.API == "Produce" && l.OK():
		o.noteStored(l)
	}
	return o.rejected && len(o.unwritten) == 0
}

// eachRecord calls do for each record of the Produce request l whose input record is known.
func (o *overtaking) eachRecord(l *story.Line, do func(topic, key string)) {
	for _, p := range l.Parts {
		for _, name := range p.Names() {
			if key := o.inputs.keyOf(name); len(o.inputs.read[key]) > 0 {
				do(p.Topic, key)
			}
		}
	}
}

// noteStored counts the records of the write l, and starts to hold writes when the first record has overtaken an unwritten one.
func (o *overtaking) noteStored(l *story.Line) {
	// A timer commits the offset of the handler that has finished last, so that must not be one of an earlier record.
	usesTimer := o.learned.CommitsLate || !o.learned.CommitsLast
	mayHold := !isClosed(o.overtaken) && !(usesTimer && o.hasEarlierWork())
	o.eachRecord(l, func(topic, key string) {
		if o.storedAnywhere[key]++; topic == o.topic {
			o.stored[key]++
		}
	})
	o.unwritten = slices.DeleteFunc(o.unwritten, func(key string) bool { return o.stored[key] >= max(o.learned.Count(o.topic, key), 1) })
	o.eachRecord(l, func(_, key string) {
		if mayHold && o.hasOvertaken(key) {
			mayHold = false
			close(o.overtaken)
			o.hold("Produce")
		}
	})
}

// finished returns how many records with the key have made all their writes.
func (o *overtaking) finished(key string) int {
	writes := max(o.learned.Written/max(o.learned.In*o.copies, 1), 1)
	return min(o.storedAnywhere[key]/writes, len(o.inputs.read[key]))
}

// unwrittenAround reports whether the partition of at has an unwritten record before it, and one after it. Of the records with an
// unwritten key, it takes the last.
func (o *overtaking) unwrittenAround(at position) (before, after bool) {
	for _, key := range o.unwritten {
		if last := o.inputs.read[key][len(o.inputs.read[key])-1]; last.TopicPartition == at.TopicPartition {
			before, after = before || last.offset < at.offset, after || last.offset > at.offset
		}
	}
	return before, after
}

// hasOvertaken reports whether a finished record with the key follows an unwritten one.
func (o *overtaking) hasOvertaken(key string) (overtaken bool) {
	if n := o.finished(key); n > 0 {
		overtaken, _ = o.unwrittenAround(o.inputs.read[key][n-1])
	}
	return overtaken
}

// hasEarlierWork reports whether a record that precedes the unwritten ones of its partition has yet to make a write.
func (o *overtaking) hasEarlierWork() bool {
	for key, read := range o.inputs.read {
		n := o.finished(key)
		if n == len(read) || slices.Contains(o.unwritten, key) || o.learned.Count(o.topic, key) == 0 {
			continue
		}
		if before, after := o.unwrittenAround(read[n]); after && !before {
			return true
		}
	}
	return false
}

// passes reports whether the commit l covers records with the key that need more results than the topic has.
func (o *overtaking) passes(l *story.Line, key string) bool {
	covered := 0
	for _, at := range o.inputs.read[key] {
		covers := func(p story.Part) bool {
			return story.At(p.Topic, p.Partition) == at.TopicPartition && p.Finishes(at.offset)
		}
		if slices.ContainsFunc(l.Parts, covers) {
			covered++
		}
	}
	return covered*o.learned.Count(o.topic, key)/max(o.records[key]*o.copies, 1) > o.stored[key]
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
