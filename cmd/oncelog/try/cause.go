package try

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
)

// explain says what a mistake is, and what to do, in the words of the program's client.
func (e *evidence) explain(name string, run int) Cause {
	m, known := mistakes[name]
	if !known {
		m = serviceMistakes[name]
	}
	said := clientWords(e.client).say(m.remedy, len(e.outputs) > 0)
	return Cause{Name: name, Run: run, What: m.what, Advice: cmp.Or(said, m.advice)}
}

// evidence is what a run has recorded, as far as causes are found in it.
type evidence struct {
	story        []Line
	input        []*kgo.Record
	outputs      []string // topics
	commitsEarly bool     // Learned.CommitsFirst
	commitsNever bool     // Learned.NeverCommits
	fromEnd      bool     // a program asked for the end of its input
	producer     bool     // there is no input topic
	posted       bool     // the input comes by HTTP
	remembers    bool     // Learned.Remembers
	topics       int      // that get the input
	client       string   // Client.Name
}

// causes names the mistakes that a run shows. What is not recognised has no cause.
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

// lost finds why an input record has no effect.
func (e *evidence) lost(key string, inTopic bool) string {
	writes, commit := e.writes(key), e.committed(key)
	if inTopic && e.unstored(writes, commit) {
		return "acks"
	}
	if e.producer {
		return "gives-up"
	}
	// On a busy machine, a program whose timer commits can commit late, so one run shows little.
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

// endsInFailure reports whether the last of the writes to some topic has failed.
func endsInFailure(writes []*Line) bool {
	last := map[string]*Line{}
	for _, l := range writes {
		for _, topic := range l.topics() {
			last[topic] = l
		}
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(last)), (*Line).failed)
}

// unstored says that the program took a record for stored when it had only been sent. What was not
// sent before its offset was committed is lost with any acks, if the program is killed. A run shows that only of a
// program that always commits first: a write with acks=0 may be on its way for longer than the commit after it.
func (e *evidence) unstored(writes []*Line, commit *Line) bool {
	isOutput := func(topic string) bool { return slices.Contains(e.outputs, topic) }
	blindly := func(l Line) bool { return !l.wantsAnswer() && slices.ContainsFunc(l.topics(), isOutput) }
	if !e.commitsEarly && slices.ContainsFunc(e.story, blindly) {
		return true
	}
	if len(writes) == 0 {
		// What a producer with acks=0 sends on a connection that has failed shows nowhere.
		return slices.ContainsFunc(e.story, func(l Line) bool { return !l.wantsAnswer() && l.failed() })
	}
	return slices.ContainsFunc(writes, func(l *Line) bool {
		killed := l.Act != "" && l.Hangs
		return l.Acks == 1 && l.OK() || !l.wantsAnswer() && !(killed && commit != nil && commit.precedes(l))
	})
}

// rebalancedBefore says that the program knew of a rebalance when it sent a commit.
func (e *evidence) rebalancedBefore(commit *Line) bool {
	return slices.ContainsFunc(e.story, func(l Line) bool {
		return l.Program == commit.Program && l.Ms < commit.Ms && l.API == "Heartbeat" && slices.Contains(l.Codes, "REBALANCE_IN_PROGRESS")
	})
}

// failed says that the program was told that a request came to nothing, or lost the
// connection over it.
func (l *Line) failed() bool {
	lost := l.Act != "" && l.Act != fault.Hold && !l.Hangs
	return lost || len(l.Codes) > 0
}

// unsent says that a request was kept from the broker.
func (l *Line) unsent() bool {
	return l.Act == fault.Drop || l.HeldBack && l.AnsweredMs == 0
}

// inGroup says that the program has asked for the offsets of a group, or would have committed some.
func (e *evidence) inGroup() bool {
	return slices.ContainsFunc(e.story, func(l Line) bool { return l.joins || l.Group != "" || l.commits() })
}

// doubled finds why an input record has an effect too many.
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
	case e.refused():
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

// onlyRebalanced reports whether a program that commits offsets in its transactions ran to the end, beside a second instance.
func (e *evidence) onlyRebalanced() bool {
	return slices.ContainsFunc(e.story, func(l Line) bool { return l.API == "TxnOffsetCommit" }) &&
		slices.ContainsFunc(e.story, func(l Line) bool { return l.Program > 1 && l.joins }) &&
		!slices.ContainsFunc(e.story, func(l Line) bool { return l.Change != "" && l.Change != Started })
}

// readBetween says that a program may have got a record between two of its requests. Not all records of a Fetch are named.
func (e *evidence) readBetween(key string, first, last *Line) bool {
	mayHaveIt := func(p Part) bool { return slices.Contains(p.Keys, key) || p.Records > len(p.Keys) }
	return slices.ContainsFunc(e.story, func(l Line) bool {
		between := first.Ms < l.AnsweredMs && l.AnsweredMs <= last.Ms
		return between && l.hasRecords() && slices.ContainsFunc(l.Parts, mayHaveIt)
	})
}

// promised leaves out the records that a producer has reported as failed: it ended with an
// error, and no broker had acknowledged them.
func (e *evidence) promised(all []Wrong) (wrong []Wrong) {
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

// writes lists the requests that write a record's result.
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

// committed finds the first commit that covers an input record, and that nothing kept from
// the broker.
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

// readsUncommitted says that a consumer reads a topic without isolation that has
// transactions.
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

// refused says that a commit came from a member that had lost its partitions.
func (e *evidence) refused() bool {
	return slices.ContainsFunc(e.story, func(l Line) bool {
		return l.commits() && slices.ContainsFunc(l.Codes, func(code string) bool {
			return code == "ILLEGAL_GENERATION" || code == "UNKNOWN_MEMBER_ID" || code == "REBALANCE_IN_PROGRESS"
		})
	})
}
