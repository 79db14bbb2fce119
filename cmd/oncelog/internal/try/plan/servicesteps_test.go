package plan

import (
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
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
		"HGET:a HSET:a":                       1,
		"SISMEMBER:a SADD:a":                  1,
		"FIND:a INSERT:a":                     1,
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

// In each script, ( marks the beginning of a write, and ) its end.
func TestWhereWritesBeginAndEnd(t *testing.T) {
	for _, script := range []string{
		"BEGIN (INSERT:a UPDATE:a COMMIT) BEGIN INSERT:b UPDATE:b COMMIT",
		"BEGIN (INSERT:a COMMIT) BEGIN (INSERT:a COMMIT) BEGIN INSERT:b COMMIT",
		"(INSERT COMMIT) INSERT COMMIT (INSERT DELETE COMMIT)", // a later record has another statement
		"(INSERT:a) BEGIN (UPDATE:a COMMIT) INSERT:b",
		"(INSERT:a) (UPDATE:a) INSERT:b UPDATE:b :c :c", // the driver prepares frequent statements
		"SELECT :a (INSERT :a) :b :b",
		"(INSERT) :) : :", // prepared, with a binary key
		"BEGIN SELECT:a COMMIT) BEGIN SELECT:b COMMIT",
		"WATCH:a GET:a (MULTI SET:a EXEC)",
		"GET (SET) (INCR) GET SET INCR",
	} {
		lines := requestsOf(strings.NewReplacer("(", "", ")", "").Replace(script))
		begins, ends := distinctWrites(lines)
		for i, field := range strings.Fields(script) {
			if step := lines[i].Steps[0]; begins[step] != strings.HasPrefix(field, "(") || ends[step] != strings.HasSuffix(field, ")") {
				t.Errorf("%s: %s begins a write: %t, and ends one: %t", script, step, begins[step], ends[step])
			}
		}
	}
}

func TestTheStepsDoNotDependOnTheOrderOfTheKeys(t *testing.T) {
	for _, work := range []string{"BEGIN INSERT:? COMMIT", "BEGIN SELECT:? INSERT:? COMMIT BEGIN INSERT:? COMMIT", "SET:? GET:? SET:?"} {
		stepsFor := func(keys string) []ServiceStep {
			script, records := "", map[string]int{}
			for key := range strings.SplitSeq(keys, "") {
				script += " " + strings.ReplaceAll(work, "?", key)
				records[key]++
			}
			return ServiceSteps(SeparateRecords(requestsOf(script), records), []string{"DB"}, nil)
		}
		want := stepsFor("abcdef")
		for _, keys := range []string{"aaaabb", "aabbaa", "ababab", "abbbbb", "aaaaaa"} {
			if got := stepsFor(keys); !slices.Equal(got, want) {
				t.Errorf("%s for the keys %s: got %v, want %v", work, keys, got, want)
			}
		}
	}
}
