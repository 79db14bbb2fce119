package try

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/try/config"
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

// encodeInput registers the schema for each input topic, and encodes the input with it.
func (t *trial) encodeInput(ctx context.Context) error {
	if t.settings.Schema == "" {
		return nil
	}
	var encode func([]byte) ([]byte, error)
	for _, topic := range t.settings.Inputs { // all get the same schema ID
		var err error
		if encode, err = t.encoder(ctx, t.cluster.schemaClient, topic); err != nil {
			return err
		}
	}
	t.input = nil
	for i, r := range t.plain {
		one := *r
		if r.Value != nil {
			var err error
			if one.Value, err = encode(r.Value); err != nil {
				return fmt.Errorf("input record %d does not fit --schema %s: %w. Give other records with --data", i+1, t.settings.Schema, err)
			}
		}
		t.input = append(t.input, &one)
	}
	return nil
}

// feed produces the input records to each input topic, except for the last t.withheld, which are to arrive during a failure.
func (t *trial) feed(ctx context.Context) error {
	return t.cluster.write(ctx, t.settings.Inputs, t.input[:len(t.input)-t.withheld])
}

// feedWithheld produces up to n of the input records that were held back to each input topic.
func (t *trial) feedWithheld(ctx context.Context, n int) error {
	rest := t.input[len(t.input)-t.withheld:]
	n = min(n, len(rest))
	t.withheld -= n
	return t.cluster.write(ctx, t.settings.Inputs, rest[:n])
}
