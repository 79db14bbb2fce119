package judge

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// doubled returns the name of the mistake that duplicated the record key in the output effect, or "" if the run shows none.
func (e *Observation) doubled(key, effect string) string {
	inTopic, writes := slices.Contains(e.Outputs, effect), e.workOn(key, effect)
	again := e.redelivered(key) || e.usualDeliveries(key) == 1 && byTwoInstances(writes)
	switch {
	case !e.Producer && !e.inGroup() && !e.resumes() && e.restarted() && again:
		return "no-group"
	case again && e.commitsOneBehind(key):
		return "offset-one-behind"
	case !inTopic && again && !e.Producer && !slices.Contains(e.Services, effect) && e.missedCommit(key, e.deliveriesOf(key)):
		return "effect-and-offset-apart"
	case !inTopic || len(writes) == 0:
		return ""
	case e.readsUncommitted(key):
		return "reads-uncommitted"
	}
	first, last := writes[0], writes[len(writes)-1]
	readAgain := e.readBetween(key, first, last) && (again || e.usualDeliveries(key) == 1)
	retried := first.Program == last.Program && !readAgain &&
		e.has(func(l *story.Line) bool { return l.API == "Produce" && l.Program == first.Program && l.Failed() })
	switch {
	case first.Txid != "":
		return e.doubledInTransaction(key, writes)
	case retried && e.resentAfterRejection(first, last):
		return "resent-with-rejected"
	case retried && first.ProducerID < 0:
		return "no-idempotence"
	case retried && first != last:
		return "sent-as-new"
	case e.Producer || !again && !readAgain:
		return ""
	case e.sentFromDatabase(key, first, last):
		return "marked-after-send"
	case e.commitRejected():
		return "revoked-partition"
	case e.missedCommit(key, writes):
		return "output-and-offset-apart"
	}
	return ""
}

func (e *Observation) deliveriesOf(key string) []*story.Line {
	return e.lines(func(l *story.Line) bool { return l.Delivers(key) })
}

// missedCommit reports whether something came between an attempt at the record key and its commit. The attempts are its writes,
// or its deliveries.
// That is a crash, a pause, a failed commit, or a rebalance before the commit.
func (e *Observation) missedCommit(key string, attempts []*story.Line) bool {
	if len(attempts) > 0 && e.neverCommitsPartition(key, attempts[len(attempts)-1]) {
		return false
	}
	for i, attempt := range attempts {
		isRepeated := i+1 < len(attempts)
		keptFromCommit := e.has(func(l *story.Line) bool {
			ends := l.Change == story.Killed || l.Change == story.Exited || l.Change == story.Stalled
			interrupts := ends && isRepeated || l.Change == story.Paused || l.Commits() && l.Failed() && l.Ms > attempt.Ms
			return l.Program == attempt.Program && interrupts && !e.isCommittedAt(key, l.Ms)
		})
		if keptFromCommit || isRepeated && e.rebalancedBeforeCommit(key, attempt, attempts[i+1]) {
			return true
		}
	}
	return false
}

// neverCommitsPartition reports whether no commit of the run names the partition of the record key, although the instance of the
// last attempt at it has committed others since. The record is then repeated after any restart, whenever that comes.
func (e *Observation) neverCommitsPartition(key string, last *story.Line) bool {
	records := e.recordsOf(key)
	commits := e.lines(func(l *story.Line) bool { return l.Commits() && !l.Acknowledges() })
	follows := func(l *story.Line) bool { return l.Program == last.Program && l.Ms > max(last.Ms, last.AnsweredMs) }
	namesPartition := func(l *story.Line) bool {
		return slices.ContainsFunc(records, func(r *kgo.Record) bool { return setsOffsetOf(l, r) })
	}
	return len(records) > 0 && slices.ContainsFunc(commits, follows) && !slices.ContainsFunc(commits, namesPartition)
}

// isCommittedAt reports whether commits had taken effect for all input records with the key before the time ms.
func (e *Observation) isCommittedAt(key string, ms float64) bool {
	records := e.recordsOf(key)
	return len(records) > 0 && !slices.ContainsFunc(records, func(r *kgo.Record) bool {
		commit := e.appliedCommit(r)
		return commit == nil || commit.Ms >= ms
	})
}

// rebalancedBeforeCommit reports whether the partition was assigned anew between two attempts at the record key, and the instance
// of the first had not come to commit it. If it has committed that record, or only other partitions before a rebalance could
// take the record's partition from it, it has another mistake.
func (e *Observation) rebalancedBeforeCommit(key string, first, next *story.Line) bool {
	follows := func(l, earlier *story.Line) bool {
		return l.Program == first.Program && earlier.Ms < l.Ms && l.Ms < max(next.Ms, next.AnsweredMs)
	}
	delivery := cmp.Or(e.last(func(l *story.Line) bool { return precedes(l, first) && l.Delivers(key) }), first)
	reassigned := next.Program != first.Program || e.has(func(l *story.Line) bool { return follows(l, delivery) && l.Joins })
	omitsPartitions := e.omitsPartitions(first.Program)
	return reassigned && !e.has(func(l *story.Line) bool {
		leavesPending := func(r *kgo.Record) bool {
			return !covers(l, r) && (setsOffsetOf(l, r) || !omitsPartitions && e.mayLosePartitions(delivery, l))
		}
		return follows(l, first) && l.Commits() && e.applied(l) && !slices.ContainsFunc(e.recordsOf(key), leavesPending)
	})
}

// mayLosePartitions reports whether the instance that sent commit took part in a rebalance between delivery and commit. A client
// leaves revoked partitions out of a commit, unless the program names the offsets.
func (e *Observation) mayLosePartitions(delivery, commit *story.Line) bool {
	return e.has(func(l *story.Line) bool {
		// A story has only those heartbeats that a fault has hit, or whose response has an error or an assignment.
		rebalances := l.Joins || l.API == "SyncGroup" || l.API == "ConsumerGroupHeartbeat"
		return rebalances && l.Program == commit.Program && delivery.Ms < l.AnsweredMs && l.Ms < commit.Ms
	})
}

// omitsPartitions reports whether the first commit of an instance, before any rebalance, lacks the partition of a record whose
// result it had written.
func (e *Observation) omitsPartitions(program int) bool {
	deliveries := e.lines(func(l *story.Line) bool { return l.Program == program && l.HasRecords() })
	commits := e.lines(func(l *story.Line) bool { return l.Program == program && l.Commits() })
	if len(deliveries) == 0 || len(commits) == 0 || e.mayLosePartitions(deliveries[0], commits[0]) {
		return false
	}
	writes := e.lines(func(l *story.Line) bool { return l.Program == program && l.IsWork() && l.Ms < commits[0].Ms })
	return slices.ContainsFunc(e.Written, func(r *kgo.Record) bool {
		key := story.Identity(r.Key, r.Value)
		return !setsOffsetOf(commits[0], r) && slices.ContainsFunc(writes, func(l *story.Line) bool { return names(l, key) })
	})
}

// resentAfterRejection reports whether the write first was acknowledged, another partition of its request was rejected,
// and the write last followed that response.
func (e *Observation) resentAfterRejection(first, last *story.Line) bool {
	return first.OK() && !first.Failed() && last.Ms >= first.AnsweredMs && e.has(func(l *story.Line) bool {
		return l.SameRequest && l.Port == first.Port && l.Ms == first.Ms
	})
}

// sentFromDatabase reports whether the Produce request last came from another instance than first, and that instance had used
// a database, but had not yet fetched the record key. So no offset has caused the duplicate.
//
// If the restarted instance fetches the record before it sends the row again, the offset is blamed
// wrongly.
func (e *Observation) sentFromDatabase(key string, first, last *story.Line) bool {
	isEarlier := func(l *story.Line) bool {
		return l.Program == last.Program && l.AnsweredMs > 0 && l.AnsweredMs <= last.Ms
	}
	mayHaveIt := func(p story.Part) bool { return slices.Contains(p.Keys, key) || p.Records > len(p.Keys) }
	fetched := e.has(func(l *story.Line) bool {
		return isEarlier(l) && l.HasRecords() && slices.ContainsFunc(l.Parts, mayHaveIt)
	})
	return first.Program != last.Program && !fetched && e.has(func(l *story.Line) bool { return isEarlier(l) && l.API == story.APIRequest })
}

// byTwoInstances reports whether the first and the last of the requests come from different instances.
func byTwoInstances(requests []*story.Line) bool {
	return len(requests) > 1 && requests[0].Program != requests[len(requests)-1].Program
}

// doubledInTransaction is doubled for a record whose results the given requests wrote in transactions.
func (e *Observation) doubledInTransaction(key string, writes []*story.Line) string {
	writes = slices.DeleteFunc(writes, func(l *story.Line) bool { return !e.applied(l) })
	if len(writes) < 2 {
		return ""
	}
	first, last, records := writes[0], writes[len(writes)-1], e.recordsOf(key)
	end := e.commitOf(first)
	switch {
	case end == nil || end == e.commitOf(last):
		return ""
	case first.Program == last.Program && end.Failed():
		return "transaction-repeated"
	case !e.Producer && e.redelivered(key) && !e.has(func(l *story.Line) bool { return l.API == "TxnOffsetCommit" }):
		return "offset-outside-transaction"
	case len(records) != 1 || !e.redelivered(key): // it is not known which record a write belongs to
		return ""
	}
	for _, write := range writes {
		end := e.commitOf(write)
		offsets := e.last(func(l *story.Line) bool { return covers(l, records[0]) && e.commitOf(l) == end })
		replaced := e.has(func(l *story.Line) bool {
			return offsets != nil && l.Program > write.Program && l.Joins && l.Ms < offsets.AnsweredMs
		})
		switch {
		case offsets == nil && e.onlyRebalanced():
			return "revoked-in-transaction"
		case offsets == nil:
			return "offsets-in-later-transaction"
		case replaced && offsets.NoGeneration:
			return "offsets-without-generation"
		case e.readWhilePending(key, end):
			return "pending-offsets"
		}
	}
	return ""
}

// readWhilePending reports whether a later instance got the record key after the commit end, and before its markers were written.
func (e *Observation) readWhilePending(key string, end *story.Line) bool {
	return end != nil && e.has(func(l *story.Line) bool {
		return l.Program > end.Program && l.Delivers(key) && end.Ms < l.Ms && l.AnsweredMs < e.MarkersMs
	})
}

// commitsOneBehind reports whether the program committed the offset of the record key itself, and ended each partition
// with a commit of its last record's offset.
func (e *Observation) commitsOneBehind(key string) bool {
	commitsAt := func(r *kgo.Record) bool {
		return e.has(func(l *story.Line) bool {
			return l.Commits() && !l.Acknowledges() && slices.ContainsFunc(l.Parts, func(p story.Part) bool {
				return p.Topic == r.Topic && p.Partition == r.Partition && p.Offset == r.Offset
			})
		})
	}
	ends := map[story.TopicPartition]*kgo.Record{}
	for _, r := range e.Written {
		ends[story.At(r.Topic, r.Partition)] = r
	}
	for _, r := range ends {
		if !commitsAt(r) || e.firstCommit(r) != nil {
			return false
		}
	}
	return len(ends) > 0 && slices.ContainsFunc(e.recordsOf(key), commitsAt)
}

// readsUncommitted reports whether the program wrote the record key in a transaction that it did not commit, and fetched
// it from that topic with read_uncommitted.
func (e *Observation) readsUncommitted(key string) bool {
	return e.has(func(fetch *story.Line) bool {
		return fetch.Uncommitted && fetch.Delivers(key) && e.has(func(l *story.Line) bool {
			return l.Txid != "" && carries(l, key, func(topic string) bool { return slices.Contains(fetch.Topics(), topic) }) && !e.applied(l)
		})
	})
}

// A Repetition counts how often a program has got an input record, and has written its result to one topic or service.
type Repetition struct {
	Key, Output   string
	Reads, Writes int
}

// MostRepeated returns the Repetition with the most successful writes, among the records whose key is unique.
func (e *Observation) MostRepeated() (most Repetition) {
	records, writes := e.uniqueRecords(), map[Repetition]int{}
	count := func(key, output string) {
		of := Repetition{Key: key, Output: output}
		if writes[of]++; records[key] != nil && writes[of] > most.Writes {
			most = Repetition{Key: key, Output: output, Writes: writes[of]}
		}
	}
	for _, l := range e.lines(func(l *story.Line) bool { return l.IsWork() && arrived(l) && !l.ServiceStep().OnlyReads() }) {
		count(l.Record, l.Service)
		for _, p := range l.Parts {
			for _, key := range p.Names() {
				count(key, p.Topic)
			}
		}
	}
	most.Reads = e.deliveries(most.Key)
	return most
}
