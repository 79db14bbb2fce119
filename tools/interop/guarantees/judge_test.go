package main

import (
	"cmp"
	"strings"
	"testing"
)

// expect requires "kept", "reported", "partial", "no verdict", or a part of the harm.
func expect(t *testing.T, want string, v verdict, err error) {
	t.Helper()
	got := cmp.Or(v.harm, "kept")
	if err != nil {
		got = "no verdict"
	} else if v.partial {
		got = "partial"
	} else if v.reported {
		got = "reported"
	}
	if !strings.Contains(got, want) {
		t.Errorf("got %q (%v), want %q", got, err, want)
	}
}

func TestJudgeStream(t *testing.T) {
	for _, c := range []struct{ acked, first, second, want string }{
		{"abc", "ac", "b", "kept"},
		{"ab", "a", "b", "reported"},
		{"ab", "ca", "b", "reported"},
		{"abc", "a", "b", "lost"},
		{"abc", "", "", "lost"},
		{"ab", "acc", "b", "twice"},
		{"abc", "ac", "ab", "twice"},
		{"abc", "b", "ca", "out of order"},
		{"abc", "ac", "bx", "never sent"},
		{"", "", "", "no verdict"},
	} {
		acked := map[string]bool{}
		for _, value := range c.acked {
			acked[string(value)] = true
		}
		v, err := judgeStream([]string{"a", "b", "c"}, acked, [][]string{strings.Split(c.first, ""), strings.Split(c.second, "")}, true)
		expect(t, c.want, v, err)
	}
}

// exampleLog has a marker at offset 2.
var exampleLog = inputLog{0: committed, 1: aborted, 3: committed, 4: committed, 5: undecided}

func TestJudgeRead(t *testing.T) {
	for _, c := range []struct {
		start int64
		got   []int64
		want  string
	}{
		{-1, []int64{0, 3, 4}, "kept"},
		{1, []int64{3, 4}, "kept"},
		{-1, []int64{0, 1, 3, 4}, "aborted"},
		{-1, []int64{0, 2, 3, 4}, "marker"},
		{-1, []int64{0, 3, 4, 5}, "open"},
		{-1, []int64{0, 3, 3, 4}, "again"},
		{-1, []int64{0, 4, 3}, "out of order"},
		{1, []int64{0, 3, 4}, "again"},
		{-1, []int64{0, 4}, "skipped"},
		{3, []int64{4}, "skipped"},
		{-1, []int64{0, 1, 2, 3}, "marker was delivered; an aborted record"},
		{-1, nil, "no verdict"},
	} {
		v, err := judgeRead(exampleLog, c.start, c.got)
		expect(t, c.want, v, err)
	}
}

func TestJudgeShutdown(t *testing.T) {
	for offset, want := range map[int64]string{-1: "no verdict", 1: "kept", 3: "kept", 4: "never delivered"} {
		v, err := judgeShutdown(exampleLog, []int64{0}, offset)
		expect(t, want, v, err)
	}
	v, err := judgeShutdown(exampleLog, []int64{0, 3, 4}, 5)
	expect(t, "no verdict", v, err)
}

func TestJudgeTransactions(t *testing.T) {
	for _, c := range []struct {
		second        transaction // with the values b and c, after one that has committed a
		visible, want string
	}{
		{transaction{outcome: committed}, "abc", "kept"},
		{transaction{outcome: aborted}, "a", "kept"},
		{transaction{outcome: withdrawn}, "a", "kept"},
		{transaction{outcome: withdrawn}, "abc", "the abort succeeded"},
		{transaction{outcome: withdrawn, incomplete: true}, "a", "kept"},
		{transaction{outcome: committed, incomplete: true}, "abc", "partial"},
		{transaction{outcome: committed, incomplete: true}, "a", "missing"},
		{transaction{}, "a", "kept"},
		{transaction{}, "abc", "kept"},
		{transaction{}, "ab", "only a part"},
		{transaction{outcome: committed}, "ac", "missing"},
		{transaction{outcome: committed}, "a", "missing"},
		{transaction{outcome: committed}, "abcc", "twice"},
		{transaction{outcome: aborted}, "abc", "never committed"},
		{transaction{outcome: committed, fenced: true}, "abc", "fenced"},
		{transaction{inputs: []int64{3, 4}, groupOffset: new(int64(5))}, "abc", "kept"},
		{transaction{inputs: []int64{3, 4}, groupOffset: new(int64(4))}, "abc", "different outcomes"},
		{transaction{inputs: []int64{3, 4}, groupOffset: new(int64(5))}, "a", "different outcomes"},
		{transaction{inputs: []int64{3, 4}}, "a", "no result"},
		{transaction{inputs: []int64{0, 3, 4}}, "abc", "two committed results"},
		{transaction{inputs: []int64{1, 3, 4}}, "abc", "not committed has a result"},
	} {
		first := transaction{values: []string{"a"}, outcome: committed}
		c.second.values = []string{"b", "c"}
		h := history{transactions: []*transaction{&first, &c.second}}
		if c.second.inputs != nil {
			h.input, first.inputs = exampleLog, []int64{0}
		}
		v, err := judgeTransactions(h, strings.Split(c.visible, ""))
		expect(t, c.want, v, err)
	}
	v, err := judgeTransactions(history{transactions: []*transaction{{values: []string{"a"}}}}, nil)
	expect(t, "no verdict", v, err)
}

func TestJudgeATransactionWithOnlyOffsets(t *testing.T) {
	for offset, want := range map[int64]string{-1: "offsets are missing", 3: "offsets are missing", 4: "kept"} {
		filtered := &transaction{inputs: []int64{0, 3}, outcome: committed, groupOffset: &offset}
		last := &transaction{inputs: []int64{4}, outcome: committed, values: []string{"a"}}
		v, err := judgeTransactions(history{transactions: []*transaction{filtered, last}, input: exampleLog}, last.values)
		expect(t, want, v, err)
	}
}

func TestJudgeDisturbedRead(t *testing.T) {
	for _, c := range []struct {
		got              []int64 // from offset 1
		reported, member bool
		want             string
	}{
		{[]int64{3, 4}, false, false, "kept"},
		{[]int64{3, 3, 4}, false, false, "again"},
		{[]int64{3, 3, 4}, false, true, "kept"},
		{[]int64{3, 3, 4}, true, false, "reported"},
		{[]int64{0, 3, 4}, false, true, "again"},
		{[]int64{0, 3, 4}, true, true, "reported"},
		{[]int64{4}, true, true, "skipped"},
		{[]int64{1, 3}, true, true, "aborted"},
		{nil, true, false, "reported"},
		{nil, false, true, "no verdict"},
	} {
		v, err := judgeDisturbedRead(exampleLog, 1, c.got, c.reported, c.member)
		expect(t, c.want, v, err)
	}
}

func TestJudgeCommit(t *testing.T) {
	for offset, want := range map[int64][2]string{-1: {"not stored", "reported"}, 3: {"kept", "reported"}, 4: {"past", "past"}} {
		for i, reported := range []bool{false, true} {
			v, err := judgeCommit(3, offset, reported)
			expect(t, want[i], v, err)
		}
	}
}

func TestAFaultMustBeTheOneInItsName(t *testing.T) {
	const executed, rejected = "the broker responded with ok, but the response was lost", "the broker answered CONCURRENT_TRANSACTIONS, but"
	lost := addPartitions.lostResponse()
	if err := lost.check([]string{rejected, executed}); err != nil {
		t.Error(err)
	}
	if lost.check([]string{rejected}) == nil || lost.check(nil) == nil {
		t.Error("a request counts as executed without a successful response")
	}
	v, err := requireRejection(verdict{}, nil)
	expect(t, "no verdict", v, err)
}

func TestSituationsHaveOwnNamesAndInjectEachCode(t *testing.T) {
	names, injected := map[string]bool{}, map[string]bool{}
	for _, s := range situations {
		names[cell{situation: s}.name()] = true
		for i := range s.attempts {
			injected[s.fault.rule+s.fault.code(i+1)] = true
		}
	}
	if len(names) != len(situations) {
		t.Errorf("%d situations have %d names", len(situations), len(names))
	}
	for _, r := range requests {
		for _, f := range r.errors() {
			for _, code := range f.codes {
				if !injected[f.rule+code] {
					t.Errorf("the page lists %s for %q, but no attempt injects it", code, f.rule)
				}
			}
		}
	}
}
