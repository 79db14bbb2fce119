package account

import (
	"cmp"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/phrase"
)

// maxNames limits the elements of a list.
const maxNames = 3

// list joins phrases as "a and b", or "a, b, and c".
func list(phrases []string) string {
	if len(phrases) < 3 {
		return strings.Join(phrases, " and ")
	}
	last := len(phrases) - 1
	return strings.Join(phrases[:last], ", ") + ", and " + phrases[last]
}

// someOf is like list, but only counts the names after the first few.
func someOf(names []string) string {
	if len(names) > maxNames {
		return phrase.FirstOf(names, maxNames)
	}
	return list(names)
}

// withoutEmpty returns the phrases that are not empty.
func withoutEmpty(phrases ...string) []string {
	return slices.DeleteFunc(slices.Clone(phrases), func(phrase string) bool { return phrase == "" })
}

// counted returns a count and its noun, as a lower bound unless it is exact.
func counted(n int64, noun string, exact bool) string {
	if exact {
		return phrase.Count(int(n), noun)
	}
	return "at least " + phrase.Count(int(n), noun)
}

// wasOrWere returns the verb for a subject of n things.
func wasOrWere(n int64) string {
	if n == 1 {
		return "was"
	}
	return "were"
}

// The names of oncelog's own writers.
const theTest, theFixture = "the test", "the fixture"

// clientName names a client id. oncelog's own clients have random ones.
func clientName(id string) string {
	switch {
	case strings.HasPrefix(id, "oncelog-send-"):
		return theTest
	case strings.HasPrefix(id, "oncelog-fixture-"):
		return theFixture
	}
	return cmp.Or(id, "a client without an id")
}

// A tally counts by name, and keeps the order in which the names came first.
type tally struct {
	names  []string
	counts map[string]int64
}

func (t *tally) add(name string, n int64) {
	if t.counts == nil {
		t.counts = map[string]int64{}
	}
	if _, known := t.counts[name]; !known {
		t.names = append(t.names, name)
	}
	t.counts[name] += n
}

// phrases returns the result of format for each name.
func (t *tally) phrases(format func(name string, n int64) string) (phrases []string) {
	for _, name := range t.names {
		phrases = append(phrases, format(name, t.counts[name]))
	}
	return phrases
}
