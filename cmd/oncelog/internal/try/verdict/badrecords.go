package verdict

import (
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
)

// BadRecords describes how the program handles records that it cannot read.
type BadRecords struct {
	Run     int        `json:"run"`
	Outcome BadOutcome `json:"outcome"`
	Keys    []string   `json:"keys"`              // of the bad records with this outcome
	Lost    []string   `json:"lost,omitempty"`    // keys of good records that were not processed
	Topics  []string   `json:"topics,omitempty"`  // topics that received the bad records
	Crashes int        `json:"crashes,omitempty"` // number of exits with an error, each followed by a restart
	What    string     `json:"what"`              // what happened, in sentences
	Advice  string     `json:"advice,omitempty"`  // what to do
	Seconds float64    `json:"seconds"`

	NullValue bool `json:"null_value,omitempty"` // the bad record is a tombstone
}

// BadRuns returns the runs of --bad-records: the one with unreadable records, and the one with a tombstone.
func (r *Result) BadRuns() []*BadRecords {
	return slices.DeleteFunc([]*BadRecords{r.BadRecords, r.Tombstone}, func(bad *BadRecords) bool { return bad == nil })
}

// BadRun returns run n if it is among r.BadRuns, and otherwise nil.
func (r *Result) BadRun(n int) *BadRecords {
	for _, bad := range r.BadRuns() {
		if bad.Run == n {
			return bad
		}
	}
	return nil
}

// Name returns what the run had in its input: "bad records" or "tombstone".
func (r *BadRecords) Name() string {
	if r.NullValue {
		return "tombstone"
	}
	return "bad records"
}

// A BadOutcome classifies what happens to bad records and to the records after them.
type BadOutcome string

// The outcomes, the worst first.
const (
	BadStops       BadOutcome = "stops"        // the program never gets past a bad record
	BadLosesOthers BadOutcome = "loses-others" // it continues, but good records are missing
	BadSkipped     BadOutcome = "skips"        // it drops them without a trace
	BadProcessed   BadOutcome = "processes"    // it does not notice that they are bad
	BadPutAside    BadOutcome = "puts-aside"   // it writes them to another topic, or prints a line that identifies them
	BadUnknown     BadOutcome = "unknown"      // the run could not be judged
)

// BadTexts holds the headline and the advice for each outcome.
var BadTexts = map[BadOutcome]struct{ title, Advice string }{
	BadStops: {"STOPS FOR EVER", "Catch the error, write the record to a dead-letter topic, and go on with the next one."},
	BadLosesOthers: {"LOSES GOOD RECORDS",
		"Catch the error of each record by itself, and commit an offset only after the work for all records before it."},
	BadSkipped: {"SKIPS THEM",
		"Write such records to a dead-letter topic, or log their topic, partition and offset, so that somebody can repair them."},
	BadProcessed: {"PROCESSES THEM", "If the programs after this one need a good value, check it here."},
	BadPutAside:  {"PUTS THEM ASIDE", "Make sure that somebody looks there."},
	BadUnknown:   {title: "NOT KNOWN"},
}

// Title returns the outcome as an uppercase headline.
func (r *BadRecords) Title() string {
	text := BadTexts[r.Outcome].title
	if r.NullValue {
		text = strings.Replace(text, "THEM", "IT", 1)
	}
	if r.NeedsRestarts() {
		return "CRASHES, THEN " + text
	}
	return text
}

// NeedsRestarts reports whether the program crashed, and got past the bad records only because it was restarted.
func (r *BadRecords) NeedsRestarts() bool {
	return r.Crashes > 0 && r.Outcome != BadStops && r.Outcome != BadUnknown
}

// Breaks reports whether good records went unprocessed although the expected guarantee forbids losses.
func (r *BadRecords) Breaks(expected Guarantee) bool {
	missing := judge.Wrong{Lost: r.Lost}
	return Breaks(&missing, expected)
}
