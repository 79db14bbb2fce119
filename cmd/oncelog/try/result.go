package try

import (
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/try/internal/values"
)

// A Result is what one try came to. Its JSON is what -o json prints and what the store keeps.
type Result struct {
	Try      string    `json:"try"` // its name in the store, such as 20260102-150405
	Began    time.Time `json:"began"`
	Seconds  float64   `json:"seconds"`
	Settings Settings  `json:"settings"`
	Learned  Learned   `json:"learned"`
	Runs     int       `json:"runs"`              // runs with a failure that could be judged
	Planned  int       `json:"planned,omitempty"` // failures that fit the program
	Untried  int       `json:"untried,omitempty"` // of those; the guarantee may be worse than it seems
	Effects  []Effect  `json:"effects"`           // what the try is about, one for each output
	Notes    []string  `json:"notes,omitempty"`   // what the user should know beside the guarantees
	Apart    string    `json:"apart,omitempty"`   // how the program failed beside another run; so they went one after the other
	Single   bool      `json:"single,omitempty"`  // the program ends if another instance runs
	Problem  string    `json:"problem,omitempty"` // why there is no guarantee to tell
	Tried    []Run     `json:"tried"`             // all runs with a failure; run N is Tried[N-1]

	Empty     []string `json:"empty,omitempty"`     // outputs that got nothing without a failure, and so have no verdict
	Unchecked []string `json:"unchecked,omitempty"` // what the verdict does not cover, in sentences

	BadRecords *BadRecords `json:"bad_records,omitempty"` // the run after these; nil: it was not asked for

	cutShort  bool // Budget or an interruption has kept runs from ending
	outOfTime bool // it was Budget
}

// A Guarantee is what a program does with each input record, whatever fails.
type Guarantee string

// The guarantees, in the words of the field.
const (
	None            Guarantee = "none"             // records are lost, and others are doubled
	AtMostOnce      Guarantee = "at-most-once"     // records are lost
	AtLeastOnce     Guarantee = "at-least-once"    // records are doubled
	EffectivelyOnce Guarantee = "effectively-once" // neither was seen
)

// An Effect is one kind of thing that the program does with records: records in a topic, or
// lines that it writes.
type Effect struct {
	Name        string    `json:"name"`                          // the topic, --effects or its name, or the variable of --calls
	Guarantee   Guarantee `json:"guarantee,omitempty"`           // "": nothing was lost or doubled, but that proves nothing
	Lost        int       `json:"lost"`                          // runs in which a record had fewer effects than without a failure
	Doubled     int       `json:"doubled"`                       // runs in which a record had more
	Uncommitted int       `json:"doubled_uncommitted,omitempty"` // runs in which only readers of uncommitted records find some twice
	LostRun     int       `json:"lost_run,omitempty"`            // the simplest of them; 0: none
	DoubledRun  int       `json:"doubled_run,omitempty"`         // the simplest of them; 0: none
	Open        []Harm    `json:"open,omitempty"`                // what did not happen, but could in a failure that was not tried
	Cause       string    `json:"cause,omitempty"`               // the name of the first cause, such as "commit-before-work"
	Causes      []Cause   `json:"causes,omitempty"`              // with the advice, the loss first

	// How many runs had another result, and the first of them.
	Stops        int `json:"stops,omitempty"` // the program made no more progress
	StopsRun     int `json:"stops_run,omitempty"`
	Differs      int `json:"differs,omitempty"` // a value changed, and is neither a loss nor a duplicate
	DiffersRun   int `json:"differs_run,omitempty"`
	Reordered    int `json:"reordered,omitempty"` // the results of a key came in another order
	ReorderedRun int `json:"reordered_run,omitempty"`
	Aside        int `json:"put_aside,omitempty"` // a record went to another topic, such as a dead-letter topic
	AsideRun     int `json:"put_aside_run,omitempty"`
}

// A Harm is what a failure can do to a record.
type Harm string

// The harms.
const (
	Lost    Harm = "lost"
	Doubled Harm = "doubled"
)

// A Cause is a mistake that is recognised from what the program sent.
type Cause struct {
	Name   string `json:"name"`
	Run    int    `json:"run"` // the run that shows it
	Harm   Harm   `json:"harm,omitempty"`
	What   string `json:"what"`   // what the program does, in one sentence
	Advice string `json:"advice"` // what to do, in the words of the program's client

	effects []string // that it harms
}

// Learned is what the program did in the run without failures.
type Learned struct {
	Client         Client         `json:"client,omitzero"` // the zero value: it was not recognised
	Seconds        float64        `json:"seconds"`
	In             int            `json:"in"`                 // input records
	Out            int            `json:"out"`                // effects
	Written        int            `json:"written"`            // records that it wrote to any topic
	LeftOut        []string       `json:"left_out,omitempty"` // keys of the input records without an effect, where most have one
	Steps          []Step         `json:"steps"`
	Yields         []Yield        `json:"yields"`               // what every run must come to
	StartsAtEnd    bool           `json:"late,omitempty"`       // its group begins at the end of a topic: the input is written when it polls
	Stays          bool           `json:"stays,omitempty"`      // it goes on after its work, as a consumer does
	IgnoresSIGTERM bool           `json:"deaf,omitempty"`       // so it must be killed
	Session        int            `json:"session_ms,omitempty"` // the session timeout of its group
	CPUShare       float64        `json:"cpu_share,omitempty"`  // of one processor that it took
	FreeProcessors float64        `json:"free_processors"`      // that had nothing to do meanwhile
	CommitsFirst   bool           `json:"eager,omitempty"`      // it commits the offset of a record before it writes the result
	NeverCommits   bool           `json:"never_commits,omitempty"`
	Kinds          map[string]int `json:"kinds,omitempty"`  // requests by API
	Unacknowledged []string       `json:"silent,omitempty"` // topics that it writes to with acks=0, so no answer comes

	Remembers    bool           `json:"remembers,omitempty"`     // a producer writes nothing again when it is restarted
	ConnectsLate bool           `json:"connects_late,omitempty"` // it then does not even connect
	Startup      float64        `json:"startup,omitempty"`       // seconds from its start to its first Produce, or else its first request
	Sent         map[string]int `json:"sent,omitempty"`          // how many records with each key a producer wrote
	ServiceSteps []ServiceStep  `json:"service_steps,omitempty"`
	Encrypted    []string       `json:"encrypted,omitempty"` // services to which it connects with TLS

	DeadLetters     []string `json:"dead_letters,omitempty"`      // keys of the input records that its share group gave up
	DeadLetterTopic string   `json:"dead_letter_topic,omitempty"` // where they are

	// What differs in run 1, which has no failure either. Other runs read these after trial.awaitCalm.
	Unstable  map[string][]string `json:"unstable,omitempty"`  // the fields of each output
	Unordered []string            `json:"unordered,omitempty"` // the outputs with another order
}

// A Step is a request that matters for what becomes of records: the Nth of its API that
// names the topic and the transactional.id, or the Nth with its name at a service.
type Step struct {
	API   string `json:"api"`
	Topic string `json:"topic,omitempty"`
	Txid  string `json:"txid,omitempty"` // "": any
	Nth   int    `json:"nth"`

	Service string `json:"service,omitempty"` // the variable of --uses or --calls, or "--post"; "": Kafka
	Word    string `json:"word,omitempty"`    // its first word, such as COMMIT
	Keyed   bool   `json:"keyed,omitempty"`   // it has no word, but names an input record

	partition int32 // of a run that is repeated: of this partition of the topic, from 1; 0: any
}

// A Yield is how often each input record had an effect.
type Yield struct {
	Effect string         `json:"effect"`
	Counts map[string]int `json:"counts"`        // by the key of the input record
	Raw    map[string]int `json:"raw,omitempty"` // of a topic: with the records of aborted transactions

	Values    values.Texts `json:"values,omitempty"`    // the results themselves; nil: they are too large
	Initial   values.Texts `json:"initial,omitempty"`   // what --before has put there
	Unchanged bool         `json:"unchanged,omitempty"` // the program has changed nothing of that

	stored  map[string][]location // of a topic: where they are
	size    int                   // of Values
	printed bool                  // it is what the program prints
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
	Attempts   int     `json:"attempts,omitempty"`   // of a run that was repeated: how many of them were judged
	Stops      *Stop   `json:"stops,omitempty"`      // the program made no more progress
	Unfinished bool    `json:"unfinished,omitempty"` // its failure happened, but it did not end, so a loss would not show

	single    bool                // a second instance could not run
	unstable  map[string][]string // of the run without a failure: for Learned
	unordered []string
	crowded   bool // it came to nothing before its failure, while others went on
	diverged  bool // Missed: it did not come as far as the run that it repeats

	neverCommits bool // the program had time to commit offsets, and did not
}

// An Outcome says what a run is worth. Only runs that kept or broke the guarantee are
// evidence.
type Outcome string

// The outcomes.
const (
	Kept    Outcome = "kept"    // every record had its effects, once
	Broken  Outcome = "broken"  // records were lost or doubled, a value differs, or the program stops
	Missed  Outcome = "missed"  // the program did not come to the step, so nothing failed
	Crashed Outcome = "crashed" // the program did not go on for a reason of its own
	Late    Outcome = "late"    // it did not finish in time
	Untried Outcome = "untried" // the budget was used up
)

// Wrong is what a failure did to one effect.
type Wrong struct {
	Effect  string   `json:"effect"`
	Lost    []string `json:"lost,omitempty"`    // keys of input records
	Doubled []string `json:"doubled,omitempty"` // keys of input records
	// Uncommitted are the keys of records that are there once, and in an aborted transaction
	// as well. They keep the guarantee for readers with isolation.level=read_committed.
	Uncommitted []string `json:"uncommitted,omitempty"`

	Calls     bool     `json:"calls,omitempty"`     // the effect is a service of --calls
	Differs   []string `json:"differs,omitempty"`   // keys whose value has changed for an unknown reason; "" for lines without a key
	Values    []Value  `json:"values,omitempty"`    // of the keys that are lost, doubled or differ by their value
	Reordered []string `json:"reordered,omitempty"` // keys whose results came in another order
	Aside     []string `json:"put_aside,omitempty"` // keys that are missing, but are in the topic AsideIn
	AsideIn   string   `json:"put_aside_in,omitempty"`
	// DeadLetter says why the dead letter of a key in Lost does not make up for it.
	DeadLetter string `json:"dead_letter,omitempty"`
}

// A Value is a result that is not what it is without a failure.
type Value struct {
	Key    string   `json:"key"`
	Harm   Harm     `json:"harm,omitempty"`   // "": it differs
	Got    string   `json:"got"`              // the number that shows the harm, or else the whole text
	Usual  string   `json:"usual"`            // the same without a failure
	Ignore []string `json:"ignore,omitempty"` // patterns for --ignore that would hide the difference
}
