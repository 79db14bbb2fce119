package judge

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// excusePutAside moves record keys from Lost to Aside in all if the record is found in a topic that does not get it in
// the run without failures, such as a dead-letter topic. The record does not count as a duplicate there, either. A
// copy that the program has read and committed, as from a retry topic, excuses nothing: no request shows whether the
// program retried the record or only logged it.
func (e *Observation) excusePutAside(all []Wrong) {
	for _, topic := range slices.Sorted(maps.Keys(e.Copies)) {
		if e.isInferred(topic) && topic != e.DeadLetterTopic { // a line in a log is no copy
			continue
		}
		waiting, consumed := e.partCopies(topic)
		for i := range all {
			w := &all[i]
			for _, key := range slices.Clone(w.Lost) {
				copies := e.copiesOf(key, waiting)
				if slices.Contains(e.UsualTopics, topic) { // if it is not judged, its usual records are not known, and none counts
					copies = CountIn(e.Yields, topic, key) - e.copiesOf(key, consumed)
				}
				if CountIn(e.Usual, topic, key) == 0 && copies >= e.shortage(w.Effect, key) {
					putAside(all, w, key, topic)
				}
			}
		}
	}
}

// shortage returns how many results of key, which is lost, are missing from the output named effect: at least one.
func (e *Observation) shortage(effect, key string) int {
	return max(CountIn(e.Usual, effect, key)-CountIn(e.Yields, effect, key), 1)
}

// partCopies returns the records of topic that still wait there, and those that the program has read and committed. In
// the topic that the user has named as its dead-letter topic, all records wait.
func (e *Observation) partCopies(topic string) (waiting, consumed []*kgo.Record) {
	for _, r := range e.Copies[topic] {
		if topic != e.DeadLetterTopic && e.firstCommit(r) != nil {
			consumed = append(consumed, r)
		} else {
			waiting = append(waiting, r)
		}
	}
	return waiting, consumed
}

// wasRetried reports whether the program wrote the record key to a topic that does not get it without a failure, read it
// from there, and committed it.
func (e *Observation) wasRetried(key string) bool {
	for topic := range e.Copies {
		if _, consumed := e.partCopies(topic); !slices.Contains(e.UsualTopics, topic) && e.copiesOf(key, consumed) > 0 {
			return true
		}
	}
	return false
}

// copiesOf counts the copies of key's input records in records: each input value in a record, or else a mention of the key.
func (e *Observation) copiesOf(key string, records []*kgo.Record) (n int) {
	for _, r := range records {
		values := map[string]bool{}
		for _, i := range e.inputsOf(key) {
			value := string(e.Input[i].Value)
			if value != "" && (value == string(r.Value) || value[0] == '{' && strings.Contains(string(r.Value), value)) {
				values[value] = true
			}
		}
		if n += len(values); len(values) == 0 && e.Names(r, key) {
			n++
		}
	}
	return n
}

// Names reports whether the record r mentions key. In the value, a small number counts only in a field that has the key
// in every input record.
func (e *Observation) Names(r *kgo.Record, key string) bool {
	if story.Mentions(string(r.Key), key) {
		return true
	}
	if found := story.Mentions(string(r.Value), key); !found || !match.IsSmallNumber(key) {
		return found
	}
	return slices.ContainsFunc(match.FieldsWith(string(r.Value), key), func(name string) bool {
		return !slices.ContainsFunc(e.Plain, func(in *kgo.Record) bool {
			return !slices.Contains(match.FieldsWith(string(in.Value), string(in.Key)), name)
		})
	})
}

func putAside(all []Wrong, w *Wrong, key, topic string) {
	is := func(other string) bool { return other == key }
	w.Lost, w.Unchanged = slices.DeleteFunc(w.Lost, is), slices.DeleteFunc(w.Unchanged, is)
	w.Values = slices.DeleteFunc(w.Values, func(v Value) bool { return v.Key == key })
	w.Aside = append(w.Aside, key)
	w.AsideIn = topic
	for i := range all {
		if all[i].Effect == topic {
			all[i].Doubled, all[i].Differs = slices.DeleteFunc(all[i].Doubled, is), slices.DeleteFunc(all[i].Differs, is)
			all[i].Values = slices.DeleteFunc(all[i].Values, func(v Value) bool { return is(v.Key) })
		}
	}
}
