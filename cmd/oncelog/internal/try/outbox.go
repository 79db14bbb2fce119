package try

// This file waits for the relay of an outbox. Such a program stores its result and commits its input, and so looks done, but a timer
// writes the result to a topic or a service seconds later.

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// awaitsRelay reports whether the baseline run, whose results last changed the time idle ago, must still wait for a relay. It must if
// a topic of --output is empty, or if the program has results outside Kafka: nothing shows that such a program has no relay.
func (t *trial) awaitsRelay(idle time.Duration) bool {
	s := t.settings
	if t.baseline.hasNoRelay || idle >= s.RelayPatience() {
		return false
	}
	written := story.Written(t.cluster.traffic.story(), nil)
	isEmpty := func(topic string) bool {
		return topic != s.DeadLetterTopic && !story.IsState(topic) && !slices.Contains(written, topic)
	}
	// A producer that has written a topic has shown its relay.
	return slices.ContainsFunc(s.Outputs, isEmpty) || s.HasOtherEffects() && (!s.IsProducer() || len(written) == 0)
}

// relayedTopics returns the topics in final that got results after the baseline run had seemed to be done with the results early.
func (t *trial) relayedTopics(early, final []judge.Yield) (topics []string) {
	for i := range final {
		y := &final[i]
		at := slices.IndexFunc(early, func(o judge.Yield) bool { return o.Effect == y.Effect })
		hasGrown := !y.IsEmpty() && (at < 0 || len(early[at].Counts) < len(y.Counts))
		if early != nil && hasGrown && slices.Contains(t.settings.Outputs, y.Effect) {
			topics = append(topics, y.Effect)
		}
	}
	return topics
}

// relayTargets returns the sets of outputs to which a relay may write what the program has stored in its other outputs.
func (t *trial) relayTargets() [][]string {
	if t.settings.IsProducer() {
		return nil
	}
	return slices.DeleteFunc([][]string{t.settings.Outputs, t.learned.CalledLate}, func(targets []string) bool {
		return len(targets) == 0 || !slices.ContainsFunc(t.learned.Yields, func(y judge.Yield) bool { return !slices.Contains(targets, y.Effect) })
	})
}

// mayRelay reports whether the program may have an outbox.
func (t *trial) mayRelay() bool { return len(t.relayTargets()) > 0 }

// awaitRelay waits, in a run after the baseline run, while a record lacks only a result that a relay may write. The pause of the
// baseline run is no limit for that, because the timer may have fired early there by chance.
func (t *trial) awaitRelay(ctx context.Context) error {
	var earlier []judge.Yield
	for changed := time.Now(); t.mayRelay() && len(t.programs) > 0; {
		// The program may have locked its database. If the error lasts, the final count reports it.
		if yields, unreadable := t.count(ctx, kgo.ReadUncommitted()); unreadable == nil {
			if lacks, err := t.lacksOnlyRelayed(ctx, yields); err != nil || !lacks {
				return err
			}
			if !sameResults(earlier, yields) {
				earlier, changed = yields, time.Now()
			}
		}
		if max(time.Since(changed), t.cluster.traffic.quiet()) >= t.settings.RelayPatience() { // a heartbeat can keep it from being quiet
			break
		}
		if err := t.pause(ctx); err != nil {
			return err
		}
	}
	return nil
}

// lacksOnlyRelayed reports whether yields lack the result of some record in a relay's target that has a verdict, but none of that
// record in the other outputs.
func (t *trial) lacksOnlyRelayed(ctx context.Context, yields []judge.Yield) (bool, error) {
	var lacking []string
	for _, targets := range t.relayTargets() {
		lacking = append(lacking, lackingOnlyIn(targets, t.learned.Yields, yields)...)
	}
	if len(lacking) == 0 || t.control {
		return len(lacking) > 0, nil
	}
	if err := t.awaitControl(ctx); err != nil {
		return false, err
	}
	return slices.ContainsFunc(lacking, func(name string) bool { return !slices.Contains(t.learned.Unjudged, name) }), nil
}

// lackingOnlyIn returns those of targets in which yields lack a usual result of a record that all other outputs have.
func lackingOnlyIn(targets []string, usual, yields []judge.Yield) (lacking []string) {
	isTarget := func(i int) bool { return slices.Contains(targets, usual[i].Effect) }
	isStored := func(key string) bool {
		for i := range usual {
			if !isTarget(i) && yields[i].Lacks(&usual[i], key) {
				return false
			}
		}
		return true
	}
	for i := range usual {
		for key := range usual[i].Results() {
			if isTarget(i) && yields[i].Lacks(&usual[i], key) && isStored(key) {
				lacking = append(lacking, usual[i].Effect)
				break
			}
		}
	}
	return lacking
}
