package account

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// A part holds the writes to one partition.
type part struct {
	*history.Partition                    // also has those of deleted topics with its name
	current            *history.Partition // since the partition was created
	hasWrites          bool               // the events have all writes of the period
	wasReplaced        bool               // it was deleted after a write of the period, and created again
	coveredEnd         int64              // each offset before it has the event of its write
}

// findPartitions sets p.partitions and p.lacksFetches.
func (p *period) findPartitions() {
	p.partitions = map[string][]int32{}
	for name, topic := range p.Sources.Topics {
		p.partitions[name] = topic.Partitions
	}
	for _, id := range p.History.PartitionIDs() {
		if p.Sources.Topics != nil && !p.isGone(id) || strings.HasPrefix(id.Topic, "__") { // the brokers' own
			continue
		}
		// A partition that the brokers do not list was deleted.
		if p.Sources.Topics == nil || len(inPeriod(p, p.History.Partition(id).Batches)) > 0 {
			p.partitions[id.Topic] = append(slices.Clip(p.partitions[id.Topic]), id.Partition)
		}
	}
	maps.DeleteFunc(p.partitions, func(name string, _ []int32) bool { return !p.selects(name) })
	for name := range p.partitions {
		p.lacksFetches = p.lacksFetches || !p.coversFetches(name)
	}
}

func (s Scope) selectsAll() bool { return len(s.Topics) == 0 && s.Group == "" }

// selects reports whether the scope includes a topic. That of the schema registry must be named.
func (p *period) selects(topic string) bool {
	return len(p.Scope.Topics) == 0 && topic != history.SchemasTopic || slices.Contains(p.Scope.Topics, topic)
}

func (p *period) part(id history.PartitionID) *part {
	if p.parts[id] == nil {
		current := p.History.Partition(id).SinceCreated()
		one := &part{Partition: p.History.Partition(id), current: current}
		one.wasReplaced = len(inPeriod(p, one.Batches)) > len(inPeriod(p, current.Batches))
		one.hasWrites = !p.Partial && (p.active != nil || !one.wasReplaced && current.CoversAllWrites())
		one.coveredEnd = current.CoveredEnd()
		p.parts[id] = one
	}
	return p.parts[id]
}

// writes holds what clients have written to one topic.
type writes struct {
	span
	topic                    string
	exact                    bool
	wasReplaced              bool // see part
	records                  int64
	partitions               int
	clients                  tally // of records
	aborted, open, truncated int64
	deleted                  int64 // those before the log start offset
	retries                  int   // batches that the broker has recognized by their sequence numbers
	failed                   *failures
	isGone                   bool // the topic was deleted after these writes
}

// allWrites returns the facts of the selected topics. If a group is selected, these are the topics of the given readers.
func (p *period) allWrites(readers []*reading) (all []*writes) {
	failed := p.failedWrites()
	names := slices.AppendSeq(slices.Collect(maps.Keys(p.partitions)), maps.Keys(failed))
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if p.Group == "" || slices.ContainsFunc(readers, func(r *reading) bool { return r.topics[topic] != nil }) {
			all = append(all, p.writesTo(topic, cmp.Or(failed[topic], new(failures))))
		}
	}
	return all
}

// hasOnlyTheTestWritten reports whether the test or its fixture has written records, and certainly no other client has tried to.
func hasOnlyTheTestWritten(all []*writes) bool {
	isOther := func(client string) bool { return client != theTest && client != theFixture }
	var records int64
	for _, w := range all {
		if !w.exact || w.wasReplaced || len(w.failed.kinds) > 0 || slices.ContainsFunc(w.clients.names, isOther) {
			return false
		}
		records += w.records
	}
	return records > 0
}

// topicLines returns a line for each topic with writes, and for the others.
func (p *period) topicLines(all []*writes) (lines []Line) {
	var empty, unknown []string
	for _, w := range all {
		switch {
		case p.hidden[w.topic] != nil, p.omits(w.topic):
		case w.first != 0:
			lines = append(lines, Line{AboutTopic, topicSubject(w.topic), w.text(p.hasChanges), w.span})
		case w.exact:
			empty = append(empty, w.topic)
		default:
			unknown = append(unknown, w.topic)
		}
	}
	if len(all) == 0 && p.Sources.Topics != nil && p.selectsAll() {
		return []Line{{Kind: AboutTopic, Subject: "topics", Text: "the broker lists none"}} // permissions can hide some
	}
	return slices.Concat(lines, p.idleLines(empty, "no record was written"), p.idleLines(unknown, "it is not known what was written"))
}

func (p *period) writesTo(topic string, failed *failures) *writes {
	w := &writes{topic: topic, exact: !p.Partial, failed: failed}
	var batches []*history.Batch
	for _, partition := range p.partitions[topic] {
		one := p.part(history.PartitionID{Topic: topic, Partition: partition})
		own := inPeriod(p, one.Batches)
		batches, w.exact = append(batches, own...), w.exact && one.hasWrites
		w.partitions += min(len(own), 1)
		for _, a := range inPeriod(p, one.Attempts) {
			if a.Result == history.TakenForRetry {
				w.retries++
			}
		}
		isGone := p.isGone(history.PartitionID{Topic: topic, Partition: partition})
		w.wasReplaced = w.wasReplaced || one.wasReplaced || isGone
		w.deleted += p.deletedOf(history.PartitionID{Topic: topic, Partition: partition})
	}
	slices.SortFunc(batches, func(a, b *history.Batch) int { return a.Compare(b.Event) })
	for _, b := range batches {
		w.add(b)
	}
	w.isGone = len(batches) > 0 && p.Sources.Topics != nil && p.Sources.Topics[topic] == nil
	if failed.first != 0 {
		w.include(failed.first)
		w.include(failed.last)
	}
	return w
}

// deletedOf counts the records of the period that are before the log start offset of a partition.
func (p *period) deletedOf(id history.PartitionID) (n int64) {
	start := cmp.Or(p.Sources.Topics[id.Topic], new(Topic)).Starts[id.Partition]
	for _, b := range inPeriod(p, p.part(id).current.Batches) {
		if b.TruncatedBy == nil {
			n += max(min(b.LastOffset+1, start)-b.Offset, 0)
		}
	}
	return n
}

func (w *writes) add(b *history.Batch) {
	n := b.LastOffset - b.Offset + 1
	w.include(b.At)
	w.records += n
	w.clients.add(clientName(b.Client), n)
	switch t := b.Transaction; {
	case b.TruncatedBy != nil:
		w.truncated += n
	case t == nil || t.Committed:
	case t.Aborted:
		w.aborted += n
	default:
		w.open += n
	}
}

// text returns the clauses about w. hasFailures says that all failed writes are known.
func (w *writes) text(hasFailures bool) string {
	text := counted(w.records, "record", w.exact)
	if w.partitions > 1 {
		text += " in " + phrase.Count(w.partitions, "partition")
	}
	writers := w.clients.names
	if len(writers) > 1 {
		writers = w.clients.phrases(func(name string, n int64) string { return fmt.Sprintf("%s (%d)", name, n) })
	}
	clauses := []string{text + ", written by " + someOf(writers)}
	if w.records == 0 && w.exact {
		clauses[0] = "no record was written"
	} else if w.records == 0 {
		clauses[0] = "it is not known what was written"
	}
	for _, one := range []struct {
		n    int64
		fate string
	}{
		{w.aborted, "aborted"}, {w.open, "in a transaction that has not ended"}, {w.truncated, "removed after a change of the leader"},
		{w.deleted, "no longer stored (retention or DeleteRecords)"},
	} {
		if one.n > 0 {
			clauses = append(clauses, fmt.Sprintf("%d of them %s", one.n, one.fate))
		}
	}
	if w.retries > 0 {
		clauses = append(clauses, "idempotence kept "+phrase.Count(w.retries, "retried request")+" from being stored again")
	}
	if w.isGone {
		clauses = append(clauses, "the topic was deleted")
	} else if w.wasReplaced {
		clauses = append(clauses, "the topic was deleted and created again")
	}
	return strings.Join(append(clauses, w.failed.phrases("write", hasFailures)...), "; ")
}

// failedWrites returns the rejected and dropped writes to the selected topics.
func (p *period) failedWrites() map[string]*failures {
	all := map[string]*failures{}
	add := func(e *history.Event, outcome string) {
		if e.Topic != "" && p.selects(e.Topic) {
			all[e.Topic] = cmp.Or(all[e.Topic], new(failures))
			all[e.Topic].add(e, outcome)
		}
	}
	for _, r := range inPeriod(p, p.History.Rejections) {
		if r.API == kmsg.Produce.Int16() {
			add(r.Event, errorOutcome(r))
		}
	}
	for _, a := range inPeriod(p, p.History.Attempts) {
		if a.Result == history.Dropped {
			add(a.Event, dropped)
		}
	}
	return all
}
