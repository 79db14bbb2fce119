package try

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/deadletters"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/sharegroup"
	"github.com/oncelog/oncelog/protocol/event"
)

// This file handles the dead letters that brokers write for share groups (KIP-1191). Only a record in a dead-letter
// topic counts as evidence, never a setting or an event.

// letterTime bounds the wait for dead letters that the brokers are still writing.
const letterTime = 5 * time.Second

// shareSettings returns the group settings for a share group that the program under test joins: it starts at the
// earliest offset and, if a dead-letter topic is set, copies rejected records there.
func shareSettings(s *config.Settings) map[string]string {
	all := map[string]string{sharegroup.OffsetReset: "earliest"}
	if s.DeadLetterTopic != "" {
		all[deadletters.TopicName] = s.DeadLetterTopic
		all[deadletters.CopyRecord] = "true"
	}
	return all
}

// enableDeadLetters configures topic so that share groups may use it as a dead-letter topic.
func (c *cluster) enableDeadLetters(ctx context.Context, topic string) error {
	enable := []kadm.AlterConfig{{Name: deadletters.Enable, Value: new("true")}}
	responses, err := kadm.NewClient(c.plain).AlterTopicConfigs(ctx, enable, topic)
	if err == nil {
		err = responses[0].Err
	}
	if err != nil {
		return fmt.Errorf("make %s a dead-letter topic: %w", topic, err)
	}
	return nil
}

// deadLetters returns the records in the dead-letter topics of the program's share groups. It first waits up to
// letterTime for pending writes.
func (c *cluster) deadLetters(ctx context.Context) (all []*kgo.Record, err error) {
	topics, err := c.deadLetterTopics(ctx)
	if err != nil || len(topics) == 0 {
		return nil, err
	}
	for began := time.Now(); isArchiving(c.events.Kept()) && time.Since(began) < letterTime; {
		if _, err := waitFor(ctx, checkInterval, nil); err != nil {
			return nil, err
		}
	}
	for _, topic := range topics {
		err := c.read(ctx, topic, kgo.ReadCommitted(), func(r *kgo.Record) { all = append(all, r) })
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// deadLetterTopics returns the dead-letter topics that are configured for the program's share groups, whether by
// oncelog or by the user.
func (c *cluster) deadLetterTopics(ctx context.Context) (topics []string, err error) {
	c.mu.Lock()
	groups := slices.Clone(c.shared)
	c.mu.Unlock()
	for _, group := range groups {
		topic, err := deadletters.TopicOf(ctx, c.plain, group)
		if err != nil {
			return nil, err
		}
		if topic != "" && !slices.Contains(topics, topic) {
			topics = append(topics, topic)
		}
	}
	return topics, nil
}

// isArchiving reports whether the events show records that a share group has given up on and whose dead letters are still pending.
func isArchiving(events []event.Event) bool {
	open := int64(0)
	for i := range events {
		switch e := &events[i]; {
		case e.Kind != event.Delivery:
		case e.State == "archiving" && e.Action != event.DeadLetter:
			open += e.LastOffset - e.Offset + 1
		case e.State == "archived" && e.Action == event.DeadLetter:
			open -= e.LastOffset - e.Offset + 1
		}
	}
	return open > 0
}

// learnDeadLetters stores in l the keys of the input records that get a dead letter in the baseline run, and the dead-letter topic.
func (t *trial) learnDeadLetters(ctx context.Context, l *plan.Learned) error {
	letters, err := t.cluster.deadLetters(ctx)
	for _, one := range judge.LettersIn(letters, t.cluster.input) {
		l.DeadLetterTopic = one.Topic
		if name := story.Identity(one.Input.Key, one.Input.Value); !slices.Contains(l.DeadLetters, name) {
			l.DeadLetters = append(l.DeadLetters, name)
		}
	}
	return err
}

// deadLetterTopicsOf returns the topics in which the bad record w has a dead letter. A dead letter without a copy of
// the record is enough here.
func deadLetterTopicsOf(w *watched, letters []judge.DeadLetter) (topics []string) {
	for _, l := range letters {
		if l.Input.Offset == w.offset && !slices.Contains(topics, l.Topic) {
			topics = append(topics, l.Topic)
		}
	}
	return topics
}
