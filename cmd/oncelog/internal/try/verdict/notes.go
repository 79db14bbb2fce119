package verdict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/internal/phrase"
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
	return before + ", or --own-folder, which starts each run in an empty directory"
}

// Notes returns the remarks that oncelog try prints with its verdict, such as runs that could not be judged or a time
// budget that ran out.
func Notes(r *Result) (notes []string) {
	for _, name := range r.Empty {
		text := "Nothing was written to %s without a failure, so it has no verdict."
		if slices.Contains(r.Learned.Topics(), name) {
			text = "No record in %s names an input record, so it has no verdict. If it holds totals, try it as the only --output."
		}
		isCall := func(s story.Step) bool { return s.API == story.APICall && s.Service == name && !s.OnlyReads() }
		if slices.ContainsFunc(r.Learned.Steps, isCall) {
			text = "The requests to %s named no input record, so it has no verdict. oncelog does not read a compressed body."
		}
		notes = append(notes, fmt.Sprintf(text, phrase.Shorten(name, judge.MaxName)))
	}
	notes = append(notes, r.singleNote()...)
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
	notes = append(notes, r.abortedNotes()...)
	if revived := slices.DeleteFunc(slices.Clone(r.Tried), func(one Run) bool { return !one.Revived }); len(revived) > 0 {
		format := "In %s, the program kept running, but went on only after a restart, such as in run %d (%s). " +
			"In production, a health check must notice that."
		if len(r.Settings.Uses) > 0 { // The restart may have had no part in it.
			format = "In %s, the program made no progress for so long that it was restarted, such as in run %d (%s). " +
				"Unless it was only waiting for a lock to expire, it went on only after a restart, and needs a health check."
		}
		notes = append(notes, fmt.Sprintf(format, phrase.Count(len(revived), "run"), revived[0].N, revived[0].What))
	}
	notes = slices.Concat(notes, r.outcomeNote(Crashed), r.outcomeNote(Late))
	if r.Untried > 0 {
		notes = append(notes, r.outcomeNote(Missed)...)
	}
	return append(notes, r.routineNotes()...)
}

// portError matches the problem of a run whose second instance could not open its port, or printed no error.
var portError = lazy.Regexp(`(?i)in use|EADDRINUSE|\bbind|exited$`)

// singleNote returns a note on the first run whose second instance exited, if there is one.
func (r *Result) singleNote() []string {
	at := slices.IndexFunc(r.Tried, func(one Run) bool { return one.Single })
	if at < 0 {
		return nil
	}
	run := &r.Tried[at]
	note := fmt.Sprintf("Failures that need a second instance were left out after run %d, in which %s.", run.N, run.Problem)
	if portError().MatchString(run.Problem) {
		note += " If both instances open the same port, let the program take it from PORT."
	}
	return []string{note}
}

// Warnings returns those of r.Notes that are specific to the program, and affect its verdict or its use in production.
func (r *Result) Warnings() []string {
	routine := append(r.routineNotes(), r.abortedNotes()...)
	if r.Settings.HasSlots() { // The user has asked for parallel runs.
		routine = slices.DeleteFunc(routine, func(note string) bool { return slices.Contains(r.apartNote(), note) })
	}
	return slices.DeleteFunc(slices.Clone(r.Notes), func(note string) bool { return slices.Contains(routine, note) })
}

// abortedNotes returns a note for each output with records of aborted transactions. Each transactional program leaves them.
func (r *Result) abortedNotes() (notes []string) {
	for _, e := range r.Effects {
		if e.Uncommitted > 0 {
			notes = append(notes, fmt.Sprintf("%s left records of aborted transactions in %s. "+
				"Its readers must set isolation.level=read_committed.",
				phrase.Count(e.Uncommitted, "run"), e.Name))
		}
	}
	return notes
}

// apartNote returns a note if concurrent runs had to be repeated one after the other.
func (r *Result) apartNote() []string {
	if r.Apart == "" {
		return nil
	}
	return []string{"The runs went one after the other, because the program failed beside another run: " + r.Apart}
}

// routineNotes returns the notes that only describe how the try went.
func (r *Result) routineNotes() (notes []string) {
	notes = r.apartNote()
	if r.OutOfTime {
		notes = append(notes, fmt.Sprintf("The time for failures was over after %v. Allow more with --budget.", r.Settings.Budget))
	}
	if r.Untried == 0 { // Other runs have replaced those that missed their failure.
		notes = append(notes, r.outcomeNote(Missed)...)
	}
	return notes
}

// outcomeNote returns a note on the runs with the outcome, which is Crashed, Late or Missed, if there are any.
func (r *Result) outcomeNote(outcome Outcome) []string {
	runs := slices.DeleteFunc(slices.Clone(r.Tried), func(one Run) bool { return one.Outcome != outcome })
	if len(runs) == 0 {
		return nil
	}
	format := "%s could not be judged, such as run %d (%s): %s"
	if outcome == Missed {
		format = "%s did not have the planned failure, such as run %d (%s): %s."
	}
	return []string{fmt.Sprintf(format, phrase.Count(len(runs), "run"), runs[0].N, runs[0].What, runs[0].Problem)}
}
