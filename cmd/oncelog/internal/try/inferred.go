package try

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// inferOutputs adds to the outputs of the settings the topics in which the baseline run t has left
// results. It does that only beside --effects, and marks them as inferred: they may hold logs.
func (t *trial) inferOutputs(ctx context.Context) error {
	s := t.settings
	if len(s.Effects) == 0 {
		return nil
	}
	m, err := t.matcher()
	if err != nil {
		return err
	}
	for _, topic := range story.Written(t.cluster.traffic.story(), slices.Concat(s.Inputs, s.Outputs)) {
		switch found, err := t.hasResults(ctx, m, topic); {
		case err != nil:
			return err
		case !found:
		case s.EffectSource(topic) != "" || slices.Contains(s.Calls, topic):
			return fmt.Errorf("the program also writes results to the topic %s, so no other output can have that name: "+
				"choose another one with --effects-name", topic)
		default:
			s.Outputs, s.Inferred = append(slices.Clip(s.Outputs), topic), append(slices.Clip(s.Inferred), topic)
		}
	}
	return nil
}

// hasResults reports whether a record of topic names an input record. A number that only happens to
// be a key, as in a counter, does not count. A program without input has no other keys than those
// that it sends, so --effects must have the key too.
func (t *trial) hasResults(ctx context.Context, m *match.Matcher, topic string) (bool, error) {
	records, err := t.readTopic(ctx, m, topic, kgo.ReadUncommitted())
	if err != nil {
		return false, err
	}
	inEffects := map[string]bool{}
	for i := 0; t.settings.IsProducer() && i < len(t.settings.Effects); i++ {
		o, err := t.readLines(ctx, m, i)
		if err != nil {
			return false, err
		}
		for _, r := range o.results {
			inEffects[r.first] = true
		}
	}
	input := judge.Observation{Plain: t.plain}
	return slices.ContainsFunc(records, func(r result) bool {
		switch {
		case r.first == "":
			return false
		case t.settings.IsProducer():
			return inEffects[r.first]
		case t.settings.Match != "" || !match.IsSmallNumber(r.first):
			return true
		}
		return input.Names(&kgo.Record{Key: []byte(r.Key), Value: []byte(r.Text)}, r.first)
	}), nil
}
