// Package verdict derives a program's delivery guarantee from the judged runs of oncelog try (tally.go), and requires
// evidence for it (evidence.go, needs.go). It applies --expect (verdict.go), lists what was tried (tried.go) and what was not
// (unchecked.go, hazards.go, notes.go), and keeps results on disk (store.go, snapshot.go).
package verdict

import (
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// A Result is the outcome of one try. Its JSON is printed by -o json and kept in the store.
//
// The comments of this type, and of the types of its fields, are the reference for that JSON. A released field keeps its
// name and meaning. The types that are not in this file are in badrecords.go, evidence.go, hazards.go and transactions.go,
// and in the packages config, judge and plan.
type Result struct {
	Try      string          `json:"try"` // its name in the store, such as 20260102-150405
	Began    time.Time       `json:"began"`
	Seconds  float64         `json:"seconds"`
	Settings config.Settings `json:"settings"`
	Learned  plan.Learned    `json:"learned"`
	Runs     int             `json:"runs"`              // runs with a failure that could be judged
	Planned  int             `json:"planned,omitempty"` // failures that fit the program
	Untried  int             `json:"untried,omitempty"` // planned failures that were not tried; the guarantee may be worse than it seems
	Effects  []Effect        `json:"effects"`           // the verdicts, one for each output
	Notes    []string        `json:"notes,omitempty"`   // remarks in addition to the guarantees
	Apart    string          `json:"apart,omitempty"`   // how the program failed during concurrent runs, which forced sequential runs
	Single   bool            `json:"single,omitempty"`  // the program exits if another instance runs
	Problem  string          `json:"problem,omitempty"` // why there is no verdict
	Tried    []Run           `json:"tried"`             // all runs with a failure; run N is Tried[N-1]

	UntriedKinds []plan.Case `json:"untried_kinds,omitempty"` // the kinds of failure of which no run was judged
	LongPauses   int         `json:"long_pauses,omitempty"`   // the planned failures that wait for the session timeout

	Empty     []string `json:"empty,omitempty"`     // outputs that got nothing without a failure, and so have no verdict
	Unchecked []string `json:"unchecked,omitempty"` // what the verdict does not cover, in sentences

	Unseen []string `json:"unseen,omitempty"` // those of Empty that the user has named; they make the verdict incomplete

	Transactions *Transactions `json:"transactional_input,omitempty"` // nil if the program reads no topic

	UncheckedHazards []Caveat      `json:"unchecked_hazards,omitempty"` // the hazards that apply to the program, and were not tried
	BaselineCauses   []judge.Cause `json:"baseline_causes,omitempty"`   // of losses without a failure; there is then no verdict

	BadRecords *BadRecords `json:"bad_records,omitempty"` // the run after those in Tried; nil if it was not requested
	Tombstone  *BadRecords `json:"tombstone,omitempty"`   // the next run, with a null value; it does not count in the verdict

	// DuplicateEvent has the same event twice in its input. Its outcome is Kept or Broken if it was judged.
	DuplicateEvent *Run `json:"duplicate_event,omitempty"` // the last run, beside the verdict; nil if the program reads no topic

	CutShort  bool `json:"-"` // Budget or an interruption kept some runs from finishing
	OutOfTime bool `json:"-"` // Budget was the reason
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
	Name        string        `json:"name"`                          // the topic, --effects or its name, or the variable of --calls
	Guarantee   Guarantee     `json:"guarantee,omitempty"`           // "" for "cannot tell", or if it only stops or differs
	Lost        int           `json:"lost"`                          // runs in which a record had fewer results than without a failure
	Doubled     int           `json:"doubled"`                       // runs in which a record had more
	Uncommitted int           `json:"doubled_uncommitted,omitempty"` // runs in which only readers of uncommitted records find some twice
	LostRun     int           `json:"lost_run,omitempty"`            // the likeliest and simplest run with a loss; 0 if none
	DoubledRun  int           `json:"doubled_run,omitempty"`         // the simplest run with a duplicate; 0 if none
	Open        []judge.Harm  `json:"open,omitempty"`                // harms that were not seen, but that the runs do not rule out
	Cause       string        `json:"cause,omitempty"`               // the name of the first cause, such as "commit-before-work"
	Causes      []judge.Cause `json:"causes,omitempty"`              // with the advice, the loss first

	// Inferred is set for a topic beside --effects that --output does not name. Only a loss fails --expect there.
	Inferred bool `json:"inferred,omitempty"`
	// WeakAcks is the id of the condition acks-0 or acks-1, if that concerns this output.
	WeakAcks string `json:"weak_acks,omitempty"`

	MissingEvidence []MissingEvidence `json:"missing_evidence,omitempty"` // why a loss or a duplicate is not ruled out
	MayBeClaimed    bool              `json:"may_be_claimed,omitempty"`   // the records that count as lost may be waiting for a lease

	Conditions      []Caveat `json:"conditions,omitempty"`        // under which the guarantee does not hold
	OnlyLongOutages bool     `json:"only_long_outages,omitempty"` // no other failure lost records

	// The number of runs with each other finding, and the simplest such run.
	Stops        int `json:"stops,omitempty"` // the program made no more progress
	StopsRun     int `json:"stops_run,omitempty"`
	Differs      int `json:"differs,omitempty"` // a value changed, and is neither a loss nor a duplicate
	DiffersRun   int `json:"differs_run,omitempty"`
	Reordered    int `json:"reordered,omitempty"` // the results of a key came in another order
	ReorderedRun int `json:"reordered_run,omitempty"`
	Aside        int `json:"put_aside,omitempty"` // a record went to another topic, such as a dead-letter topic
	AsideRun     int `json:"put_aside_run,omitempty"`
	Aborted      int `json:"aborted,omitempty"` // an aborted input record had a result
	AbortedRun   int `json:"aborted_run,omitempty"`
}

// A Run is one run with one failure.
type Run struct {
	N          int           `json:"run"`
	Failure    plan.Failure  `json:"failure"`
	What       string        `json:"what"` // the failure in words
	Seconds    float64       `json:"seconds"`
	Outcome    Outcome       `json:"outcome"`
	Problem    string        `json:"problem,omitempty"` // why it could not be judged
	Effects    []judge.Wrong `json:"effects,omitempty"` // what went wrong
	Causes     []judge.Cause `json:"causes,omitempty"`
	Attempts   int           `json:"attempts,omitempty"`   // of a repeated run: the number of judged attempts
	Stops      *judge.Stop   `json:"stops,omitempty"`      // the program made no more progress
	Unfinished bool          `json:"unfinished,omitempty"` // its failure happened, but it did not end, so a loss would not show
	Outlasted  bool          `json:"outlasted,omitempty"`  // the program was not done with its input when a long outage ended
	Outage     float64       `json:"outage,omitempty"`     // the seconds that it had lasted then
	Revived    bool          `json:"revived,omitempty"`    // the program kept running, but went on only after oncelog had restarted it

	// Lacks describes what the failure needs, but the requests do not show. Without harm, the outcome is then Missed.
	Lacks        string `json:"lacks,omitempty"`
	Rejected     int    `json:"rejected_writes,omitempty"` // amid a backlog
	Unrepeatable bool   `json:"unrepeatable,omitempty"`    // Untried: a backlog gives no repeatable result without a failure
	Unconfirmed  bool   `json:"unconfirmed,omitempty"`     // Broken: its harm amid a backlog does not count, because other runs have shown it
	LateMarkers  bool   `json:"late_markers,omitempty"`    // the next instance started before the last transaction had its markers

	// Results were missing, and oncelog restarted the program or aborted its transaction although it might still have committed.
	WaitCutShort bool `json:"wait_cut_short,omitempty"` // so the run is no evidence against a loss

	Single    bool                `json:"-"` // a second instance could not run
	Unstable  map[string][]string `json:"-"` // of the control run, for Learned
	Unordered []string            `json:"-"`
	Varying   []judge.Wrong       `json:"-"` // of the control run: how the inferred outputs differ
	Crowded   bool                `json:"-"` // it failed before its injected failure, during concurrent runs
	Diverged  bool                `json:"-"` // Missed: it did not get as far as the run that it repeats

	Beside        bool         `json:"beside_verdict,omitempty"` // it is reported separately, as in Result.Transactions
	HandlerWrites []story.Step `json:"-"`                        // the kinds of writes that the baseline run lacks
	FallbackTable string       `json:"-"`                        // Untried: its records went to this table, which --effects lacks

	Situations  map[string]judge.Situations `json:"-"` // by output
	Changes     []story.Change              `json:"-"` // that the program's processes went through
	Hidden      map[string]string           `json:"-"` // see Observation.HiddenLosses
	Ambiguous   map[string]string           `json:"-"` // see Observation.AmbiguousKeys
	LostUnsent  bool                        `json:"-"` // see Observation.LostOnlyUnsent
	UnsentBatch bool                        `json:"-"` // see Observation.MissesUnsentBatch

	HitLastRecords bool                    `json:"-"` // its failure waits for an overtaking commit; see Observation.HitLastRecords
	Traits         judge.Traits            `json:"-"`
	WeakAcks       map[string]judge.Traits `json:"-"` // by topic
	BaselineCauses []judge.Cause           `json:"-"` // of the control run, for Result
	Written        []string                `json:"-"` // of the control run: the topics that the program wrote to
	NeverCommits   bool                    `json:"-"` // the program had time to commit offsets, and did not
}

// An Outcome classifies a run. Only runs that kept or broke the guarantee count as evidence.
type Outcome string

// The outcomes.
const (
	Kept    Outcome = "kept"    // every record had its results exactly once; in an inferred output, at least once
	Broken  Outcome = "broken"  // records were lost or duplicated, a value differs, or the program stops
	Missed  Outcome = "missed"  // the program did not reach the step, or the situation of the failure did not occur
	Crashed Outcome = "crashed" // the program failed for a reason of its own
	Late    Outcome = "late"    // it did not finish in time
	Untried Outcome = "untried" // the budget was used up, or the failure cannot be tried with this program or system
)
