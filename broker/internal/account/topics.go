package account

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/history"
	"github.com/oncelog/oncelog/protocol"
)

// A part holds the writes to one partition.
type part struct {
	*history.Partition                  // also has those of deleted topics with its name
	current            *history.History // since the partition was created
	hasWrites          bool             // the events have all writes of the period
	wasReplaced        bool             // it was deleted after a write of the period, and created again
	coveredEnd         int64            // each offset before it has the event of its write
}

// findPartitions sets p.partitions and p.parts.
func (p *period) findPartitions() {
	p.partitions = map[string][]int32{}
	for name, topic := range p.Sources.Topics {
		p.partitions[name] = topic.Partitions
	}
	for _, id := range p.History.PartitionIDs() {
		if p.Sources.Topics[id.Topic] != nil || strings.HasPrefix(id.Topic, "__") { // the brokers' own
			continue
		}
		// A topic that the brokers do not list was deleted.
		if p.Sources.Topics == nil || len(inPeriod(p, p.History.Partition(id).Batches)) > 0 {
			p.partitions[id.Topic] = append(p.partitions[id.Topic], id.Partition)
		}
	}
	maps.DeleteFunc(p.partitions, func(name string, _ []int32) bool { return !p.selects(name) })
}

func (p *period) selects(topic string) bool {
	return len(p.Scope.Topics) == 0 || slices.Contains(p.Scope.Topics, topic)
}

func (p *period) part(id history.PartitionID) *part {
	if p.parts[id] == nil {
		one := &part{Partition: p.History.Partition(id), current: p.History.SinceCreated(id)}
		current := one.current.Partition(id)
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
	exact                    bool
	records                  int64
	partitions               int
	clients                  tally // of records
	aborted, open, truncated int64
	failures                 []string
}

// topicLines returns a line for each topic with writes, and for the others. used has the topics of the selected readers.
func (p *period) topicLines(used map[string]bool) (lines []Line) {
	failures := p.failedWrites()
	names := slices.AppendSeq(slices.Collect(maps.Keys(p.partitions)), maps.Keys(failures))
	var empty, unknown []string
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if p.Group != "" && !used[topic] {
			continue
		}
		switch w := p.writesTo(topic, failures[topic]); {
		case w.first != 0:
			lines = append(lines, Line{AboutTopic, "topic " + topic, w.text(), w.span})
		case w.exact:
			empty = append(empty, topic)
		default:
			unknown = append(unknown, topic)
		}
	}
	if len(names) == 0 && p.Sources.Topics != nil && len(p.Scope.Topics) == 0 && p.Group == "" {
		return []Line{{Kind: AboutTopic, Subject: "topics", Text: "none exists"}}
	}
	return slices.Concat(lines, p.idleLines(empty, "no record was written"), p.idleLines(unknown, "it is not known what was written"))
}

// idleLines returns a line for each of a few topics without writes, or one for many, which names the newest.
func (p *period) idleLines(topics []string, text string) (lines []Line) {
	created := func(topic string) (at int64) {
		if leaders := p.History.Partition(history.PartitionID{Topic: topic}).Leaders; len(leaders) > 0 {
			return leaders[0].At
		}
		return 0
	}
	if len(topics) > maxNames {
		slices.SortStableFunc(topics, func(a, b string) int { return cmp.Compare(created(b), created(a)) })
		return []Line{{AboutTopic, protocol.Count(len(topics), "topic"), text + ": " + someOf(topics), span{last: created(topics[0])}}}
	}
	for _, topic := range topics {
		lines = append(lines, Line{AboutTopic, "topic " + topic, text, span{last: created(topic)}})
	}
	return lines
}

func (p *period) writesTo(topic string, failed *failures) *writes {
	w := &writes{exact: !p.Partial}
	var batches []*history.Batch
	for _, partition := range p.partitions[topic] {
		one := p.part(history.PartitionID{Topic: topic, Partition: partition})
		own := inPeriod(p, one.Batches)
		batches, w.exact = append(batches, own...), w.exact && one.hasWrites
		w.partitions += min(len(own), 1)
	}
	slices.SortFunc(batches, func(a, b *history.Batch) int { return a.Compare(b.Event) })
	for _, b := range batches {
		w.add(b)
	}
	if failed != nil {
		w.include(failed.first)
		w.include(failed.last)
		w.failures = failed.phrases(p.hasChanges)
	}
	return w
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

func (w *writes) text() string {
	text := counted(w.records, "record", w.exact)
	if w.partitions > 1 {
		text += " in " + protocol.Count(w.partitions, "partition")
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
	}{{w.aborted, "aborted"}, {w.open, "in a transaction that has not ended"}, {w.truncated, "removed after a change of the leader"}} {
		if one.n > 0 {
			clauses = append(clauses, fmt.Sprintf("%d of them %s", one.n, one.fate))
		}
	}
	return strings.Join(append(clauses, w.failures...), "; ")
}

// failedWrites returns the rejected and dropped writes to the selected topics.
func (p *period) failedWrites() map[string]*failures {
	all := map[string]*failures{}
	add := func(e *history.Event, outcome string) {
		if e.Topic != "" && p.selects(e.Topic) {
			all[e.Topic] = cmp.Or(all[e.Topic], &failures{noun: "write"})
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
