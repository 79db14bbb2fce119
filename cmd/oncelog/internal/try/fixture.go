package try

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
)

// MaxInput limits the number of input records.
const MaxInput = 10_000

// unpack loads o.Fixture into a broker of its own, and takes from there the topics, the schemas, and as the input the
// records of all other topics. It does nothing without a fixture.
func (o *Options) unpack(ctx context.Context) (err error) {
	if o.Fixture == nil {
		return nil
	}
	c, err := startCluster(ctx, &config.Settings{Brokers: 1, Partitions: 1})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	if err := o.Fixture.Load(ctx, c.directOpts()...); err != nil {
		return fmt.Errorf("--data: %w", err)
	}
	topics, err := kadm.NewClient(c.plain).ListTopics(ctx)
	if err != nil {
		return fmt.Errorf("--data: list its topics: %w", err)
	}
	sizes := map[string]int32{}
	for _, topic := range topics.Sorted() {
		records := &o.schemas
		if topic.Topic != store.Topic {
			records, sizes[topic.Topic] = &o.Input, int32(len(topic.Partitions))
		}
		err := c.read(ctx, topic.Topic, kgo.ReadCommitted(), func(r *kgo.Record) {
			*records = append(*records, &kgo.Record{
				Topic: r.Topic, Partition: r.Partition, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value, Headers: r.Headers,
			})
		})
		if err != nil {
			return fmt.Errorf("--data: %w", err)
		}
	}
	maps.Copy(sizes, o.Settings.Topics)
	o.Settings.Topics, o.Settings.Fixture = sizes, true
	return o.selectInput()
}

// selectInput keeps only the records of the input topics in o.Input, if those are known.
func (o *Options) selectInput() error {
	inputs := o.Settings.Inputs
	for _, topic := range inputs {
		if len(o.Input) > 0 && !slices.Contains(topicsOf(o.Input), topic) {
			return fmt.Errorf("--data %s has no records of %s, only of %s", o.Settings.Data, topic, strings.Join(topicsOf(o.Input), ", "))
		}
	}
	o.Input = slices.DeleteFunc(o.Input, func(r *kgo.Record) bool { return len(inputs) > 0 && !slices.Contains(inputs, r.Topic) })
	switch {
	case len(o.Input) == 0:
		return fmt.Errorf("--data %s has no records", o.Settings.Data)
	case len(o.Input) > MaxInput:
		return fmt.Errorf("--data %s has more than the %d records that are allowed: save fewer, with --count", o.Settings.Data, MaxInput)
	}
	return nil
}

func topicsOf(records []*kgo.Record) (topics []string) {
	for _, r := range records {
		if !slices.Contains(topics, r.Topic) {
			topics = append(topics, r.Topic)
		}
	}
	return topics
}

// findInputs starts the program with the fixture's topics but without records, and makes those that it reads the input.
// It does nothing without a fixture, or if the user has named the input.
func (s *session) findInputs(ctx context.Context) error {
	if s.Fixture == nil || len(s.Settings.Inputs) > 0 {
		return nil
	}
	t, all := s.trial(0, working), topicsOf(s.Input)
	t.settings.Inputs, t.dir = all, filepath.Join(t.dir, "inputs")
	unread, err := t.awaitPolls(ctx)
	if err = errors.Join(err, t.close()); err != nil {
		return t.describe(err)
	}
	s.Advise = nil // the program has connected
	t.settings.Inputs = slices.DeleteFunc(all, func(topic string) bool { return slices.Contains(unread, topic) })
	s.Settings.Inputs = t.settings.Inputs
	return s.selectInput()
}

// awaitPolls starts the program, waits until it is idle and reads some input topic, and returns those that it does not read.
func (t *trial) awaitPolls(ctx context.Context) (unread []string, err error) {
	ctx, cancel := boundRun(ctx, t.settings, new(plan.Learned), 0)
	defer cancel()
	if err := t.prepare(ctx); err != nil {
		return nil, err
	}
	if _, err := t.start(); err != nil {
		return nil, err
	}
	for {
		if _, err := waitFor(ctx, checkInterval, nil); err != nil {
			return nil, err
		}
		_, unread = t.cluster.traffic.misread(t.settings.Inputs) // before an instance that has exited is forgotten
		reads := len(unread) < len(t.settings.Inputs)
		if _, err := t.supervise(ctx, false); err != nil {
			return nil, err
		}
		switch quiet, ended := t.cluster.traffic.quiet(), len(t.programs) == 0; {
		case reads && (ended || quiet > 2*t.settings.Quiet):
			return unread, nil
		case ended, t.connected() && quiet > t.settings.Patience():
			return nil, &programError{"it read none of the topics with records in --data: " + strings.Join(unread, ", ")}
		}
	}
}

// loadSchemas puts the fixture's schemas into the run's registry, with their IDs, and decodes the input with them.
func (t *trial) loadSchemas(ctx context.Context) error {
	if len(t.schemas) == 0 {
		return nil
	}
	compact := map[string]*string{"cleanup.policy": new("compact")}
	if _, err := kadm.NewClient(t.cluster.plain).CreateTopic(ctx, 1, -1, compact, store.Topic); err != nil {
		return fmt.Errorf("create the topic for the schemas of --data: %w", err)
	}
	if err := t.cluster.plain.ProduceSync(ctx, copiesFor(store.Topic, t.schemas)...).FirstErr(); err != nil {
		return fmt.Errorf("write the schemas of --data: %w", err)
	}
	t.plain = nil
	for _, r := range t.input {
		t.plain = append(t.plain, &kgo.Record{Key: r.Key, Value: []byte(t.cluster.textOf(ctx, r.Topic, r.Value))})
	}
	return nil
}
