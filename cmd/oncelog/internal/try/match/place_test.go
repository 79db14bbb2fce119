package match

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// A shape returns the results of a program for the input keys.
type shape func(keys []string) []Result

// each returns a shape with one result for each key. n counts the results from 1.
func each(format func(key string, n int) string) shape {
	return func(keys []string) (all []Result) {
		for i, key := range keys {
			all = append(all, Result{Text: format(key, i+1)})
		}
		return all
	}
}

// batches returns a shape with one result for five keys, each of which is formatted as element.
func batches(format, element string) shape {
	return func(keys []string) (all []Result) {
		for batch := range slices.Chunk(keys, 5) {
			var elements []string
			for _, key := range batch {
				elements = append(elements, fmt.Sprintf(element, key))
			}
			all = append(all, Result{Key: batch[0], Text: fmt.Sprintf(format, strings.Join(elements, ","))})
		}
		return all
	}
}

func numbered(format string, n, distinct int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf(format, 1+i%distinct))
	}
	return keys
}

// learn returns the Place of a program, as a try finds it.
func learn(m *Matcher, program shape, keys []string) (Place, error) {
	place, omit := m.Learn(program(keys))
	if len(omit) == 0 {
		return place, nil
	}
	fewer := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return slices.Contains(omit, key) })
	return m.Confirm(program(keys), program(fewer), omit)
}

func count(m *Matcher, p Place, results []Result) map[string]int {
	counts := map[string]int{}
	for _, r := range results {
		keys := m.At(p, r)
		if key, found := m.Record([]byte(r.Key), []byte(r.Text)); found && p.IsZero() {
			keys = []string{key}
		}
		for _, key := range keys {
			counts[key]++
		}
	}
	return counts
}

// With the Place that is learned without a failure, a run that loses one record and duplicates another shows just that.
func TestALearnedPlaceShowsALossAndADuplicate(t *testing.T) {
	names, repeated := numbered("order-%d", 12, 12), numbered("account-%d", 12, 3)
	numbers := numbered("%d", 12, 12)
	row := each(func(key string, n int) string { return fmt.Sprintf("%d|%s|2|2026-12-05 10:11:07", n, key) })
	for name, c := range map[string]struct {
		keys    []string
		program shape
		many    bool
	}{
		"one record":                    {names, each(func(key string, _ int) string { return "paid " + key }), false},
		"a JSON array":                  {names, batches("POST /bulk [%s]", `{"id":%q}`), true},
		"an array with repeated keys":   {repeated, batches(`{"items":[%s]}`, `{"id":%q}`), true},
		"an array of numbers":           {numbers, batches(`{"count":5,"items":[%s]}`, `{"id":%s,"quantity":2}`), true},
		"a list in a sentence":          {names, batches("paid %s", "%s"), true},
		"a serial id equal to the key":  {numbers, row, false},
		"a serial id and repeated keys": {numbered("%d", 12, 4), row, false},
		"a number in a URL": {numbers, each(func(key string,
			n int) string {
			return fmt.Sprint("PUT /orders/", key, "/try/", n)
		}), false},
		"a row that names another one": {names, each(func(key string, _ int) string {
			return fmt.Sprintf(`{"id":%q,"newest":"order-12"}`, key)
		}), false},
	} {
		m, _ := New("", c.keys)
		place, err := learn(m, c.program, c.keys)
		if err != nil || place.Many != c.many {
			t.Errorf("%s: %+v, %v", name, place, err)
			continue
		}
		failed, want := slices.Concat(c.keys[1:], c.keys[1:2]), map[string]int{}
		for _, key := range failed {
			want[key]++
		}
		if got := count(m, place, c.program(failed)); !maps.Equal(got, want) {
			t.Errorf("%s: %+v counts %v, want %v", name, place, got, want)
		}
	}
}

func TestTheKeyOfAPrefilledTableIsFound(t *testing.T) {
	balances := func(keys []string) (all []Result) {
		for _, account := range numbered("%d", 9, 9) {
			balance := 3
			if slices.Contains(keys, account) {
				balance = 4
			}
			all = append(all, Result{Text: fmt.Sprint(balance, "|", account)})
		}
		return all
	}
	keys := numbered("%d", 6, 6)
	m, _ := New("", keys)
	if place, err := learn(m, balances, keys); err != nil || place.Fields[0] != "column 2 of 2" {
		t.Errorf("%+v, %v", place, err)
	}
}

func TestResultsWithoutTheKeyAreAmbiguous(t *testing.T) {
	keys := numbered("%d", 12, 12)
	m, _ := New("", keys)
	var ambiguous *AmbiguousError
	_, err := learn(m, each(func(_ string, n int) string { return fmt.Sprint(n, "|2|paid") }), keys)
	if !errors.As(err, &ambiguous) || len(ambiguous.Keys) != 2 {
		t.Errorf("the serial id is taken for the key: %v", err)
	}
}

func TestMatchTakesPrecedence(t *testing.T) {
	keys := numbered("%d", 12, 12)
	m, _ := New("id", keys)
	if place, omit := m.Learn(batches("[%s]", `{"id":%s}`)(keys)); !place.IsZero() || omit != nil {
		t.Errorf("%+v, %v", place, omit)
	}
}

// A line that lists a batch must not hide the lines about its records.
func TestResultsWithoutTheFieldStillCount(t *testing.T) {
	keys := numbered("order-%d", 10, 10)
	m, _ := New("", keys)
	results := slices.Concat(batches("got [%s]", "%q")(keys), each(func(key string, _ int) string { return "paid " + key })(keys))
	place, _ := m.Learn(results)
	if got := count(m, place, results[:len(results)-1]); got["order-9"] != 2 || got["order-10"] != 1 {
		t.Errorf("%+v counts %v", place, got)
	}
}

func TestAFieldWithAllKeysOverrulesADate(t *testing.T) {
	var keys []string
	var all, fewer []Result
	for n := 1; n <= 12; n++ {
		row := Result{Text: fmt.Sprintf("%d|Ann|1990-03-%d", n, 9+n)}
		if keys, all = append(keys, fmt.Sprint(n)), append(all, row); n != 1 && n != 10 {
			fewer = append(fewer, row)
		}
	}
	var m Matcher
	m.SetKeys(keys)
	if p, err := m.Confirm(all, fewer, []string{"1", "10"}); err != nil || m.At(p, all[0])[0] != "1" {
		t.Errorf("got %v and %v, want the first column", p, err)
	}
}
