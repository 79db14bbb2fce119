package plan

import (
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// Learned describes what the program did in the baseline run, which has no failure.
type Learned struct {
	Client  judge.Client  `json:"client,omitzero"` // zero if it was not recognized
	Seconds float64       `json:"seconds"`
	In      int           `json:"in"`                 // input records
	Out     int           `json:"out"`                // results
	Written int           `json:"written"`            // records that it wrote to any topic
	LeftOut []string      `json:"left_out,omitempty"` // keys of the input records without a result, if most have one
	Steps   []story.Step  `json:"steps"`
	Yields  []judge.Yield `json:"yields"` // the expected results of every run
	// its group starts at the end of a topic, so the input is written once it polls
	StartsAtEnd    bool           `json:"late,omitempty"`
	Stays          bool           `json:"stays,omitempty"`      // it keeps running after its work, as a consumer does
	IgnoresSIGTERM bool           `json:"deaf,omitempty"`       // so it must be killed
	NoSignals      bool           `json:"no_signals,omitempty"` // it ran on Windows, which cannot pause it or ask it to end
	Session        int            `json:"session_ms,omitempty"` // the session timeout of its group
	CPUShare       float64        `json:"cpu_share,omitempty"`  // the fraction of one processor that it used
	FreeProcessors float64        `json:"free_processors"`      // processors that were idle meanwhile
	PeakMemory     int64          `json:"-"`                    // the most bytes that one instance had; 0 if not known
	CommitsFirst   bool           `json:"eager,omitempty"`      // it commits the offset of a record before it writes the result
	NeverCommits   bool           `json:"never_commits,omitempty"`
	Kinds          map[string]int `json:"kinds,omitempty"`  // requests by API
	Unacknowledged []string       `json:"silent,omitempty"` // topics that it writes to with acks=0, so there is no response
	LeaderAcked    []string       `json:"-"`                // topics that it writes to with acks=1, so no follower is waited for

	Pause       float64                `json:"pause,omitempty"`        // the longest time before a result, in seconds, if above --quiet
	CommitsLast bool                   `json:"commits_last,omitempty"` // when it has committed all its input, its work is done
	CommitsLate bool                   `json:"commits_late,omitempty"` // it pauses between its work and its commit, as for a timer
	Groups      []string               `json:"groups,omitempty"`       // that it joins
	Places      map[string]match.Place `json:"places,omitempty"`       // by output; without one, the first key in a result counts
	Remarks     []string               `json:"remarks,omitempty"`      // sentences on the above, and on records without a result

	Relayed    []string `json:"relayed,omitempty"`     // topics that it writes by a timer, after it has stored the results elsewhere
	CalledLate []string `json:"called_late,omitempty"` // services that it calls for a record after the commit of that record

	Remembers    bool           `json:"remembers,omitempty"`     // a producer writes nothing again when it is restarted
	ConnectsLate bool           `json:"connects_late,omitempty"` // it then does not even connect
	Startup      float64        `json:"startup,omitempty"`       // seconds from its start to its first Produce, or else its first request
	Sent         map[string]int `json:"sent,omitempty"`          // how many records with each key a producer wrote
	ServiceSteps []ServiceStep  `json:"service_steps,omitempty"`
	FirstWrites  []story.Step   `json:"first_writes,omitempty"` // each distinct write that can be made to fail
	Writes       map[string]int `json:"writes,omitempty"`       // to a database, by key, if each record has its own
	Encrypted    []string       `json:"encrypted,omitempty"`    // services to which it connects with TLS

	Unrecognized map[string][]string `json:"unrecognized,omitempty"` // by service: commands and functions that may write too
	MayRelay     bool                `json:"may_relay,omitempty"`    // it queries a table without a key, and writes to a topic

	AtShutdown []string `json:"written_at_shutdown,omitempty"` // the outputs that got their results only when it was asked to end

	Combines     bool     `json:"combines,omitempty"`      // the results of some key come from several input records
	Changelog    bool     `json:"changelog,omitempty"`     // it writes the changelog of a state store
	MayAggregate bool     `json:"may_aggregate,omitempty"` // a topic has fewer results than input records for some key
	Aggregates   []string `json:"aggregates,omitempty"`    // the topics in which only the last values count, as run 1 has shown

	IgnoresReads bool `json:"ignores_reads,omitempty"` // calls such as GET are no results, because it has others

	DeadLetters     []string `json:"dead_letters,omitempty"`      // keys of the input records that its share group gave up
	DeadLetterTopic string   `json:"dead_letter_topic,omitempty"` // where they are

	// Differences found in run 1, which has no failure either. Other runs read these fields after trial.awaitControl.
	Unstable  map[string][]string `json:"unstable,omitempty"`  // the fields of each output
	Unordered []string            `json:"unordered,omitempty"` // the outputs with another order
	Unjudged  []string            `json:"unjudged,omitempty"`  // the inferred outputs whose results vary, or name no certain record
}

// JudgedYields returns those of l.Yields that get a verdict, the inferred ones last.
func (l *Learned) JudgedYields() []judge.Yield {
	var named, inferred []judge.Yield
	for _, y := range l.Yields {
		if !y.Inferred {
			named = append(named, y)
		} else if !slices.Contains(l.Unjudged, y.Effect) {
			inferred = append(inferred, y)
		}
	}
	return append(named, inferred...)
}

// Topics returns the topics that the program under test wrote to in its run without failures.
func (l *Learned) Topics() (all []string) {
	for _, s := range l.Steps {
		if s.API == "Produce" && !slices.Contains(all, s.Topic) {
			all = append(all, s.Topic)
		}
	}
	return all
}

// NoteRelay sets l.MayRelay from the requests of the baseline run. It requires l.Steps and l.ServiceSteps.
func (l *Learned) NoteRelay(lines []story.Line) {
	polls := func(line story.Line) bool { return line.Word == "SELECT" && line.Record == "" }
	queriesAtWork := slices.ContainsFunc(l.ServiceSteps, func(s ServiceStep) bool { return s.Word == "SELECT" })
	l.MayRelay = len(l.Topics()) > 0 && queriesAtWork && slices.ContainsFunc(lines, polls)
}

// Count returns the number of results that key has in the output effect in the baseline run.
func (l *Learned) Count(effect, key string) int { return judge.CountIn(l.Yields, effect, key) }

// Commits reports whether the program under test committed offsets or acknowledged records in its run without failures.
func (l *Learned) Commits() bool {
	return l.Kinds["OffsetCommit"]+l.Kinds["TxnOffsetCommit"]+l.Kinds["ShareAcknowledge"] > 0
}

// CountOut sets l.Out from those of l.Yields that are not inferred.
func (l *Learned) CountOut() {
	l.Out = 0
	for _, y := range l.Yields {
		for _, n := range y.Results() {
			if !y.Unchanged && !y.Inferred {
				l.Out += n
			}
		}
	}
}
