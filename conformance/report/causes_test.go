package report

import (
	"errors"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/conformance"
)

func TestPagesWarnOfAZombieOnlyIfItWasAccepted(t *testing.T) {
	for got, heading := range map[string]string{"NONE": "accepted what Kafka rejects", "INVALID_TXN_STATE (48)": "Only the error code"} {
		checks := []conformance.Check{{What: "<zombie>", Want: "PRODUCER_FENCED (90)", Got: got}}
		r := conformance.Report{Results: []conformance.Result{{ID: "txn/zombie/3", Verdict: conformance.Fail, Checks: checks}}}
		for _, write := range []Writer{HTML, Markdown} {
			var b strings.Builder
			if err := write(&b, r); err != nil {
				t.Fatal(err)
			}
			text := b.String()
			warns := strings.Contains(text, "still commits its records")
			if warns != (got == "NONE") || !strings.Contains(text, heading) || strings.Contains(text, "<zombie>") {
				t.Errorf("page for %s:\n%s", got, text)
			}
		}
	}
}

func TestAFailedSetupIsNoBrokenRule(t *testing.T) {
	for _, setup := range []bool{false, true} {
		checks := []conformance.Check{{What: "write", Want: "NONE", Got: "INVALID_TXN_STATE (48)", Setup: setup}}
		r := conformance.Report{Results: []conformance.Result{{ID: "txn/zombie/3", Verdict: conformance.Fail, Checks: checks}}}
		var b strings.Builder
		if err := errors.Join(Markdown(&b, r), JUnit(&b, r), Matrix(&b, []Named{{"mine", r}})); err != nil {
			t.Fatal(err)
		}
		for text, want := range map[string]bool{
			"still commits its records": !setup, "**fails**": !setup, "| 0 of 1 | 1 |": !setup,
			"the setup failed: write": setup, "| mine | 0 | 0 | 0 | 0 | 0 | 1 |": setup, "<failure": true,
		} {
			if strings.Contains(b.String(), text) != want {
				t.Errorf("setup %t: the reports have %q: %t", setup, text, !want)
			}
		}
	}
}

func TestReportsNameWhatWasLeftOut(t *testing.T) {
	r := conformance.Report{Target: conformance.Target{Speaks: "v4.4"}, Results: []conformance.Result{
		{ID: "leader/txn/1", Verdict: conformance.Skip, Reason: "needs <3> brokers"},
	}}
	for _, c := range conformance.Cases() {
		if !strings.HasPrefix(c.ID, "leader/") && !strings.HasPrefix(c.ID, "crash/") {
			r.Results = append(r.Results, conformance.Result{ID: c.ID, Verdict: conformance.Pass})
		}
	}
	for _, form := range []string{"html", "markdown"} {
		var b strings.Builder
		if err := Forms[form](&b, r); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"left out: a crash; to try one", "leader; needs &lt;3&gt; brokers"} {
			if !strings.Contains(b.String(), want) {
				t.Errorf("%s lacks %q", form, want)
			}
		}
	}
}
