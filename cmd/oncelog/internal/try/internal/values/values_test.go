package values

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/internal/testing/testseed"
)

// texts parses a spec such as "a: one; two / b: three" into a map from each key to its list of results.
func texts(spec string) Texts {
	all := Texts{}
	for part := range strings.SplitSeq(spec, " / ") {
		if key, lines, found := strings.Cut(part, ": "); found {
			all[key] = strings.Split(lines, "; ")
		}
	}
	return all
}

func baseline(inputs, usual string) *Baseline {
	return &Baseline{Texts: texts(usual), Inputs: func(key string) []string { return texts(inputs)[key] }}
}

const (
	one     = `a: {"n":1,"amount":10} / b: {"n":2,"amount":25} / c: {"n":3,"amount":30} / d: {"n":4,"amount":70}`
	several = `a: {"amount":4}; {"amount":-9}; {"amount":297} / b: {"amount":1}; {"amount":2}`
)

func TestCompare(t *testing.T) {
	for _, c := range []struct {
		name, inputs, initial, usual, got string
		redelivered                       string
		want                              string
	}{
		{"the same", one, "", "a: a|10 / b: b|25", "a: a|10 / b: b|25.0", "ab", ""},
		{"added twice", one, "", "a: a|10.00 / b: b|25.00", "a: a|20.00 / b: b|25.00", "a", "a doubled 20/10"},
		{"higher, but delivered once", one, "", "a: a|10 / b: b|25", "a: a|20 / b: b|25", "b", "a differs"},
		{"one of several twice", several, "", "a: a|292 / b: b|3", "a: a|296 / b: b|3", "a", "a doubled 296/292"},
		{"a refund twice", several, "", "a: a|292 / b: b|3", "a: a|283 / b: b|3", "a", "a doubled 283/292"},
		{"one of several lost", several, "", "a: a|292 / b: b|3", "a: a|288 / b: b|3", "a", "a lost 288/292"},
		{"withdrawn twice", one, "a: a|500 / b: b|90", "a: a|490 / b: b|65", "a: a|480 / b: b|65", "a", "a doubled 480/490"},
		{"not withdrawn", one, "a: a|500 / b: b|90", "a: a|490 / b: b|65", "a: a|500 / b: b|65", "", "a lost 500/490"},
		{"in cents", one, "", `a: {"cents":1000} / b: {"cents":2500}`, `a: {"cents":2000} / b: {"cents":2500}`, "a", "a doubled 2000/1000"},
		{"with a fee", one, "", "a: a|13 / b: b|28 / c: c|33", "a: a|26 / b: b|28 / c: c|33", "a", "a doubled 26/13"},
		{"a fixed price", one, "", "a: a|5 / b: b|5", "a: a|10 / b: b|5", "a", "a doubled 10/5"},
		{"a count", several, "", "a: a|3 / b: b|2", "a: a|4 / b: b|2", "a", "a doubled 4/3"},
		{"attempts", one, "", "a: a|10|1 / b: b|25|1", "a: a|10|2 / b: b|25|1", "a", "a differs"},
		{"attempts by name", several, "", "a: a retries=3 / b: b retries=2", "a: a retries=4 / b: b retries=2", "a", "a differs"},
		{"attempts and a duplicate", one, "", "a: a|10|1 / b: b|25|1", "a: a|20|2 / b: b|25|1", "a", "a doubled 20/10"},
		{"a status", one, "", `a: {"status":"paid"} / b: {"status":"paid"}`, `a: {"status":"open"} / b: {"status":"paid"}`, "a", "a differs"},
		{"a serial id", one, "", "a: 1|a / b: 2|b / c: 3|c / d: 4|d", "a: 2|a / b: 3|b / c: 4|c / d: 5|d", "abcd", ""},
		{"a serial id with gaps", several, "", "a: 1|a|292 / b: 4|b|3", "a: 6|a|292 / b: 1|b|3", "ab", ""},
		{"two tables", several, "", "a: a|292; 1|a|4; 2|a|-9; 3|a|297", "a: a|296; 1|a|4; 2|a|-9; 3|a|297", "a", "a doubled 296/292"},
		{"an early row of a ledger", several, "", "a: a|4|paid; a|-9|paid; a|297|paid", "a: a|4|open; a|-9|paid; a|297|paid", "", "a differs"},
		{"a sum like a serial id", one, "", "a: a|1 / b: b|2 / c: c|3 / d: d|4", "a: a|1 / b: b|2 / c: c|3 / d: d|8", "d", "d doubled 8/4"},
		{"a number given twice", one, "", "a: 1|a / b: 2|b / c: 3|c / d: 4|d", "a: 1|a / b: 2|b / c: 3|c / d: 1|d", "", "d differs"},
		{"intermediate totals", several, "", "a: 4; -5; 292 / b: 1; 3", "a: 297; 301; 292 / b: 1; 3", "a", ""},
		{"the final total", several, "", "a: 4; -5; 292 / b: 1; 3", "a: 8; -1; 296 / b: 1; 3", "a", "a doubled 296/292"},
		{"rows in any order", one, "", "a: a|debit|10; a|credit|10", "a: a|credit|10; a|debit|10", "", ""},
		{"the first of two rows", one, "", "a: a|x|paid; a|y|paid", "a: a|x|open; a|y|paid", "", "a differs"},
		{"another number of rows", one, "", "a: a|10", "a: a|10; a|11", "a", ""},
		{"a total without a key", one, "", "a: a / : total|135", "a: a / : total|145", "a", " differs"},
		{"a new row without a key", one, "", "a: a", "a: a / : failed", "", " differs"},
	} {
		b := baseline(c.inputs, c.usual)
		b.Initial = texts(c.initial)
		var got []string
		for _, d := range b.Compare(texts(c.got), func(key string) bool { return key != "" && strings.Contains(c.redelivered, key) }) {
			numbers := d.Got + "/" + d.Want
			got = append(got, d.Key+map[Kind]string{Other: " differs", Doubled: " doubled " + numbers, Lost: " lost " + numbers}[d.Kind])
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// For random amounts, Baseline.Compare reports a balance that contains a record twice as Doubled, and one that lacks a
// record as Lost.
func TestRandomBalances(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Get(t), 1))
	for range 300 {
		inputs := Texts{}
		usual, got := Texts{}, Texts{}
		balances := make([]int, 1+random.IntN(6))
		hit, want := random.IntN(len(balances)), []Kind{Doubled, Lost}[random.IntN(2)]
		for i := range balances {
			key, amount := fmt.Sprint("k", i), 0
			for range 1 + random.IntN(4) {
				amount = 2 + random.IntN(50)
				balances[i] += amount
				inputs[key] = append(inputs[key], fmt.Sprintf(`{"amount":%d}`, amount))
			}
			usual[key] = []string{fmt.Sprintf("%s|%d", key, balances[i])}
			if i == hit {
				balances[i] += map[Kind]int{Doubled: amount, Lost: -amount}[want]
			}
			got[key] = []string{fmt.Sprintf("%s|%d", key, balances[i])}
		}
		b := &Baseline{Texts: usual, Inputs: func(key string) []string { return inputs[key] }}
		if found := b.Compare(got, func(string) bool { return true }); len(found) != 1 || found[0].Kind != want {
			t.Fatalf("%v became %v from %v: %+v, want kind %d", usual, got, inputs, found, want)
		}
	}
}

func TestTheHintHidesTheDifferenceAndNothingElse(t *testing.T) {
	for _, format := range []string{
		`{"id":"a","attempts":%s,"amount":%s}`, `{"id": "a", "worker": "w%s", "amount": %s}`, "a|%s|%s", "a\t%s\t%s",
		"a tries=%s amount=%s", "%s a %s", "a1 %s %s",
	} {
		b := baseline(one, "a: "+fmt.Sprintf(format, "1", "10"))
		compare := func(changed, amount string) []Difference {
			return b.Compare(Texts{"a": {fmt.Sprintf(format, changed, amount)}}, func(string) bool { return true })
		}
		found := compare("2", "10")
		if len(found) != 1 || len(found[0].Ignore) != 1 {
			t.Errorf("%s: %+v, want one hint", format, found)
			continue
		}
		b.Ignore = []*regexp.Regexp{regexp.MustCompile(found[0].Ignore[0])}
		if len(compare("37", "10")) != 0 || len(compare("2", "20")) != 1 {
			t.Errorf("%s: with --ignore %s, %+v and %+v", format, b.Ignore[0], compare("37", "10"), compare("2", "20"))
		}
	}
}

func TestUnstableFieldsHideOnlyThemselves(t *testing.T) {
	b := baseline(one, `a: {"ref":"x1","amount":10} / b: {"ref":"y1","amount":25}`)
	b.Unstable = b.FindUnstable(texts(`a: {"amount":10,"ref":"x2"} / b: {"ref":"y2","amount":25}`))
	found := b.Compare(texts(`a: {"ref":"x3","amount":20} / b: {"ref":"y3","amount":25}`), func(string) bool { return true })
	if !slices.Equal(b.Unstable, []string{"ref"}) || len(found) != 1 || found[0].Kind != Doubled {
		t.Errorf("unstable are %q; found %+v", b.Unstable, found)
	}
}

func TestMask(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for text, want := range map[string]string{
		"paid until 2027-02-14 08:00:00, born 1990-01-01": "paid until 2027-02-14, born 1990-01-01",
		"a|2027-01-15 08:00:00.123456+00|10":              "a|<time>|10",
		`{"at":"2027-01-15T08:00:00Z","n":1}`:             `{"at":"<time>","n":1}`,
		"Fri, 15 Jan 2027 08:00:00 GMT, 08:00:01.5":       "<time> GMT, <time>",
		"1800000001 1800000001.25 1800000001234 order":    "<time> <time> <time> order",
		"balance 1500000000, card 4111111111111111":       "balance 1500000000, card 4111111111111111",
		"123E4567-e89b-12d3-a456-426614174000|10":         "<uuid>|10",
	} {
		if got := Mask(text, now); got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func TestReordered(t *testing.T) {
	b := baseline(`a: {"n":7}; {"n":9}; {"n":20} / b: {"n":1}; {"n":1}`, "a: 1|7; 2|9; 3|20 / b: 4|1; 5|1")
	for got, want := range map[string]string{
		"a: 1|7; 2|9; 3|20":           "",
		"a: 1|7; 2|9; 3|7; 4|9; 5|20": "",
		"a: 1|9; 2|20":                "",
		"a: 1|9; 2|20; 3|7":           "a",
	} {
		if keys := b.Reordered(texts(got)); strings.Join(keys, "") != want {
			t.Errorf("%s: %q, want %q", got, keys, want)
		}
	}
	if found := b.Compare(texts("a: 1|9; 2|20; 3|7 / b: 4|1; 5|1"), func(string) bool { return true }); found != nil {
		t.Errorf("another order changes the values: %+v", found)
	}
}

func TestIsLog(t *testing.T) {
	for usual, want := range map[string]bool{
		"a: <time> INFO paid a / b: level=info msg=b / : done": true, "a: a|INFO / b: b|ERROR": false, ": revenue|2100": false,
	} {
		if got := baseline(one, usual).IsLog(); got != want {
			t.Errorf("%s is a log: %t", usual, got)
		}
	}
}

func TestAnOldVersionIsNoSerialID(t *testing.T) {
	b := baseline(`a: {"v":1}; {"v":5} / b: {"v":2}; {"v":6} / c: {"v":3}; {"v":7} / d: {"v":4}; {"v":8}`, "a: 5 / b: 6 / c: 7 / d: 8")
	for got, want := range map[string]int{"a: 1 / b: 2 / c: 3 / d: 4": 4, "a: 1 / b: 6 / c: 7 / d: 8": 1, "a: 6 / b: 7 / c: 8 / d: 9": 0} {
		if found := b.Compare(texts(got), func(string) bool { return true }); len(found) != want {
			t.Errorf("%s: %+v, want %d differences", got, found, want)
		}
	}
}
