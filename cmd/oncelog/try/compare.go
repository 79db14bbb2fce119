package try

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/try/internal/values"
	"github.com/oncelog/oncelog/protocol"
)

// maxShownValue limits the stored and displayed length of a result that differs.
const maxShownValue = 400

// compare returns the losses and duplicates in each output of the program under test: each input record must have as
// many results in got as in want, which is from the run without failures. An output that is empty in want is not
// judged.
func compare(want, got []Yield) (wrong []Wrong) {
	for i := range want {
		if w := compareCounts(&want[i], &got[i]); !want[i].isEmpty() && w.isNotable() {
			wrong = append(wrong, w)
		}
	}
	return wrong
}

func compareCounts(want, got *Yield) Wrong {
	w := Wrong{Effect: want.Effect}
	for _, key := range inOrder(want.Counts) {
		switch n := got.Counts[key]; {
		case n < want.Counts[key]:
			w.Lost = append(w.Lost, key)
		case n > want.Counts[key]:
			w.Doubled = append(w.Doubled, key)
		}
	}
	for _, key := range inOrder(got.Counts) {
		if want.Counts[key] == 0 {
			w.Doubled = append(w.Doubled, key)
		}
	}
	for _, key := range inOrder(got.Raw) {
		if got.Raw[key] > want.Raw[key] && !slices.Contains(w.Doubled, key) {
			w.Uncommitted = append(w.Uncommitted, key)
		}
	}
	return w
}

// isEmpty reports whether the program under test left the output y empty or unchanged. Lines that name no input record
// count as content if they have a nonzero digit, because they may be a total.
func (y *Yield) isEmpty() bool {
	isTotal := func(text string) bool { return strings.ContainsAny(text, "123456789") }
	return y.Unchanged || len(y.Counts) == 0 && !slices.ContainsFunc(y.Values[""], isTotal)
}

// assess compares the number, the values and the order of the results in yields, the program's outputs, with those of
// the run without failures, and returns the deviations for each affected output.
func (t *trial) assess(ctx context.Context, yields []Yield) ([]Wrong, error) {
	all := compare(t.learned.Yields, yields)
	for i := range t.learned.Yields {
		want := &t.learned.Yields[i]
		if want.isEmpty() || want.Values == nil || yields[i].Values == nil { // earlier releases stored none
			continue
		}
		at := slices.IndexFunc(all, func(w Wrong) bool { return w.Effect == want.Effect })
		if at < 0 {
			at = len(all)
			all = append(all, Wrong{Effect: want.Effect})
		}
		if err := t.compareValues(ctx, &all[at], want, &yields[i]); err != nil {
			return nil, err
		}
	}
	if err := t.excusePutAside(ctx, all, yields); err != nil {
		return nil, err
	}
	for i := range all {
		w := &all[i]
		w.Calls = slices.Contains(t.settings.Calls, w.Effect)
		t.addCount(w, Lost, w.Lost, yields)
		t.addCount(w, Doubled, w.Doubled, yields)
	}
	return slices.DeleteFunc(all, func(w Wrong) bool { return !w.isNotable() }), nil
}

// addCount appends to w.Values the actual and the usual number of results of keys[0], if the key usually has several,
// so that "twice" or "missing" would be inaccurate.
func (t *trial) addCount(w *Wrong, harm Harm, keys []string, yields []Yield) {
	if len(keys) == 0 {
		return
	}
	usual, got := t.learned.count(w.Effect, keys[0]), countIn(yields, w.Effect, keys[0])
	if usual > 1 && got > 0 && got != usual {
		w.Values = append(w.Values, Value{Key: keys[0], Harm: harm, Got: protocol.Count(got, "time"), Usual: protocol.Count(usual, "time")})
	}
}

// countIn returns the number of results that key has in the output named effect.
func countIn(yields []Yield, effect, key string) int {
	for i := range yields {
		if yields[i].Effect == effect {
			return yields[i].Counts[key]
		}
	}
	return 0
}

// baseline prepares the comparison of one output's values with want, their values in the run without failures. It
// returns the Baseline built from want, the texts of got, and the keys whose results are running totals. For those
// keys, both sides keep only the last value.
func (t *trial) baseline(want, got *Yield) (b *values.Baseline, texts values.Texts, totals map[string]bool) {
	b = &values.Baseline{Texts: maps.Clone(want.Values), Initial: want.Initial, Ignore: t.settings.ignore, Inputs: t.inputValues}
	texts = maps.Clone(got.Values)
	if slices.Contains(t.settings.Outputs, want.Effect) {
		totals = b.Totals()
	}
	for key := range totals {
		n := len(texts[key])
		if n == 0 || len(slices.Compact(slices.Clone(texts[key]))) < n { // it is missing, or was written twice
			delete(totals, key)
			continue
		}
		texts[key] = texts[key][n-1:]
		b.Texts[key] = b.Texts[key][len(b.Texts[key])-1:]
	}
	return b, texts, totals
}

// comparesValues reports whether the texts of the program's output y are compared with those of the run without
// failures. Stdout and log lines are only counted.
func (s *Settings) comparesValues(y *Yield) bool {
	source := s.effectSource(y.Effect)
	return y.Values != nil && source != "stdout" && (source == "" || !(&values.Baseline{Texts: y.Values}).IsLog())
}

func (t *trial) compareValues(ctx context.Context, w *Wrong, want, got *Yield) error {
	b, texts, totals := t.baseline(want, got)
	isTotal := func(key string) bool { return totals[key] }
	w.Lost, w.Doubled = slices.DeleteFunc(w.Lost, isTotal), slices.DeleteFunc(w.Doubled, isTotal)
	if t.control {
		return nil
	}
	var found []values.Difference
	look := func() {
		if t.settings.comparesValues(want) {
			found = b.Compare(texts, t.redeliveries())
		}
		w.Reordered = b.Reordered(texts)
	}
	if look(); len(found)+len(w.Reordered) == 0 {
		return nil
	}
	if err := t.awaitControl(ctx); err != nil { // waits only now, because it may take a while
		return err
	}
	b.Unstable = t.learned.Unstable[want.Effect]
	if look(); slices.Contains(t.learned.Unordered, want.Effect) {
		w.Reordered = nil
	}
	for _, d := range found {
		w.addDifference(d)
	}
	return nil
}

func (w *Wrong) addDifference(d values.Difference) {
	v := Value{Key: d.Key, Got: protocol.Shorten(d.Got, maxShownValue), Usual: protocol.Shorten(d.Want, maxShownValue), Ignore: d.Ignore}
	switch {
	case d.Kind == values.Doubled:
		v.Harm = Doubled
		w.Doubled = append(w.Doubled, d.Key)
	case d.Kind == values.Lost:
		v.Harm = Lost
		w.Lost = append(w.Lost, d.Key)
	case d.Key == "" && w.broken(): // a total or a number of rows, which follows from the others
		return
	default:
		w.Differs = append(w.Differs, d.Key)
	}
	w.Values = append(w.Values, v)
}

// awaitControl blocks until the control run (run 1, without a failure) has determined which values are unstable, or ctx ends.
func (t *trial) awaitControl(ctx context.Context) error {
	if t.controlDone == nil {
		return nil
	}
	select {
	case <-t.controlDone:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// findUnstable compares yields, the outputs of a second run without failures, with those of the first. It returns the
// fields that differ, by output, and the outputs whose order differs.
func (t *trial) findUnstable(yields []Yield) (fields map[string][]string, unordered []string) {
	fields = map[string][]string{}
	for i := range t.learned.Yields {
		want := &t.learned.Yields[i]
		if want.isEmpty() || want.Values == nil {
			continue
		}
		b, texts, _ := t.baseline(want, &yields[i])
		if b.Unstable = b.FindUnstable(texts); len(b.Unstable) > 0 {
			fields[want.Effect] = b.Unstable
		}
		if len(b.Reordered(texts)) > 0 {
			unordered = append(unordered, want.Effect)
		}
	}
	return fields, unordered
}

// redeliveries returns a function that reports whether the run gave the program a reason to process a key's record twice: it
// got the record again, or it got no response and may have retried.
func (t *trial) redeliveries() func(key string) bool {
	delivered, total := map[string]int{}, 0
	var unnamed, retried bool
	for _, l := range t.cluster.traffic.story() {
		retried = retried || l.Act == fault.LoseAnswer && !l.Hangs || l.Act == fault.Duplicate
		if l.API == apiPost {
			delivered[l.Record]++
		}
		for _, p := range l.Parts {
			if !l.hasRecords() {
				break
			}
			total += p.Records
			unnamed = unnamed || p.Records > len(p.Keys)
			for _, key := range p.Keys {
				delivered[key]++
			}
		}
	}
	retried = retried || unnamed && total > len(t.cluster.input)
	return func(key string) bool {
		return retried || t.settings.isProducer() && delivered[key] > t.sent[key] || slices.ContainsFunc(t.inputsOf(key), func(i int) bool {
			name := identity(t.input[i].Key, t.input[i].Value)
			return delivered[name] > len(t.inputValues(name))
		})
	}
}

// excusePutAside moves record keys from Lost to Aside in all if the record is found in a topic that does not get it in
// the run without failures, such as a dead-letter topic. The record does not count as a duplicate there, either. yields
// are the run's outputs.
func (t *trial) excusePutAside(ctx context.Context, all []Wrong, yields []Yield) error {
	if !slices.ContainsFunc(all, func(w Wrong) bool { return len(w.Lost) > 0 }) || t.control {
		return nil
	}
	for _, topic := range written(t.cluster.traffic.story(), t.settings.Inputs) {
		var records []*kgo.Record
		if err := t.cluster.read(ctx, topic, kgo.ReadCommitted(), func(r *kgo.Record) { records = append(records, r) }); err != nil {
			return err
		}
		for i := range all {
			w := &all[i]
			for _, key := range slices.Clone(w.Lost) {
				copies := countIn(yields, topic, key) // 0 if the topic is not judged: then its usual records are not known
				if !t.learned.writesTo(topic) {
					copies = t.copiesOf(key, records)
				}
				if t.learned.count(topic, key) == 0 && copies >= max(t.learned.count(w.Effect, key)-countIn(yields, w.Effect, key), 1) {
					putAside(all, w, key, topic)
				}
			}
		}
	}
	return t.excuseDeadLetters(ctx, all, yields)
}

// copiesOf counts the records that name a key, or have the value of one of its input records.
func (t *trial) copiesOf(key string, records []*kgo.Record) (n int) {
	for _, r := range records {
		sameValue := func(i int) bool { return len(r.Value) > 0 && bytes.Equal(r.Value, t.input[i].Value) }
		if mentions(string(r.Key), key) || mentions(string(r.Value), key) || slices.ContainsFunc(t.inputsOf(key), sameValue) {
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

// writesTo reports whether the program under test wrote to topic in its run without failures.
func (l *Learned) writesTo(topic string) bool {
	return slices.ContainsFunc(l.Steps, func(s Step) bool { return s.API == "Produce" && s.Topic == topic })
}
