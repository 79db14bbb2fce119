package plan

import (
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/try/story"
)

// requestsOf returns a request for each field of script, which has the form WORD or WORD:record. The word may be empty.
func requestsOf(script string) (lines []story.Line) {
	counts := map[story.Step]int{}
	for field := range strings.FieldsSeq(script) {
		l := story.Line{API: story.APIRequest, Service: "DB", AnsweredMs: 1}
		if l.Word, l.Record, _ = strings.Cut(field, ":"); l.Word == "INSERT" {
			l.Target = "payments"
		}
		step := l.ServiceStep()
		counts[step]++
		step.Nth = counts[step]
		l.Steps = []story.Step{step}
		lines = append(lines, l)
	}
	return lines
}

func TestFailuresHitTheWorkOnARecord(t *testing.T) {
	setups := []string{"", ": SET SHOW", ": : BEGIN SAVEPOINT SELECT RELEASE COMMIT" + strings.Repeat(" SELECT", 9) + " ROLLBACK"}
	for work, main := range map[string]int{
		"BEGIN SELECT:a INSERT:a COMMIT":      2,
		"BEGIN SELECT INSERT COMMIT":          2, // the key is binary
		"BEGIN CALL COMMIT":                   1,
		"SAVEPOINT SELECT:a INSERT:a RELEASE": 2,
		"SET SELECT:a INSERT:a":               2,
		"SELECT :a INSERT :a":                 2, // prepared statements
		"SELECT :a":                           1,
		"GET:a SET:a":                         1,
		"INCR SET:a":                          0,
	} {
		for _, setup := range setups {
			lines := requestsOf(setup + " " + work + " " + strings.ReplaceAll(work, ":a", ":b"))
			l, start := &Learned{ServiceSteps: ServiceSteps(lines, []string{"DB"}, nil)}, len(strings.Fields(setup))
			if got, want := l.mainStep("DB"), lines[start+main].Steps[0]; got != want {
				t.Errorf("%q, %q: the main step is %s, want %s", setup, work, got, want)
			}
			for i, line := range lines {
				tried := slices.ContainsFunc(l.ServiceSteps, func(s ServiceStep) bool { return s.Step == line.Steps[0] })
				if tried != (i >= start) {
					t.Errorf("%q, %q: %s is a step: %t", setup, work, line.Steps[0], tried)
				}
			}
		}
	}
}
