package judge

import (
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestCompare(t *testing.T) {
	want := []Yield{{Effect: "receipts", Counts: map[string]int{"a": 1, "b": 2, "c": 1}}} // d is filtered out
	for name, c := range map[string]struct {
		got  map[string]int
		want []Wrong
	}{
		"the same": {map[string]int{"a": 1, "b": 2, "c": 1}, nil},
		"lost":     {map[string]int{"a": 1, "b": 1}, []Wrong{{Effect: "receipts", Lost: []string{"b", "c"}}}},
		"doubled":  {map[string]int{"a": 2, "b": 2, "c": 1}, []Wrong{{Effect: "receipts", Doubled: []string{"a"}}}},
		"not filtered again": {map[string]int{"a": 1, "b": 2, "c": 1, "d": 1}, []Wrong{
			{Effect: "receipts", Differs: []string{"d"}, Values: []Value{{Key: "d", Got: "d"}}},
		}},
		"not filtered, twice": {map[string]int{"a": 1, "b": 2, "c": 1, "d": 2}, []Wrong{{Effect: "receipts", Doubled: []string{"d"}}}},
	} {
		if got := Compare(want, []Yield{{Effect: "receipts", Counts: c.got}}); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// Wrong.String escapes line breaks and control characters in record keys, so that its sentence stays on one line.
func TestKeysStayInTheirLine(t *testing.T) {
	w := Wrong{Effect: "receipts", Lost: []string{"a\nb"}, Doubled: []string{"c\x00", "d\r\n"}}
	if got, want := w.String(), `a\nb is missing from receipts; c\x00, d\r\n are in receipts twice`; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestADuplicateHidesNoLossOfTheSameKey(t *testing.T) {
	yield := func(items string) []Yield {
		var texts []string
		for _, item := range items {
			texts = append(texts, `{"account":"k","item":"`+string(item)+`"}`)
		}
		return []Yield{{Effect: "receipts", Counts: map[string]int{"k": len(texts)}, Values: map[string][]string{"k": texts}}}
	}
	usual := yield("abcd")
	var input []*kgo.Record
	for _, text := range usual[0].Values["k"] {
		input = append(input, &kgo.Record{Key: []byte("k"), Value: []byte(text)})
	}
	for items, want := range map[string][3]int{ // lost, duplicated, differs
		"bbcd": {1, 1, 0}, "bbccd": {1, 1, 0}, "bbd": {1, 1, 0}, "abbcd": {0, 1, 0}, "bcd": {1, 0, 0}, "xbcd": {0, 0, 1},
	} {
		w := (&Observation{Topics: 1, Input: input, Plain: input, Usual: usual, Yields: yield(items)}).Assess()[0]
		if got := [3]int{len(w.Lost), len(w.Doubled), len(w.Differs)}; got != want {
			t.Errorf("%s: got %v, want %v: %s", items, got, want, w.String())
		}
	}
}

func TestOffsetsThatMarkersHaveMovedAreNoChange(t *testing.T) {
	input := []*kgo.Record{{Key: []byte("a")}, {Key: []byte("b"), Offset: 2}, {Key: []byte("c"), Offset: 7}}
	yield := func(rows string) []Yield {
		y := Yield{Effect: "rows", Counts: map[string]int{"a": 1, "b": 1, "c": 1}, Values: map[string][]string{}}
		for row := range strings.FieldsSeq(rows) {
			key, _, _ := strings.Cut(row, "|")
			y.Values[key] = []string{row}
		}
		return []Yield{y}
	}
	for name, c := range map[string]struct {
		usual, got string
		wrong      bool
	}{
		"the offset":                {"a|0 b|1 c|2", "a|0 b|2 c|7", false},
		"the next offset":           {"a|1 b|2 c|3", "a|1 b|3 c|8", false},
		"in an id":                  {"a|p0-0 b|p0-1 c|p0-2", "a|p0-0 b|p0-2 c|p0-7", false},
		"a table of offsets":        {"a b c |3", "a b c |8", false},
		"a count of all records":    {"a b c |3", "a b c |4", true},
		"another record's offset":   {"a|0 b|1 c|2", "a|0 b|2 c|2", true},
		"a count equals one offset": {"a|1 b|1 c|1", "a|1 b|2 c|1", true},
		"another field changes":     {"a|0|5 b|1|5 c|2|5", "a|0|5 b|2|10 c|7|5", true},
	} {
		e := &Observation{Topics: 1, Input: input, Plain: input, Written: input, Usual: yield(c.usual), Yields: yield(c.got)}
		if got := e.Assess(); (len(got) > 0) != c.wrong {
			t.Errorf("%s: got %v, want a finding: %t", name, got, c.wrong)
		}
	}
}

func TestTheOffsetOfADuplicateEventIsNoChange(t *testing.T) {
	input := []*kgo.Record{{Key: []byte("a")}, {Key: []byte("b"), Offset: 1}}
	written := []*kgo.Record{input[0], input[1], {Key: []byte("b"), Offset: 2}}
	yield := func(row string) []Yield {
		y := NewYield("rows")
		y.Add("a", "a|0|5")
		y.Add("b", row)
		return []Yield{y}
	}
	for row, wrong := range map[string]bool{"b|1|7": false, "b|2|7": false, "b|2|14": true} {
		e := &Observation{Topics: 1, Input: input, Plain: input, Written: written, Usual: yield("b|1|7"), Yields: yield(row)}
		if got := e.Assess(); (len(got) > 0) != wrong {
			t.Errorf("%s: got %v, want a finding: %t", row, got, wrong)
		}
	}
}
