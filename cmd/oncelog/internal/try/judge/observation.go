// Package judge finds the losses and duplicates of one run of oncelog try, and their causes. Observation.Judge is a pure
// function: the package starts nothing, and reads no clock and no file.
//
//	observation.go what a run has observed; result.go what is found; text.go puts that into words
//	compare.go     compares the results with those of the run without a failure
//	sharedkeys.go  finds the keys under which a loss and a duplicate can hide each other
//	initial.go     finds the lost updates and deletions of the rows that --before has left
//	writes.go      counts the writes to a database, for the losses that its rows cannot show
//	aggregate.go   finds the outputs in which only the last value of each key counts
//	inferred.go    limits what counts in the topics beside --effects
//	aside.go       excuses records that are in another topic; letters.go those with a share group's dead letter
//	cause.go       finds the mistakes: loss.go, duplicate.go, servicecauses.go (outside Kafka), commits.go and sequence.go
//	evidence.go    searches the requests for them; traits.go for the program's settings
//	situations.go  finds what was at stake in the run, and so which hazards it has checked
//	rebalance.go   finds whether a rebalance has met the work; overtaking.go whether later records could pass a failed one
//	needs.go       checks that the situation of the run's failure has occurred
//	baseline.go    judges a run without a failure
//	mistakes.go    describes each mistake; advice.go fits the advice to the program
package judge

import (
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// An Observation holds everything from which one run is judged.
type Observation struct {
	// The program.
	Topics   int               `json:"topics"`             // number of input topics that get each record
	Outputs  []string          `json:"outputs,omitempty"`  // topics
	Inferred []string          `json:"inferred,omitempty"` // those of Outputs that --output does not name beside --effects
	Services []string          `json:"services,omitempty"` // of --calls
	Sources  map[string]string `json:"sources,omitempty"`  // each --effects, by its name
	Ignore   []*regexp.Regexp  `json:"ignore,omitempty"`
	Producer bool              `json:"producer,omitempty"` // there is no input topic
	Posted   bool              `json:"posted,omitempty"`   // the input is sent by HTTP
	Client   string            `json:"client,omitempty"`   // Client.Name

	DeadLetterTopic string `json:"dead_letter_topic,omitempty"` // its records are put aside even if the program reads them

	// What it does without a failure.
	Usual        []Yield             `json:"usual"`
	UsualTopics  []string            `json:"usual_topics,omitempty"`  // that it writes to
	UsualLetters []string            `json:"usual_letters,omitempty"` // keys of the records that get a dead letter
	UsualWrites  map[string]int      `json:"usual_writes,omitempty"`  // see WritesByKey
	Unstable     map[string][]string `json:"unstable,omitempty"`      // the fields of each output that vary
	Unordered    []string            `json:"unordered,omitempty"`     // the outputs whose order varies
	Unjudged     []string            `json:"unjudged,omitempty"`      // the inferred outputs that cannot be compared
	Aggregates   []string            `json:"aggregates,omitempty"`    // the outputs in which only the last values count
	Sent         map[string]int      `json:"sent,omitempty"`          // the records of a producer, by key
	UsualCommits bool                `json:"usual_commits,omitempty"` // it commits offsets
	CommitsEarly bool                `json:"commits_early,omitempty"` // it does so before it writes the result
	CommitsNever bool                `json:"commits_never,omitempty"` // it does not, even if it has time
	Remembers    bool                `json:"remembers,omitempty"`     // a producer writes nothing again after a restart
	Relayed      []string            `json:"relayed,omitempty"`       // topics that it writes by a timer, after its other results

	// The run.
	Input   []*kgo.Record            `json:"input"`
	Plain   []*kgo.Record            `json:"plain"`              // the same before a schema encoded them
	Written []*kgo.Record            `json:"written"`            // the same with their topics and offsets
	Story   []story.Line             `json:"story"`              // the deliveries, writes and commits, and the failure
	FromEnd bool                     `json:"from_end,omitempty"` // an instance requested the end offset of its input
	Yields  []Yield                  `json:"yields"`             // in the order of Usual
	Copies  map[string][]*kgo.Record `json:"copies,omitempty"`   // the topics that it wrote to; needed only if results are missing
	Letters []*kgo.Record            `json:"letters,omitempty"`  // the dead-letter topics of its share groups; likewise
	Control bool                     `json:"control,omitempty"`  // nothing failed, so values that differ are only unstable
	GaveUp  bool                     `json:"gave_up,omitempty"`  // a producer exited with an error
	Unended bool                     `json:"unended,omitempty"`  // the run did not end, so missing results mean nothing
	Stop    *Stop                    `json:"stop,omitempty"`     // the program made no more progress

	KilledInOutage    bool `json:"killed_in_outage,omitempty"`    // the failure was an outage that ended with a kill
	KilledAfterCommit bool `json:"killed_after_commit,omitempty"` // it was a kill after all work was done and committed
	KilledAtOvertake  bool `json:"killed_at_overtake,omitempty"`  // it was a kill at a commit that had passed a rejected record

	// UnblockedMs is the time at which oncelog aborted open transactions, because nothing went on while an instance was paused.
	UnblockedMs float64 `json:"unblocked_ms,omitempty"`

	// AfterQuiet is the key of the record that was written after a quiet spell. It has a result without a failure.
	AfterQuiet string `json:"after_quiet,omitempty"`
	// MarkersMs is the time until which the markers of a committed transaction were held, if a new instance has met them.
	MarkersMs float64 `json:"markers_ms,omitempty"`

	Aborted []string `json:"aborted,omitempty"` // keys of the input records of aborted transactions

	OmittedWrites map[string]int `json:"omitted_writes,omitempty"` // by key: repeated writes to a database that Story lacks

	byKey map[string][]int // the cache of InputsOf
}

// Judge returns how the outputs of the run deviate from those without a failure, and the mistakes that explain it. The
// causes are labeled with the number run.
func (e *Observation) Judge(run int) (wrong []Wrong, causes []Cause) {
	wrong = e.Assess()
	switch {
	case e.Stop != nil, e.Unended:
		wrong = onlyDoubled(wrong)
	case e.GaveUp:
		wrong = e.withoutReportedLosses(wrong)
	}
	causes = e.Causes(run, wrong)
	if aborted := e.causeOfAborted(run, wrong); aborted != nil { // these records may have done the other harm too
		causes = aborted
	}
	if e.Stop != nil {
		causes = append(causes, e.causeOfStop(run, e.Stop))
	}
	return wrong, causes
}

// inputsOf returns the indexes of the input records that the results with a key come from: those with this key, or else
// those whose value names it.
func (e *Observation) inputsOf(key string) []int {
	if e.byKey == nil {
		e.byKey = map[string][]int{}
		for i, r := range e.Input {
			name := story.Identity(r.Key, r.Value)
			e.byKey[name] = append(e.byKey[name], i)
		}
	}
	found, known := e.byKey[key]
	if !known && key != "" {
		for i, r := range e.Plain[:min(len(e.Plain), len(e.Input))] {
			if story.Mentions(string(r.Value), key) {
				found = append(found, i)
			}
		}
		e.byKey[key] = found
	}
	return found
}

// inputValues returns the values of the input records of key, once for each input topic. If the program under test only
// produces, just the number of records is known, so the values are empty.
func (e *Observation) inputValues(key string) (all []string) {
	if e.Producer && !e.Posted {
		return make([]string, e.Sent[key])
	}
	for range max(e.Topics, 1) {
		for _, i := range e.inputsOf(key) {
			all = append(all, string(e.Plain[i].Value))
		}
	}
	return all
}

// Among returns those of the result keys that derive from an input record whose key is in records.
func (e *Observation) Among(keys, records []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		return !slices.ContainsFunc(e.inputsOf(key), func(i int) bool {
			return slices.Contains(records, story.Identity(e.Input[i].Key, e.Input[i].Value))
		})
	})
}

// onlyDoubled returns only the duplicates of all. Missing or different results mean nothing if the program has not finished.
func onlyDoubled(all []Wrong) (doubled []Wrong) {
	for _, w := range all {
		if len(w.Doubled)+len(w.Aborted) > 0 {
			numbers := slices.DeleteFunc(w.Values, func(v Value) bool { return v.Harm != Doubled })
			doubled = append(doubled, Wrong{
				Effect: w.Effect, Doubled: w.Doubled, Aborted: w.Aborted, Values: numbers, Calls: w.Calls, Inferred: w.Inferred,
			})
		}
	}
	return doubled
}

// WithResult returns the indexes of the input records that have a result in one of the yields. If a key has fewer results
// than records, the first records count as those with one. Inferred outputs do not count.
func (e *Observation) WithResult(yields ...Yield) map[int]bool {
	has := map[int]bool{}
	for i := range yields {
		if yields[i].Inferred {
			continue
		}
		for key, n := range yields[i].Results() {
			inputs := e.inputsOf(key)
			for _, at := range inputs[:min(n, len(inputs))] {
				has[at] = true
			}
		}
	}
	return has
}

// WithoutResult returns a key for each input record that WithResult leaves out.
func (e *Observation) WithoutResult(yields ...Yield) (keys []string) {
	has := e.WithResult(yields...)
	for i, r := range e.Input {
		if !has[i] {
			keys = append(keys, story.Identity(r.Key, r.Value))
		}
	}
	return keys
}
