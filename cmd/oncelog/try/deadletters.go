package try

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/deadletters"
	"github.com/oncelog/oncelog/conformance/sharegroup"
	"github.com/oncelog/oncelog/protocol/event"
)

// This file handles the dead letters that brokers write for share groups (KIP-1191). Only a record in a dead-letter
// topic counts as evidence, never a setting or an event.

// letterTime bounds the wait for dead letters that the brokers are still writing.
const letterTime = 5 * time.Second

// A deadLetter represents an input record that a share group has given up on.
type deadLetter struct {
	topic, group string
	input        *kgo.Record
	hasCopy      bool // it contains the key and the value
}

// shareSettings returns the group settings for a share group that the program under test joins: it starts at the
// earliest offset and, if a dead-letter topic is set, copies rejected records there.
func (s *Settings) shareSettings() map[string]string {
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

// deadLetters reads the dead-letter topics of the program's share groups and returns the dead letters of input records,
// without duplicates. It first waits up to letterTime for pending writes.
func (c *cluster) deadLetters(ctx context.Context) (all []deadLetter, err error) {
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
		err := c.read(ctx, topic, kgo.ReadCommitted(), func(r *kgo.Record) {
			if l := letterOf(r, c.input); l.input != nil && !slices.Contains(all, l) {
				all = append(all, l)
			}
		})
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

// letterOf returns the deadLetter for the record r of a dead-letter topic. Its input field is the input record that r's
// headers identify, or nil.
func letterOf(r *kgo.Record, input []*kgo.Record) deadLetter {
	h := map[string]string{}
	for _, one := range r.Headers {
		h[one.Key] = string(one.Value)
	}
	l := deadLetter{topic: r.Topic, group: h["__dlq.errors.group"]}
	for _, in := range input {
		if in.Topic == h["__dlq.errors.topic"] && strconv.Itoa(int(in.Partition)) == h["__dlq.errors.partition"] &&
			strconv.FormatInt(in.Offset, 10) == h["__dlq.errors.offset"] {
			l.input, l.hasCopy = in, isSameRecord(r, in)
		}
	}
	return l
}

func isSameRecord(a, b *kgo.Record) bool {
	return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value)
}

// lettersOf returns the dead letters, among letters, of the input records that key identifies, and those input records.
func (t *trial) lettersOf(key string, letters []deadLetter) (own []deadLetter, inputs []*kgo.Record) {
	for _, in := range t.cluster.input {
		if slices.ContainsFunc(t.inputsOf(key), func(i int) bool { return isSameRecord(t.input[i], in) }) {
			inputs = append(inputs, in)
		}
	}
	return slices.DeleteFunc(slices.Clone(letters), func(l deadLetter) bool { return !slices.Contains(inputs, l.input) }), inputs
}

// learnDeadLetters stores in l the keys of the input records that get a dead letter in the baseline run, and the dead-letter topic.
func (t *trial) learnDeadLetters(ctx context.Context, l *Learned) error {
	letters, err := t.cluster.deadLetters(ctx)
	for _, one := range letters {
		l.DeadLetterTopic = one.topic
		if name := identity(one.input.Key, one.input.Value); !slices.Contains(l.DeadLetters, name) {
			l.DeadLetters = append(l.DeadLetters, name)
		}
	}
	return err
}

// excuseDeadLetters moves record keys from Lost to Aside in all if their dead letters account for all results that are
// missing in yields, the run's outputs. If a dead letter lacks the copy of its record, it notes that in
// Wrong.DeadLetter.
func (t *trial) excuseDeadLetters(ctx context.Context, all []Wrong, yields []Yield) error {
	letters, err := t.cluster.deadLetters(ctx)
	if err != nil || len(letters) == 0 {
		return err
	}
	readers := readersOf(t.cluster.traffic.story())
	for i := range all {
		w := &all[i]
		for _, key := range slices.Clone(w.Lost) {
			own, inputs := t.lettersOf(key, letters)
			usual := t.learned.count(w.Effect, key)
			missing := max(usual-countIn(yields, w.Effect, key), 1)
			kept := countKept(own, inputs, readers, t.learned.DeadLetters)
			if kept > 0 && kept*max(usual, 1) >= missing*len(inputs) {
				putAside(all, w, key, own[0].topic)
			} else if at := slices.IndexFunc(own, func(l deadLetter) bool { return !l.hasCopy }); at >= 0 && w.DeadLetter == "" {
				w.DeadLetter = fmt.Sprintf("%s names only the offset of %s, so the record counts as lost. "+
					"Set errors.deadletterqueue.copy.record.enable=true for group %s", own[at].topic, key, own[at].group)
			}
		}
	}
	return nil
}

// countKept counts the inputs for which every group that reads their topic has written a dead letter with a copy.
// readers maps topics to those groups. The keys in usual do not count: they get a dead letter in the baseline run too,
// so it does not replace a result.
func countKept(letters []deadLetter, inputs []*kgo.Record, readers map[string][]string, usual []string) (n int) {
	for _, in := range inputs {
		lacksCopy := func(group string) bool {
			return !slices.ContainsFunc(letters, func(l deadLetter) bool { return l.input == in && l.group == group && l.hasCopy })
		}
		groups := readers[in.Topic]
		if len(groups) > 0 && !slices.ContainsFunc(groups, lacksCopy) && !slices.Contains(usual, identity(in.Key, in.Value)) {
			n++
		}
	}
	return n
}

// readersOf returns, by topic, the share groups through which the program received records. A plain Fetch is listed as "".
func readersOf(story []Line) map[string][]string {
	readers := map[string][]string{}
	for i := range story {
		l := &story[i]
		group := l.Group
		if l.API == "Fetch" {
			group = ""
		}
		for _, p := range l.Parts {
			if l.hasRecords() && !slices.Contains(readers[p.Topic], group) {
				readers[p.Topic] = append(readers[p.Topic], group)
			}
		}
	}
	return readers
}

// deadLetterTopicsOf returns the topics in which the bad record w has a dead letter. A dead letter without a copy of
// the record is enough here.
func deadLetterTopicsOf(w *watched, letters []deadLetter) (topics []string) {
	for _, l := range letters {
		if l.input.Offset == w.offset && !slices.Contains(topics, l.topic) {
			topics = append(topics, l.topic)
		}
	}
	return topics
}
