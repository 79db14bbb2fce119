package judge

import (
	"maps"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/internal/values"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// separateAborted moves the keys of aborted input records that have a result to w.Aborted.
func (e *Observation) separateAborted(w *Wrong) {
	for _, key := range e.Aborted {
		if CountIn(e.Yields, w.Effect, key) > CountIn(e.Usual, w.Effect, key) {
			w.Aborted = append(w.Aborted, key)
		}
	}
	is := func(key string) bool { return slices.Contains(w.Aborted, key) }
	w.Doubled, w.Differs = slices.DeleteFunc(w.Doubled, is), slices.DeleteFunc(w.Differs, is)
	w.Values = slices.DeleteFunc(w.Values, func(v Value) bool { return is(v.Key) })
}

// causeOfAborted explains why aborted input records have results, from the isolation level of the fetches that returned them.
func (e *Observation) causeOfAborted(run int, wrong []Wrong) []Cause {
	name := "client-delivers-aborted"
	if e.InShareGroup() || e.Traits().Has(ReadsUncommitted) {
		name = "reads-uncommitted"
	}
	c := e.Explain(name, run)
	c.Harm = Aborted
	for _, w := range wrong {
		if len(w.Aborted) > 0 {
			c.Effects = append(c.Effects, w.Effect)
		}
	}
	if len(c.Effects) == 0 {
		return nil
	}
	return []Cause{c}
}

// movedOffsetFields returns the labels of the fields of got that differ from b only because transaction markers and aborted
// records have moved the offsets of the input.
func (e *Observation) movedOffsetFields(b *values.Baseline, got values.Texts) []string {
	usual, moved := newInputOffsets(), newInputOffsets()
	count := map[story.TopicPartition]int64{}
	originals := len(e.Input) * max(e.Topics, 1) // Later records are duplicates, which the baseline run lacks.
	for i, r := range e.Written {
		key, at := story.Identity(r.Key, r.Value), story.At(r.Topic, r.Partition)
		if i < originals {
			usual.add(key, at, count[at])
		}
		moved.add(key, at, r.Offset)
		count[at]++
	}
	if maps.Equal(usual.last, moved.last) {
		return nil
	}
	return b.OffsetFields(got, e.byResultKey(usual), e.byResultKey(moved))
}

// inputOffsets contains the offsets of a run's input records.
type inputOffsets struct {
	byKey map[string][]int64
	last  map[story.TopicPartition]int64
}

func newInputOffsets() inputOffsets {
	return inputOffsets{byKey: map[string][]int64{}, last: map[story.TopicPartition]int64{}}
}

func (o inputOffsets) add(key string, at story.TopicPartition, offset int64) {
	o.byKey[key] = append(o.byKey[key], offset)
	o.last[at] = offset
}

// byResultKey returns a lookup in o. A result without a key gets the last offset of each partition, as in a table of offsets.
func (e *Observation) byResultKey(o inputOffsets) values.Offsets {
	return func(key string) (all []int64) {
		if key == "" {
			return slices.Collect(maps.Values(o.last))
		}
		keys := map[string]bool{}
		for _, i := range e.inputsOf(key) {
			keys[story.Identity(e.Input[i].Key, e.Input[i].Value)] = true
		}
		for key := range keys {
			all = append(all, o.byKey[key]...)
		}
		return all
	}
}
