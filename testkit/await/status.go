package await

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

func (c *Cluster) examiner(ctx context.Context) *diagnosis.Examiner {
	return diagnosis.NewExaminer(c.Client, c.history(ctx))
}

// history returns the history of the brokers' events, which is empty without them.
func (c *Cluster) history(ctx context.Context) *history.History { return history.New(c.events(ctx)) }

// events returns the brokers' events, or nil if it does not get them within half of the time that ctx has left.
func (c *Cluster) events(ctx context.Context) []event.Event {
	if c.Events == nil {
		return nil
	}
	ctx, release := withDefaultTimeout(ctx)
	defer release()
	ctx, cancel := context.WithTimeout(ctx, timeLeft(ctx)/2) // many causes need no events
	defer cancel()
	return c.Events(ctx)
}

// noSuchTopic returns a message that the topic does not exist, which suggests a similar name if the cluster has one.
func (c *Cluster) noSuchTopic(ctx context.Context, name string) string {
	ctx, cancel := context.WithTimeout(ctx, stallTime)
	defer cancel()
	topics, err := kadm.NewClient(c.Client).ListTopics(ctx)
	if err != nil {
		topics = nil // the message works without a suggestion
	}
	return phrase.NoSuch("topic", name, topics.Names())
}

func (c *Cluster) noSuchGroup(ctx context.Context, name string) string {
	ctx, cancel := context.WithTimeout(ctx, stallTime) // a suggestion is not worth waiting for a paused broker
	defer cancel()
	groups, err := kadm.NewClient(c.Client).ListGroups(ctx)
	if err != nil {
		groups = nil
	}
	return phrase.NoSuch("group", name, groups.Groups())
}

// endSentence adds a period to a message, unless that ends with the question for a similar name.
func endSentence(text string) string {
	if strings.HasSuffix(text, "?") {
		return text
	}
	return text + "."
}
