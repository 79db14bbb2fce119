package judge

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/internal/values"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// totalsOf returns a topic with records such as "a:10 b:7". The keys x and y are not in the input.
func totalsOf(records string) []Yield {
	y := NewYield("totals")
	y.Last = values.Texts{}
	for record := range strings.FieldsSeq(records) {
		key, value, _ := strings.Cut(record, ":")
		y.Add(key, value)
		y.Last[key], y.OwnKeys = []string{value}, key >= "x"
	}
	return []Yield{y}
}

// controlOfTotals returns a control run whose input has the amounts 10, 20 and 60 for a, and 3 and 5 for b.
func controlOfTotals(usual, again string) *Observation {
	e := &Observation{Topics: 1, Outputs: []string{"totals"}, Usual: totalsOf(usual), Yields: totalsOf(again), Control: true}
	for i, amount := range []int{10, 3, 20, 5, 60} {
		e.Input = append(e.Input, &kgo.Record{Key: []byte{"ab"[i%2]}, Value: fmt.Appendf(nil, `{"amount":%d}`, amount)})
	}
	e.Plain = e.Input
	e.Aggregates = e.FindAggregates(nil)
	return e
}

func fetchOfTotals(topic string) story.Line {
	return story.Line{API: "Fetch", AnsweredMs: 1, Parts: []story.Part{{Topic: topic, Keys: strings.Split("ababa", ""), Records: 5}}}
}

func TestOnlyAnAggregateIsJudgedByItsLastValues(t *testing.T) {
	const (
		sums, sumsInParts   = "a:90 b:8", "a:10 b:3 a:90 b:8"
		shops, shopsInParts = "x:73 y:25", "x:13 x:73 y:25"
		running             = "a:10 b:3 a:30 b:8 a:90"
		byShop, reordered   = "x:10 x:13 x:73 y:20 y:25", "x:3 x:13 x:73 y:5 y:25"
	)
	for name, c := range map[string]struct {
		usual, control, got string
		fetchedAgain        string // the topic
		want                string // the keys that are lost, duplicated and different
	}{
		"other subtotals":             {sums, sumsInParts, running, "", ""},
		"a total is written again":    {sums, sumsInParts, "a:90 a:90 b:8", "orders", ""},
		"a total is too high":         {sums, sumsInParts, "a:90 a:180 b:8", "orders", "[] [a] []"},
		"a total is too low":          {sums, sumsInParts, "a:10 a:80 b:8", "", "[a] [] []"},
		"a total is missing":          {sums, sumsInParts, "a:90", "", "[b] [] []"},
		"a mean":                      {"a:30 b:4", "a:10 a:30 b:4", "a:15 a:30 b:3 b:4", "orders", ""},
		"a restore is no redelivery":  {"a:30 b:4", "a:10 a:30 b:4", "a:10 a:40 b:4", "bank-changelog", "[] [] [a]"},
		"a result for each record":    {running, running, running + " a:90", "orders", "[] [a] []"},
		"a filter repeats a record":   {"a:20 a:60", "a:20 a:60", "a:20 a:20 a:60", "orders", "[] [a] []"},
		"a filter loses a record":     {"a:20 a:60", "a:20 a:60", "a:60", "", "[a] [] []"},
		"one invoice for each key":    {sums, sums, "a:90 a:90 b:8", "orders", "[] [a] []"},
		"own keys":                    {shops, shopsInParts, byShop, "orders", ""},
		"own keys, too high":          {shops, shopsInParts, "x:73 x:83 y:25", "orders", "[] [x] []"},
		"own keys, too low":           {shops, shopsInParts, "x:13 x:60 y:25", "", "[x] [] []"},
		"own keys, in another order":  {byShop, reordered, "x:10 x:70 x:73 y:5 y:25", "", ""},
		"own keys, one too many":      {byShop, reordered, byShop + " y:25", "orders", "[] [y] []"},
		"own keys, started over":      {byShop, reordered, "x:10 x:13 x:60 y:20 y:25", "", "[x] [] []"},
		"copies under their own keys": {"x:10 x:3 x:60 y:20 y:5", "x:3 x:10 x:60 y:5 y:20", "x:10 x:60 x:3 y:5 y:20", "", ""},
	} {
		e := controlOfTotals(c.usual, c.control)
		if wrong := e.Assess(); len(wrong) > 0 {
			t.Errorf("%s: in the control run, %v", name, wrong)
		}
		e.Unstable, e.Unordered = e.FindUnstable()
		e.Control, e.Yields = false, totalsOf(c.got)
		e.Story = []story.Line{fetchOfTotals("orders")}
		if c.fetchedAgain != "" {
			e.Story = append(e.Story, fetchOfTotals(c.fetchedAgain))
		}
		got := ""
		for _, w := range e.Assess() {
			got = fmt.Sprint(w.Lost, w.Doubled, w.Differs)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestTotalsMustNotDifferWithoutAFailure(t *testing.T) {
	for name, c := range map[string]struct {
		usual, control string
		writes         string // a further topic
		refused        bool
	}{
		"an aggregate keeps its state": {"a:90 b:8", "a:100 a:180 b:16", "", true},
		"the sum of each batch":        {"a:90 b:8", "a:10 a:80 b:3 b:5", "", true},
		"state from an earlier try":    {"a:270 b:24", "a:360 b:32", "", true},
		"running totals":               {"a:10 a:30 a:90 b:3 b:8", "a:100 a:120 a:180 b:11 b:16", "", true},
		"counts":                       {"a:3 b:2", "a:6 b:4", "", true},
		"means from a state store":     {"a:10 a:15 a:30 b:3 b:4", "a:25 a:24 a:30 b:3 b:4", "bank-changelog", true},
		"a filter repeats a record":    {"a:60", "a:60 a:60", "", true},
		"a serial id goes on":          {"a:1|90 b:2|8", "a:6|90 b:7|8", "", false},
		"a random reference":           {"a:p|90 b:q|8", "a:r|90 b:s|8", "bank-changelog", false},
	} {
		e := controlOfTotals(c.usual, c.control)
		e.Story = []story.Line{{API: "Produce", Parts: []story.Part{{Topic: c.writes}}}}
		if wrong := e.Assess(); (len(wrong) > 0) != c.refused {
			t.Errorf("%s: got %v, want a refusal: %t", name, wrong, c.refused)
		}
	}
}

func TestATotalThatStartsOverShowsForgottenState(t *testing.T) {
	for got, want := range map[string]bool{"a:10 a:80 b:8": true, "a:10 a:70 b:8": false} {
		e := controlOfTotals("a:90 b:8", "a:10 a:90 b:8")
		e.Control, e.Yields = false, totalsOf(got)
		for instance := 1; instance <= 2; instance++ {
			parts := []story.Part{{Topic: "totals", Keys: []string{"a"}, Records: 1}}
			e.Story = append(e.Story, story.Line{API: "Produce", Program: instance, Acks: -1, AnsweredMs: 1, Parts: parts})
		}
		wrong, causes := e.Judge(2)
		if named := len(causes) == 1 && causes[0].Name == "state-not-restored"; named != want || len(wrong) != 1 {
			t.Errorf("%s: %v has the causes %v", got, wrong, causes)
		}
	}
}
