package await

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
)

const (
	// inputTime is how long a wait that finds no new input allows for records that a producer has not sent yet.
	inputTime = 200 * time.Millisecond
	// lateInputTime is how long after such a wait NoteUnread still expects them.
	lateInputTime = 300 * time.Millisecond
	// inputPause is the time between two checks for such records.
	inputPause = 5 * time.Millisecond
	// maxInputs limits the topics that count as the input of a read.
	maxInputs = 16
)

// An input is a topic as the last wait for a group has left it. Its maps are never changed.
type input struct {
	topic, group string
	consumed     position  // what the group had committed
	awaited      position  // the same, or the end of the topic at a later wait for records or a transaction
	seen         position  // the records before it are not new to the next wait
	wasNew       bool      // the wait has covered new records
	expected     time.Time // if the wait has found nothing new, until when NoteUnread waits for records
}

// allowForInput waits up to inputTime for new records if the topics have none, because the test may not have flushed its
// producer. It reports whether some have arrived, and whether the group has consumed the topics up to r.Ends.
func (r *reading) allowForInput(ctx context.Context) (arrived, done bool, err error) {
	var deadline time.Time
	var present bool // the first check has found new records
	err = r.cluster.until(ctx, func(ctx context.Context) (_ bool, err error) {
		if !deadline.IsZero() {
			r.Extend()
		}
		if done, err = r.done(ctx); err != nil || r.Gone != "" {
			return false, err
		}
		if deadline.IsZero() && done {
			if err := r.findEmptied(ctx); err != nil {
				return false, err
			}
		}
		isNew := r.hasNewInput()
		if deadline.IsZero() {
			present, deadline = isNew, time.Now().Add(min(inputTime, timeLeft(ctx)/2))
		}
		arrived = isNew && !present
		return isNew || !time.Now().Before(deadline), nil
	}, r.missing)
	return arrived, done, err
}

// findEmptied sets r.emptied if all records of the topics were deleted, as by a clear.
func (r *reading) findEmptied(ctx context.Context) error {
	isEmptied, err := r.AllDeleted(ctx)
	if isEmptied {
		r.emptied = maps.Clone(r.Ends)
	}
	return err
}

// hasNewInput reports whether a topic has grown since the previous wait for it, or is not empty if there was none.
func (r *reading) hasNewInput() bool {
	for p, end := range r.Ends {
		seen := r.cluster.Reads.of(p.Topic).input.seen
		if seen.id != r.TopicID(p.Topic) {
			seen = position{}
		}
		if end > max(seen.at[p.Partition], r.emptied[p]) {
			return true
		}
	}
	return false
}

// rememberInput stores where a wait has ended. After a failed one, the test needs no note about further records.
func (r *reading) rememberInput(succeeded bool) {
	isNew := r.hasNewInput()
	for _, topic := range slices.DeleteFunc(slices.Clone(r.Topics), protocol.IsRepartition) {
		id := r.TopicID(topic)
		consumed, seen := position{id, map[int32]int64{}}, position{id, map[int32]int64{}}
		for p, end := range r.Ends {
			if p.Topic == topic {
				consumed.at[p.Partition], seen.at[p.Partition] = r.At[p], max(end, r.At[p])
			}
		}
		in := input{topic: topic, group: r.Group, consumed: consumed, awaited: consumed, seen: seen, wasNew: isNew}
		if !isNew && r.cluster.Reads.of(topic).input.group == r.Group {
			in.expected = time.Now().Add(lateInputTime)
		}
		r.cluster.Reads.rememberWait(in, succeeded)
	}
}

// coverInputs records that the test has waited for its present input in another way than for a group.
func (c *Cluster) coverInputs(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stallTime)
	defer cancel()
	for _, in := range c.Reads.uncheckedInputs() {
		ends, err := kadm.NewClient(c.Client).ListEndOffsets(ctx, in.topic)
		if errors.Join(err, ends.Error()) != nil {
			continue // NoteUnread then checks from the earlier position
		}
		at := maps.Clone(in.awaited.at)
		ends.Each(func(o kadm.ListedOffset) { at[o.Partition] = o.Offset })
		c.Reads.update(in.topic, func(t *topicState) { t.input.awaited.at, t.input.seen.at = at, at })
	}
}

// noteLateInput calls Note if a topic has committed records that the last wait for it has not covered.
func (c *Cluster) noteLateInput(ctx context.Context, topic string) {
	state := c.Reads.of(topic)
	if !state.unchecked {
		return
	}
	in := state.input
	late, end, err := c.expectInput(ctx, in)
	c.Reads.update(topic, func(t *topicState) {
		t.unchecked = false
		if end.at != nil { // otherwise the next test would take a late record for its own input
			t.input.seen = end
		}
	})
	if late != nil {
		advice := "flush its producer first, and then wait"
		if c.Tests.hasHistory() {
			advice = "wait until idle instead, after you have flushed any producer of the test"
		}
		c.notef("the input %s grew after the last wait for %s began, so that wait has not covered offset %d of partition %d. "+
			"If the test checks the result of that record, %s", topic, in.group, late.offset, late.partition, advice)
	} else if err != nil {
		c.notef("could not check whether %s has got records since the last wait: %v", topic, err)
	}
}

// expectInput repeats recordBehind for an input until it finds a record, or none is expected any more.
func (c *Cluster) expectInput(ctx context.Context, in input) (late *place, end position, err error) {
	for {
		if late, end, err = c.recordBehind(ctx, in.topic, in.awaited); late != nil || err != nil {
			return late, end, err
		}
		if !time.Now().Before(in.expected) || !sleep.For(ctx, inputPause) {
			return nil, end, nil
		}
	}
}
