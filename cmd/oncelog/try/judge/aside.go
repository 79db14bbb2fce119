package judge

import (
	"bytes"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/try/story"
)

// excusePutAside moves record keys from Lost to Aside in all if the record is found in a topic that does not get it in
// the run without failures, such as a dead-letter topic. The record does not count as a duplicate there, either.
func (e *Observation) excusePutAside(all []Wrong) {
	for _, topic := range slices.Sorted(maps.Keys(e.Copies)) {
		for i := range all {
			w := &all[i]
			for _, key := range slices.Clone(w.Lost) {
				copies := CountIn(e.Yields, topic, key) // 0 if the topic is not judged: then its usual records are not known
				if !slices.Contains(e.UsualTopics, topic) {
					copies = e.copiesOf(key, e.Copies[topic])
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

// copiesOf counts the records that name a key, or have the value of one of its input records.
func (e *Observation) copiesOf(key string, records []*kgo.Record) (n int) {
	for _, r := range records {
		sameValue := func(i int) bool { return len(r.Value) > 0 && bytes.Equal(r.Value, e.Input[i].Value) }
		if story.Mentions(string(r.Key), key) || story.Mentions(string(r.Value), key) || slices.ContainsFunc(e.inputsOf(key), sameValue) {
			n++
		}
	}
	return n
}

func putAside(all []Wrong, w *Wrong, key, topic string) {
	is := func(other string) bool { return other == key }
	w.Lost = slices.DeleteFunc(w.Lost, is)
	w.Values = slices.DeleteFunc(w.Values, func(v Value) bool { return v.Key == key })
	w.Aside = append(w.Aside, key)
	w.AsideIn = topic
	for i := range all {
		if all[i].Effect == topic {
			all[i].Doubled = slices.DeleteFunc(all[i].Doubled, is)
		}
	}
}
