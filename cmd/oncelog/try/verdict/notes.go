package verdict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/try/judge"
	"github.com/oncelog/oncelog/protocol"
)

// ResetAdvice returns advice on the flags that clear the given --effects source before each run.
func ResetAdvice(effect string) string {
	file, known := strings.CutPrefix(effect, "file:")
	if words := strings.Fields(effect); len(words) > 1 && words[0] == "sqlite3" {
		file = words[1]
		known = !strings.HasPrefix(file, "-")
	}
	before := "--before with a command that removes them"
	if known && !strings.ContainsAny(file, " '\"") {
		before = "--before 'rm -f " + file + "'"
	}
	return before + ", or --own-folder, which starts each run in an empty folder"
}

// Notes returns the remarks that oncelog try prints with its verdict, such as runs that could not be judged or a time
// budget that ran out.
func Notes(r *Result) (notes []string) {
	if r.Apart != "" {
		notes = append(notes, "The runs went one after the other, because the program failed beside another run: "+r.Apart)
	}
	for _, name := range r.Empty {
		text := "Nothing was written to %s without a failure, so it has no verdict."
		if slices.Contains(r.Learned.Topics(), name) {
			text = "No record in %s names an input record, so it has no verdict."
		}
		notes = append(notes, fmt.Sprintf(text, protocol.Shorten(name, judge.MaxName)))
	}
	if r.OutOfTime {
		notes = append(notes, fmt.Sprintf("The time for failures was over after %v. Allow more with --budget.", r.Settings.Budget))
	}
	if r.Single {
		notes = append(notes, "Failures that need a second instance were not tried. To try them, let the program take its port from PORT.")
	}
	if left := r.Learned.LeftOut; len(left) > 0 {
		notes = append(notes, fmt.Sprintf("%s without a result, even without a failure. If the program should not leave out such records, "+
			"see what it printed: oncelog try show 0", judge.Subject(left)))
	}
	if given := r.Learned.DeadLetters; len(given) > 0 {
		notes = append(notes, fmt.Sprintf("%s in the dead-letter topic %s, even without a failure.", judge.Subject(given),
			r.Learned.DeadLetterTopic))
	}
	if r.Learned.IgnoresSIGTERM {
		notes = append(notes, fmt.Sprintf("The program does not end on SIGTERM within %v, so it was killed.", config.Grace))
	}
	for _, e := range r.Effects {
		if e.Uncommitted > 0 {
			notes = append(notes, fmt.Sprintf("%s left records of aborted transactions in %s. "+
				"Programs that read it must set isolation.level=read_committed, or they see these records, too.",
				protocol.Count(e.Uncommitted, "run"), e.Name))
		}
	}
	if revived := slices.DeleteFunc(slices.Clone(r.Tried), func(one Run) bool { return !one.Revived }); len(revived) > 0 {
		notes = append(notes, fmt.Sprintf("In %s, the program kept running, but went on only after a restart, such as in run %d (%s). "+
			"In production, a health check must notice that.", protocol.Count(len(revived), "run"), revived[0].N, revived[0].What))
	}
	count := map[Outcome]int{}
	first := map[Outcome]*Run{}
	for i := range r.Tried {
		one := &r.Tried[i]
		if count[one.Outcome]++; first[one.Outcome] == nil {
			first[one.Outcome] = one
		}
	}
	for _, outcome := range []Outcome{Crashed, Late} {
		if one := first[outcome]; one != nil {
			notes = append(notes, fmt.Sprintf("%s could not be judged, such as run %d (%s): %s",
				protocol.Count(count[outcome], "run"), one.N, one.What, one.Problem))
		}
	}
	if one := first[Missed]; one != nil {
		notes = append(notes, fmt.Sprintf("%s did not have the planned failure, such as run %d (%s): %s.",
			protocol.Count(count[Missed], "run"), one.N, one.What, one.Problem))
	}
	return notes
}
