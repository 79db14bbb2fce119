package judge

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// A Need is something that must have occurred in a run, or else the absence of harm says nothing about its kind of failure.
// What the program does in response never defeats a need: one that exits at an error has met that error.
type Need struct {
	missing  string // describes a run without it
	occurred func(*Observation) bool
}

// The needs. The hit request is the first one that the failure's rule has affected.
var (
	NeedsHit             = Need{"no request was hit", func(e *Observation) bool { return e.hit() != nil }}
	NeedsError           = Need{"the program did not get the error", (*Observation).gotError}
	NeedsApplied         = Need{"the broker had refused that request, so nothing was applied", (*Observation).hitWasApplied}
	NeedsEndAtHit        = Need{"the instance that had sent the request did not end", (*Observation).endedAfterHit}
	NeedsKillWithInput   = Need{"no instance that had input was killed", (*Observation).killedWithInput}
	NeedsKillAtWork      = Need{"the program had committed its records before it was killed", atWork(story.Killed, story.Exited)}
	NeedsShutdownAtWork  = Need{"the program had finished its work before it was asked to end", atWork(story.Interrupted)}
	NeedsRestart         = Need{"no instance followed one that had input", (*Observation).restartedWithInput}
	NeedsExpiredLocks    = Need{"the locks had not expired", (*Observation).locksExpired}
	NeedsRebalance       = Need{"the first instance had no work when the second one joined", (*Observation).rebalancedAtWork}
	NeedsTakeover        = Need{"no second instance took over during the pause", (*Observation).wasReplaced}
	NeedsLiveTransaction = Need{
		"the transaction timed out during the pause. Raise transaction.timeout.ms for the try", (*Observation).transactionOutlivedPause,
	}
	NeedsKnownTransaction = Need{"no response shows that the transaction outlasted the pause", (*Observation).transactionIsKnown}
	NeedsResultAfterQuiet = Need{"no record with a result came between the quiet spell and the restart", (*Observation).endedAfterQuiet}
	NeedsInput            = Need{"the program got no input", func(e *Observation) bool { return e.has((*story.Line).HasRecords) }}
)

// Lacks describes the first of the needs that the run's requests do not show, or returns "" if they show all.
func (e *Observation) Lacks(needs ...Need) string {
	for _, n := range needs {
		if !n.occurred(e) {
			return n.missing
		}
	}
	return ""
}

func (e *Observation) first(is func(*story.Line) bool) *story.Line {
	if all := e.lines(is); len(all) > 0 {
		return all[0]
	}
	return nil
}

func (e *Observation) hit() *story.Line { return e.first(isHit) }

// changed returns a function that reports whether a line is one of the given events of a process.
func changed(changes ...story.Change) func(*story.Line) bool {
	return func(l *story.Line) bool { return slices.Contains(changes, l.Change) }
}

func (e *Observation) gotError() bool {
	hit := e.hit()
	return hit != nil && (len(hit.Codes) > 0 || !hit.ExpectsResponse())
}

// hitWasApplied reports whether the hit request has taken effect. Only writes and commits must, because a first JoinGroup is
// always refused.
func (e *Observation) hitWasApplied() bool {
	hit := e.hit()
	return hit != nil && (arrived(hit) || hit.API != "Produce" && hit.API != "EndTxn" && !hit.Commits())
}

func (e *Observation) endedAfterHit() bool {
	hit, ends := e.hit(), changed(story.Killed, story.Interrupted, story.Exited)
	return hit != nil && e.has(func(l *story.Line) bool { return ends(l) && precedes(hit, l) })
}

func (e *Observation) killedWithInput() bool {
	return e.has(func(l *story.Line) bool { return l.Change == story.Killed && e.hadInput(l) })
}

func (e *Observation) restartedWithInput() bool {
	return slices.ContainsFunc(e.lines(changed(story.Killed, story.Exited)), func(end *story.Line) bool {
		return e.hadInput(end) && e.has(func(l *story.Line) bool { return l.Program > end.Program && l.Ms >= end.Ms })
	})
}

func (e *Observation) endedAfterQuiet() bool {
	return e.AfterQuiet != "" && slices.ContainsFunc(e.lines(changed(story.Killed, story.Exited)), func(end *story.Line) bool {
		return e.has(func(l *story.Line) bool { return l.Program == end.Program && l.Delivers(e.AfterQuiet) })
	})
}

// atWork returns a function that reports whether one of the events came to an instance that had unfinished work.
func atWork(changes ...story.Change) func(*Observation) bool {
	return func(e *Observation) bool {
		return slices.ContainsFunc(e.lines(changed(changes...)), func(l *story.Line) bool { return e.hasUnfinishedWork(l.Program, l.Ms) })
	}
}

// hasUnfinishedWork reports whether, at the time ms, an instance waited for the hit request, or had records that were not committed.
func (e *Observation) hasUnfinishedWork(instance int, ms float64) bool {
	hit := e.hit()
	waits := hit != nil && hit.Program == instance && hit.Ms <= ms && (hit.AnsweredMs == 0 || hit.AnsweredMs > ms)
	return waits || len(e.uncommittedAt(instance, ms)) > 0
}

// uncommittedAt returns the input records that an instance had got at the time ms, and had not committed.
func (e *Observation) uncommittedAt(instance int, ms float64) []*kgo.Record {
	answered := func(l *story.Line) bool { return l.Program == instance && l.AnsweredMs > 0 && l.AnsweredMs <= ms }
	deliveries := e.lines(func(l *story.Line) bool { return answered(l) && l.HasRecords() })
	commits := e.lines(func(l *story.Line) bool {
		return answered(l) && l.Commits() && e.applied(l) && (l.Txid == "" || answered(e.commitOf(l)))
	})
	return slices.DeleteFunc(slices.Clone(e.Written), func(r *kgo.Record) bool {
		return !slices.ContainsFunc(deliveries, func(l *story.Line) bool { return delivers(l, r) }) ||
			slices.ContainsFunc(commits, func(l *story.Line) bool { return covers(l, r) })
	})
}

// delivers reports whether the response to the fetch l contains r. It may miss the last records of a response with markers.
func delivers(l *story.Line, r *kgo.Record) bool {
	return slices.ContainsFunc(l.Parts, func(p story.Part) bool {
		return p.Topic == r.Topic && p.Partition == r.Partition && p.Offset <= r.Offset && r.Offset < p.Offset+int64(p.Records)
	})
}

// locksExpired reports whether the broker refused the hit acknowledgement, or delivered one of its records again.
func (e *Observation) locksExpired() bool {
	hit := e.hit()
	return hit != nil && (len(hit.Codes) > 0 || slices.ContainsFunc(e.Written, func(r *kgo.Record) bool {
		return covers(hit, r) && e.has(func(l *story.Line) bool { return l.HasRecords() && l.AnsweredMs > hit.Ms && delivers(l, r) })
	}))
}

// arrivalAfter returns the first line that shows a later instance than that of event in the group. A program without a
// group has nothing to join, so its start counts.
func (e *Observation) arrivalAfter(event *story.Line) *story.Line {
	joins := e.has(func(l *story.Line) bool { return l.Joins })
	return e.first(func(l *story.Line) bool {
		return l.Program > event.Program && l.Ms >= event.Ms && (l.Joins || !joins && l.Change == story.Started)
	})
}

// rebalancedAtWork reports whether an instance joined another one that had unfinished work, or still got records.
func (e *Observation) rebalancedAtWork() bool {
	return slices.ContainsFunc(e.lines(changed(story.Started)), func(start *story.Line) bool {
		join, ends := e.arrivalAfter(start), changed(story.Killed, story.Exited)
		if join == nil || e.has(func(l *story.Line) bool { return ends(l) && l.Program == start.Program && l.Ms < join.Ms }) {
			return false
		}
		return e.hasUnfinishedWork(start.Program, join.Ms) ||
			e.has(func(l *story.Line) bool {
				return l.Program == start.Program && l.HasRecords() && l.AnsweredMs > join.Ms
			})
	})
}

func (e *Observation) wasReplaced() bool {
	paused, resumed := e.first(changed(story.Paused)), e.first(changed(story.Resumed))
	if paused == nil || resumed == nil || !e.hasUnfinishedWork(paused.Program, paused.Ms) {
		return false
	}
	join := e.arrivalAfter(paused)
	return join != nil && join.Ms < resumed.Ms
}

// endedTransaction has the errors of a request whose transaction the broker has already aborted.
var endedTransaction = []string{
	kerr.ProducerFenced.Message, kerr.InvalidProducerEpoch.Message, kerr.InvalidTxnState.Message, kerr.TransactionAbortable.Message,
}

// transactionOutlivedPause reports whether the transaction of the hit request, if it has one, could still be committed after the
// pause, or else the second instance had dealt with it. It leaves a transaction without a response to transactionIsKnown.
func (e *Observation) transactionOutlivedPause() bool {
	answer := e.transactionResponse()
	if answer == nil || !slices.ContainsFunc(answer.Codes, func(code string) bool { return slices.Contains(endedTransaction, code) }) {
		return true
	}
	return e.metTransactionBefore(answer.AnsweredMs)
}

// transactionIsKnown reports whether the requests show what became of the transaction of the hit request, if it has one.
func (e *Observation) transactionIsKnown() bool {
	hit := e.hit()
	return hit == nil || hit.Txid == "" || e.transactionResponse() != nil || e.metTransactionBefore(math.Inf(1))
}

// transactionResponse returns the first request with a response in the transaction of the hit request, from that one on, or nil.
func (e *Observation) transactionResponse() *story.Line {
	hit := e.hit()
	if hit == nil || hit.Txid == "" {
		return nil
	}
	return e.first(func(l *story.Line) bool { return precedes(hit, l) && l.Txid == hit.Txid && l.AnsweredMs > 0 })
}

// metTransactionBefore reports whether a later instance fenced the transaction of the hit request, or waited for its end, before ms.
func (e *Observation) metTransactionBefore(ms float64) bool {
	hit := e.hit()
	return e.has(func(l *story.Line) bool {
		fences := l.API == "InitProducerID" && l.Txid == hit.Txid
		wasBlocked := e.UnblockedMs > 0 && l.Ms > e.UnblockedMs && l.IsWork()
		return l.Program > hit.Program && l.Ms < ms && (fences || l.AwaitsOffsets() || wasBlocked)
	})
}
