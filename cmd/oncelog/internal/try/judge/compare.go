package judge

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/internal/values"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol"
)

// maxShownValue limits the stored and displayed length of a result that differs.
const maxShownValue = 400

// Compare returns the losses and duplicates in each output of the program under test: each input record must have as
// many results in got as in want, which is from the run without failures. An output that is empty in want is not
// judged.
func Compare(want, got []Yield) (wrong []Wrong) {
	for i := range want {
		if w := compareCounts(&want[i], &got[i]); !want[i].IsEmpty() && w.isNotable() {
			wrong = append(wrong, w)
		}
	}
	return wrong
}

func compareCounts(want, got *Yield) Wrong {
	w := Wrong{Effect: want.Effect, Inferred: want.Inferred}
	for _, key := range inOrder(want.Counts) {
		switch n := got.Counts[key]; {
		case n < want.Counts[key]:
			w.Lost = append(w.Lost, key)
		case n > want.Counts[key]:
			w.Doubled = append(w.Doubled, key)
		}
	}
	for _, key := range inOrder(got.Counts) {
		switch {
		case want.Counts[key] > 0:
		case got.Counts[key] > 1:
			w.Doubled = append(w.Doubled, key)
		default: // one result is no duplicate
			w.Differs = append(w.Differs, key)
			w.Values = append(w.Values, Value{Key: key, Got: phrase.Shorten(cmp.Or(append(got.Values[key], key)...), maxShownValue)})
		}
	}
	for _, key := range inOrder(got.Raw) {
		if got.Raw[key] > want.Raw[key] && !slices.Contains(w.Doubled, key) && !slices.Contains(w.Differs, key) {
			w.Uncommitted = append(w.Uncommitted, key)
		}
	}
	return w
}

// IsEmpty reports whether the program under test left the output y empty or unchanged. Lines that name no input record
// count as content if they have a nonzero digit, because they may be a total.
func (y *Yield) IsEmpty() bool {
	isTotal := func(text string) bool { return strings.ContainsAny(text, "123456789") }
	return y.Unchanged || len(y.Counts)+len(y.Changes) == 0 && !slices.ContainsFunc(y.Values[""], isTotal)
}

// Assess compares the number, the values and the order of the run's results with those of the run without failures,
// and returns the deviations for each affected output.
func (e *Observation) Assess() []Wrong {
	usual, yields := e.compared(e.Usual), e.compared(e.Yields)
	all := Compare(usual, yields)
	for i := range usual {
		want := &usual[i]
		if want.IsEmpty() || want.Values == nil || e.Yields[i].Values == nil { // they are only counted
			continue
		}
		at := slices.IndexFunc(all, func(w Wrong) bool { return w.Effect == want.Effect })
		if at < 0 {
			at = len(all)
			all = append(all, Wrong{Effect: want.Effect})
		}
		e.compareValues(&all[at], want, &yields[i])
	}
	if !e.Control {
		e.excusePutAside(all)
		e.excuseDeadLetters(all)
	}
	for i := range all {
		w := &all[i]
		w.Calls = slices.Contains(e.Services, w.Effect)
		if e.separateAborted(w); w.Inferred {
			e.limitInferred(w)
		}
		e.addCount(w, Lost, w.Lost)
		e.addCount(w, Doubled, w.Doubled)
	}
	return slices.DeleteFunc(all, func(w Wrong) bool { return !w.isNotable() })
}

// addCount appends to w.Values the actual and the usual number of results of keys[0], if the key usually has several,
// so that "twice" or "missing" would be inaccurate.
func (e *Observation) addCount(w *Wrong, harm Harm, keys []string) {
	if len(keys) == 0 || slices.Contains(e.Aggregates, w.Effect) {
		return
	}
	usual, got := CountIn(e.Usual, w.Effect, keys[0]), CountIn(e.Yields, w.Effect, keys[0])
	countShowsHarm := got > usual // Otherwise a value shows it.
	if harm == Lost {
		countShowsHarm = 0 < got && got < usual
	}
	if usual > 1 && countShowsHarm {
		w.Values = append(w.Values, Value{Key: keys[0], Harm: harm, Got: phrase.Count(got, "time"), Usual: phrase.Count(usual, "time")})
	}
}

// CountIn returns the number of results that key has in the output named effect.
func CountIn(yields []Yield, effect, key string) int {
	for i := range yields {
		if yields[i].Effect == effect {
			return yields[i].Counts[key]
		}
	}
	return 0
}

// ComparesValues reports whether the texts of the output y are compared with those of the run without failures. source
// is its --effects, or "" for a topic or a service. Stdout and log lines are only counted.
func (y *Yield) ComparesValues(source string) bool {
	if y.Values == nil || source == "stdout" {
		return false
	}
	return source == "" || !(&values.Baseline{Texts: y.Values}).IsLog()
}

func (e *Observation) compareValues(w *Wrong, want, got *Yield) {
	b, texts := e.baseline(want, got)
	e.compareWithInitial(w, b, texts)
	if e.Control {
		if want.ComparesValues(e.Sources[want.Effect]) {
			for _, d := range e.changedTotals(b, texts) {
				w.addDifference(d)
			}
		}
		return
	}
	b.Unstable = slices.Concat(e.Unstable[want.Effect], e.movedOffsetFields(b, texts))
	if !b.LastValues && !slices.Contains(e.Unordered, want.Effect) {
		w.Reordered = b.Reordered(texts)
	}
	if want.ComparesValues(e.Sources[want.Effect]) {
		again, replaced := e.redeliveries(), b.Replaced(texts)
		redelivered := func(key string) bool {
			if key == "" { // a line without a key may depend on any record
				return slices.ContainsFunc(e.Usual, func(y Yield) bool { return slices.ContainsFunc(inOrder(y.Results()), again) })
			}
			return again(key)
		}
		w.Lost, w.Doubled = union(w.Lost, replaced), union(w.Doubled, replaced)
		for _, d := range b.Compare(texts, redelivered) {
			if !slices.Contains(replaced, d.Key) {
				w.addDifference(d)
			}
		}
		e.requireExtraWrites(w)
		w.Repeated = slices.ContainsFunc(w.Differs, redelivered)
	}
}

// union appends to keys those of more that it lacks.
func union(keys, more []string) []string {
	for _, key := range more {
		if !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	return keys
}

func (w *Wrong) addDifference(d values.Difference) {
	v := Value{Key: d.Key, Got: phrase.Shorten(d.Got, maxShownValue), Usual: phrase.Shorten(d.Want, maxShownValue), Ignore: d.Ignore}
	switch {
	case d.Kind != values.Lost && slices.Contains(w.Unchanged, d.Key): // the loss explains it
		return
	case d.Kind == values.Doubled:
		v.Harm = Doubled
		w.Doubled = append(w.Doubled, d.Key)
	case d.Kind == values.Lost:
		v.Harm = Lost
		w.Lost = union(w.Lost, []string{d.Key})
	case d.Key == "" && w.Broken(): // a total or a number of rows, which follows from the others
		return
	default:
		v.Overshoots = d.Overshoots
		w.Differs = append(w.Differs, d.Key)
	}
	w.Values = append(w.Values, v)
}

// FindUnstable compares the outputs of a second run without failures, with those of the first. It returns the
// fields that differ, by output, and the outputs whose order differs.
func (e *Observation) FindUnstable() (fields map[string][]string, unordered []string) {
	fields = map[string][]string{}
	usual, yields := e.compared(e.Usual), e.compared(e.Yields)
	for i := range usual {
		want := &usual[i]
		if want.IsEmpty() || want.Values == nil {
			continue
		}
		b, texts := e.baseline(want, &yields[i])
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
func (e *Observation) redeliveries() func(key string) bool {
	delivered, total := map[string]int{}, 0
	var unnamed, retried bool
	for _, l := range e.Story {
		lostResponse := l.Act == fault.LoseAnswer && !l.Hangs // A program that hangs is killed before it retries.
		retried = retried || lostResponse || l.Act == fault.Duplicate
		if l.API == story.APIPost {
			delivered[l.Record]++
		}
		for _, p := range l.Parts {
			if !l.HasRecords() {
				break
			}
			if protocol.IsChangelog(p.Topic) {
				continue // Restoring a state store processes no input.
			}
			total += p.Records
			unnamed = unnamed || p.Records > len(p.Keys)
			for _, key := range p.Keys {
				delivered[key]++
			}
		}
	}
	retried = retried || unnamed && total > len(e.Written)
	deliveredAgain := func(r *kgo.Record) bool {
		name := story.Identity(r.Key, r.Value)
		return delivered[name] > len(e.inputValues(name))
	}
	ownKeys := slices.ContainsFunc(e.Usual, func(y Yield) bool { return y.OwnKeys })
	return func(key string) bool {
		switch {
		case retried:
			return true
		case e.Producer && !e.Posted:
			return delivered[key] > e.Sent[key]
		case ownKeys && len(e.inputsOf(key)) == 0: // The program has computed the key, so it may belong to any record.
			return slices.ContainsFunc(e.Input, deliveredAgain)
		}
		return slices.ContainsFunc(e.inputsOf(key), func(i int) bool { return deliveredAgain(e.Input[i]) })
	}
}

// inOrder returns the keys of counts sorted by length and then alphabetically, so that order-9 comes before order-10.
func inOrder(counts map[string]int) []string {
	return slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
}
