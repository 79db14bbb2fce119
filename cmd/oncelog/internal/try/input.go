package try

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// generate returns the default input: JSON records with distinct keys, such as order-1, order-2 and so on for the topic
// orders. It returns nil for a program without input.
func generate(s *config.Settings) (all []*kgo.Record) {
	if s.IsProducer() {
		return nil
	}
	name := "order"
	if len(s.Inputs) > 0 {
		name = strings.TrimSuffix(s.Inputs[0], "s")
	}
	for i := range cmp.Or(s.Records, 24) {
		key := fmt.Sprintf("%s-%d", name, i+1)
		value := fmt.Sprintf(`{"id":%q,"number":%d,"amount":%d}`, key, i+1, 100*(i+1))
		all = append(all, &kgo.Record{Key: []byte(key), Value: []byte(value)})
	}
	return all
}

// encode registers the schema for each input topic, and returns the records encoded with it.
func (t *trial) encode(ctx context.Context, plain []*kgo.Record) (encoded []*kgo.Record, _ error) {
	if t.settings.Schema == "" {
		return plain, nil
	}
	var encode func([]byte) ([]byte, error)
	for _, topic := range t.settings.Inputs { // all get the same schema ID
		var err error
		if encode, err = t.encoder(ctx, t.cluster.schemaClient, topic); err != nil {
			return nil, err
		}
	}
	for i, r := range plain {
		one := *r
		if r.Value != nil {
			var err error
			if one.Value, err = encode(r.Value); err != nil {
				return nil, misfitError(t.settings, i+1, r.Value, err)
			}
		}
		encoded = append(encoded, &one)
	}
	return encoded, nil
}

// misfitError returns the error, with advice, for input record n, whose value the schema has refused with err.
func misfitError(s *config.Settings, n int, value []byte, err error) error {
	if s.Data != "" {
		return fmt.Errorf("record %d of --data %s does not fit --schema %s: %w", n, s.Data, s.Schema, err)
	}
	return fmt.Errorf("--schema %s needs --data FILE with records of that schema, as JSON lines or CSV. "+
		"Without it, the values are like %s, and %w", s.Schema, value, err)
}

// arrange prepares the input for the failure f. It holds back the records that are to arrive during or after the failure.
// If the program starts at the end of a topic, it gives its groups offsets: otherwise each kill would lose records for
// that reason, and hide all other harm.
func (t *trial) arrange(ctx context.Context, f plan.Failure) error {
	if t.learned == nil || len(t.settings.Inputs) == 0 {
		return nil
	}
	if f.Act == plan.Nothing {
		continues := t.learned.Stays || t.learned.CommitsLast
		if t.control && t.learned.MayAggregate && continues {
			t.withheld = laterPart(t.input)
		}
		return nil
	}
	k, err := plan.KindOf(f.Act)
	if err != nil {
		return err
	}
	atWork := t.learned.IsFirst(f.Step) && (f.Step.API == "Produce" || f.Step.Service != "") // a later step may need all the input
	rebalancesAtWrite := f.Act == plan.RebalanceAtWrite || f.Act == plan.RebalancePastWrite
	switch {
	case k.Transactional:
		if err := t.arrangeTransactions(ctx); err != nil {
			return err
		}
	case f.Act == plan.Restart:
		t.withheld = laterPart(t.input)
	case f.Act == plan.QuietRestart:
		t.withheld = afterQuiet(t.input, t.evidence().WithResult(t.learned.Yields...))
	case f.Act == plan.Backlog && t.learned.Stays:
		t.withheld = lastOfEachPartition(t.input, t.partitionOf, backlogParts)
	case k.Arriving:
		t.withheld = t.input[len(t.input)-len(t.input)*2/3:]
	case k.Survived && atWork && t.learned.Stays, k.Second && atWork && f.Step.Service != "", rebalancesAtWrite:
		// After an error, a restart would otherwise repair what the next commit loses.
		t.withheld = lastOfEachPartition(t.input, t.partitionOf, 4)
	}
	if t.learned.StartsAtEnd && f.Act != plan.KillNewGroup {
		return t.cluster.commitBeginning(ctx, t.learned.Groups, t.settings.Inputs)
	}
	return nil
}

// partitionOf returns where the input record r is written. Records without a key count as one partition.
func (t *trial) partitionOf(r *kgo.Record) story.TopicPartition {
	switch {
	case t.settings.Fixture:
		return story.At(r.Topic, r.Partition)
	case r.Key == nil:
		return story.At("", -1)
	}
	return story.At("", int32(kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(r, int(t.settings.Partitions))))
}

// lastOfEachPartition divides the records of each partition that has several into parts, and returns the last parts in their order.
func lastOfEachPartition(input []*kgo.Record, partitionOf func(*kgo.Record) story.TopicPartition, parts int) (last []*kgo.Record) {
	total, seen := map[story.TopicPartition]int{}, map[story.TopicPartition]int{}
	for _, r := range input {
		total[partitionOf(r)]++
	}
	for _, r := range input {
		at := partitionOf(r)
		if seen[at]++; seen[at] > max(total[at]*(parts-1)/parts, 1) {
			last = append(last, r)
		}
	}
	return last
}

// feed produces the input records to each input topic, except for those that are held back.
func (t *trial) feed(ctx context.Context) error {
	if t.writes != nil {
		return t.feedTransactions(ctx)
	}
	later := map[*kgo.Record]bool{}
	for _, r := range t.withheld {
		later[r] = true
	}
	now := slices.DeleteFunc(slices.Clone(t.input), func(r *kgo.Record) bool { return later[r] })
	if err := t.cluster.write(ctx, t.settings.Inputs, now); err != nil {
		return err
	}
	return t.cluster.write(ctx, t.settings.Inputs, t.duplicates)
}

// feedWithheld produces up to n of the input records that were held back to each input topic.
func (t *trial) feedWithheld(ctx context.Context, n int) error {
	next := t.withheld[:min(n, len(t.withheld))]
	if t.withheld = t.withheld[len(next):]; len(next) > 0 {
		t.cluster.traffic.noteActivity()
	}
	return t.cluster.write(ctx, t.settings.Inputs, next)
}
