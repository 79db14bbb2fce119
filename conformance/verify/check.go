package verify

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/oncelog/oncelog/internal/phrase"
)

// An Anomaly is a violation of a guarantee, found in a history.
type Anomaly struct {
	Name   string `json:"name"`   // such as lost-write or G1a-aborted-read; Jepsen's name if it has one
	Detail string `json:"detail"` // the values and offsets involved
	Event  int    `json:"event"`  // the position in the history at which it appears

	// Restart is the number, from 1, of the last restart before that event, or 0 if there was none. A record of the
	// final log counts from the time at which a client first saw it.
	Restart int `json:"restart,omitempty"`
}

// NotJudged is the Name of a pseudo-anomaly for a check that was abandoned or lacks an observation.
// Whether its guarantee held is unknown.
const NotJudged = "not-judged"

func (a Anomaly) String() string {
	if a.Restart > 0 {
		return fmt.Sprintf("%s: %s (event %d, after restart %d)", a.Name, a.Detail, a.Event, a.Restart)
	}
	return fmt.Sprintf("%s: %s (event %d)", a.Name, a.Detail, a.Event)
}

// Floors are the minimum amounts of work that a run must do to count: a run without load finds no anomaly and proves nothing.
type Floors struct {
	// These apply to each round, and the others to the whole run.
	Acked int `json:"acked,omitempty"`
	Ended int `json:"ended,omitempty"`
	Kills int `json:"kills,omitempty"`

	Aborted      int `json:"aborted,omitempty"`      // transactions
	Committed    int `json:"committed,omitempty"`    // transactions
	Transactions int `json:"transactions,omitempty"` // with a known outcome
	Transformed  int `json:"transformed,omitempty"`  // pipeline output records that a read_committed reader sees
	Read         int `json:"read,omitempty"`         // records read by tailing readers
	Positions    int `json:"positions,omitempty"`    // offset commits of groups
	Grants       int `json:"grants,omitempty"`       // producer ids granted

	Faults    map[string]int `json:"faults,omitempty"`     // how often each fault was injected
	AllFaults int            `json:"all_faults,omitempty"` // total number of injected faults

	Transfers int `json:"transfers,omitempty"` // between accounts, committed
	Polled    int `json:"polled,omitempty"`    // records that transactions read

	ClientKills int `json:"client_kills,omitempty"`
	Zombies     int `json:"zombies,omitempty"`
	LateCopies  int `json:"late_duplicates,omitempty"`
	LostAnswers int `json:"lost_responses,omitempty"`
	Cuts        int `json:"cuts,omitempty"`

	Taken           int `json:"taken,omitempty"`            // records delivered to members of the group that changes its protocol
	ProtocolChanges int `json:"protocol_changes,omitempty"` // protocol changes of that group's members

	Delivered   int `json:"delivered,omitempty"`   // records delivered to share group workers
	Redelivered int `json:"redelivered,omitempty"` // redeliveries among them
}

// Figures count how much work a run did.
type Figures struct {
	Events, Rounds, Kills      int
	Acked, Failed              int // records
	Committed, Aborted, Unsure int // transactions; Unsure counts those with an unknown outcome
	Transformed                int
	Transfers                  int // committed
	Polled                     int // records that transactions read
	Read, Positions, Grants    int
	Took                       time.Duration

	Faults                                              map[string]int // how often each fault was injected
	ClientKills, Zombies, LateCopies, LostAnswers, Cuts int
	Taken, ProtocolChanges                              int
	Delivered, Redelivered                              int // to workers of share groups
	DeadLetters                                         int // that share groups wrote

	Restarts int `json:",omitempty"` // runs of the restart command
	Resumed  int `json:",omitempty"` // those after which the clients went on

	Recovery       time.Duration // the longest time from a heal to the next acknowledgement
	RecoveryOfEach time.Duration // the longest such time for any single partition

	// Compared counts the comparisons that the checks made, by kind. coverage.go describes the kinds.
	Compared map[string]int
}

// A Verdict is the result of Judge for a history. A run passes if Anomalies, Missed and Undecided are empty.
type Verdict struct {
	Anomalies []Anomaly
	Allowed   []Anomaly // anomalies that Kafka does not promise to prevent, and losses that the history cannot rule out
	Missed    []string  // floors that were not reached, with the required and actual counts, and abandoned checks
	NotJudged []Anomaly // abandoned checks, which are also listed in Missed
	Undecided []Anomaly // the losses that the history cannot rule out, which are also listed in Allowed
	Figures   Figures
}

// An Outcome summarizes a verdict in one word.
type Outcome string

const (
	Passed       Outcome = "passed"       // no guarantee was violated
	Failed       Outcome = "failed"       // a guarantee was violated
	Inconclusive Outcome = "inconclusive" // no violation was found, but too little was done or checked
)

// Outcome returns Failed if there is an anomaly, Inconclusive if the run did less than the required minimum of work,
// a check was abandoned or a loss cannot be ruled out, and otherwise Passed.
func (v Verdict) Outcome() Outcome {
	switch {
	case len(v.Anomalies) > 0:
		return Failed
	case len(v.Missed)+len(v.NotJudged)+len(v.Undecided) > 0:
		return Inconclusive
	}
	return Passed
}

// Judge runs all anomaly checks on a history of client operations, counts the work that it contains, and compares the
// counts with the required minimums in f.
func Judge(h History, f Floors) Verdict {
	figures, x := figuresOf(h), newIndex(h)
	v := Verdict{Allowed: x.run(allowedCycles), Missed: missed(h, f, figures), Figures: figures}
	found := x.check()
	v.Figures.Compared, v.Figures.Restarts = x.compared, len(x.restarts)
	_, v.Figures.Resumed = x.restartResults()
	v.Missed = append(v.Missed, x.missedComparisons(f)...)
	v.Allowed = append(v.Allowed, x.doubts...)
	v.Undecided = x.doubts
	for _, a := range found {
		switch {
		case a.Name == NotJudged:
			v.NotJudged = append(v.NotJudged, a)
			v.Missed = append(v.Missed, "not judged: "+a.Detail)
		case x.tolerated[a.Name]:
			v.Allowed = append(v.Allowed, a)
		default:
			v.Anomalies = append(v.Anomalies, a)
		}
	}
	return v
}

// checks lists all checks that run on a history.
var checks = []func(*index){
	writes, order, gaps, reads, losses, sequences, producerIDs,
	isolation, transactions, markers, doubled, zombies, zombieEpochs,
	watermarks, hanging, progress,
	positions, owners, taken, shares, registers, pipelines, balances, polls, circularReads,
	unobserved, lostTopics, restartsJudged,
}

func (x *index) check() []Anomaly {
	applicable := checks
	if x.unread {
		applicable = checksWithoutLogs
	}
	all := x.run(applicable...)
	slices.SortStableFunc(all, func(a, b Anomaly) int { return cmp.Compare(a.Event, b.Event) })
	return all
}

// run runs the given checks and returns the anomalies that they report.
func (x *index) run(checks ...func(*index)) []Anomaly {
	x.found, x.compared = nil, map[string]int{}
	for _, check := range checks {
		check(x)
	}
	return x.found
}

// maxQuoted limits the bytes of each text in the detail of an anomaly, because many anomalies can quote the same value.
const maxQuoted = 1000

// report records an anomaly with the given name and formatted detail at position i of the history.
func (x *index) report(i int, name, format string, args ...any) {
	for n, arg := range args {
		if text, ok := arg.(string); ok {
			args[n] = phrase.Shorten(text, maxQuoted)
		}
	}
	x.found = append(x.found, Anomaly{Name: name, Detail: fmt.Sprintf(format, args...), Event: i, Restart: x.lastRestart(i)})
}

// countComparisons adds n comparisons of a kind. A kind without any stays out of the figures.
func (x *index) countComparisons(kind string, n int) {
	if n > 0 {
		x.compared[kind] += n
	}
}

// An index provides lookups of the events of a history. Its maps hold positions in the history.
type index struct {
	history   History
	sent      map[string]int
	acked     map[string]int
	txns      map[string]*transaction
	names     []string             // transaction names, ordered by their first event
	log       map[partition][]int  // the final log, sorted by offset
	at        map[place]int        // the final log, by place
	where     map[string][]int     // the final log, by value
	view      map[string][]int     // the committed view, by value
	shown     map[partition][]int  // the committed view, sorted by offset
	late      map[string][]int     // late copies of EndTxn, by session
	tolerated map[string]bool      // names of anomalies
	markers   bool                 // the log has control records
	ends      map[partition]*Event // the Watermark event with the highest high watermark
	complete  bool                 // the history has a Complete event
	unread    bool                 // the history has an Unread event
	restarts  []int                // the Restart events
	crashes   []int                // those that a Kill event follows
	seen      map[storedValue]int  // the first Ack or Read of each record; built by firstSeen
	compared  map[string]int       // comparisons made by the running checks, by kind
	found     []Anomaly            // anomalies reported by the running checks
	doubts    []Anomaly            // what a correct broker can cause, but the checks cannot tell from a violation
}

// A transaction holds the positions of one transaction's events and its outcome.
type transaction struct {
	sends    []int
	includes []int
	endAt    int // position of the End event; -1 if the end was never requested
	commit   bool
	ended    int // position of the Ended event; -1 if the outcome is unknown
	outcome  bool
}

// markersHidden reports whether the log was read by a client that hides control records: the history has transactions,
// but the log has no markers.
func (x *index) markersHidden() bool { return len(x.names) > 0 && !x.markers }

// confirmed reports whether the client was informed that the transaction committed (commit is true) or aborted (commit is false).
func (t *transaction) confirmed(commit bool) bool { return t.ended >= 0 && t.outcome == commit }

// mayCommit reports whether the client had requested the commit before position i, so that a response at i may show the
// transaction as committed.
func (t *transaction) mayCommit(i int) bool { return t.endAt >= 0 && t.commit && t.endAt < i }

func newIndex(h History) *index {
	x := &index{
		history: h, sent: map[string]int{}, acked: map[string]int{}, txns: map[string]*transaction{},
		log: map[partition][]int{}, at: map[place]int{}, where: map[string][]int{},
		view: map[string][]int{}, shown: map[partition][]int{}, late: map[string][]int{}, tolerated: map[string]bool{}, ends: map[partition]*Event{},
	}
	for i, e := range h.each() {
		switch e.Kind {
		case Send:
			x.sent[e.Value] = i
		case Ack:
			x.acked[e.Value] = i
		case Log:
			x.log[e.partition()] = append(x.log[e.partition()], i)
			x.at[e.place()] = i
			x.markers = x.markers || e.Control
			if !e.Control {
				x.where[e.Value] = append(x.where[e.Value], i)
			}
		case View:
			x.shown[e.partition()] = append(x.shown[e.partition()], i)
			x.view[e.Value] = append(x.view[e.Value], i)
		case Complete:
			x.complete = true
		case Restart:
			x.restarts = append(x.restarts, i)
		case Kill:
			if n := len(x.restarts); n > 0 && !slices.Contains(x.crashes, x.restarts[n-1]) {
				x.crashes = append(x.crashes, x.restarts[n-1])
			}
		case Unread:
			x.unread = true
		case Tolerate:
			x.tolerated[e.Value] = true
		case Mishap:
			if e.Value == LateCopy && e.Request == "EndTxn" {
				x.late[e.Process] = append(x.late[e.Process], i)
			}
		case Watermark:
			if end := x.ends[e.partition()]; e.HighWatermark >= 0 && (end == nil || end.HighWatermark <= e.HighWatermark) {
				x.ends[e.partition()] = e
			}
		}
		x.addToTransaction(i)
	}
	for _, ordered := range []map[partition][]int{x.log, x.shown} {
		for _, positions := range ordered {
			slices.SortStableFunc(positions, func(a, b int) int { return cmp.Compare(h[a].Offset, h[b].Offset) })
		}
	}
	if x.unread {
		x.dropFinalObservations()
	}
	return x
}

func (x *index) addToTransaction(i int) {
	e := &x.history[i]
	if e.Txn == "" || e.Kind != Send && e.Kind != Include && e.Kind != End && e.Kind != Ended {
		return
	}
	t := x.txns[e.Txn]
	if t == nil {
		t = &transaction{endAt: -1, ended: -1}
		x.txns[e.Txn] = t
		x.names = append(x.names, e.Txn)
	}
	switch e.Kind {
	case Send:
		t.sends = append(t.sends, i)
	case Include:
		t.includes = append(t.includes, i)
	case End:
		t.endAt, t.commit = i, e.Commit
	case Ended:
		t.ended, t.outcome = i, e.Commit
	}
}

// partitions returns the keys of m in sorted order, so that the same history always yields the same anomalies.
func partitions[V any](m map[partition]V) []partition {
	return slices.SortedFunc(maps.Keys(m), partition.compare)
}

// A runningMax records the highest value observed up to each position of a history.
type runningMax struct {
	at  []int
	top []int64
}

// with returns s updated with the value v, observed at position i. Positions must be added in ascending order.
func (s runningMax) with(i int, v int64) runningMax {
	if len(s.top) == 0 || v > s.top[len(s.top)-1] {
		s.at, s.top = append(s.at, i), append(s.top, v)
	}
	return s
}

// before returns the highest value observed before position i and the position at which it was observed, or -1, -1 if
// there is none.
func (s runningMax) before(i int) (v int64, at int) {
	n, _ := slices.BinarySearch(s.at, i)
	if n == 0 {
		return -1, -1
	}
	return s.top[n-1], s.at[n-1]
}
