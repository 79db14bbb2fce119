package try

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/protocol"
)

// BadRecords is what the program does with records that it cannot read.
type BadRecords struct {
	Run     int        `json:"run"`
	Outcome BadOutcome `json:"outcome"`
	Keys    []string   `json:"keys"`              // of the bad records that came to this
	Lost    []string   `json:"lost,omitempty"`    // keys of good records that were not processed
	Topics  []string   `json:"topics,omitempty"`  // that have the bad records
	Crashes int        `json:"crashes,omitempty"` // how often it ended with an error. After each, it was started again
	What    string     `json:"what"`              // what happened, in sentences
	Advice  string     `json:"advice,omitempty"`  // what to do
	Seconds float64    `json:"seconds"`
}

// A BadOutcome is what becomes of bad records, and of those behind them.
type BadOutcome string

// The outcomes, the worst first.
const (
	BadStops       BadOutcome = "stops"        // the program never gets past a bad record
	BadLosesOthers BadOutcome = "loses-others" // it goes on, but good records are missing
	BadSkipped     BadOutcome = "skips"        // nothing tells which records it has left out
	BadProcessed   BadOutcome = "processes"    // it has not noticed that they are bad
	BadPutAside    BadOutcome = "puts-aside"   // another topic has them, or a line that it printed names them
	BadUnknown     BadOutcome = "unknown"      // the run could not be judged
)

// endedWell is the detail of a start that ended without an error.
const endedWell = "exit code 0"

// badWords say an outcome in large letters, and what to do.
var badWords = map[BadOutcome]struct{ title, advice string }{
	BadStops: {"STOPS FOR EVER", "Catch the error, write the record to a dead-letter topic, and go on with the next one."},
	BadLosesOthers: {"LOSES GOOD RECORDS",
		"Catch the error of each record by itself, and commit an offset only after the work for all records before it."},
	BadSkipped: {"SKIPS THEM",
		"Write such records to a dead-letter topic, or log their topic, partition and offset, so that somebody can repair them."},
	BadProcessed: {"PROCESSES THEM", "If the programs after this one need a good value, check it here."},
	BadPutAside:  {"PUTS THEM ASIDE", "Make sure that somebody looks there."},
	BadUnknown:   {title: "NOT KNOWN"},
}

// title says the outcome in large letters.
func (r *BadRecords) title() string {
	if r.needsRestarts() {
		return "CRASHES, THEN " + badWords[r.Outcome].title
	}
	return badWords[r.Outcome].title
}

// needsRestarts says that the program went on only because it was started again.
func (r *BadRecords) needsRestarts() bool {
	return r.Crashes > 0 && r.Outcome != BadStops && r.Outcome != BadUnknown
}

// advise says what to do. The program may have ended with errors: the next starts have then gone on from these offsets.
func (r *BadRecords) advise(bad []watched, restartedAt []int64) {
	r.Advice = badWords[r.Outcome].advice
	r.Crashes = len(restartedAt)
	if !r.needsRestarts() {
		return
	}
	r.Advice = badWords[BadStops].advice
	when := protocol.Count(r.Crashes, "time")
	switch {
	case !slices.ContainsFunc(bad, func(w watched) bool { return !slices.Contains(restartedAt, w.offset+1) }):
		when = "at each bad record"
	case r.Crashes == 1:
		when = "once"
	}
	r.What = fmt.Sprintf("The program ended with an error %s, and went on only because it was started again. %s", when, r.What)
}

// restarts lists what the program had committed each time that it ended with an error; -1: nothing. All records are in
// the first partition.
func restarts(story []Line) (offsets []int64) {
	committed := int64(-1)
	for i := range story {
		l := &story[i]
		if l.commits() && l.OK() {
			for _, p := range l.Parts {
				if p.Partition == 0 {
					committed = max(p.Offset, p.Last+1)
				}
			}
		}
		if l.Change == Exited && l.Detail != endedWell {
			offsets = append(offsets, committed)
		}
	}
	return offsets
}

// Breaks says that good records were not processed, though the expected guarantee excludes that.
func (r *BadRecords) Breaks(expected Guarantee) bool {
	missing := Wrong{Lost: r.Lost}
	return missing.breaks(expected)
}

// stops says at which bad record the program stands: the first one behind all that it has processed. If it has
// processed nothing, it works on many records at once, and it may be any.
func (b *badRun) stops(missing []watched) *BadRecords {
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
	return &BadRecords{
		Outcome: BadStops, Keys: namesOf(at), Lost: namesOf(missing),
		What: fmt.Sprintf("The program stops at %s: %s. It never processed %s.",
			describe(at, " or "), why, listOf(namesOf(missing), len(missing))),
	}
}

func (b *badRun) losesOthers(missing []watched) *BadRecords {
	return &BadRecords{
		Outcome: BadLosesOthers, Keys: namesOf(b.bad()), Lost: namesOf(missing),
		What: fmt.Sprintf("When the program read %s, it lost good records: %s. It processed later ones.",
			describe(b.bad(), " and "), listOf(namesOf(missing), len(missing))),
	}
}

// A badFate is what became of a bad record where all good ones were processed.
type badFate struct {
	watched
	processed bool     // as if it was good
	topics    []string // that have it, and no results
	givenUp   bool     // its share group has written it there, and not the program
	report    string   // a line that the program printed about it; "": none
}

func (f *badFate) outcome() BadOutcome {
	switch {
	case len(f.topics) > 0:
		return BadPutAside
	case f.processed:
		return BadProcessed
	case f.report != "":
		return BadPutAside
	}
	return BadSkipped
}

// sumUp says what became of the bad records. The worst names the outcome.
func sumUp(fates []badFate) *BadRecords {
	rank := func(f badFate) int {
		return slices.Index([]BadOutcome{BadSkipped, BadProcessed, BadPutAside}, f.outcome())
	}
	slices.SortStableFunc(fates, func(a, b badFate) int { return cmp.Compare(rank(a), rank(b)) })
	r := &BadRecords{Outcome: fates[0].outcome()}
	for len(fates) > 0 {
		first := fates[0]
		var came []watched
		for len(fates) > 0 && fates[0].sentence() == first.sentence() {
			came = append(came, fates[0].watched)
			fates = fates[1:]
		}
		if first.outcome() == r.Outcome {
			r.Keys = append(r.Keys, namesOf(came)...)
			r.Topics = append(r.Topics, first.topics...)
		}
		r.What += strings.Replace(first.sentence(), theRecords, describe(came, " and "), 1) + " "
		if first.sentence() == reported {
			r.What += fmt.Sprintf("It printed “%s”. ", protocol.Shorten(first.report, maxReport))
		}
	}
	r.What += "All good records were processed."
	return r
}

const (
	theRecords = "{records}" // stands for the bad records in a sentence
	reported   = "The program left out " + theRecords + ", and said so."
)

// sentence says what the program did with the record.
func (f *badFate) sentence() string {
	switch {
	case len(f.topics) > 0 && f.givenUp:
		return "The share group gave up " + theRecords + ", with dead letters in " + strings.Join(f.topics, " and ") + "."
	case len(f.topics) > 0:
		return "The program wrote " + theRecords + " to " + strings.Join(f.topics, " and ") + "."
	case f.processed:
		return "The program processed " + theRecords + " like a good record."
	case f.report != "":
		return reported
	}
	return "The program skipped " + theRecords + ". No other topic has the record, and no line that was printed says which one it was."
}

// maxReport is how much of a line that reports a bad record is shown.
const maxReport = 300

// describe names bad records and their flaws.
func describe(all []watched, between string) string {
	var texts []string
	for _, w := range all {
		texts = append(texts, fmt.Sprintf("%s (%s)", protocol.Shorten(w.name, maxName), w.flaw))
	}
	return strings.Join(texts, between)
}

func namesOf(all []watched) (names []string) {
	for _, w := range all {
		names = append(names, w.name)
	}
	return names
}

// Write tells what the program does with bad records.
func (r *BadRecords) Write(w io.Writer) {
	fmt.Fprintf(w, "  bad records  %s\n  run %-3d %s\n", r.title(), r.Run, r.What)
	if r.Advice != "" {
		fmt.Fprintf(w, "  What to do: %s\n", r.Advice)
	}
}
