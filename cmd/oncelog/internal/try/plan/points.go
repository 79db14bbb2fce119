package plan

import (
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// points is a set of places in the work on a record. The default plan tries each kind of failure at a few of them.
//
// A write is a Produce, a call, a database transaction, or a statement outside one. A transaction begins with its first
// change and ends with its COMMIT. Any other write begins and ends in one step.
// A failure anywhere inside a transaction rolls it back, so these two steps stand for all its others.
type points uint

const (
	firstWrite   points = 1 << iota // the beginning of the first write to each service, and to the broker
	firstEnd                        // the end of that write
	eachWrite                       // the beginning of the write to each topic, endpoint or table
	eachEnd                         // the end of that write
	eachOutput                      // the write to each topic that gets a verdict
	unknownSteps                    // each step at a service whose writes are not recognized, as with TLS
	lookup                          // the first query to each service, and each endpoint that only reads
	firstCommit                     // the first OffsetCommit, ShareAcknowledge and EndTxn
	eachCommit                      // the same for each topic
	txnEnd                          // the first EndTxn
	txnOffsets                      // the first TxnOffsetCommit
	firstFetch                      // the first response with records
	unseenWork                      // the same and the first commit, if no request to a database shows the work that follows
	firstPost                       // of --post
)

// defaultPoints has the points at which the default plan tries each kind of failure, as far as its priorities allow.
// A kind that is not listed is tried once, at its step with the best priority.
//
// Each write has its own error handling and deduplication, so each gets a crash, an error and a pause. The retry policy
// and the shutdown usually belong to the whole program, so they are tested at one write of each service. But the broker
// rejects only one topic, and serves the others of the request, so each output needs its own outages.
var defaultPoints = map[Act]points{
	KillBefore:             eachWrite | eachCommit,
	KillApplied:            eachEnd | unknownSteps | eachCommit,
	KillAnswered:           unseenWork,
	KillOvertaken:          firstWrite | eachEnd,
	"kill-unconfirmed":     eachWrite,
	"kill-amid-input":      firstEnd | firstCommit,
	"kill-broker":          firstWrite | firstCommit,
	"reject":               eachWrite,
	"down":                 eachWrite,
	"unavailable":          eachWrite | lookup,
	"throttled":            firstWrite,
	"down-long":            firstWrite,
	"reject-long":          firstWrite | eachOutput,
	"down-killed":          firstWrite,
	"reject-killed":        firstWrite | eachOutput,
	"down-stopped":         firstWrite,
	"reject-stopped":       firstWrite | eachOutput,
	"stop":                 firstWrite | firstCommit | firstFetch,
	"lose-request":         eachEnd | unknownSteps | lookup | firstCommit,
	"lose-response":        eachEnd | unknownSteps | txnEnd | txnOffsets | firstPost,
	"move":                 firstWrite | txnOffsets,
	"rebalance-amid-input": firstFetch | txnEnd,
	Pause:                  eachWrite | firstCommit | txnOffsets,
}

// pointsOf returns the points that step is, which must be the first of its kind in l.Steps.
func (l *Learned) pointsOf(step story.Step, outputs []string) points {
	var each, first, unseen points
	if len(l.ServiceSteps) == 0 {
		unseen = unseenWork
	}
	switch step.API {
	case "Produce", story.APICall:
		each, first = eachWrite|eachEnd, firstWrite|firstEnd|eachWrite|eachEnd
		if step.OnlyReads() {
			each = lookup
		}
		if slices.Contains(outputs, step.Topic) {
			each |= eachOutput
		}
	case "OffsetCommit", "ShareAcknowledge":
		each, first = eachCommit, firstCommit|unseen
	case "EndTxn":
		first = eachCommit | firstCommit | txnEnd | unseen
	case "TxnOffsetCommit":
		first = txnOffsets
	case "Fetch", "ShareFetch":
		first = firstFetch | unseen
	case story.APIPost:
		first = firstPost
	}
	if step == l.firstLike(step) {
		return each | first
	}
	return each
}

// firstLike returns the first of l.Steps with the API and the service of step. It prefers one that concerns results.
func (l *Learned) firstLike(step story.Step) story.Step {
	alike := slices.DeleteFunc(slices.Clone(l.Steps), func(s story.Step) bool { return s.API != step.API || s.Service != step.Service })
	at := slices.IndexFunc(alike, func(s story.Step) bool { return !s.OnlyReads() && !story.IsState(s.Topic) })
	return alike[max(at, 0)]
}

// servicePoints returns the points that step is, which must be one of l.ServiceSteps.
func (l *Learned) servicePoints(step ServiceStep) (at points) {
	first := func(is func(ServiceStep) bool) ServiceStep {
		for _, s := range l.ServiceSteps {
			if s.Service == step.Service && is(s) {
				return s
			}
		}
		return ServiceStep{}
	}
	end := first(func(s ServiceStep) bool { return s.Ends })
	isMain := step.Step == l.mainStep(step.Service)
	if isMain {
		at |= firstWrite | eachWrite
	}
	if step == end || isMain && !end.Ends {
		at |= firstEnd | eachEnd
	}
	if step.Begins {
		at |= eachWrite
	}
	if step.Ends {
		at |= eachEnd
	}
	if !end.Ends && step.Round == 0 {
		at |= unknownSteps
	}
	if step == first(ServiceStep.IsQuery) {
		at |= lookup
	}
	return at
}
