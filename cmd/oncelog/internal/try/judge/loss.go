package judge

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// deliveryLimit is the default of group.share.delivery.count.limit.
const deliveryLimit = 5

// markedBeforeSend is the cause of a record that an outbox relay did not send again. A lease that outlasts the run looks the same.
const markedBeforeSend = "marked-before-send"

// ProvesLoss reports whether c explains a loss that cannot be a mere delay.
func (c Cause) ProvesLoss() bool { return c.Harm == Lost && c.Name != markedBeforeSend }

// IgnoresError reports whether c is that the program goes on after the error of a service.
func (c Cause) IgnoresError() bool { return c.Name == "ignores-service-error" }

// A loss is the evidence on an input record whose result is missing from one output.
type loss struct {
	*Observation
	key, effect string
	work        []*story.Line // the requests that carried a result of the key
	commit      *story.Line   // the commit that passed the record; nil if none did, or the record is not known
	unfinished  bool          // the work had not succeeded before that commit
}

// lost returns the name of the mistake that lost one of the first three records of w, which a verdict lists, or "" if
// the run shows none.
func (e *Observation) lost(w Wrong) (name string) {
	for _, key := range w.Lost[:min(len(w.Lost), 3)] {
		l := &loss{Observation: e, key: key, effect: w.Effect, work: e.workOn(key, w.Effect)}
		l.findCommit()
		name = cmp.Or(name, e.overwritten(key, w.Effect), l.inErrorHandler(), l.atOvertake(), l.inTransaction(),
			l.outsideKafka(), l.inRetry(), l.inWrite(), l.atStart(), l.atCommit())
	}
	return name
}

// findCommit sets l.commit and l.unfinished. Of several records with the key, it takes the first that was committed with
// too few successful requests.
func (l *loss) findCommit() {
	records := l.recordsOf(l.key)
	if l.deliveries(l.key) == 0 || len(records) > 1 && len(l.work) == 0 && CountIn(l.Yields, l.effect, l.key) > 0 {
		return
	}
	for i, r := range records {
		commit := l.appliedCommit(r)
		if commit == nil {
			continue
		}
		done := slices.DeleteFunc(slices.Clone(l.work), func(w *story.Line) bool { return !l.applied(w) || w.Ms > commit.Ms })
		l.unfinished = len(done) < (i+1)*max(CountIn(l.Usual, l.effect, l.key)/len(records), 1)
		if l.unfinished || len(records) == 1 {
			l.commit = commit
			return
		}
	}
}

// beforeCommit returns the last matching line of the committing instance before l.commit, or nil.
func (l *loss) beforeCommit(is func(*story.Line) bool) *story.Line {
	return l.last(func(o *story.Line) bool {
		return l.commit != nil && o.Program == l.commit.Program && o.Ms < l.commit.Ms && is(o)
	})
}

// inErrorHandler recognizes losses at a retry topic or a dead-letter topic.
func (l *loss) inErrorHandler() string {
	isAside := func(topic string) bool {
		return !slices.Contains(l.UsualTopics, topic) && topic != l.effect && CountIn(l.Usual, topic, l.key) == 0
	}
	aside := l.last(func(o *story.Line) bool { return carries(o, l.key, isAside) })
	switch {
	case aside != nil && aside.Failed() && aside.Txid == "" && l.commit != nil:
		return "dead-letter-failed"
	case !l.wasRetried(l.key):
		return ""
	}
	// The copy was fetched or finished only after the service had recovered, and had taken another record with the key.
	if n := len(l.work); n > 0 && aside != nil && l.usualDeliveries(l.key) > 1 && l.work[n-1].OK() {
		later := slices.IndexFunc(l.work, func(w *story.Line) bool { return w.OK() && w.Ms > aside.Ms })
		topics := aside.Topics()
		for _, r := range l.Copies[topics[slices.IndexFunc(topics, isAside)]] {
			if c := l.firstCommit(r); later >= 0 && c != nil && c.Ms > l.work[later].Ms && l.copiesOf(l.key, []*kgo.Record{r}) > 0 {
				return "overtaken-in-retry-topic"
			}
		}
	}
	return "dropped-from-retry-topic"
}

// inTransaction recognizes the losses of a program that writes its results in transactions.
func (l *loss) inTransaction() string {
	if !l.unfinished || !slices.Contains(l.Outputs, l.effect) {
		return ""
	}
	abort := l.beforeCommit(func(o *story.Line) bool { return o.Abort })
	fetch := l.beforeCommit(func(o *story.Line) bool { return o.Delivers(l.key) })
	switch {
	case endsInFailure(l.work) && l.commitOf(l.work[len(l.work)-1]) != nil:
		return "commit-after-failed-send"
	case abort != nil && fetch != nil && !l.redelivered(l.key) && (fetch.AnsweredMs < abort.Ms || len(l.work) > 0 && l.work[0].Ms < abort.Ms):
		return "abort-without-seek"
	}
	return ""
}

// inRetry recognizes a record that one instance fetched again after a failed attempt, and committed without a new one.
// A Fetch response has whole batches, so the program may also have sought to a later record of the batch.
func (l *loss) inRetry() string {
	again := l.beforeCommit(func(o *story.Line) bool { return o.Delivers(l.key) })
	if !l.unfinished || again == nil || l.usualDeliveries(l.key) > 1 || l.endedAfterCommit() || l.InShareGroup() ||
		slices.ContainsFunc(l.work, func(w *story.Line) bool { return w.Ms > again.AnsweredMs }) {
		return ""
	}
	failure := l.beforeCommit(func(o *story.Line) bool {
		return o.Ms < again.AnsweredMs && (o.Abort || o.Failed() && slices.Contains(l.work, o))
	})
	if failure == nil || l.beforeCommit(func(o *story.Line) bool { return o.Delivers(l.key) && o.AnsweredMs < failure.Ms }) == nil {
		return ""
	}
	return "skipped-in-retry"
}

// abortedLastWrite reports whether the program aborted after its last write of the record, and so has noticed a failure.
func (l *loss) abortedLastWrite() bool {
	if len(l.work) == 0 {
		return false
	}
	w := l.work[len(l.work)-1]
	return l.has(func(o *story.Line) bool { return o.Abort && o.Txid == w.Txid && o.Program == w.Program && o.Ms > w.Ms })
}

// skippedAfterRetries reports whether the record was delivered again, and then committed outside a transaction.
func (l *loss) skippedAfterRetries() bool {
	return l.redelivered(l.key) && l.commit != nil && l.commit.Txid == "" && l.commit.Ms > l.work[len(l.work)-1].Ms
}

// inWrite recognizes a Produce request whose failure the program did not notice, or accepted.
func (l *loss) inWrite() string {
	switch {
	case !slices.Contains(l.Outputs, l.effect), l.inGroup() && l.abortedLastWrite() && !l.skippedAfterRetries():
		return ""
	case l.assumedStored(l.work, l.commit):
		return "acks"
	case l.CommitsEarly && l.wasInterrupted() && l.endedAfterCommit(): // it may still have been retrying
		return ""
	case endsInFailure(l.work) && (l.committerWrote() || l.commit == nil && !l.inGroup()):
		return "gives-up"
	}
	return ""
}

// committerWrote reports whether the instance that committed the record has tried to write its result.
func (l *loss) committerWrote() bool {
	return l.commit != nil && slices.ContainsFunc(l.work, func(w *story.Line) bool { return w.Program == l.commit.Program })
}

// atStart recognizes a record that a later instance did not get.
func (l *loss) atStart() string {
	switch {
	case l.commit == nil && l.InShareGroup() && l.deliveries(l.key) >= deliveryLimit:
		return "deliveries-used-up"
	case l.Producer || !l.FromEnd || l.has(func(o *story.Line) bool { return o.Program > 1 && o.Delivers(l.key) }):
		return ""
	case !l.inGroup():
		return "no-group"
	case !slices.ContainsFunc(l.recordsOf(l.key), func(r *kgo.Record) bool {
		return l.has(func(o *story.Line) bool { return o.Program == 1 && o.Commits() && l.applied(o) && setsOffsetOf(o, r) })
	}) && !l.InShareGroup():
		return "starts-at-end"
	}
	return ""
}

// endedAfterCommit reports whether the instance that committed the unfinished record ended before it could finish it.
func (l *loss) endedAfterCommit() bool {
	return l.unfinished && l.has(func(o *story.Line) bool {
		return o.Program == l.commit.Program && (o.Change == story.Killed || o.Change == story.Exited)
	})
}

// atCommit recognizes a commit that came too early.
func (l *loss) atCommit() string {
	inTopic := slices.Contains(l.Outputs, l.effect)
	switch {
	case !l.unfinished:
		return ""
	case slices.ContainsFunc(l.commit.Parts, func(p story.Part) bool { return p.Ack == story.Reject }):
		return "rejected"
	case !l.endedAfterCommit() && len(l.work) == 0 && l.rebalancedBefore(l.commit):
		return "skipped-in-rebalance"
	case !l.endedAfterCommit():
		return ""
	case l.commit.Txid != "":
		return "offsets-ahead-of-results"
	case inTopic && l.transacts():
		return "offset-outside-transaction"
	}
	// A timer can be late in the baseline run, so that run proves little.
	if _, workedFirst := l.commits(); l.CommitsEarly && workedFirst == 0 || !inTopic {
		return "commit-before-work"
	}
	return "commit-during-work"
}

// outsideKafka recognizes losses that involve a shutdown, an outage, another service, --post or an outbox.
func (l *loss) outsideKafka() string {
	stored := slices.ContainsFunc(l.work, l.applied)
	hit := l.beforeCommit(isHit)
	stopped := l.has(func(o *story.Line) bool { return o.Change == story.Interrupted })
	switch {
	case l.reusedKey():
		return "key-reused"
	case l.unfinished && !l.CommitsEarly && l.beforeCommit(func(o *story.Line) bool { return o.Change == story.Interrupted }) != nil:
		return CommittedAtShutdown
	case hit != nil && (l.KilledInOutage || stopped && hit.Act != fault.Hold) && !l.CommitsEarly && l.endedAfterCommit():
		return "committed-in-outage"
	case l.ignoredError():
		return "ignores-service-error"
	case l.Posted && l.redelivered(l.key) && l.usualDeliveries(l.key) == 1 && !l.wasAcceptedEarly():
		return "request-marked-before-work"
	case l.Posted && !stored && l.wasAcceptedEarly():
		return "responds-before-stored"
	case (l.Remembers || l.relays(l.key, l.effect)) && !stored && (l.restarted() || endsInFailure(l.work)):
		return markedBeforeSend
	case l.skippedAfterMark(), l.skippedAfterRestart():
		return "marked-before-work"
	}
	return ""
}

// waitedForResend returns a sentence on how long the run went on after the program's first restart.
func (e *Observation) waitedForResend() string {
	restart := slices.IndexFunc(e.Story, func(l story.Line) bool { return l.Program > 1 })
	if restart < 0 {
		return "It was not sent again before the run ended."
	}
	seconds := (e.Story[len(e.Story)-1].Ms - e.Story[restart].Ms) / 1000
	return fmt.Sprintf("It was not sent within %.1f s of the restart.", seconds)
}

// MissesUnsentBatch reports whether several records that the program never tried to send are missing from a topic. An
// outbox relay has then taken them in advance, as one with a lease does.
func (e *Observation) MissesUnsentBatch() bool {
	unsent := map[string]int{}
	for _, y := range e.Usual {
		for key, n := range y.Counts {
			unsent[y.Effect] += max(n-CountIn(e.Yields, y.Effect, key), 0)
		}
	}
	for _, l := range e.lines(func(l *story.Line) bool { return l.API == "Produce" && !arrived(l) }) {
		for _, p := range l.Parts {
			unsent[p.Topic] -= p.Records
		}
	}
	return slices.ContainsFunc(e.Outputs, func(topic string) bool { return unsent[topic] > 1 })
}

// wasAcceptedEarly reports whether the instance that accepted the posted record then ended, or its write failed.
func (l *loss) wasAcceptedEarly() bool {
	post := l.last(func(o *story.Line) bool { return o.Delivers(l.key) && o.OK() })
	return post != nil && l.has(func(o *story.Line) bool {
		ended := o.Change == story.Killed || o.Change == story.Exited
		return o.Program == post.Program && o.Ms >= post.Ms && (ended || o.API == "Produce" && o.Failed())
	})
}

// reusedKey reports whether a call for the record had an Idempotency-Key that an earlier call had for another record.
func (l *loss) reusedKey() bool {
	return slices.ContainsFunc(l.work, func(call *story.Line) bool {
		return call.OK() && call.IdempotencyKey != "" && l.has(func(o *story.Line) bool {
			return o.IdempotencyKey == call.IdempotencyKey && o.Record != l.key && o.Ms < call.Ms && o.OK() && o.ServiceStep() == call.ServiceStep()
		})
	})
}

// ignoredError reports whether a request to a service failed, and the program finished the record without a successful retry.
func (l *loss) ignoredError() bool {
	failed := l.last(func(o *story.Line) bool {
		return o.Service != "" && o.API != story.APIPost && isHit(o) && (o.Act != fault.Hold || o.Failed())
	})
	if failed == nil || l.wasInterrupted() || l.redelivered(l.key) || l.commit == nil && l.inGroup() {
		return false
	}
	if l.commit != nil && l.commit.Ms < failed.Ms && l.endedAfterCommit() {
		return false
	}
	return l.unfinished && l.usualDeliveries(l.key) > 1 || !l.has(func(o *story.Line) bool {
		same := o.API == story.APIRequest || o.ServiceStep() == failed.ServiceStep()
		return o.Ms > failed.Ms && o.Record == l.key && o.OK() && o.Service == failed.Service && same
	})
}

// skippedAfterMark reports whether one instance wrote the key of a single record to a database, and the next one
// looked it up there, and committed the record.
func (l *loss) skippedAfterMark() bool {
	lookup := l.beforeCommit(func(o *story.Line) bool { return o.API == story.APIRequest && o.Record == l.key && o.OK() })
	return lookup != nil && l.usualDeliveries(l.key) == 1 && l.has(func(o *story.Line) bool {
		return o.Program < lookup.Program && o.Ms < lookup.Ms && o.Service == lookup.Service && o.Record == l.key && o.OK() &&
			!o.ServiceStep().OnlyReads()
	})
}

// skippedAfterRestart reports whether an instance tried in vain to write the result of a single
// record, and a later one got that record, committed it without a write, and went on.
func (l *loss) skippedAfterRestart() bool {
	if !l.unfinished || len(l.work) == 0 || l.usualDeliveries(l.key) > 1 || l.endedAfterCommit() {
		return false
	}
	wroteLater := slices.ContainsFunc(l.work, func(w *story.Line) bool { return w.Program >= l.commit.Program })
	return !wroteLater && l.beforeCommit(func(o *story.Line) bool { return o.Delivers(l.key) }) != nil
}

// overwritten returns "stale-overwrite" if key has several records, and a paused instance wrote its result after the
// instance that had taken over. Otherwise it returns "".
func (e *Observation) overwritten(key, effect string) string {
	resumed := e.last(func(l *story.Line) bool { return l.Change == story.Resumed })
	work := slices.DeleteFunc(e.workOn(key, effect), func(l *story.Line) bool { return !e.applied(l) })
	if resumed == nil || len(work) == 0 || e.usualDeliveries(key) == 1 || CountIn(e.Yields, effect, key) != CountIn(e.Usual, effect, key) {
		return ""
	}
	last := slices.MaxFunc(work, func(a, b *story.Line) int { return cmp.Compare(a.AnsweredMs, b.AnsweredMs) })
	if last.Program == resumed.Program && slices.ContainsFunc(work, func(l *story.Line) bool { return l.Program > last.Program }) {
		return "stale-overwrite"
	}
	return ""
}

// LostOnlyUnsent reports whether a topic in wrong lacks records of which none was in any Produce request.
func (e *Observation) LostOnlyUnsent(wrong []Wrong) bool {
	return slices.ContainsFunc(wrong, func(w Wrong) bool {
		wasSent := func(key string) bool { return len(e.workOn(key, w.Effect)) > 0 }
		return len(w.Lost) > 0 && slices.Contains(e.Outputs, w.Effect) && !slices.ContainsFunc(w.Lost, wasSent)
	})
}
