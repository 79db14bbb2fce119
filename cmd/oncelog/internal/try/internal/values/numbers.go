package values

import (
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/oncelog/oncelog/internal/lazy"
)

const (
	// minSerial is how many consecutive numbers make a field look like a serial id.
	minSerial = 4
	// maxSummed is how many records of a key are searched for those that explain a difference, which takes quadratic time.
	maxSummed = 2000
	// perRecord is the label of an input field that is 1 in each record.
	perRecord = ""
)

// attempts matches the labels of numbers that a correct program raises after a failure.
var attempts = lazy.Regexp(`(?i)attempt|retr(?:y|ies)|tries|deliver(?:y|ies)`)

// idLabels matches the labels of fields that are often serial ids.
var idLabels = lazy.Regexp(`^column 1 of |^(?i:id|seq)$|_id$`)

// A sum is a field of the results that is its initial value plus a factor times a field of each input record.
type sum struct {
	input  string // the label in the input records
	factor float64
}

// total returns the sum of the field label over rows. ok is false if no row has the field, or if it is not a number in one of them.
func total(rows []row, label string) (n float64, ok bool) {
	for _, r := range rows {
		if f, found := r.fields[label]; found {
			one, isNumber := number(f.value)
			if !isNumber {
				return 0, false
			}
			n += one
			ok = true
		}
	}
	return n, ok
}

// moves returns, for each key, by how much the numeric field label changed in the run without failures: its final value
// minus its initial value.
func (b *Baseline) moves(label string) map[string]float64 {
	moves := map[string]float64{}
	for key, texts := range b.Texts {
		if final, ok := total(b.final(key, texts), label); ok && key != "" {
			initial, _ := total(b.final(key, b.Initial[key]), label) // 0 for a row that did not exist
			moves[key] = final - initial
		}
	}
	return moves
}

// amounts returns the numeric field label of each input record of key, or 0 for a record without it. If label is
// perRecord, each amount is 1.
func (b *Baseline) amounts(key, label string) (all []float64) {
	for _, text := range b.Inputs(key) {
		n := 1.0
		if label != perRecord {
			n, _ = number(parse(text).fields[label].value) // 0 where the record does not have it
		}
		all = append(all, n)
	}
	return all
}

// sums returns each input field whose per-key sum, times a factor common to all keys, equals moves, the per-key changes
// of the result field label.
func (b *Baseline) sums(label string, moves map[string]float64) (all []sum) {
	if len(moves) == 0 || attempts().MatchString(label) || !anyValue(moves, func(move float64) bool { return move != 1 }) {
		return nil // a 1 for each key may count attempts
	}
	inputs := setOf(perRecord)
	for _, text := range b.Inputs(slices.Min(slices.Collect(maps.Keys(moves)))) {
		for input, f := range parse(text).fields {
			if _, ok := number(f.value); ok {
				inputs[input] = true
			}
		}
	}
	for _, input := range slices.Sorted(maps.Keys(inputs)) {
		if factor := b.factor(input, moves); factor != 0 {
			all = append(all, sum{input, factor})
		}
	}
	return all
}

// factor returns the ratio of each key's change in moves to the sum of the field input over its input records, or 0 if
// the ratio is not the same for all keys.
func (b *Baseline) factor(input string, moves map[string]float64) (factor float64) {
	for key, move := range moves {
		added := 0.0
		for _, n := range b.amounts(key, input) {
			added += n
		}
		switch {
		case near(added, 0) && near(move, 0):
		case near(added, 0), near(move, 0), factor != 0 && math.Abs(move/added/factor-1) > 1e-6:
			return 0
		default:
			factor = move / added
		}
	}
	return factor
}

func anyValue(numbers map[string]float64, is func(float64) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(numbers)), is)
}

// accountsFor reports whether, for one of sums (each an input field and a factor), the field times the factor adds up
// to amount over some consecutive input records of key.
func (b *Baseline) accountsFor(key string, sums []sum, amount float64) bool {
	for _, s := range sums {
		amounts := b.amounts(key, s.input)
		amounts = amounts[:min(len(amounts), maxSummed)]
		for first := range amounts {
			added := 0.0
			for _, n := range amounts[first:] {
				if added += s.factor * n; math.Abs(added/amount-1) < 1e-6 {
					return true
				}
			}
		}
	}
	return false
}

// explain classifies the deviations of the numeric field label in got from the baseline, for the given keys, as losses
// or duplicates. It omits keys that it cannot classify. serial reports that the field is an auto-incremented ID, which
// may change.
func (b *Baseline) explain(label string, keys []string, got Texts, redelivered func(string) bool) (found []Difference, serial bool) {
	moves := b.moves(label)
	sums := b.sums(label, moves)
	var exact, likely []Difference
	for _, key := range keys {
		now, isNumber := total(b.final(key, got[key]), label)
		usual, _ := total(b.final(key, b.Texts[key]), label)
		move, known := moves[key]
		if !isNumber || !known || near(now, usual) {
			continue
		}
		d := Difference{Key: key, Got: format(now), Want: format(usual)}
		if d.Kind = b.byAmount(key, sums, now-usual, redelivered(key)); d.Kind != Other {
			exact = append(exact, d)
		} else if d.Kind = byDirection(move, now-usual, redelivered(key)); d.Kind != Other {
			likely = append(likely, d)
		}
	}
	switch {
	case len(exact) == len(keys):
		return exact, false
	case b.isSerial(label):
		return nil, b.isUnique(got, label) && !b.isVersion(label, got)
	case len(exact)+len(likely) == len(keys) && (len(sums) > 0 || varies(moves) && !attempts().MatchString(label)):
		return append(exact, likely...), false
	}
	return exact, false
}

// byAmount classifies change, the deviation of a key's value from the baseline: as Lost if it equals minus the sum of
// some consecutive input records, and as Doubled if it equals such a sum and the key was redelivered. If both or
// neither apply, it returns Other.
func (b *Baseline) byAmount(key string, sums []sum, change float64, redelivered bool) Kind {
	doubled := redelivered && b.accountsFor(key, sums, change)
	lost := b.accountsFor(key, sums, -change)
	switch {
	case doubled == lost:
		return Other
	case lost:
		return Lost
	}
	return Doubled
}

// byDirection classifies change, a value's deviation from the baseline, given move, the amount by which the value
// changes without failures. It returns Doubled if the value overshoots and the key was redelivered, Lost if it falls
// short by at most move and the key was not, and otherwise Other.
func byDirection(move, change float64, redelivered bool) Kind {
	switch {
	case redelivered && move*change > 0:
		return Doubled
	case !redelivered && move*change < 0 && math.Abs(change) <= math.Abs(move):
		return Lost
	}
	return Other
}

// overshoots reports whether the pairs of key differ only in numbers that have moved further than without a failure, as a counter
// of attempts does. A number that falls short, or another word, may be work that was left half done.
func (b *Baseline) overshoots(key string, pairs []pair) bool {
	usual, initial := b.final(key, b.Texts[key]), b.final(key, b.Initial[key])
	return allNumbers(pairs, func(label string, change float64) bool {
		to, _ := total(usual, label)
		from, _ := total(initial, label) // 0 for a row that did not exist
		return (change < 0) == (to < from)
	})
}

// allNumbers reports whether each field that differs in the pairs is a number, and fits accepts its deviation from the baseline.
func allNumbers(pairs []pair, fits func(label string, change float64) bool) bool {
	for _, p := range pairs {
		for _, label := range p.labels {
			got, isNumber := number(p.got.fields[label].value)
			want, wasNumber := number(p.want.fields[label].value)
			if !isNumber || !wasNumber || !fits(label, got-want) {
				return false
			}
		}
	}
	return true
}

// varies reports whether the values of moves, the per-key changes of a field, are not all equal, which shows that the
// field depends on each key's input.
func varies(moves map[string]float64) bool {
	all := slices.Collect(maps.Values(moves))
	return len(all) > 1 && slices.Min(all) != slices.Max(all)
}

func format(n float64) string {
	return strconv.FormatFloat(math.Round(n*1e6)/1e6, 'f', -1, 64)
}

// integers returns the sorted values of the field label in all results of texts, or nil if one of them is not an integer.
func (b *Baseline) integers(texts Texts, label string) (all []int64) {
	for key := range texts {
		for _, r := range b.rows(texts[key]) {
			if f, found := r.fields[label]; found && key != "" {
				n, err := strconv.ParseInt(f.value, 10, 64)
				if err != nil {
					return nil
				}
				all = append(all, n)
			}
		}
	}
	slices.Sort(all)
	return all
}

// isUnique reports whether the field label holds a distinct integer in each result of texts that has it.
func (b *Baseline) isUnique(texts Texts, label string) bool {
	all := b.integers(texts, label)
	n := len(all)
	return n > 0 && len(slices.Compact(all)) == n
}

// isSerial reports whether the field label looks like an auto-incremented ID in the baseline. An upsert uses up a
// number even if it only updates, so there may be gaps, but only as many as there are input records.
func (b *Baseline) isSerial(label string) bool {
	if b.LastValues || !b.isUnique(b.Texts, label) {
		return false
	}
	all := b.integers(b.Texts, label)
	span, inputs := int(all[len(all)-1]-all[0]+1), 0
	if span == len(all) && span >= minSerial {
		return true
	}
	for key := range b.Texts {
		inputs += len(b.Inputs(key))
	}
	return span <= inputs && (all[0] == 1 && len(all) > 1 || idLabels().MatchString(label)) && len(b.sums(label, b.moves(label))) == 0
}

// isVersion reports whether the field label is copied from the input, although it may look like a serial id: for each key, it
// equals a field of the last input record in the baseline, and the same field of any of the key's records in got.
func (b *Baseline) isVersion(label string, got Texts) bool {
	keys, copies := 0, map[string]int{}
	for key, texts := range b.Texts {
		inputs := b.Inputs(key)
		if key == "" || len(inputs) == 0 {
			continue
		}
		keys++
		usual, _ := total(b.final(key, texts), label)
		now, _ := total(b.final(key, got[key]), label)
		for input := range parse(inputs[0]).fields {
			if all := b.amounts(key, input); all[len(all)-1] == usual && slices.Contains(all, now) {
				copies[input]++
			}
		}
	}
	return slices.Contains(slices.Collect(maps.Values(copies)), keys)
}
