package try

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/lazy"
)

const (
	committedWrites = 12
	abortedWrites   = 4
)

// noAbortedRecord is the problem of a harmless run for which arrangeTransactions found no record to copy.
const noAbortedRecord = "no aborted record was written: each key has fewer results than records. Add a record with a new key to --data"

// inputScript is the order in which the producers A and B write input from transactions. Clients have mishandled an abort
// between two commits of one producer, overlapping transactions, and the markers between single records.
var inputScript = "A:input A:commit A:extra A:abort A:input A:commit A:extra B:extra B:abort B:input A:extra B:commit A:abort" +
	strings.Repeat(" A:input A:commit", committedWrites-3)

// arrangeTransactions divides the input among the writes of inputScript, and makes the extra records that are aborted. The
// committed records are those of the baseline run, so a correct program has the same results.
func (t *trial) arrangeTransactions(ctx context.Context) error {
	partitions := map[story.TopicPartition][]int{}
	for i, r := range t.input {
		partitions[t.partitionOf(r)] = append(partitions[t.partitionOf(r)], i)
	}
	input, extra := make([][]*kgo.Record, committedWrites), make([][]*kgo.Record, abortedWrites)
	t.writes = map[string][][]*kgo.Record{"input": input, "extra": extra}
	models, filtered := map[string][]int{}, t.evidence().WithoutResult(t.learned.Yields...)
	if len(t.learned.Aggregates) > 0 { // Its records are combined, not filtered.
		filtered = nil
	}
	committedFirst := map[int]bool{}
	for i, r := range t.input {
		at, one := t.partitionOf(r), *r
		nth, of := slices.Index(partitions[at], i), len(partitions[at])
		write := nth * committedWrites / max(of, committedWrites)
		if nth == of-1 { // a program has read a partition only when it has passed the aborted records
			write = committedWrites - 1
		}
		committedFirst[i] = write == 0
		one.Partition = max(at.Partition, 0)
		input[write] = append(input[write], &one)
		if len(filtered) == len(t.input) || !slices.Contains(filtered, story.Identity(r.Key, r.Value)) {
			models[r.Topic] = append(models[r.Topic], i)
		}
	}
	for _, topic := range topicsOf(t.input) {
		ids := findEventIDs(copiesFor(topic, t.plain))
		for write := 0; write < abortedWrites && len(models[topic]) > 0; write++ {
			model := models[topic][write%len(models[topic])]
			renewed := ids
			if write == 0 && committedFirst[model] {
				renewed = nil // An id may refer to a row that must exist. This copy follows its model, so it cannot displace it.
			}
			other, err := t.renamed(ctx, model, renewed)
			if err != nil {
				return err
			}
			other.Partition = max(t.partitionOf(t.input[models[topic][0]]).Partition, 0)
			extra[write], t.omitted = append(extra[write], other), append(t.omitted, other)
			if write == 0 && t.settings.Data+t.settings.Before != "" { // the program may ignore keys that are not in its database
				same := *t.input[model]
				same.Partition = other.Partition
				extra[write] = append(extra[write], &same)
			}
		}
	}
	return nil
}

// renamed returns a copy of input record i with a key, and a name for --match, that no other record has. It adds both to t.aborted.
// It also renews the given ids, so that a program that deduplicates does not take the original for a repeat of the copy.
func (t *trial) renamed(ctx context.Context, i int, ids eventIDs) (*kgo.Record, error) {
	m, err := t.inputMatcher()
	if err != nil {
		return nil, err
	}
	taken := map[string]bool{}
	for _, r := range t.plain {
		name, _ := m.Line(string(r.Value))
		taken[name], taken[story.Identity(r.Key, r.Value)] = true, true
	}
	one, value := *t.input[i], string(t.plain[i].Value)
	matched, _ := m.Line(value)
	for _, name := range slices.Compact([]string{matched, story.Identity(one.Key, one.Value)}) {
		if name == "" {
			continue
		}
		next := nextName(name)
		for taken[next] || slices.Contains(t.aborted, next) {
			next = nextName(next)
		}
		t.aborted, value = append(t.aborted, next), story.ReplaceWord(value, name, next)
		if string(one.Key) == name {
			one.Key = []byte(next)
		}
	}
	value, one.Headers = ids.renew(value, one.Headers)
	if one.Value != nil && (t.settings.Schema != "" || bytes.Equal(one.Value, t.plain[i].Value)) { // or else a fixture has encoded it
		one.Value = []byte(value)
	}
	encoded, err := t.encode(ctx, []*kgo.Record{&one})
	if err != nil {
		return nil, err
	}
	return encoded[0], nil
}

var (
	lastNumber = lazy.Regexp(`(?s)^(.*?)(\d{1,9})(\D*)$`)
	uuidParts  = lazy.Regexp(`(?i)^([\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{4})([\da-f]{8})$`)
)

// nextName increments the last number in name, or appends one. A UUID stays a UUID.
func nextName(name string) string {
	if parts := uuidParts().FindStringSubmatch(name); parts != nil {
		n, _ := strconv.ParseUint(parts[2], 16, 32) // it has eight digits
		return fmt.Sprintf("%s%08x", parts[1], uint32(n+1))
	}
	parts := lastNumber().FindStringSubmatch(name)
	if parts == nil {
		return name + "2"
	}
	n, _ := strconv.Atoi(parts[2]) // it has at most nine digits
	return fmt.Sprintf("%s%0*d%s", parts[1], len(parts[2]), n+1, parts[3])
}

// feedTransactions writes t.writes to each input topic as inputScript specifies.
func (t *trial) feedTransactions(ctx context.Context) (err error) {
	producers, open := map[string]*kgo.Client{}, map[string]bool{}
	for _, name := range []string{"A", "B"} {
		own := []kgo.Opt{kgo.TransactionalID(story.OwnClient + "-" + name), kgo.RecordPartitioner(kgo.ManualPartitioner())}
		if producers[name], err = kgo.NewClient(append(t.cluster.directOpts(), own...)...); err != nil {
			return err
		}
		defer producers[name].Close()
	}
	for step := range strings.FieldsSeq(inputScript) {
		name, action, _ := strings.Cut(step, ":")
		if !open[name] {
			if err := producers[name].BeginTransaction(); err != nil {
				return fmt.Errorf("begin a transaction for the input: %w", err)
			}
		}
		if open[name] = action == "input" || action == "extra"; open[name] {
			err = t.cluster.writeWith(ctx, producers[name], t.settings.Inputs, t.writes[action][0], action == "input")
			t.writes[action] = t.writes[action][1:]
		} else {
			err = producers[name].EndTransaction(ctx, action == "commit")
		}
		if err != nil {
			return fmt.Errorf("input from transactions: %w", err)
		}
	}
	return nil
}
