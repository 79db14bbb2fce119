package values

import (
	"maps"
	"slices"
)

// A Distinction states how well the results of a key show which of its records they come from.
type Distinction int

// The distinctions, the weakest first.
const (
	// Indistinct results can stay the same if one record is lost and another is duplicated.
	Indistinct Distinction = iota
	// DistinctByValue results then differ, which Compare finds only if their number has not changed.
	DistinctByValue
	// DistinctByRecord results each belong to a known record, so Replaced finds the loss whatever their number is.
	DistinctByRecord
)

// Distinctions returns a function that classifies a key with several results.
func (b *Baseline) Distinctions() func(key string) Distinction {
	unstable, notCopied := setOf(b.Unstable...), setOf(b.Unstable...)
	copied := b.copiedLabels(unstable)
	return func(key string) Distinction {
		rows, inputs := b.rows(b.Texts[key]), b.Inputs(key)
		switch {
		case b.distinctRows(key, notCopied) != nil:
			return DistinctByRecord
		case nameTheirRecords(rows, inputs, copied), b.isRunningSum(key, rows, unstable):
			return DistinctByValue
		}
		return Indistinct
	}
}

// HasEqualResults reports whether two results of key differ only in unstable fields.
func (b *Baseline) HasEqualResults(key string) bool {
	unstable, signatures := setOf(b.Unstable...), map[string]bool{}
	for _, r := range b.rows(b.Texts[key]) {
		signatures[r.signature(unstable)] = true
	}
	return len(signatures) < len(b.Texts[key])
}

// holders returns, for each value of a field in the inputs, how many of them have it.
func holders(inputs []string) map[string]int {
	count := map[string]int{}
	for _, text := range inputs {
		own := map[string]bool{}
		for _, f := range parse(text).fields {
			own[f.value] = true
		}
		for value := range own {
			count[value]++
		}
	}
	return count
}

// copiedLabels reports for each label whether it is stable, and each row that has it holds a value of an input record of its key.
func (b *Baseline) copiedLabels(unstable map[string]bool) map[string]bool {
	copied := map[string]bool{}
	for key, texts := range b.Texts {
		if key == "" {
			continue
		}
		given := holders(b.Inputs(key))
		for _, r := range b.rows(texts) {
			for label, f := range r.fields {
				soFar, known := copied[label]
				copied[label] = (soFar || !known) && given[f.value] > 0 && !unstable[label]
			}
		}
	}
	return copied
}

// nameTheirRecords reports whether each of a key's rows copies a value that only one of its inputs has. The key's only row
// in a table need not, because it is a final state, such as a balance beside an inbox.
func nameTheirRecords(rows []row, inputs []string, copied map[string]bool) bool {
	given, inTable := holders(inputs), map[int]int{}
	for _, r := range rows {
		inTable[r.width]++
	}
	for _, r := range rows {
		named := false
		for label, f := range r.fields {
			named = named || copied[label] && given[f.value] == 1
		}
		if !named && inTable[r.width] > 1 {
			return false
		}
	}
	return true
}

// isRunningSum reports whether key has a row for each input record, and a stable field of them adds up a field that differs
// between all these records. A count does not qualify, because it is the same after a loss and a duplicate.
func (b *Baseline) isRunningSum(key string, rows []row, unstable map[string]bool) bool {
	inputs := b.Inputs(key)
	if len(rows) != len(inputs) || len(rows) == 0 {
		return false
	}
	for input := range parse(inputs[0]).fields {
		amounts := b.amounts(key, input)
		if len(slices.Compact(slices.Sorted(slices.Values(amounts)))) < len(amounts) {
			continue
		}
		addsUp := func(label string) bool { return !unstable[label] && sumsUp(rows, label, amounts) }
		if slices.ContainsFunc(slices.Collect(maps.Keys(rows[0].fields)), addsUp) {
			return true
		}
	}
	return false
}

// sumsUp reports whether the field label of each row is the sum of the amounts up to its own.
func sumsUp(rows []row, label string, amounts []float64) bool {
	sum := 0.0
	for i, r := range rows {
		sum += amounts[i]
		n, isNumber := number(r.fields[label].value)
		if !isNumber || !near(n, sum) {
			return false
		}
	}
	return true
}
