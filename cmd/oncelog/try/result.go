package try

import (
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/try/internal/values"
)

// A Result is the outcome of one try. Its JSON is printed by -o json and kept in the store.
type Result struct {
	Try      string    `json:"try"` // its name in the store, such as 20260102-150405
	Began    time.Time `json:"began"`
	Seconds  float64   `json:"seconds"`
	Settings Settings  `json:"settings"`
	Learned  Learned   `json:"learned"`
	Runs     int       `json:"runs"`              // runs with a failure that could be judged
	Planned  int       `json:"planned,omitempty"` // failures that fit the program
	Untried  int       `json:"untried,omitempty"` // planned failures that were not tried; the guarantee may be worse than it seems
	Effects  []Effect  `json:"effects"`           // the verdicts, one for each output
	Notes    []string  `json:"notes,omitempty"`   // remarks in addition to the guarantees
	Apart    string    `json:"apart,omitempty"`   // how the program failed during concurrent runs, which forced sequential runs
	Single   bool      `json:"single,omitempty"`  // the program exits if another instance runs
	Problem  string    `json:"problem,omitempty"` // why there is no verdict
	Tried    []Run     `json:"tried"`             // all runs with a failure; run N is Tried[N-1]

	Empty     []string `json:"empty,omitempty"`     // outputs that got nothing without a failure, and so have no verdict
	Unchecked []string `json:"unchecked,omitempty"` // what the verdict does not cover, in sentences

	BadRecords *BadRecords `json:"bad_records,omitempty"` // the run after those in Tried; nil if it was not requested

	cutShort  bool // Budget or an interruption kept some runs from finishing
	outOfTime bool // Budget was the reason
}

// A Guarantee is the delivery guarantee that a program keeps under all failures.
type Guarantee string

// The guarantees.
const (
	None            Guarantee = "none"             // records are lost, and others are duplicated
	AtMostOnce      Guarantee = "at-most-once"     // records are lost
	AtLeastOnce     Guarantee = "at-least-once"    // records are duplicated
	EffectivelyOnce Guarantee = "effectively-once" // neither was seen
)

// An Effect is the verdict on one output of the program, such as a topic, a file or a table.
type Effect struct {
	Name        string    `json:"name"`                          // the topic, --effects or its name, or the variable of --calls
	Guarantee   Guarantee `json:"guarantee,omitempty"`           // "" if nothing was lost or duplicated, but that proves nothing
	Lost        int       `json:"lost"`                          // runs in which a record had fewer results than without a failure
	Doubled     int       `json:"doubled"`                       // runs in which a record had more
	Uncommitted int       `json:"doubled_uncommitted,omitempty"` // runs in which only readers of uncommitted records find some twice
	LostRun     int       `json:"lost_run,omitempty"`            // the simplest run with a loss; 0 if none
	DoubledRun  int       `json:"doubled_run,omitempty"`         // the simplest run with a duplicate; 0 if none
	Open        []Harm    `json:"open,omitempty"`                // harms that were not seen, but that an untried failure could cause
	Cause       string    `json:"cause,omitempty"`               // the name of the first cause, such as "commit-before-work"
	Causes      []Cause   `json:"causes,omitempty"`              // with the advice, the loss first

	// The number of runs with each other finding, and the simplest such run.
	Stops        int `json:"stops,omitempty"` // the program made no more progress
	StopsRun     int `json:"stops_run,omitempty"`
	Differs      int `json:"differs,omitempty"` // a value changed, and is neither a loss nor a duplicate
	DiffersRun   int `json:"differs_run,omitempty"`
	Reordered    int `json:"reordered,omitempty"` // the results of a key came in another order
	ReorderedRun int `json:"reordered_run,omitempty"`
	Aside        int `json:"put_aside,omitempty"` // a record went to another topic, such as a dead-letter topic
	AsideRun     int `json:"put_aside_run,omitempty"`
}

// A Harm is the damage that a failure does to a record: a loss or a duplicate.
type Harm string

// The harms.
const (
	Lost    Harm = "lost"
	Doubled Harm = "doubled"
)

// A Cause is a mistake of the program that is recognized from its requests.
type Cause struct {
	Name   string `json:"name"`
	Run    int    `json:"run"` // the run that shows it
	Harm   Harm   `json:"harm,omitempty"`
	What   string `json:"what"`   // what the program does, in one sentence
	Advice string `json:"advice"` // what to do, in the terms of the program's client

	effects []string // the outputs that it harms
}

// Learned describes what the program did in the baseline run, which has no failure.
type Learned struct {
	Client  Client   `json:"client,omitzero"` // zero if it was not recognized
	Seconds float64  `json:"seconds"`
	In      int      `json:"in"`                 // input records
	Out     int      `json:"out"`                // results
	Written int      `json:"written"`            // records that it wrote to any topic
	LeftOut []string `json:"left_out,omitempty"` // keys of the input records without a result, if most have one
	Steps   []Step   `json:"steps"`
	Yields  []Yield  `json:"yields"` // the expected results of every run
	// its group starts at the end of a topic, so the input is written once it polls
	StartsAtEnd    bool           `json:"late,omitempty"`
	Stays          bool           `json:"stays,omitempty"`      // it keeps running after its work, as a consumer does
	IgnoresSIGTERM bool           `json:"deaf,omitempty"`       // so it must be killed
	NoSignals      bool           `json:"no_signals,omitempty"` // it ran on Windows, which cannot pause it or ask it to end
	Session        int            `json:"session_ms,omitempty"` // the session timeout of its group
	CPUShare       float64        `json:"cpu_share,omitempty"`  // the fraction of one processor that it used
	FreeProcessors float64        `json:"free_processors"`      // processors that were idle meanwhile
	CommitsFirst   bool           `json:"eager,omitempty"`      // it commits the offset of a record before it writes the result
	NeverCommits   bool           `json:"never_commits,omitempty"`
	Kinds          map[string]int `json:"kinds,omitempty"`  // requests by API
	Unacknowledged []string       `json:"silent,omitempty"` // topics that it writes to with acks=0, so there is no response

	Remembers    bool           `json:"remembers,omitempty"`     // a producer writes nothing again when it is restarted
	ConnectsLate bool           `json:"connects_late,omitempty"` // it then does not even connect
	Startup      float64        `json:"startup,omitempty"`       // seconds from its start to its first Produce, or else its first request
	Sent         map[string]int `json:"sent,omitempty"`          // how many records with each key a producer wrote
	ServiceSteps []ServiceStep  `json:"service_steps,omitempty"`
	Encrypted    []string       `json:"encrypted,omitempty"` // services to which it connects with TLS

	DeadLetters     []string `json:"dead_letters,omitempty"`      // keys of the input records that its share group gave up
	DeadLetterTopic string   `json:"dead_letter_topic,omitempty"` // where they are

	// Differences found in run 1, which has no failure either. Other runs read these fields after trial.awaitControl.
	Unstable  map[string][]string `json:"unstable,omitempty"`  // the fields of each output
	Unordered []string            `json:"unordered,omitempty"` // the outputs with another order
}

// A Step identifies a request at which a failure can be injected: the Nth request of its API with this topic and
// transactional.id, or the Nth with this name at a service.
type Step struct {
	API   string `json:"api"`
	Topic string `json:"topic,omitempty"`
	Txid  string `json:"txid,omitempty"` // "" for any
	Nth   int    `json:"nth"`

	Service string `json:"service,omitempty"` // the variable of --uses or --calls, or "--post"; "" for Kafka
	Word    string `json:"word,omitempty"`    // its first word, such as COMMIT
	Keyed   bool   `json:"keyed,omitempty"`   // it has no word, but names an input record

	partition int32 // in a repeated run: the partition of the topic plus 1; 0 for any
}

// A Yield holds the results of one run in one output, by input record.
type Yield struct {
	Effect string         `json:"effect"`
	Counts map[string]int `json:"counts"`        // by the key of the input record
	Raw    map[string]int `json:"raw,omitempty"` // of a topic: with the records of aborted transactions

	Values    values.Texts `json:"values,omitempty"`    // the results themselves; nil if they are too large
	Initial   values.Texts `json:"initial,omitempty"`   // the content that --before has put there
	Unchanged bool         `json:"unchanged,omitempty"` // the program did not change Initial

	stored  map[string][]location // of a topic: the locations of the results
	size    int                   // of Values
	printed bool                  // the output is the program's stdout
}

// A Run is one run with one failure.
type Run struct {
	N          int     `json:"run"`
	Failure    Failure `json:"failure"`
	What       string  `json:"what"` // the failure in words
	Seconds    float64 `json:"seconds"`
	Outcome    Outcome `json:"outcome"`
	Problem    string  `json:"problem,omitempty"` // why it could not be judged
	Effects    []Wrong `json:"effects,omitempty"` // what went wrong
	Causes     []Cause `json:"causes,omitempty"`
	Attempts   int     `json:"attempts,omitempty"`   // of a repeated run: the number of judged attempts
	Stops      *Stop   `json:"stops,omitempty"`      // the program made no more progress
	Unfinished bool    `json:"unfinished,omitempty"` // its failure happened, but it did not end, so a loss would not show

	single    bool                // a second instance could not run
	unstable  map[string][]string // of the control run, for Learned
	unordered []string
	crowded   bool // it failed before its injected failure, during concurrent runs
	diverged  bool // Missed: it did not get as far as the run that it repeats

	neverCommits bool // the program had time to commit offsets, and did not
}

// An Outcome classifies a run. Only runs that kept or broke the guarantee count as evidence.
type Outcome string

// The outcomes.
const (
	Kept    Outcome = "kept"    // every record had its results exactly once
	Broken  Outcome = "broken"  // records were lost or duplicated, a value differs, or the program stops
	Missed  Outcome = "missed"  // the program did not reach the step, so nothing failed
	Crashed Outcome = "crashed" // the program failed for a reason of its own
	Late    Outcome = "late"    // it did not finish in time
	Untried Outcome = "untried" // the budget was used up
)

// Wrong describes how one output of a run deviates from the baseline run.
type Wrong struct {
	Effect  string   `json:"effect"`
	Lost    []string `json:"lost,omitempty"`    // keys of input records
	Doubled []string `json:"doubled,omitempty"` // keys of input records
	// Uncommitted holds the keys of records that are committed once, and are also in an aborted transaction. They keep the
	// guarantee for readers with isolation.level=read_committed.
	Uncommitted []string `json:"uncommitted,omitempty"`

	Calls     bool     `json:"calls,omitempty"`     // the effect is a service of --calls
	Differs   []string `json:"differs,omitempty"`   // keys whose value has changed for an unknown reason; "" for lines without a key
	Values    []Value  `json:"values,omitempty"`    // of the keys that are lost, doubled or differ by their value
	Reordered []string `json:"reordered,omitempty"` // keys whose results came in another order
	Aside     []string `json:"put_aside,omitempty"` // keys that are missing, but are in the topic AsideIn
	AsideIn   string   `json:"put_aside_in,omitempty"`
	// DeadLetter explains why the dead letter of a key in Lost does not make up for the loss.
	DeadLetter string `json:"dead_letter,omitempty"`
}

// A Value is a result that differs from the baseline run.
type Value struct {
	Key    string   `json:"key"`
	Harm   Harm     `json:"harm,omitempty"`   // "" if it only differs
	Got    string   `json:"got"`              // the number that shows the harm, or else the whole text
	Usual  string   `json:"usual"`            // the same without a failure
	Ignore []string `json:"ignore,omitempty"` // patterns for --ignore that would hide the difference
}
