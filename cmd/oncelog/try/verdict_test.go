package try

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

func TestWhatFailsExpect(t *testing.T) {
	with := func(r Run, change func(*Run)) Run {
		change(&r)
		return r
	}
	kept, doubled := judged(1, Kept, 0, 0), judged(1, Broken, 0, 1)
	stops := with(judged(2, Broken, 0, 0), func(r *Run) { r.Stops = &Stop{Record: "a"} })
	differs := with(judged(2, Broken, 0, 0), func(r *Run) { r.Effects = []Wrong{{Effect: "receipts", Differs: []string{"a"}}} })
	reordered := with(judged(2, Kept, 0, 0), func(r *Run) { r.Effects = []Wrong{{Effect: "receipts", Reordered: []string{"a"}}} })
	unfinished := with(judged(2, Late, 0, 0), func(r *Run) { r.Unfinished = true })
	missed := with(judged(2, Missed, 0, 0), func(r *Run) { r.Failure.Step.API = "EndTxn" })
	for name, c := range map[string]struct {
		runs             []Run
		title            string
		guarantee        Guarantee
		atLeast, exactly bool // --expect passes
	}{
		"stops":                   {[]Run{kept, stops}, "STOPS", "", false, false},
		"stops, and duplicates":   {[]Run{doubled, stops}, "AT LEAST ONCE, AND STOPS", AtLeastOnce, false, false},
		"differs":                 {[]Run{kept, differs}, "DIFFERS", "", true, false},
		"differs, and duplicates": {[]Run{doubled, differs}, "AT LEAST ONCE", AtLeastOnce, true, false},
		"another order":           {[]Run{kept, reordered}, "EFFECTIVELY ONCE", EffectivelyOnce, true, true},
		"a run did not end":       {[]Run{kept, unfinished}, "EFFECTIVELY ONCE SO FAR", EffectivelyOnce, false, false},
		"a crash before the step": {[]Run{kept, judged(2, Crashed, 0, 0)}, "EFFECTIVELY ONCE SO FAR", EffectivelyOnce, true, true},
		"a step never came":       {[]Run{kept, missed}, "EFFECTIVELY ONCE SO FAR", EffectivelyOnce, true, true},
	} {
		r := &Result{Planned: len(c.runs), Tried: c.runs}
		r.Effects, r.Runs = judge(oneReceipt, r.Tried)
		r.leaveOpen()
		e := r.Effects[0]
		atLeast, exactly := r.Fails(AtLeastOnce) == "", r.Fails(EffectivelyOnce) == ""
		if e.title() != c.title || e.Guarantee != c.guarantee || atLeast != c.atLeast || exactly != c.exactly {
			t.Errorf("%s: %s (%q); at-least-once passes: %t, effectively-once: %t", name, e.title(), e.Guarantee, atLeast, exactly)
		}
		var cases strings.Builder
		if err := r.JUnit(&cases, EffectivelyOnce); err != nil || strings.Contains(cases.String(), "<failure") == c.exactly {
			t.Errorf("%s: JUnit disagrees with the exit code (%v):\n%s", name, err, cases.String())
		}
		if text, err := json.Marshal(e); err != nil || strings.Contains(string(text), `"guarantee"`) != (c.guarantee != "") {
			t.Errorf("%s: %s, %v", name, text, err)
		}
	}
}

func TestPasswordsAreMasked(t *testing.T) {
	for _, c := range []struct{ value, text, want string }{
		{"postgres://u:p%40ssword@db/shop", "p@ssword or p%40ssword", "*** or ***"},
		{"postgres://shop:shop@db/shop", "PGPASSWORD=shop psql -U shop //shop:shop@db", "PGPASSWORD=*** psql -U shop //shop:***@db"},
		{"root:pw@tcp(db)/shop", "mysql -ppw; pwd", "mysql -p***; pwd"},
		{"host=db password=orders", `topic orders, "password": "orders"`, `topic orders, "password": "***"`},
	} {
		t.Setenv("DB", c.value)
		before := c.text + " " + c.value
		s := Settings{Uses: []string{"DB"}, Inputs: []string{"orders"}, Before: before}
		if err := s.resolve(nil); err != nil {
			t.Fatal(err)
		}
		if got := s.secrets.hide(c.text); got != c.want {
			t.Errorf("%s: %s, want %s", c.value, got, c.want)
		}
		if s.secrets.hide(s.Before) != s.Before || strings.Contains(s.Before, c.value) || s.unfold(s.Before) != before {
			t.Errorf("%s is stored as %s, and run as %s", before, s.Before, s.unfold(s.Before))
		}
	}
}

func TestTheLastErrorIsNoStackFrame(t *testing.T) {
	for text, want := range map[string]string{
		"Traceback:\n  File \"errors.py\"\nUniqueViolation error: taken\nDETAIL: order-1\n":  "UniqueViolation error: taken",
		"\x1b[31mjava.lang.IllegalStateException: no\x1b[0m\n\tat a.ErrorHandler\nINFO idle": "java.lang.IllegalStateException: no",
		"all is well": "",
	} {
		if got, _ := lastErrorIn(text); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// For a database connection that TLS hides, choose plans kills and lost requests and responses at each of the first
// encryptedSteps requests, because any of them may be the first record's commit.
func TestEveryStepOfTheFirstRecordFails(t *testing.T) {
	var story []Line
	for nth := 1; nth <= 100; nth++ {
		story = append(story, Line{API: apiRequest, Service: "DB", AnsweredMs: 1, steps: []Step{{API: apiRequest, Service: "DB", Nth: nth}}})
	}
	l := &Learned{ServiceSteps: serviceSteps(story, []string{"DB"}, []string{"DB"})}
	chosen := choose(l, &Settings{Inputs: []string{"orders"}})
	for _, line := range story[:encryptedSteps] {
		for _, act := range []Act{KillBefore, KillApplied, "lose-request", "lose-answer"} {
			if f := (Failure{Act: act, Step: line.steps[0]}); !slices.Contains(chosen, f) {
				t.Errorf("this is not tried: %s", f)
			}
		}
	}
}

// A failure that the system cannot cause is left out, and the verdict names it.
func TestFailuresThatNeedSignalsAreNamedAsUnchecked(t *testing.T) {
	for _, noSignals := range []bool{false, true} {
		r := &Result{Settings: Settings{Inputs: []string{"orders"}, Calls: []string{"PAYMENTS_URL"}, Runs: 1000}}
		call := ServiceStep{Step: Step{API: apiCall, Service: "PAYMENTS_URL", Nth: 1}}
		r.Learned = Learned{Stays: true, NoSignals: noSignals, Steps: []Step{{API: "OffsetCommit", Nth: 1}}, ServiceSteps: []ServiceStep{call}}
		chosen, text := choose(&r.Learned, &r.Settings), strings.Join(unchecked(r), "\n")
		for act, sentence := range map[Act]string{"stop": "Windows has no SIGTERM", "zombie": "cannot pause a process on Windows"} {
			if tried := slices.ContainsFunc(chosen, func(f Failure) bool { return f.Act == act }); tried == noSignals {
				t.Errorf("without signals: %v; %s is tried: %v", noSignals, act, tried)
			}
			if strings.Contains(text, sentence) != noSignals {
				t.Errorf("without signals: %v; not checked: %s", noSignals, text)
			}
		}
	}
}
