package report

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/conformance"
)

func TestJUnitKeepsTheReleasedText(t *testing.T) {
	title := strings.Repeat("a long rule ", 9) + "ends"
	r := conformance.Result{
		ID: "a/b/1", Title: title, Requirement: "KIP-98", Level: conformance.Must, Verdict: conformance.Fail, Seconds: 0.018,
		Reason: "why", Trace: "runs/1", Oracle: []string{"kafka-4.4.0"},
		Checks: []conformance.Check{{What: "first", OK: true}, {What: "offset", Want: "5", Got: "6", Kafka: "5"}},
	}
	want := "a/b/1                        " + title + ` FAIL     18ms
   reason      why
   requirement KIP-98; MUST; recorded: kafka-4.4.0
   expected    offset: 5
   actual      offset: 6
   kafka       offset: 5
   trace       runs/1 (wire.jsonl, timeline.html)
   rerun       oncelog conformance run -b h:1 a/b/1
`
	if got := junitCase(r, []string{"h:1"}).Failure.Text; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestAnIncompleteRunFailsInJUnit(t *testing.T) {
	for wasChecked, want := range map[bool]string{false: `failures="0"`, true: `failures="1"`} {
		r := conformance.Report{Results: []conformance.Result{
			{ID: "a/b/1", Verdict: conformance.Pass}, {ID: "a/b/2", Verdict: conformance.Skip, CheckedBefore: wasChecked},
		}}
		var text strings.Builder
		err := JUnit(&text, r)
		if root, _, _ := strings.Cut(text.String(), "<testsuite "); err != nil || !strings.Contains(root, want) {
			t.Errorf("got %s, %v; want %s", root, err, want)
		}
	}
}
