package try

// This file waits for the relay of an outbox. Such a program stores its result and commits its input, and so looks done, but a timer
// writes the result to a topic seconds later.

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// awaitsTopics reports whether the baseline run, whose results so far are yields, must still wait for a relay. It must if a topic of
// --output is empty. With results outside Kafka, it must also wait if no topic has results, or one has them for only some records.
func (t *trial) awaitsTopics(yields []judge.Yield) bool {
	s, e := t.settings, t.evidence()
	if t.baseline.hasNoTopics || t.cluster.traffic.quiet() >= s.RelayPatience() {
		return false
	}
	written := story.Written(e.Story, nil)
	isEmpty := func(topic string) bool {
		return topic != s.DeadLetterTopic && !story.IsState(topic) && !slices.Contains(written, topic)
	}
	switch {
	case slices.ContainsFunc(s.Outputs, isEmpty):
		return true
	case !s.HasOtherEffects():
		return false
	case s.IsProducer(): // It has no input to compare with.
		return len(written) == 0
	}
	hasResults := false
	for _, y := range yields {
		if !slices.Contains(written, y.Effect) || y.IsEmpty() {
			continue
		}
		if y.Inferred, hasResults = false, true; len(e.WithoutResult(y)) > 0 {
			return true
		}
	}
	return !hasResults
}

// mayRelay reports whether the program has results both in a topic and outside Kafka, and so may have an outbox.
func (t *trial) mayRelay() bool {
	return t.settings.HasOtherEffects() && len(t.settings.Outputs) > 0 && !t.settings.IsProducer()
}

// awaitRelay waits, in a run after the baseline run, while a record lacks only its result in a topic. The pause of the baseline run
// is no limit for that, because the timer may have fired early there by chance.
func (t *trial) awaitRelay(ctx context.Context) error {
	for t.mayRelay() && len(t.programs) > 0 && t.cluster.traffic.quiet() < t.settings.RelayPatience() {
		// The program may have locked its database. If the error lasts, the final count reports it.
		if yields, unreadable := t.count(ctx, kgo.ReadUncommitted()); unreadable == nil {
			if lacks, err := t.lacksOnlyTopic(ctx, yields); err != nil || !lacks {
				return err
			}
		}
		if err := t.pause(ctx); err != nil {
			return err
		}
	}
	return nil
}

// lacksOnlyTopic reports whether yields lack the result of some record in a topic with a verdict, but none of that record outside Kafka.
func (t *trial) lacksOnlyTopic(ctx context.Context, yields []judge.Yield) (bool, error) {
	usual := t.learned.Yields
	isTopic := func(i int) bool { return slices.Contains(t.settings.Outputs, usual[i].Effect) }
	isStored := func(key string) bool {
		for i := range usual {
			if !isTopic(i) && yields[i].Lacks(&usual[i], key) {
				return false
			}
		}
		return true
	}
	var topics []string
	for i := range usual {
		for key := range usual[i].Results() {
			if isTopic(i) && yields[i].Lacks(&usual[i], key) && isStored(key) {
				topics = append(topics, usual[i].Effect)
				break
			}
		}
	}
	if len(topics) == 0 || t.control {
		return len(topics) > 0, nil
	}
	if err := t.awaitControl(ctx); err != nil {
		return false, err
	}
	return slices.ContainsFunc(topics, func(topic string) bool { return !slices.Contains(t.learned.Unjudged, topic) }), nil
}
