// Package values compares the contents of a run's results with those of the runs without a failure.
//
// fields.go splits a text into fields, values.go finds those that differ, numbers.go decides whether a changed number is
// a duplicate or a loss, order.go compares the order of a key's results, and replaced.go finds a loss behind a duplicate.
// offsets.go finds the fields that contain an offset, and totals.go the totals that were carried over or started over.
// initial.go compares rows with those that were there before the program started, and shared.go finds out whether the results
// of one key can be told apart.
package values

import (
	"maps"
	"regexp"
	"slices"
)

// Texts holds the masked results of each key, in the order in which they were written or listed. The key "" holds the
// results that belong to no input record.
type Texts map[string][]string

// A Baseline holds the results of a program without a failure, with which other runs are compared.
type Baseline struct {
	Texts    Texts
	Initial  Texts    // the contents before the program started
	Unstable []string // the labels of fields that differ between runs without a failure
	Ignore   []*regexp.Regexp
	// InitialUnstable has the labels of the fields of Initial that differ from run to run.
	InitialUnstable []string
	// LastValues is set if Texts has only the last value of each key of a topic. No field is then taken for a serial id.
	LastValues bool
	// Originals is set if the results are the records of a program without input. All their stable fields then identify them.
	Originals bool
	// Inputs returns the values of the input records that a key's results come from.
	Inputs func(key string) []string
}

// A Kind classifies a difference.
type Kind int

// The kinds of differences.
const (
	Other   Kind = iota // nothing in the run explains it
	Doubled             // a number contains an input record twice
	Lost                // a number lacks an input record
)

// A Difference is a result that differs from the baseline.
type Difference struct {
	Key        string
	Kind       Kind
	Got, Want  string   // the texts; for Doubled and Lost, the numbers
	Ignore     []string // for Other: patterns that would hide it
	Overshoots bool     // for Other: the record was redelivered, and only numbers differ, which have all moved further
}

// maxPaired limits the changed rows of a key that are paired by similarity, which takes quadratic time.
const maxPaired = 200

// A pair is a row of a run and the row of the baseline that is most like it.
type pair struct {
	got, want row
	labels    []string // of the fields that differ
}

func (b *Baseline) rows(texts []string) (all []row) {
	for _, text := range texts {
		for _, pattern := range b.Ignore {
			text = Without(text, pattern)
		}
		all = append(all, parse(text))
	}
	return all
}

// final parses the texts of key and returns the rows that hold final values. If the baseline has a row for each of the
// key's several input records, only the last of those rows is final.
func (b *Baseline) final(key string, texts []string) (final []row) {
	rows, inputs := b.rows(texts), len(b.Inputs(key))
	if key == "" || inputs < 2 {
		return rows
	}
	usual, later := map[int]int{}, map[int]bool{}
	for _, r := range b.rows(b.Texts[key]) {
		usual[r.width]++
	}
	for _, r := range slices.Backward(rows) {
		if usual[r.width] < inputs || !later[r.width] {
			final = append(final, r)
		}
		later[r.width] = true
	}
	return final
}

// changes returns the rows of key in got that differ from the baseline, each paired with its baseline row, ignoring the
// fields in skip. Intermediate totals may differ as long as the final value does not.
func (b *Baseline) changes(key string, got []string, skip map[string]bool) []pair {
	rows, usual := b.rows(got), b.rows(b.Texts[key])
	all := changed(rows, usual, skip)
	if len(all) == 0 {
		return nil
	}
	final := b.final(key, b.Texts[key])
	if len(final) == len(usual) {
		return all
	}
	if found := changed(b.final(key, got), final, skip); len(found) > 0 {
		return found
	}
	skip = maps.Clone(skip)
	for label := range keysByLabel(map[string][]pair{key: all}) {
		grows := slices.ContainsFunc(usual, func(r row) bool { return r.fields[label] != usual[0].fields[label] })
		skip[label] = grows && len(b.sums(label, b.moves(label))) > 0
	}
	return changed(rows, usual, skip)
}

// differing returns the sorted labels of the fields that differ between a and b, except those in skip.
func differing(a, b row, skip map[string]bool) (labels []string) {
	for label, f := range a.fields {
		if other, found := b.fields[label]; !skip[label] && (!found || !equal(f.value, other.value)) {
			labels = append(labels, label)
		}
	}
	for label := range b.fields {
		if _, found := a.fields[label]; !found && !skip[label] {
			labels = append(labels, label)
		}
	}
	slices.Sort(labels)
	return labels
}

// signature returns a string that is equal for rows with equal fields, ignoring the labels in skip.
func (r row) signature(skip map[string]bool) (s string) {
	for _, label := range slices.Sorted(maps.Keys(r.fields)) {
		if !skip[label] {
			s += label + "\x00" + r.fields[label].value + "\x00"
		}
	}
	return s
}

// unmatched returns the rows of a that have no equal in b, ignoring the fields in skip. Each row of b matches only once.
func unmatched(a, b []row, skip map[string]bool) (left []row) {
	count := map[string]int{}
	for _, r := range b {
		count[r.signature(skip)]++
	}
	for _, r := range a {
		signature := r.signature(skip)
		if count[signature]--; count[signature] < 0 {
			left = append(left, r)
		}
	}
	return left
}

// changed pairs each row of got that has no equal in want with the most similar remaining row of want, regardless of
// order. A row without a partner is paired with an empty row.
func changed(got, want []row, skip map[string]bool) (all []pair) {
	got, want = unmatched(got, want, skip), unmatched(want, got, skip)
	for len(got) < len(want) {
		got = append(got, row{})
	}
	for _, g := range got {
		best := pair{got: g, labels: differing(g, row{}, skip)}
		at := -1
		for i, w := range want[:min(len(want), maxPaired)] {
			if labels := differing(g, w, skip); at < 0 || len(labels) < len(best.labels) {
				best, at = pair{g, w, labels}, i
			}
		}
		if at >= 0 {
			want = slices.Delete(want, at, at+1)
		}
		if len(best.labels) > 0 {
			all = append(all, best)
		}
	}
	return all
}

func setOf(labels ...string) map[string]bool {
	set := map[string]bool{}
	for _, label := range labels {
		set[label] = true
	}
	return set
}

// FindUnstable returns the sorted labels of the fields that differ between the baseline and again, the results of
// another run without a failure.
func (b *Baseline) FindUnstable(again Texts) []string {
	unstable := map[string]bool{}
	for known := -1; known < len(unstable); { // a difference in the last row hides those in earlier ones
		known = len(unstable)
		for key := range b.Texts {
			for _, p := range b.changes(key, again[key], unstable) {
				maps.Copy(unstable, setOf(p.labels...))
			}
		}
	}
	return slices.Sorted(maps.Keys(unstable))
}

// IsLog reports whether all results look like log lines, which are not compared.
func (b *Baseline) IsLog() bool {
	for key, texts := range b.Texts {
		isResult := key != "" || len(b.Texts) == 1
		if isResult && slices.ContainsFunc(texts, func(text string) bool { return !logLevels().MatchString(text) }) {
			return false
		}
	}
	return len(b.Texts) > 0
}

// Compare returns one difference for each key whose final value in got differs from the baseline, sorted by key. It
// skips keys that have a different number of results. redelivered reports whether the run had a reason to process a
// key's record twice.
func (b *Baseline) Compare(got Texts, redelivered func(key string) bool) (all []Difference) {
	skip := setOf(b.Unstable...)
	pairs := b.changedKeys(got, skip)
	if len(pairs) == 0 {
		return nil
	}
	explained := map[string]Difference{}
	for more := true; more; { // without a serial id, other rows may be the ones that differ
		more = false
		keys := keysByLabel(pairs)
		for _, label := range slices.Sorted(maps.Keys(keys)) {
			found, serial := b.explain(label, keys[label], got, redelivered)
			skip[label], more = serial, more || serial
			for _, d := range found {
				if len(d.Want) >= len(explained[d.Key].Want) { // a balance is more informative than a version
					explained[d.Key] = d
				}
			}
		}
		pairs = b.changedKeys(got, skip)
	}
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		d, known := explained[key]
		if !known {
			d = pairs[key][0].difference(key, skip)
			d.Overshoots = redelivered(key) && b.overshoots(key, pairs[key])
		}
		all = append(all, d)
	}
	return all
}

func (b *Baseline) changedKeys(got Texts, skip map[string]bool) map[string][]pair {
	pairs := map[string][]pair{}
	reordered := setOf(b.Reordered(got)...)
	keys := setOf(slices.Collect(maps.Keys(b.Texts))...)
	keys[""] = true
	for key := range keys {
		want := b.Texts[key]
		if key != "" && len(got[key]) != len(want) {
			continue
		}
		if reordered[key] && len(unmatched(b.rows(got[key]), b.rows(want), b.unordered())) == 0 {
			continue
		}
		if found := b.changes(key, got[key], skip); len(found) > 0 {
			pairs[key] = found
		}
	}
	return pairs
}

func keysByLabel(pairs map[string][]pair) map[string][]string {
	keys := map[string][]string{}
	for key, all := range pairs {
		labels := map[string]bool{}
		for _, p := range all {
			maps.Copy(labels, setOf(p.labels...))
		}
		for label := range labels {
			keys[label] = append(keys[label], key)
		}
	}
	return keys
}

func (p *pair) difference(key string, skip map[string]bool) Difference {
	d := Difference{Key: key, Got: p.got.text, Want: p.want.text}
	for _, label := range p.labels {
		if pattern := hint(p.got, p.want, label, skip); pattern != "" && !slices.Contains(d.Ignore, pattern) {
			d.Ignore = append(d.Ignore, pattern)
		}
	}
	return d
}
