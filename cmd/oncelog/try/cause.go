package try

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
)

// explain returns the Cause for a known programming mistake, such as "commit-before-work", found in the given run: its
// description, and advice in the terms of the program's client library.
func (e *evidence) explain(name string, run int) Cause {
	m, known := mistakes[name]
	if !known {
		m = serviceMistakes[name]
	}
	said := clientWords(e.client).advice(m.remedy, len(e.outputs) > 0)
	return Cause{Name: name, Run: run, What: m.what, Advice: cmp.Or(said, m.advice)}
}

// evidence holds the data of a run from which causes are derived.
type evidence struct {
	story        []Line
	input        []*kgo.Record
	outputs      []string // topics
	commitsEarly bool     // Learned.CommitsFirst
	commitsNever bool     // Learned.NeverCommits
	fromEnd      bool     // an instance requested the end offset of its input
	producer     bool     // there is no input topic
	posted       bool     // the input is sent by HTTP
	remembers    bool     // Learned.Remembers
	topics       int      // number of input topics
	client       string   // Client.Name
}

// causes returns the programming mistakes that explain the lost and duplicate results in wrong, labeled with the number
// run. Harm that matches no known mistake has no cause.
func (e *evidence) causes(run int, wrong []Wrong) (found []Cause) {
	add := func(name, effect string, harm Harm, seen ...string) {
		if e.inShareGroup() {
			name = e.ofShareGroup(name)
		}
		if name == "" {
			return
		}
		at := slices.IndexFunc(found, func(c Cause) bool { return c.Name == name })
		if at < 0 {
			at = len(found)
			found = append(found, e.explain(name, run))
			found[at].Harm = harm
			found[at].What = strings.Join(append([]string{found[at].What}, seen...), " ")
		}
		found[at].effects = append(found[at].effects, effect)
	}
	for _, w := range wrong {
		if len(w.Lost) == 0 {
			continue
		}
		if seen := findReusedSequence(e.story, w.Effect); seen != "" {
			add(reusedSequence, w.Effect, Lost, seen)
		} else {
			add(cmp.Or(e.lostOutside(w.Lost[0], w.Effect), e.lost(w.Lost[0], slices.Contains(e.outputs, w.Effect))), w.Effect, Lost)
		}
	}
	for _, w := range wrong {
		if len(w.Doubled) > 0 {
			key := w.Doubled[0]
			add(cmp.Or(e.doubledOutside(key, w.Effect), e.doubled(key, slices.Contains(e.outputs, w.Effect))), w.Effect, Doubled)
		}
	}
	if e.commitsNever && !e.inShareGroup() {
		return e.withoutCommits(found)
	}
	return found
}

// lost returns the name of the programming mistake, such as "commit-before-work", that explains why the input record
// key has no result, or "" if none is recognized. inTopic reports whether the output is a Kafka topic.
func (e *evidence) lost(key string, inTopic bool) string {
	writes, commit := e.writes(key), e.committed(key)
	if inTopic && e.assumedStored(writes, commit) {
		return "acks"
	}
	if e.producer {
		return "gives-up"
	}
	// On a busy machine, a program that commits on a timer can commit late, so one run proves little.
	_, workedFirst := e.commits()
	switch {
	case !e.inGroup():
		return "no-group"
	case commit == nil && e.fromEnd:
		return "starts-at-end"
	case commit == nil:
		return ""
	case endsInFailure(writes):
		return "gives-up"
	case e.commitsEarly && workedFirst == 0 || !inTopic:
		return "commit-before-work"
	case len(writes) == 0 && e.rebalancedBefore(commit):
		return "skipped-in-rebalance"
	}
	return "commit-during-work"
}

// endsInFailure reports whether, for any topic, the last of the Produce requests in writes has failed.
func endsInFailure(writes []*Line) bool {
	last := map[string]*Line{}
	for _, l := range writes {
		for _, topic := range l.topics() {
			last[topic] = l
		}
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(last)), (*Line).failed)
}

// assumedStored reports whether a loss is explained by acks=0 or acks=1: the program treated a record as stored when it
// had only been sent. writes are the record's Produce requests, and commit is the commit of its offset, or nil.
//
// A record whose offset is committed before it is sent is lost in a kill with any acks. A run proves that only for a
// program that always commits first, because a write with acks=0 can be overtaken by the commit that follows it.
func (e *evidence) assumedStored(writes []*Line, commit *Line) bool {
	isOutput := func(topic string) bool { return slices.Contains(e.outputs, topic) }
	blindly := func(l Line) bool { return !l.expectsResponse() && slices.ContainsFunc(l.topics(), isOutput) }
	if !e.commitsEarly && slices.ContainsFunc(e.story, blindly) {
		return true
	}
	if len(writes) == 0 {
		// Records that a producer with acks=0 sends on a failed connection leave no trace.
		return slices.ContainsFunc(e.story, func(l Line) bool { return !l.expectsResponse() && l.failed() })
	}
	return slices.ContainsFunc(writes, func(l *Line) bool {
		killed := l.Act != "" && l.Hangs
		return l.Acks == 1 && l.OK() || !l.expectsResponse() && !(killed && commit != nil && commit.precedes(l))
	})
}

// rebalancedBefore reports whether the instance that sent commit had already received REBALANCE_IN_PROGRESS for a heartbeat.
func (e *evidence) rebalancedBefore(commit *Line) bool {
	return slices.ContainsFunc(e.story, func(l Line) bool {
		return l.Program == commit.Program && l.Ms < commit.Ms && l.API == "Heartbeat" && slices.Contains(l.Codes, "REBALANCE_IN_PROGRESS")
	})
}

// failed reports whether the request got an error code, or was hit by a fault that the program could notice, such as a
// lost connection.
func (l *Line) failed() bool {
	lost := l.Act != "" && l.Act != fault.Hold && !l.Hangs
	return lost || len(l.Codes) > 0
}

// unsent reports whether a fault kept the request from reaching the broker.
func (l *Line) unsent() bool {
	return l.Act == fault.Drop || l.HeldBack && l.AnsweredMs == 0
}

// inGroup reports whether the program used a consumer group: it joined one, named one in a request, or sent a commit.
func (e *evidence) inGroup() bool {
	return slices.ContainsFunc(e.story, func(l Line) bool { return l.joins || l.Group != "" || l.commits() })
}

// doubled returns the name of the programming mistake, such as "no-idempotence", that explains why the input record key
// has a duplicate result, or "" if none is recognized. inTopic reports whether the output is a Kafka topic.
func (e *evidence) doubled(key string, inTopic bool) string {
	if !e.producer && !e.inGroup() {
		return "no-group"
	}
	if !inTopic {
		return "effect-and-offset-apart"
	}
	writes := e.writes(key)
	if len(writes) == 0 {
		return ""
	}
	if e.readsUncommitted() {
		return "reads-uncommitted"
	}
	first, last := writes[0], writes[len(writes)-1]
	retried := first != last && first.Program == last.Program && first.failed() && !e.readBetween(key, first, last)
	switch {
	case first.Program == last.Program && first.ProducerID < 0:
		return "no-idempotence"
	case retried && first.Txid == "":
		return "sent-as-new"
	case e.producer:
		return ""
	case first.Txid != "" && e.onlyRebalanced():
		return "revoked-in-transaction"
	case e.commitRejected():
		return "revoked-partition"
	case first.Txid == "":
		return "output-and-offset-apart"
	case !slices.ContainsFunc(e.story, func(l Line) bool { return l.API == "TxnOffsetCommit" }):
		return "offset-outside-transaction"
	case first.Txid != last.Txid:
		return "new-transactional-id"
	}
	return ""
}

// onlyRebalanced reports whether the program commits offsets in its transactions, and a second instance joined the
// group while no instance was killed, paused or exited.
func (e *evidence) onlyRebalanced() bool {
	return slices.ContainsFunc(e.story, func(l Line) bool { return l.API == "TxnOffsetCommit" }) &&
		slices.ContainsFunc(e.story, func(l Line) bool { return l.Program > 1 && l.joins }) &&
		!slices.ContainsFunc(e.story, func(l Line) bool { return l.Change != "" && l.Change != Started })
}

// readBetween reports whether the program may have fetched the record key between the requests first and last. It is
// not certain, because the request log lists only some keys of a large Fetch.
func (e *evidence) readBetween(key string, first, last *Line) bool {
	mayHaveIt := func(p Part) bool { return slices.Contains(p.Keys, key) || p.Records > len(p.Keys) }
	return slices.ContainsFunc(e.story, func(l Line) bool {
		between := first.Ms < l.AnsweredMs && l.AnsweredMs <= last.Ms
		return between && l.hasRecords() && slices.ContainsFunc(l.Parts, mayHaveIt)
	})
}

// withoutReportedLosses returns all without the lost records that no broker had acknowledged. It applies to a producer
// that exited with an error, and so has reported those records as failed.
func (e *evidence) withoutReportedLosses(all []Wrong) (wrong []Wrong) {
	for _, w := range all {
		w.Lost = slices.DeleteFunc(w.Lost, func(key string) bool {
			return !slices.ContainsFunc(e.writes(key), func(l *Line) bool { return l.Acks == 0 || l.OK() && l.Act == "" })
		})
		if w.isNotable() {
			wrong = append(wrong, w)
		}
	}
	return wrong
}

// writes returns the Produce requests that write a result of the input record key to an output topic.
func (e *evidence) writes(key string) (all []*Line) {
	for i := range e.story {
		l := &e.story[i]
		if l.API == "Produce" && slices.ContainsFunc(l.Parts, func(p Part) bool {
			return slices.Contains(e.outputs, p.Topic) && slices.ContainsFunc(p.Keys, func(written string) bool { return mentions(written, key) })
		}) {
			all = append(all, l)
		}
	}
	return all
}

// committed returns the first commit that covers the input record key and neither failed nor was kept from the broker, or nil.
func (e *evidence) committed(key string) *Line {
	topic, at, read := readAt(e.story, key)
	if !read {
		return nil
	}
	for i := range e.story {
		l := &e.story[i]
		if !l.commits() || l.failed() || l.unsent() {
			continue
		}
		if slices.ContainsFunc(l.Parts, func(p Part) bool { return p.Topic == topic && p.Partition == at.Partition && p.finishes(at.Offset) }) {
			return l
		}
	}
	return nil
}

// readsUncommitted reports whether the program fetched with read_uncommitted from a topic that it had written to in a transaction.
func (e *evidence) readsUncommitted() bool {
	var transactional []string
	for i := range e.story {
		l := &e.story[i]
		if l.API == "Produce" && l.Txid != "" {
			transactional = append(transactional, l.topics()...)
		}
		if l.Uncommitted && slices.ContainsFunc(l.topics(), func(topic string) bool { return slices.Contains(transactional, topic) }) {
			return true
		}
	}
	return false
}

// commitRejected reports whether the broker rejected a commit because the member had lost its partitions in a rebalance.
func (e *evidence) commitRejected() bool {
	return slices.ContainsFunc(e.story, func(l Line) bool {
		return l.commits() && slices.ContainsFunc(l.Codes, func(code string) bool {
			return code == "ILLEGAL_GENERATION" || code == "UNKNOWN_MEMBER_ID" || code == "REBALANCE_IN_PROGRESS"
		})
	})
}
