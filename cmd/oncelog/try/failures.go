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
	act  Act
	what string // what happens, in words; %s is the request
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
		turns:   map[string]int{"OffsetCommit": 0, "ShareAcknowledge": 0, "EndTxn": 0, "Produce": 5},
		applies: reads,
		perform: (*trial).killNow,
	},
	{ // The same, when the broker has the request and the program does not know it.
		act:     KillApplied,
		what:    "killed before it got the answer to %s",
		rule:    "lose-answer then=hang",
		turns:   map[string]int{"OffsetCommit": 1, "ShareAcknowledge": 1, "EndTxn": 1, "Produce": 0, "InitProducerID": 3, "JoinGroup": 6},
		applies: reads,
		perform: (*trial).killNow,
	},
	{ // What the program does with its records between two requests is not repeated, or is.
		act:   KillAnswered,
		what:  "killed after the answer to %s",
		rank:  3,
		turns: map[string]int{"OffsetCommit": 6, "ShareAcknowledge": 6, "EndTxn": 6, "Produce": 10, "Fetch": 0, "ShareFetch": 0},
		applies: func(_ *Step, l *Learned, s *Settings) bool { // what brokers hold differs only from one request to the next
			return len(s.Inputs) > 0 && len(s.Effects) > 0
		},
		perform: (*trial).killLater,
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
		turns: map[string]int{"Produce": -1},
		slow:  true,
		applies: func(step *Step, l *Learned, s *Settings) bool {
			return staysInGroup(step, l, s) && l.Kinds["EndTxn"] == 0
		},
		perform: (*trial).killAfterCommit,
	},
	{ // A new release of the program does not interrupt its work.
		act:     "stop",
		what:    "asked to end (SIGTERM) while %s was under way",
		rank:    1,
		rule:    "hold",
		turns:   map[string]int{"OffsetCommit": 2, "ShareAcknowledge": 3, "Produce": 4},
		applies: staysInGroup,
		perform: (*trial).interrupt,
	},
	{ // The program sends again what did not arrive.
		act:   "lose-request",
		what:  "%s was lost on its way to the broker",
		rule:  "drop",
		turns: map[string]int{"OffsetCommit": 5, "ShareAcknowledge": 5, "EndTxn": 5, "Produce": 8},
	},
	{ // What the program sends again is not stored twice.
		act:  "lose-answer",
		what: "the answer to %s was lost",
		rule: "lose-answer",
		turns: map[string]int{
			"OffsetCommit": 9, "ShareAcknowledge": 4, "EndTxn": 4, "Produce": 1, "InitProducerID": 7, "JoinGroup": 8,
			"TxnOffsetCommit": 1, "AddPartitionsToTxn": 0, "AddOffsetsToTxn": 0,
		},
		applies: func(step *Step, l *Learned, _ *Settings) bool { // with acks=0 there is no answer
			return step.API != "Produce" || !slices.Contains(l.Unacknowledged, step.Topic)
		},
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
	{ // An instance that its group has replaced can write nothing more.
		act:     "zombie",
		what:    "paused at %s until a second instance had taken over",
		rank:    1,
		rule:    "hold",
		turns:   map[string]int{"OffsetCommit": 0, "ShareAcknowledge": 2, "EndTxn": 3, "Produce": 6, "TxnOffsetCommit": 0},
		slow:    true,
		second:  true,
		applies: func(step *Step, l *Learned, s *Settings) bool { return canPause && staysInGroup(step, l, s) },
		perform: (*trial).replace,
	},
}

// reads says that the program has an input. A producer that is started again writes all again,
// as it is told to.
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
