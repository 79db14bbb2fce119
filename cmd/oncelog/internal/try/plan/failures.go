package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// A Failure describes the fault that is injected into a run, and the step at which it happens.
type Failure struct {
	Act   Act        `json:"act"`
	Step  story.Step `json:"step"`
	After int        `json:"after_ms,omitempty"` // for KillAnswered: the delay after the response

	Records int `json:"records,omitempty"` // for Backlog: the size of the input; 0 until its run has chosen it

	Handler story.Step `json:"handler,omitzero"` // a write that the program makes only after this failure, and that fails too
}

// A Case is a kind of failure at the broker, or at one endpoint or table of a service.
type Case struct {
	Act     Act    `json:"act"`               // a kind of docs/reference/try.md, "What fails"
	Service string `json:"service,omitempty"` // as in Step; "" at the broker
	Target  string `json:"target,omitempty"`  // such as "POST /refunds", if the service has several
	Handler string `json:"handler,omitempty"` // the write of an error handler: Failure.Handler in words
}

// Case returns the kind of f.
func (f Failure) Case() Case {
	if f.Kind().Transactional {
		return Case{Act: f.Act}
	}
	c := Case{Act: f.Act, Service: f.Step.Service}
	if c.Target = f.Step.Target; c.Target != "" && !f.Step.IsWrite() {
		c.Target = f.Step.Word + " " + c.Target
	}
	if f.Handler.API != "" {
		c.Handler = f.Handler.String()
	}
	return c
}

// Name describes c without its service.
func (c Case) Name() string {
	name := strings.TrimSuffix(string(c.Act)+" at "+c.Target, " at ")
	return strings.TrimSuffix(name+" and an error at "+c.Handler, " and an error at ")
}

// Kind returns the definition of f, which is empty for Nothing and for an unknown act.
func (f Failure) Kind() *Kind {
	if k, err := KindOf(f.Act); err == nil {
		return k
	}
	return new(Kind)
}

// IsBeside reports whether the result of f stands beside the verdict, and does not count in it.
func (f Failure) IsBeside(s *config.Settings) bool {
	return f.Kind().Transactional && !s.TransactionalInput
}

// An Act is the name of a kind of failure, such as "kill-before".
type Act string

// The acts that other code refers to.
const (
	Nothing      Act = "nothing" // the control run, without a failure: the program must produce the same results again
	KillBefore   Act = "kill-before"
	KillApplied  Act = "kill-applied"
	KillAnswered Act = "kill-answered"
	Pause        Act = "zombie"
	LongPause    Act = "zombie-long"
	KillNewGroup Act = "kill-new-group"
	Restart      Act = "restart"
	QuietRestart Act = "restart-quiet"
	Backlog      Act = "reject-backlog"
	ServiceError Act = "service-error"
	TxnInput     Act = "txn-input"
	TxnInputStop Act = "txn-input-stop"

	KillOvertaken    Act = "kill-overtaken"
	RejectOvertaken  Act = "reject-overtaken"
	RebalanceAtWrite Act = "rebalance-at-write"
	TimedOut         Act = "timed-out"

	RebalancePastWrite Act = "rebalance-past-write"
)

// Rebalances are the failures in which a second instance joins, and the first goes on.
var Rebalances = []Act{"rebalance", "rebalance-amid-input", RebalanceAtWrite, RebalancePastWrite}

// A Kind defines one kind of failure. A program that the failure kills or stops is restarted.
type Kind struct {
	act     Act
	what    string // the description; %s is the request
	outside string // the description for a step outside Kafka; if empty, what is used
	// rule is a fault rule as in docs/reference/faults.md, without the part that matches the request. Unless the failure has a row in
	// performs of package try, the rule is the whole failure. Otherwise it stays in force until that function has done its
	// part, and usually holds the request meanwhile. It is empty if the failure comes after the response.
	rule string
	// priorities maps each API at which the failure is tried to its priority there. 0 is among the first.
	// defaultPoints selects the steps of the default plan. Two rows may have the same priority.
	priorities map[string]int
	// Needs is what the requests of a harmless run must show, or else the failure counts as untried.
	Needs []judge.Need
	// slow failures wait for client timers, so each is tried only once per kind of request.
	slow bool
	// Second failures start a second instance of the program beside the first.
	Second bool
	// Arriving failures write most of the input themselves, while they happen.
	Arriving bool
	// Survived failures are errors for a program that keeps running, so more input arrives after them.
	Survived bool
	// Long failures last for up to Settings.Outage.
	Long bool
	// everyWrite failures are tried at a service of --uses at the first request with each command that writes, and at no others.
	everyWrite bool
	// once failures are tried at only one step of each Case.
	once bool
	// Transactional failures get their input from committed and aborted transactions.
	Transactional bool
	// Signals failures pause the program or ask it to end, which Windows cannot do. They count as untried there.
	Signals bool
	// Closing failures come after all others of the default plan, and closingFailures chooses their step.
	Closing bool
	// StartsEarly failures take as long as many other runs. They start first if others can go on beside them.
	StartsEarly bool
	// Rank is above 0 if the failure is rare, or races with the program's own work. Among runs with the same harm, the
	// verdict cites one with the lowest rank.
	Rank    int
	applies func(*story.Step, *Learned, *config.Settings) bool // nil if it always applies
}

// isTriedAt reports whether the failure k fits the program at step.
func (k *Kind) isTriedAt(step *story.Step, l *Learned, s *config.Settings) bool {
	return k.applies == nil || k.applies(step, l, s)
}

// Restartable reports whether the program may be killed and restarted. That excludes a producer that does not remember
// what it sent, because it writes everything again by design.
func Restartable(_ *story.Step, l *Learned, s *config.Settings) bool {
	return !s.IsProducer() || l != nil && l.Remembers
}

// getsResponse reports whether the request that step identifies gets a response. A Produce with acks=0 does not.
func getsResponse(step *story.Step, l *Learned, _ *config.Settings) bool {
	return step.API != "Produce" || !slices.Contains(l.Unacknowledged, step.Topic)
}

func mayBeRejected(step *story.Step, l *Learned, s *config.Settings) bool {
	return Restartable(step, l, s) && getsResponse(step, l, s)
}

// mayBeStopped reports whether SIGTERM is tried at step. It comes after a fetch only if no request may show the work.
func mayBeStopped(step *story.Step, l *Learned, s *config.Settings) bool {
	return Restartable(step, l, s) && l.Stays && (!story.IsFetch(step.API) || len(s.Effects) > 0 && len(l.ServiceSteps) == 0)
}

func reads(_ *story.Step, _ *Learned, s *config.Settings) bool { return len(s.Inputs) > 0 }

// StaysInGroup reports whether the program reads a topic, and keeps running after its work.
func StaysInGroup(_ *story.Step, l *Learned, s *config.Settings) bool {
	return len(s.Inputs) > 0 && l.Stays
}

// KindOf returns the definition of the failure named a, such as "kill-before", or an error if there is none.
func KindOf(a Act) (*Kind, error) {
	at := slices.IndexFunc(kinds, func(k Kind) bool { return k.act == a })
	if at < 0 {
		return nil, fmt.Errorf("this oncelog has no failure %q", a)
	}
	return &kinds[at], nil
}

// String returns a description of the failure for the user.
func (f Failure) String() string {
	if f.Act == Nothing {
		return "no failure"
	}
	k, err := KindOf(f.Act)
	if err != nil {
		return string(f.Act)
	}
	what := k.what
	if story.IsFetch(f.Step.API) {
		what = strings.Replace(what, "while %s was under way", "soon after %s", 1)
	}
	what = strings.Replace(what, "%s", f.Step.String(), 1)
	if f.Step.Service != "" && k.outside != "" {
		what = fmt.Sprintf(k.outside, f.Step)
	}
	if f.Act == KillAnswered {
		what = fmt.Sprintf("%s (%d ms)", what, f.After)
	}
	if f.Handler.API != "" {
		what += fmt.Sprintf("; then %s failed too", f.Handler)
	}
	return what
}

// RuleFor returns the text of the fault rule that injects the failure k at the request s, or "" if the failure comes
// after the response and needs no rule.
func (k *Kind) RuleFor(s *story.Step) string {
	if k.rule == "" || story.IsFetch(s.API) {
		return ""
	}
	moved := "NOT_COORDINATOR"
	if s.API == "Produce" || s.API == "ShareAcknowledge" {
		moved = "NOT_LEADER_OR_FOLLOWER"
	}
	uncommitted := "drop" // the work arrives, but its commit does not
	if s.API == "Produce" || s.Service != "" {
		uncommitted = "lose-response"
	}
	return strings.NewReplacer("{moved}", moved, "{uncommitted}", uncommitted).Replace(k.rule) + s.Match()
}
