package verdict

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
)

// sharedKeyResult returns the verdict on one run. The input has one record for each letter of keys, whose values are "a 5", "b 7",
// "c 9" and so on. usual and got list the results without and with the failure as KEY:VALUE, with _ for a space.
func sharedKeyResult(keys, usual, got string, change func(*judge.Observation)) *Result {
	yields := func(results string) []judge.Yield {
		y := judge.NewYield("points")
		for result := range strings.FieldsSeq(results) {
			key, value, _ := strings.Cut(result, ":")
			y.Add(key, strings.ReplaceAll(value, "_", " "))
		}
		return []judge.Yield{y}
	}
	var input []*kgo.Record
	for i, key := range keys {
		input = append(input, &kgo.Record{Key: []byte(string(key)), Value: fmt.Appendf(nil, "%c %d", 'a'+i, 5+2*i)})
	}
	e := &judge.Observation{Topics: 1, Input: input, Plain: input, Usual: yields(usual), Yields: yields(got)}
	if change != nil {
		change(e)
	}
	run := Run{N: 1, Failure: plan.Failure{Act: plan.KillBefore}, Outcome: Kept}
	run.Apply(e)
	r := &Result{Planned: 1, Tried: []Run{run}}
	r.Effects, r.Runs = Tally(e.Usual, r.Tried)
	r.LeaveOpen()
	return r
}

func TestResultsThatCannotBeToldApartLeaveTheVerdictOpen(t *testing.T) {
	printed := func(e *judge.Observation) { e.Sources = map[string]string{"points": "stdout"} }
	aggregate := func(e *judge.Observation) { e.Aggregates = []string{"points"} }
	regrouped := func(e *judge.Observation) {
		e.Usual[0].OwnKeys = true
		e.Yields[0].OwnKeys = true
	}
	producer := func(e *judge.Observation) {
		e.Producer = true
		e.Sent = e.Usual[0].Counts
	}
	printingProducer := func(e *judge.Observation) {
		printed(e)
		e.Producer = true
		e.Sent = map[string]int{"k": 1}
	}
	inferredOfProducer := func(e *judge.Observation) {
		producer(e)
		e.Usual[0].Inferred = true
		e.Usual[0].Values = nil
	}
	for name, c := range map[string]struct {
		keys, usual, got, want string
		change                 func(*judge.Observation)
	}{
		"equal results":        {"kkk", "k:x k:x k:x", "k:x k:x k:x k:x", "at-least-once so far", nil},
		"two equal results":    {"kkk", "k:a k:a k:c", "k:a k:a k:a k:c", "at-least-once so far", nil},
		"no field is copied":   {"kkk", "k:1 k:2 k:3", "k:1 k:2 k:3 k:4", "at-least-once so far", nil},
		"a field is copied":    {"kkk", "k:a k:b k:c", "k:a k:a k:b k:c", "at-least-once", nil},
		"distinct keys":        {"klm", "k:x l:x m:x", "k:x k:x l:x m:x", "at-least-once", nil},
		"a record is split":    {"klm", "k:x k:x l:x m:x", "k:x k:x k:x l:x m:x", "at-least-once", nil},
		"another key is twice": {"kkm", "k:x k:x m:x", "k:x k:x m:x m:x", "at-least-once so far", nil},
		"a loss has shown":     {"kkm", "k:x k:x m:x", "k:x k:x k:x", "none", nil},
		"only a loss":          {"kkk", "k:x k:x k:x", "k:x k:x", "at-most-once so far", nil},
		"a loss of a copy":     {"kkk", "k:a k:b k:c", "k:a k:c", "at-most-once", nil},

		"no duplicate":                 {"kkk", "k:x k:x k:x", "k:x k:x k:x", "effectively-once so far", nil},
		"a count":                      {"kkk", "k:1 k:2 k:3", "k:1 k:2 k:3", "effectively-once so far", nil},
		"a filter with equal results":  {"kkk", "k:x k:x", "k:x k:x", "effectively-once so far", nil},
		"lines that are only counted":  {"kkk", "k:a k:b k:c", "k:a k:a k:c", "effectively-once so far", printed},
		"equal results with a new key": {"klm", "z:x z:x z:x", "z:x z:x z:x", "effectively-once so far", regrouped},
		"equal records of a producer":  {"", "k:x k:x", "k:x k:x", "effectively-once so far", producer},

		"copies":                   {"kkk", "k:a k:b k:c", "k:a k:b k:c", "effectively-once", nil},
		"one row":                  {"kkk", "k:21", "k:21", "effectively-once", nil},
		"a row and an inbox":       {"kkk", "k:sum|21 k:a k:b k:c", "k:sum|21 k:a k:b k:c", "effectively-once", nil},
		"the windows of a key":     {"kkk", "k:2 k:1", "k:2 k:1", "effectively-once", aggregate},
		"totals with a new key":    {"klm", "z:5 z:12 z:21", "z:5 z:12 z:21", "effectively-once", regrouped},
		"records of a producer":    {"", "k:x k:y", "k:x k:y", "effectively-once", producer},
		"two lines for a record":   {"", "k:sending k:sent", "k:sending k:sent", "effectively-once", printingProducer},
		"a topic before an inbox":  {"", "k:x k:y", "k:x k:y", "effectively-once", inferredOfProducer},
		"one of them twice":        {"", "k:x k:y", "k:x k:x k:y", "at-least-once", producer},
		"one of them, three times": {"", "k:x k:y", "k:x k:x k:x", "none", producer},
		"a filter with copies":     {"kkk", "k:a k:c", "k:a k:c", "effectively-once", nil},
		"the same, exchanged":      {"kkk", "k:a k:c", "k:c k:c", "differs", nil},
		"the same, with one more":  {"kkk", "k:a k:c", "k:c k:c k:c", "at-least-once so far", nil},
		"two copies of each":       {"kk", "k:x_a k:y_a k:x_b k:y_b", "k:x_a k:y_a k:x_b k:y_b", "effectively-once", nil},
		"a running sum":            {"kkk", "k:5 k:12 k:21", "k:5 k:12 k:21", "effectively-once", nil},
		"a running sum, exchanged": {"kkk", "k:5 k:12 k:21", "k:5 k:10 k:19", "at-most-once so far", nil},
		"a running sum, one more":  {"kkk", "k:5 k:12 k:21", "k:5 k:10 k:15 k:24", "at-least-once so far", nil},
	} {
		r := sharedKeyResult(c.keys, c.usual, c.got, c.change)
		if got := r.Effects[0].Verdict(); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
		own, _ := r.UncheckedInBrief()
		texts := []string{r.Unproven(r.Effects[0].Guarantee), strings.Join(own, "; ")}
		if r.Effects[0].Lost == 0 {
			texts = append(texts, r.Unproven(AtLeastOnce), r.Unproven(""))
		}
		for _, text := range texts {
			if strings.Contains(text, "distinct keys") != strings.HasSuffix(c.want, "so far") {
				t.Errorf("%s: the verdict is %s, with the advice %q", name, c.want, text)
			}
		}
	}
}

// The program processes each of four records with one key up to twice. No guarantee that it has broken may pass, whatever it writes.
func TestNoLossOrDuplicateUnderASharedKeyPasses(t *testing.T) {
	const records = 4
	for name, result := range map[string]func(done []int) string{
		"equal":  func([]int) string { return "k:x" },
		"copied": func(done []int) string { return fmt.Sprintf("k:%c", 'a'+done[len(done)-1]) },
		"count":  func(done []int) string { return fmt.Sprint("k:", len(done)) },
		"parity": func(done []int) string { return fmt.Sprint("k:", done[len(done)-1]%2) },
		"split":  func(done []int) string { return fmt.Sprintf("k:x_%c k:y_%[1]c", 'a'+done[len(done)-1]) },
	} {
		results := func(order []int) (text string) {
			for i := range order {
				text += result(order[:i+1]) + " "
			}
			return text
		}
		for combination := range 81 { // 3 to the power of records
			var order, times []int
			for record, rest := 0, combination; record < records; record, rest = record+1, rest/3 {
				times = append(times, rest%3)
				order = append(order, slices.Repeat([]int{record}, rest%3)...)
			}
			r := sharedKeyResult("kkkk", results([]int{0, 1, 2, 3}), results(order), nil)
			for broken, when := range map[Guarantee]int{AtLeastOnce: 0, AtMostOnce: 2} {
				if slices.Contains(times, when) && r.Fails(broken)+r.Unproven(broken) == "" {
					t.Errorf("%s results of the records %v pass as %s", name, order, broken)
				}
			}
		}
	}
}
