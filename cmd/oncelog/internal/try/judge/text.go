package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/phrase"
)

// An Incident describes input records that suffered the same harm in one output.
type Incident struct {
	Effect string
	Keys   []string
	Lost   bool   // false if they were duplicated
	value  *Value // of the first key, if a number shows the harm
	calls  bool   // the effect is a service of --calls
	old    bool   // the first key still has a row of --before
	Other  string // describes the harm if it is neither a loss nor a duplicate
}

// Incidents returns, for each output in wrong, one incident for its lost records and one for its duplicated records, if it has any.
func Incidents(wrong ...Wrong) (all []Incident) {
	for _, w := range wrong {
		if len(w.Lost) > 0 {
			all = append(all, w.incident(w.Lost, Lost))
		}
		if len(w.Doubled) > 0 {
			all = append(all, w.incident(w.Doubled, Doubled))
		}
	}
	return all
}

func (w *Wrong) incident(keys []string, harm Harm) Incident {
	f := Incident{Effect: w.Effect, Keys: keys, Lost: harm == Lost, calls: w.Calls, old: slices.Contains(w.Unchanged, keys[0])}
	if at := slices.IndexFunc(w.Values, func(v Value) bool { return v.Key == keys[0] && v.Harm == harm }); at >= 0 {
		f.value = &w.Values[at]
	}
	return f
}

// MaxName limits the displayed length of a name, such as a command that names its output.
const MaxName = 40

// String describes what went wrong, such as "order-1 is missing from receipts". It returns "" if nothing did.
func (w Wrong) String() string {
	var all []string
	for _, f := range Incidents(w) {
		all = append(all, f.String())
	}
	effect := phrase.Shorten(w.Effect, MaxName)
	if n := len(w.Aborted); n > 0 {
		all = append(all, fmt.Sprintf("%s reached %s (%s)", phrase.Count(n, "aborted record"), effect, story.ListOf(w.Aborted, n)))
	}
	if len(w.Differs) > 0 {
		names := slices.Clone(w.Differs)
		names[0] = cmp.Or(names[0], "a line without a key")
		all = append(all, fmt.Sprintf("%s different in %s", Subject(names), effect))
	}
	if len(w.Uncommitted) > 0 && len(all) == 0 {
		all = append(all, fmt.Sprintf("%s also in an aborted transaction in %s", Subject(w.Uncommitted), w.Effect))
	}
	if len(w.Aside) > 0 {
		all = append(all, fmt.Sprintf("%s in %s instead of %s", Subject(w.Aside), w.AsideIn, effect))
	}
	if len(w.Reordered) > 0 {
		all = append(all, fmt.Sprintf("the results of %s are in another order in %s", story.ListOf(w.Reordered, len(w.Reordered)), effect))
	}
	return strings.Join(all, "; ")
}

func (f Incident) String() string {
	if f.Other != "" {
		return f.Other
	}
	effect := phrase.Shorten(f.Effect, MaxName)
	if v := f.value; v != nil {
		text := fmt.Sprintf("%s is %s in %s, but %s without a failure", story.InLine(v.Key), v.Got, effect, v.Usual)
		if len(f.Keys) > 1 {
			text += fmt.Sprintf(" (and %d more)", len(f.Keys)-1)
		}
		return text
	}
	switch {
	case f.calls && f.Lost:
		return fmt.Sprintf("%s never reached %s", story.ListOf(f.Keys, len(f.Keys)), effect)
	case f.calls:
		return fmt.Sprintf("%s reached %s twice", story.ListOf(f.Keys, len(f.Keys)), effect)
	case f.Lost && f.old:
		return fmt.Sprintf("%s unchanged in %s", Subject(f.Keys), effect)
	case f.Lost:
		return fmt.Sprintf("%s missing from %s", Subject(f.Keys), effect)
	}
	return fmt.Sprintf("%s in %s twice", Subject(f.Keys), effect)
}

// Subject returns the beginning of a sentence about the keys, such as "order-1 is" or "order-1, order-2 are".
func Subject(keys []string) string {
	if len(keys) == 1 {
		return story.InLine(keys[0]) + " is"
	}
	return story.ListOf(keys, len(keys)) + " are"
}
