package try

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// A Failure is what goes wrong in a run, and when.
type Failure struct {
	Act   Act  `json:"act"`
	Step  Step `json:"step"`
	After int  `json:"after_ms,omitempty"` // of KillAnswered: how long after the answer
}

// An Act is what goes wrong: the name of a row of kinds.
type Act string

// The acts that other code names.
const (
	Nothing      Act = "nothing" // a second run without a failure: the program must do the same again
	KillBefore   Act = "kill-before"
	KillApplied  Act = "kill-applied"
	KillAnswered Act = "kill-answered"
	Repeat       Act = "repeat"
)

// A kind is all that there is to know about one kind of failure. Programs that it has killed or
// stopped are started again.
type kind struct {
	act     Act
	what    string // what happens, in words; %s is the request
	outside string // the same for a step outside Kafka; "": what
	// rule is a line as docs/faults.md describes it, without the part that finds the request. Without perform, it is all
	// that fails. With perform, it stays in force until perform has done its part, and mostly keeps the request back
	// meanwhile. "": the failure comes after the answer.
	rule string
	// turns has the requests at which the failure is tried, by API, and how early. 0 is among the first, and what is above 10
	// may never have its turn, as there are only so many runs. Two rows may have the same number.
	turns map[string]int
	// slow failures wait for timers of clients, so each is tried once for each kind of request.
	slow bool
	// second failures start a second instance of the program beside the first.
	second bool
	// arriving failures write most of the input themselves, while they happen.
	arriving bool
	// rank is above 0 if the failure is rare, or races with the program's own work. Of the runs with the same harm, the
	// verdict names one with the lowest rank.
	rank    int
	applies func(*Step, *Learned, *Settings) bool                     // nil: always
	perform func(*trial, context.Context, *program, *injection) error // nil: the rule does it all
}

// kinds are all failures. To add one, add a row: the comment says what it proves. A rule that delays something must delay
// the request (at=request), not its answer, and by less than retryTime: while an answer is late, the program looks as if
// it had nothing more to do, and the run would end.
//
// A row without perform needs no other code. The verdict, the causes, the timeline and the page follow from the requests
// of a run, and know all rules that drop, repeat or hold a request, lose its answer, or answer with an error.
var kinds = []kind{
	{ // Work is done twice, or lost, if it is not committed together with its offset.
		act:     KillBefore,
		what:    "killed before %s reached the broker",
		rule:    "drop then=hang",
		turns:   map[string]int{"OffsetCommit": 0, "ShareAcknowledge": 0, "EndTxn": 0, "Produce": 5, apiRequest: 2, apiCall: 2},
		outside: "killed before %s reached the service",
		applies: restartable,
		perform: (*trial).killNow,
	},
	{ // The same, when the broker has the request and the program does not know it.
		act:  KillApplied,
		what: "killed before it got the answer to %s",
		rule: "lose-answer then=hang",
		turns: map[string]int{
			"OffsetCommit": 1, "ShareAcknowledge": 1, "EndTxn": 1, "Produce": 0, "InitProducerID": 3, "JoinGroup": 6, apiRequest: 0, apiCall: 0,
		},
		outside: "killed after %s was applied, before it got the response",
		applies: restartable,
		perform: (*trial).killNow,
	},
	{ // What the program does with its records between two requests is not repeated, or is.
		act:   KillAnswered,
		what:  "killed after the answer to %s",
		rank:  3,
		turns: map[string]int{"OffsetCommit": 6, "ShareAcknowledge": 6, "EndTxn": 6, "Produce": 10, "Fetch": 0, "ShareFetch": 0},
		applies: func(_ *Step, l *Learned, s *Settings) bool { // what brokers hold differs only from one request to the next
			return restartable(nil, l, s) && len(s.Effects) > 0
		},
		perform: (*trial).killLater,
	},
	{ // A record is stored before the program accepts it.
		act:     "kill-accepted",
		what:    "killed right after it had accepted %s",
		turns:   map[string]int{apiPost: 0},
		perform: (*trial).killNow,
	},
	{ // The same for a program that commits by a timer, later than its run without a failure ends.
		act:   "kill-uncommitted",
		what:  "killed after its work on %s, before it had committed",
		turns: map[string]int{"Fetch": -1},
		applies: func(step *Step, l *Learned, s *Settings) bool {
			commits := func(s Step) bool { return s.API == "OffsetCommit" || s.API == "TxnOffsetCommit" }
			return staysInGroup(step, l, s) && !slices.ContainsFunc(l.Steps, commits)
		},
		perform: (*trial).killUncommitted,
	},
	{ // Another start of the program goes on where this one was, although nobody has told the group.
		act:     "kill-expired",
		what:    "killed before it got the answer to %s, and restarted after its session had timed out",
		rule:    "lose-answer then=hang",
		turns:   map[string]int{"OffsetCommit": 8, "Produce": 12},
		slow:    true,
		applies: reads,
		perform: (*trial).killUntilExpired,
	},
	{ // A record goes to another instance, or comes again, when its lock has ended.
		act:     "expire-locks",
		what:    "the locks of the records had expired when %s reached the broker",
		rank:    1,
		rule:    "hold",
		turns:   map[string]int{"ShareAcknowledge": 2},
		perform: (*trial).expireLocks,
	},
	{ // No offset is committed while the work on its record is under way.
		act:   "kill-overtaken",
		what:  "killed while %s was under way, after a later commit",
		rule:  "drop then=hang",
		turns: map[string]int{"Produce": -1, apiRequest: 1, apiCall: 1},
		slow:  true,
		applies: func(step *Step, l *Learned, s *Settings) bool {
			return staysInGroup(step, l, s) && l.Kinds["EndTxn"] == 0
		},
		perform: (*trial).killAfterCommit,
	},
	{ // The same for a program without offsets: it marks or accepts no record that the broker has not acknowledged.
		act:     "kill-unconfirmed",
		what:    "killed while it waited for %s, which never arrived",
		rule:    "drop then=hang",
		turns:   map[string]int{"Produce": -1},
		applies: func(step *Step, l *Learned, s *Settings) bool { return len(s.Inputs) == 0 && restartable(step, l, s) },
		perform: (*trial).killUnconfirmed,
	},
	{ // The program looks at the result of each write. An outage that is longer than the client's timeout ends in the same way.
		// Java's client splits a batch after MESSAGE_TOO_LARGE and sends it again, and old clients do not know INVALID_RECORD.
		act:   "reject",
		what:  "the broker rejected %s with an error that clients do not retry",
		rank:  1,
		rule:  "error code=RECORD_LIST_TOO_LARGE",
		turns: map[string]int{"Produce": 1},
		slow:  true,
		applies: func(step *Step, l *Learned, s *Settings) bool {
			return restartable(step, l, s) && isAnswered(step, l, s)
		},
	},
	{ // The program does not give a record up when its retries are used up.
		act:     "down",
		what:    "the service was down for 5 s, beginning with %s",
		rank:    1,
		rule:    "drop then=hang",
		turns:   map[string]int{apiRequest: 1, apiCall: 3},
		slow:    true,
		perform: (*trial).takeDown,
	},
	{ // The program looks at the status of each response.
		act:     "unavailable",
		what:    "the service responded with 503 for 5 s, beginning with %s",
		rank:    1,
		rule:    "hold",
		turns:   map[string]int{apiCall: 1},
		slow:    true,
		perform: (*trial).makeUnavailable,
	},
	{ // A new release of the program does not interrupt its work.
		act:     "stop",
		what:    "asked to end (SIGTERM) while %s was under way",
		rank:    1,
		rule:    "hold",
		turns:   map[string]int{"OffsetCommit": 2, "ShareAcknowledge": 3, "Produce": 4, apiCall: 4},
		applies: func(step *Step, l *Learned, s *Settings) bool { return restartable(step, l, s) && l.Stays },
		perform: (*trial).interrupt,
	},
	{ // The program sends again what did not arrive.
		act:     "lose-request",
		what:    "%s was lost on its way to the broker",
		rule:    "drop",
		turns:   map[string]int{"OffsetCommit": 5, "ShareAcknowledge": 5, "EndTxn": 5, "Produce": 8, apiRequest: 1, apiCall: 2},
		outside: "the connection was cut before %s reached the service",
	},
	{ // What the program sends again is not stored twice.
		act:  "lose-answer",
		what: "the answer to %s was lost",
		rule: "lose-answer",
		turns: map[string]int{
			"OffsetCommit": 9, "ShareAcknowledge": 4, "EndTxn": 4, "Produce": 1, "InitProducerID": 7, "JoinGroup": 8,
			"TxnOffsetCommit": 1, "AddPartitionsToTxn": 0, "AddOffsetsToTxn": 0, apiRequest: 0, apiCall: 0, apiPost: 0,
		},
		outside: "the connection was cut in place of the response to %s",
		applies: isAnswered,
	},
	{ // The broker sees that a batch is a duplicate.
		act:   "repeat",
		what:  "%s reached the broker twice",
		rank:  2,
		rule:  "duplicate",
		turns: map[string]int{"Produce": 11},
	},
	{ // The program finds the new leader or coordinator, and sends the request again.
		act:  "move",
		what: "the leader or coordinator had changed, so the broker refused %s",
		rule: "error times=all code={moved}",
		turns: map[string]int{
			"OffsetCommit": 10, "ShareAcknowledge": 7, "EndTxn": 7, "Produce": 9, "InitProducerID": 9,
			"TxnOffsetCommit": 2, "AddPartitionsToTxn": 1, "AddOffsetsToTxn": 1,
		},
		perform: (*trial).refuseUntilAsked,
	},
	{ // What was acknowledged is on another broker, too.
		act:     "kill-broker",
		what:    "the broker was killed after it applied %s",
		rule:    "kill at=answer for=2s",
		turns:   map[string]int{"OffsetCommit": 3, "ShareAcknowledge": 3, "EndTxn": 2, "Produce": 2},
		slow:    true,
		applies: func(_ *Step, _ *Learned, s *Settings) bool { return s.Brokers > 1 },
	},
	{ // The program gives up its partitions only when the work on their records is done.
		act:     "rebalance",
		what:    "a second instance joined while %s was under way",
		rank:    1,
		rule:    "hold",
		turns:   map[string]int{"OffsetCommit": 4, "EndTxn": 8, "Produce": 7},
		slow:    true,
		second:  true,
		applies: staysInGroup,
		perform: (*trial).rebalance,
	},
	{ // The same with input that keeps arriving, so that the program has uncommitted work when it gives them up.
		act:      "rebalance-amid-input",
		what:     "a second instance joined after %s, while more input arrived",
		rank:     1,
		turns:    map[string]int{"Fetch": 2, "ShareFetch": 6, "EndTxn": 3},
		slow:     true,
		second:   true,
		arriving: true,
		applies:  staysInGroup,
		perform:  (*trial).rebalanceAmidInput,
	},
	{ // An instance that its group has replaced can write nothing more. At a service, a check before the write is not enough.
		act:  "zombie",
		what: "paused at %s until a second instance had taken over",
		rank: 1,
		rule: "hold",
		turns: map[string]int{
			"OffsetCommit": 1, "ShareAcknowledge": 2, "EndTxn": 3, "Produce": 6, "TxnOffsetCommit": 0, apiRequest: 2, apiCall: 3,
		},
		slow:    true,
		second:  true,
		applies: func(step *Step, l *Learned, s *Settings) bool { return canPause && staysInGroup(step, l, s) },
		perform: (*trial).replace,
	},
}

// restartable reports whether the program can be killed. A producer that does not remember what it sent writes all again,
// as it is told to.
func restartable(_ *Step, l *Learned, s *Settings) bool {
	return !s.isProducer() || l != nil && l.Remembers
}

// isAnswered reports whether a step gets a response. With acks=0 it does not.
func isAnswered(step *Step, l *Learned, _ *Settings) bool {
	return step.API != "Produce" || !slices.Contains(l.Unacknowledged, step.Topic)
}

func reads(_ *Step, _ *Learned, s *Settings) bool { return len(s.Inputs) > 0 }

func staysInGroup(_ *Step, l *Learned, s *Settings) bool { return len(s.Inputs) > 0 && l.Stays }

// kindOf finds the row of an act.
func kindOf(a Act) (*kind, error) {
	at := slices.IndexFunc(kinds, func(k kind) bool { return k.act == a })
	if at < 0 {
		return nil, fmt.Errorf("this oncelog has no failure %q", a)
	}
	return &kinds[at], nil
}

// String is the failure in words.
func (f Failure) String() string {
	if f.Act == Nothing {
		return "no failure"
	}
	k, err := kindOf(f.Act)
	if err != nil {
		return string(f.Act)
	}
	what := fmt.Sprintf(k.what, f.Step)
	if f.Step.Service != "" && k.outside != "" {
		what = fmt.Sprintf(k.outside, f.Step)
	}
	if f.Act == KillAnswered {
		what = fmt.Sprintf("%s (%d ms)", what, f.After)
	}
	return what
}

// ruleFor is the rule for a request of the program; "" where the failure comes after the answer.
func (k *kind) ruleFor(s *Step) string {
	if k.rule == "" {
		return ""
	}
	moved := "NOT_COORDINATOR"
	if s.API == "Produce" || s.API == "ShareAcknowledge" {
		moved = "NOT_LEADER_OR_FOLLOWER"
	}
	return strings.Replace(k.rule, "{moved}", moved, 1) + s.match()
}
