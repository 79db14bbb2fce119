package try

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// oneReceipt is the result of a program in a run without a failure.
var oneReceipt = []Yield{{Effect: "receipts", Counts: map[string]int{"a": 1}}}

func TestCompare(t *testing.T) {
	want := []Yield{{Effect: "receipts", Counts: map[string]int{"a": 1, "b": 2, "c": 1}}} // d is filtered out
	for name, c := range map[string]struct {
		got  map[string]int
		want []Wrong
	}{
		"the same":           {map[string]int{"a": 1, "b": 2, "c": 1}, nil},
		"lost":               {map[string]int{"a": 1, "b": 1}, []Wrong{{Effect: "receipts", Lost: []string{"b", "c"}}}},
		"doubled":            {map[string]int{"a": 2, "b": 2, "c": 1}, []Wrong{{Effect: "receipts", Doubled: []string{"a"}}}},
		"not filtered again": {map[string]int{"a": 1, "b": 2, "c": 1, "d": 1}, []Wrong{{Effect: "receipts", Doubled: []string{"d"}}}},
	} {
		if got := compare(want, []Yield{{Effect: "receipts", Counts: c.got}}); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// judged returns run number n with the given outcome and numbers of lost and duplicated records.
func judged(n int, outcome Outcome, lost, doubled int) Run {
	r := Run{N: n, Outcome: outcome, Failure: Failure{Act: KillBefore}}
	if lost+doubled > 0 {
		r.Effects = []Wrong{{Effect: "receipts", Lost: make([]string, lost), Doubled: make([]string, doubled)}}
	}
	return r
}

// A duplicate that only read_uncommitted consumers see, from an aborted transaction, is counted as Uncommitted, and the
// verdict stays EffectivelyOnce.
func TestUncommittedRecordsKeepTheGuarantee(t *testing.T) {
	once := map[string]int{"a": 1}
	wrong := compare([]Yield{{Effect: "receipts", Counts: once, Raw: once}}, []Yield{{Effect: "receipts", Counts: once, Raw: map[string]int{"a": 2}}})
	if len(wrong) != 1 || wrong[0].broken() || !slices.Equal(wrong[0].Uncommitted, []string{"a"}) {
		t.Fatalf("%v, want a to be there uncommitted as well", wrong)
	}
	effects, _ := judge(oneReceipt, []Run{{N: 1, Outcome: Kept, Failure: Failure{Act: KillBefore}, Effects: wrong}})
	if e := effects[0]; e.Guarantee != EffectivelyOnce || e.Uncommitted != 1 {
		t.Errorf("%+v", e)
	}
}

func TestJudge(t *testing.T) {
	twice := judged(1, Broken, 0, 1)
	twice.Failure.Act = Repeat
	replaced := judged(1, Broken, 0, 1)
	replaced.Failure.Act = "zombie"
	for name, c := range map[string]struct {
		judged              int
		runs                []Run
		want                Guarantee
		lostRun, doubledRun int
	}{
		"neither":                     {1, []Run{judged(1, Kept, 0, 0)}, EffectivelyOnce, 0, 0},
		"lost":                        {3, []Run{judged(1, Broken, 3, 0), judged(2, Broken, 1, 0), judged(3, Broken, 1, 0)}, AtMostOnce, 2, 0},
		"doubled":                     {2, []Run{judged(1, Kept, 0, 0), judged(2, Broken, 0, 1)}, AtLeastOnce, 0, 2},
		"arrived twice":               {2, []Run{twice, judged(2, Broken, 0, 3)}, AtLeastOnce, 0, 2},
		"a second instance":           {2, []Run{replaced, judged(2, Broken, 0, 3)}, AtLeastOnce, 0, 2},
		"both":                        {2, []Run{judged(1, Broken, 1, 0), judged(2, Broken, 0, 1)}, None, 1, 2},
		"other failures do not count": {1, []Run{judged(1, Kept, 0, 0), judged(2, Crashed, 5, 0), judged(3, Late, 5, 0), judged(4, Missed, 0, 0)}, EffectivelyOnce, 0, 0},
	} {
		effects, n := judge(oneReceipt, c.runs)
		e := effects[0]
		if e.Guarantee != c.want || e.LostRun != c.lostRun || e.DoubledRun != c.doubledRun {
			t.Errorf("%s: %s by runs %d and %d, want %s by %d and %d", name, e.Guarantee, e.LostRun, e.DoubledRun, c.want, c.lostRun, c.doubledRun)
		}
		if n != c.judged {
			t.Errorf("%s: judged %d runs, want %d", name, n, c.judged)
		}
	}
}

// If oncelog try tried only some of the planned failures, its text, HTML and JUnit reports say so, and a guarantee that
// the other failures could break counts as unproven.
func TestAVerdictThatWasCutShort(t *testing.T) {
	for name, c := range map[string]struct {
		planned    int
		runs       []Run
		text       string
		unprovenBy Guarantee // the weakest guarantee that --expect must not accept silently
	}{
		"all were tried": {
			2, []Run{judged(1, Broken, 1, 0), judged(2, Missed, 0, 0)}, // at a step like the first
			"AT MOST ONCE   records were lost in 1 of 1 run, and never duplicated\n", "",
		},
		"lost": {
			27, []Run{judged(1, Broken, 1, 0), judged(2, Kept, 0, 0)}, "AT MOST ONCE SO FAR   records were lost in 1 of 2 runs\n" +
				"  Only 2 of 27 failures were tried. None of them duplicated a record; the others might.\n", AtMostOnce,
		},
		"duplicated": {
			27, []Run{judged(1, Broken, 0, 1), judged(2, Late, 0, 0)}, "AT LEAST ONCE SO FAR   records were duplicated in 1 of 1 run\n" +
				"  Only 1 of 27 failures were tried. None of them lost a record; the others might.\n", AtLeastOnce,
		},
		"neither": {
			3, []Run{judged(1, Kept, 0, 0)}, "EFFECTIVELY ONCE SO FAR   no record was lost or duplicated in 1 run\n" +
				"  Only 1 of 3 failures were tried. The others might lose or duplicate records.\n", AtMostOnce,
		},
		"both": {
			3, []Run{judged(1, Broken, 1, 1)},
			"NO GUARANTEE   records were lost in 1 of 1 run, and duplicated in 1\n  Only 1 of 3 failures were tried.\n", "",
		},
	} {
		r := &Result{Planned: c.planned, Tried: c.runs}
		r.Effects, r.Runs = judge(oneReceipt, r.Tried)
		r.leaveOpen()
		var text, page, cases strings.Builder
		r.Write(&text)
		if !strings.Contains(text.String(), c.text) {
			t.Errorf("%s: %s\nwant %s", name, text.String(), c.text)
		}
		story := func(int) ([]Line, error) { return nil, nil }
		if err := errors.Join(r.HTML(&page, story), r.JUnit(&cases, "")); err != nil {
			t.Fatal(err)
		}
		for _, written := range []string{page.String(), cases.String()} {
			if got := strings.Contains(written, r.shortfall()); got != (r.Untried > 0) {
				t.Errorf("%s: the report says that it was cut short: %t", name, got)
			}
		}
		if c.unprovenBy != "" && r.Unproven(c.unprovenBy) == "" || c.unprovenBy == "" && r.Unproven(EffectivelyOnce) != "" {
			t.Errorf("%s: --expect %s: %q", name, c.unprovenBy, r.Unproven(c.unprovenBy))
		}
	}
}

// hasTooFewRuns is true if fewer than minRuns runs were judged and none showed a fault, unless all failures were tried
// or the user asked for no more. --expect must not pass on so few.
func TestFewRunsNameNoGuarantee(t *testing.T) {
	for name, c := range map[string]struct {
		planned, limit int
		runs           []Run
		want           bool
	}{
		"the time was over":         {30, 0, []Run{judged(1, Kept, 0, 0)}, true},
		"all were tried":            {1, 0, []Run{judged(1, Kept, 0, 0)}, false},
		"the user wants no more":    {30, 1, []Run{judged(1, Kept, 0, 0)}, false},
		"the user wanted more":      {30, 20, []Run{judged(1, Kept, 0, 0)}, true},
		"the others crashed":        {30, 2, []Run{judged(1, Kept, 0, 0), judged(2, Crashed, 0, 0)}, true},
		"one run shows a fault":     {30, 0, []Run{judged(1, Broken, 1, 0)}, false},
		"enough are without faults": {30, 0, slices.Repeat([]Run{judged(1, Kept, 0, 0)}, minRuns), false},
	} {
		r := &Result{Planned: c.planned, Tried: c.runs, Settings: Settings{Runs: c.limit}, cutShort: len(c.runs) < c.limit}
		r.Effects, r.Runs = judge(oneReceipt, r.Tried)
		r.leaveOpen()
		if got := r.hasTooFewRuns(); got != c.want {
			t.Errorf("%s: there are too few runs: %t, want %t", name, got, c.want)
		}
	}
}

func TestAlike(t *testing.T) {
	lost, doubled := []Wrong{{Effect: "receipts", Lost: []string{"order-1"}}}, []Wrong{{Effect: "receipts", Doubled: []string{"order-1"}}}
	both := []Wrong{{Effect: "receipts", Lost: []string{"order-2"}, Doubled: []string{"order-3"}}}
	elsewhere := []Wrong{{Effect: "mails", Lost: []string{"order-1"}}}
	for _, c := range []struct {
		a, b []Wrong
		want bool
	}{{lost, lost, true}, {lost, both, true}, {doubled, both, true}, {lost, doubled, false}, {lost, elsewhere, false}, {lost, nil, false}} {
		if got := alike(c.a, c.b); got != c.want {
			t.Errorf("%v and %v are alike: %t, want %t", c.a, c.b, got, c.want)
		}
	}
}

func TestKeeps(t *testing.T) {
	order := []Guarantee{None, AtMostOnce, AtLeastOnce, EffectivelyOnce}
	for _, is := range order {
		for _, expected := range order {
			want := is == expected || is == EffectivelyOnce || expected == None
			if got := is.Keeps(expected); got != want {
				t.Errorf("%s keeps %s: %v", is, expected, got)
			}
		}
	}
}

func TestChoose(t *testing.T) {
	shares := &Learned{Stays: true, Kinds: map[string]int{}, Steps: []Step{{API: "ShareAcknowledge", Topic: "orders", Nth: 1}}}
	expires := Failure{Act: "expire-locks", Step: shares.Steps[0]}
	if all := choose(shares, &Settings{Inputs: []string{"orders"}}); !slices.Contains(all, expires) {
		t.Errorf("%v is without %s", all, expires)
	}
	l := &Learned{Stays: true, Kinds: map[string]int{}}
	for _, api := range []string{"JoinGroup", "Fetch", "Produce", "OffsetCommit"} {
		for n := range 30 {
			l.Steps = append(l.Steps, Step{API: api, Topic: "orders", Nth: n + 1})
		}
	}
	s := &Settings{Inputs: []string{"orders"}, Seed: 1}
	first := choose(l, s)
	if !reflect.DeepEqual(first, choose(l, s)) {
		t.Error("the same seed chooses other failures")
	}
	if first[1].Act != "kill-overtaken" { // it finds the most bugs
		t.Errorf("the first failure is %s", first[1])
	}
	if len(first) != defaultMaxFailures+1 || first[0].Act != Nothing {
		t.Errorf("%d failures, the first is %s", len(first), first[0])
	}
	if reflect.DeepEqual(first, choose(l, &Settings{Inputs: s.Inputs, Seed: 2})) {
		t.Error("another seed chooses the same failures")
	}
	for i, f := range first {
		if slices.Contains(first[:i], f) {
			t.Errorf("%s is chosen twice", f)
		}
	}
	l.Unacknowledged = []string{"orders"}
	for _, f := range choose(l, &Settings{Seed: 1}) {
		if f.Act == KillApplied {
			t.Errorf("a producer would write all again after: %s", f)
		}
		if f.Act == "lose-answer" && f.Step.API == "Produce" {
			t.Errorf("with acks=0 there is no answer: %s", f)
		}
	}
}

func TestMatcher(t *testing.T) {
	for _, c := range []struct{ match, text, want string }{
		{"", "paid order-1", "order-1"},
		{"", "paid order-12.", "order-12"},
		{"", "paid order-123", ""},
		{"id", `{"id":"order-7"}`, "order-7"},
		{"id", `{"id":7}`, "7"},
		{"id", `{"id":1000001}`, "1000001"},
		{"order.id", `{"order":{"id":"a"}}`, "a"},
		{"id", "order-1", ""},
		{`#(\d+)`, "order #12 is paid", "12"},
	} {
		m, err := newMatcher(c.match, []string{"order-1", "order-12"})
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := m.line(c.text); got != c.want || ok != (c.want != "") {
			t.Errorf("--match %q finds %q in %q, want %q", c.match, got, c.text, c.want)
		}
	}
	for _, wrong := range []string{"(", "(?:a)"} {
		if _, err := newMatcher(wrong, nil); err == nil {
			t.Errorf("--match %s is taken", wrong)
		}
	}
}

// The matcher assigns an output record to the right input key, by its key or its value, even if two keys share a prefix
// longer than maxIdentity.
func TestLongKeysAreToldApart(t *testing.T) {
	one, other := []byte(strings.Repeat("k", 1100)+"1"), []byte(strings.Repeat("k", 1100)+"2")
	m, err := newMatcher("", []string{identity(one, nil), identity(other, nil)})
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range [][]byte{one, other} {
		for _, record := range [][2][]byte{{key, []byte("paid")}, {nil, key}} {
			if got, ok := m.record(record[0], record[1]); !ok || got != identity(key, nil) {
				t.Errorf("found %t, %.20q", ok, got)
			}
		}
	}
}

// The text report of oncelog try prints exactly one "Why" line for losses and one for duplicates, even if several runs
// have the same cause. If one run shows both, the lines are labeled.
func TestEachProofHasOneReason(t *testing.T) {
	cause := func(name string, run int, harm Harm) Cause {
		return Cause{Name: name, Run: run, Harm: harm, What: name + ".", effects: []string{"receipts"}}
	}
	lost, doubled := judged(1, Broken, 1, 1), judged(2, Broken, 0, 1)
	lost.Causes = []Cause{cause("lost", 1, Lost), cause("doubled", 1, Doubled)}
	doubled.Causes = []Cause{cause("doubled", 2, Doubled)}
	for name, c := range map[string]struct {
		runs []Run
		want []string
	}{
		"two runs":             {[]Run{lost, doubled}, []string{"  Why: lost. ", "  Why: doubled. "}},
		"one run that is both": {[]Run{lost}, []string{"  Why lost: lost. ", "  Why duplicated: doubled. "}},
	} {
		r := &Result{Tried: c.runs}
		r.Effects, r.Runs = judge(oneReceipt, r.Tried)
		var text strings.Builder
		r.Write(&text)
		var got []string
		for line := range strings.Lines(text.String()) {
			if strings.HasPrefix(line, "  Why") {
				got = append(got, strings.TrimSuffix(line, "\n"))
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// notes reports how many runs never reached their injected failure, and names the first of them.
func TestRunsWithoutTheirFailureAreCounted(t *testing.T) {
	r := &Result{Tried: []Run{judged(1, Kept, 0, 0), judged(2, Missed, 0, 0), judged(3, Missed, 0, 0)}}
	r.Tried[1].What = "killed"
	if got := notes(r); len(got) != 1 || !strings.HasPrefix(got[0], "2 runs ") || !strings.Contains(got[0], "run 2 (killed)") {
		t.Errorf("%q", got)
	}
}

// Wrong.String escapes line breaks and control characters in record keys, so that its sentence stays on one line.
func TestKeysStayInTheirLine(t *testing.T) {
	w := Wrong{Effect: "receipts", Lost: []string{"a\nb"}, Doubled: []string{"c\x00", "d\r\n"}}
	if got, want := w.String(), `a\nb is missing from receipts; c\x00, d\r\n are in receipts twice`; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// simpler prefers a run with a plain kill to one with a rarer failure as the example, even if it duplicated more
// records. That number is random, and must not decide which cause is named.
func TestAKillExplainsBest(t *testing.T) {
	for _, act := range []Act{"expire-locks", "stop", "rebalance", "zombie", Repeat, KillAnswered} {
		runs := []Run{
			{N: 1, Failure: Failure{Act: act}, Effects: []Wrong{{Doubled: []string{"a"}}}},
			{N: 2, Failure: Failure{Act: KillApplied}, Effects: []Wrong{{Doubled: []string{"a", "b"}}}},
		}
		if got := simpler(runs, 1, 2, func(w Wrong) int { return len(w.Doubled) }); got != 2 {
			t.Errorf("the run with %s is chosen, want the one with a kill", act)
		}
	}
}
