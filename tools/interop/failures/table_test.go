package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// withRuns returns the stored results of Kafka, with other numbers of failed writes in the first cell.
func withRuns(t *testing.T, failed ...int) []result {
	results, err := parseResults(ofKafka)
	if err != nil {
		t.Fatal(err)
	}
	first := results[0].cell
	results = slices.DeleteFunc(results, func(r result) bool { return r.cell == first })
	for _, n := range failed {
		results = append(results, result{cell: first, failed: n})
	}
	return results
}

func TestOncelogMustAgreeWithAllRunsOfKafka(t *testing.T) {
	for _, test := range []struct {
		kafka, oncelog []int
		want           string
	}{
		{[]int{0, 0, 0}, []int{0, 0}, "<nil>"},
		{[]int{1, 2, 1}, []int{9, 1}, "<nil>"},
		{[]int{1, 0, 1}, []int{0, 0}, "<nil>"},
		{[]int{1, 0, 1}, []int{1, 1}, "<nil>"},
		{[]int{1, 2, 1}, []int{1, 0}, "[1 2 1] writes failed on Kafka, but [1 0] on oncelog"},
		{[]int{0, 0, 0}, []int{0, 1}, "[0 0 0] writes failed on Kafka, but [0 1] on oncelog"},
		{[]int{0, 0, 0}, nil, "a result is missing"},
		{nil, []int{0}, "a result is missing"},
	} {
		err := compare(withRuns(t, test.kafka...), withRuns(t, test.oncelog...))
		if !strings.HasSuffix(fmt.Sprint(err), test.want) {
			t.Errorf("%v and %v: %v, want %s", test.kafka, test.oncelog, err, test.want)
		}
	}
}

func TestTheTableShowsFailedWritesBeforeTimes(t *testing.T) {
	got := table(withRuns(t, 0, 2), withRuns(t, 0))
	for _, want := range []string{"| `kill for=2s` | leader | Kafka | **0 to 2 failed** |", "\n| | | oncelog | 0 s |"} {
		if !strings.Contains(got, want) {
			t.Errorf("the table lacks %q:\n%s", want, got)
		}
	}
}
