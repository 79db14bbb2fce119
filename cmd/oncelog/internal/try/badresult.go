package try

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/phrase"
)

// endedWell is the Line.Detail of an instance that exited without an error.
const endedWell = "exit code 0"

// advise sets r.Advice and r.Crashes for a run with the corrupted records bad, and adds a sentence to r.What if the
// program needed restarts. restartedAt holds, for each crash, the offset from which the next instance continued.
func advise(r *verdict.BadRecords, bad []watched, restartedAt []int64) {
	r.Advice = verdict.BadTexts[r.Outcome].Advice
	r.Crashes = len(restartedAt)
	if !r.NeedsRestarts() {
		return
	}
	r.Advice = verdict.BadTexts[verdict.BadStops].Advice
	when := phrase.Count(r.Crashes, "time")
	switch {
	case !slices.ContainsFunc(bad, func(w watched) bool { return !slices.Contains(restartedAt, w.offset+1) }):
		when = "at each bad record"
	case r.Crashes == 1:
		when = "once"
	}
	r.What = fmt.Sprintf("The program ended with an error %s, and went on only because it was started again. %s", when, r.What)
}

// tombstoneAdvice returns advice only if the tombstone did harm. It is a valid record, so a program may skip or process it.
func tombstoneAdvice(r *verdict.BadRecords) string {
	if len(r.Lost) == 0 && r.Crashes == 0 {
		return ""
	}
	return "If the topic can have tombstones, check for a null value before you parse it, and skip the record or delete its key."
}

// offsetsAtCrashes returns, for each error exit of the program in the run log story, the offset that it had committed
// in partition 0, or -1 if it had committed none. The run with corrupted records has all records in that partition.
func offsetsAtCrashes(lines []story.Line) (offsets []int64) {
	committed := int64(-1)
	for i := range lines {
		l := &lines[i]
		if l.Commits() && l.OK() {
			for _, p := range l.Parts {
				if p.Partition == 0 {
					committed = max(p.Offset, p.Last+1)
				}
			}
		}
		if l.Change == story.Exited && l.Detail != endedWell {
			offsets = append(offsets, committed)
		}
	}
	return offsets
}

// stops returns the result for a program that got stuck at a corrupted record and never processed the good records in
// missing. It blames the first bad record after the last processed one. If the program processed nothing, it works in
// batches, and all bad records are named.
func (b *badRun) stops(missing []watched) *verdict.BadRecords {
	furthest := int64(-1)
	for _, w := range b.watched {
		isMissing := func(m watched) bool { return m.offset == w.offset }
		if w.flaw == "" && !slices.ContainsFunc(missing, isMissing) {
			furthest = w.offset
		}
	}
	at := b.bad()
	for len(at) > 1 && at[0].offset < furthest {
		at = at[1:]
	}
	if furthest >= 0 {
		at = at[:1]
	}
	why := "it did not go on, also after a restart"
	if b.crashes != "" {
		why = b.crashes
	}
	return &verdict.BadRecords{
		Outcome: verdict.BadStops, Keys: namesOf(at), Lost: namesOf(missing),
		What: fmt.Sprintf("The program stops at %s: %s. It never processed %s.",
			describe(at, " or "), why, story.ListOf(namesOf(missing), len(missing))),
	}
}

func (b *badRun) losesOthers(missing []watched) *verdict.BadRecords {
	return &verdict.BadRecords{
		Outcome: verdict.BadLosesOthers, Keys: namesOf(b.bad()), Lost: namesOf(missing),
		What: fmt.Sprintf("When the program read %s, it lost good records: %s. It processed later ones.",
			describe(b.bad(), " and "), story.ListOf(namesOf(missing), len(missing))),
	}
}

// A badResult describes what happened to one bad record in a run that processed all good ones.
type badResult struct {
	watched
	processed bool     // as if it were good
	topics    []string // topics that received it and that get no regular results
	givenUp   bool     // the share group wrote it there, not the program
	report    string   // a line that the program printed about it, or ""
}

func (f *badResult) outcome() verdict.BadOutcome {
	switch {
	case len(f.topics) > 0:
		return verdict.BadPutAside
	case f.processed:
		return verdict.BadProcessed
	case f.report != "":
		return verdict.BadPutAside
	}
	return verdict.BadSkipped
}

// summarizeBad combines the results for single bad records into one BadRecords. The worst of them determines the outcome.
func summarizeBad(results []badResult) *verdict.BadRecords {
	rank := func(f badResult) int {
		return slices.Index([]verdict.BadOutcome{verdict.BadSkipped, verdict.BadProcessed, verdict.BadPutAside}, f.outcome())
	}
	slices.SortStableFunc(results, func(a, b badResult) int { return cmp.Compare(rank(a), rank(b)) })
	r := &verdict.BadRecords{Outcome: results[0].outcome()}
	for len(results) > 0 {
		first := results[0]
		var came []watched
		for len(results) > 0 && results[0].sentence() == first.sentence() {
			came = append(came, results[0].watched)
			results = results[1:]
		}
		if first.outcome() == r.Outcome {
			r.Keys = append(r.Keys, namesOf(came)...)
			r.Topics = append(r.Topics, first.topics...)
		}
		r.What += strings.Replace(first.sentence(), theRecords, describe(came, " and "), 1) + " "
		if first.sentence() == reported {
			r.What += fmt.Sprintf("It printed “%s”. ", phrase.Shorten(first.report, maxReport))
		}
	}
	r.What += "All good records were processed."
	return r
}

const (
	theRecords = "{records}" // placeholder for the bad records in a sentence
	reported   = "The program left out " + theRecords + ", and said so."
)

// sentence returns a sentence on how the program handled one unreadable record (dead-lettered, processed, reported or
// skipped), with the placeholder theRecords in place of its name.
func (f *badResult) sentence() string {
	switch {
	case len(f.topics) > 0 && f.givenUp:
		return "The share group gave up " + theRecords + ", with dead letters in " + strings.Join(f.topics, " and ") + "."
	case len(f.topics) > 0:
		return "The program wrote " + theRecords + " to " + strings.Join(f.topics, " and ") + "."
	case f.processed:
		return "The program processed " + theRecords + " like a good record."
	case f.report != "":
		return reported
	case f.value == nil:
		return "The program skipped " + theRecords + "."
	}
	return "The program skipped " + theRecords + ". No other topic has the record, and no line that was printed says which one it was."
}

// maxReport limits the displayed length of a line that reports a bad record.
const maxReport = 300

// describe formats each record as "name (flaw)", and joins them with the separator between.
func describe(all []watched, between string) string {
	var texts []string
	for _, w := range all {
		texts = append(texts, fmt.Sprintf("%s (%s)", phrase.Shorten(w.name, judge.MaxName), w.flaw))
	}
	return strings.Join(texts, between)
}

func namesOf(all []watched) (names []string) {
	for _, w := range all {
		names = append(names, w.name)
	}
	return names
}
