package await

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// followRepartitions waits until the records that the group has consumed have also passed its repartition topics. It
// returns the wait for those topics, or nil if the group has none.
func (r *reading) followRepartitions(ctx context.Context) (*reading, error) {
	topics, err := r.repartitions(ctx)
	if err != nil || len(topics) == 0 {
		return nil, err
	}
	next := &reading{Reading: progress.NewReading(r.cluster.Client, r.Group, topics), cluster: r.cluster}
	// Their order is unknown. Each round takes a record through at least one of them, and further input cannot add rounds.
	for range topics {
		next.Extend()
		if err := r.cluster.until(ctx, next.done, next.missing); err != nil {
			return nil, err
		}
	}
	return next, nil
}

// repartitions returns the repartition topics that the group reads. It waits for the end of a rebalance that may hide one.
func (r *reading) repartitions(ctx context.Context) (topics []string, err error) {
	var unclear []string
	err = r.cluster.until(ctx, func(ctx context.Context) (bool, error) {
		all, err := r.cluster.allRepartitions(ctx)
		if err != nil || len(all) == 0 {
			return true, err
		}
		group, err := progress.Describe(ctx, r.cluster.Client, r.Group)
		if err != nil {
			return false, err
		}
		topics, unclear = r.ownTopics(group, all)
		return len(unclear) == 0 || len(group.Members) == 0, nil
	}, func(context.Context) string {
		if len(unclear) == 0 {
			return r.Group + " has read everything, but only when the time was over"
		}
		return fmt.Sprintf("%s has committed its input, but is rebalancing, and has committed nothing of %s", r.Group, unclear[0])
	})
	if err == nil && len(unclear) > 0 {
		r.cluster.notef("%s has no members, and has committed nothing of %s. If that is its repartition topic, results may be missing",
			r.Group, unclear[0])
	}
	return topics, err
}

// ownTopics returns those of the topics that the group reads. Only a stable group shows all its subscriptions. Otherwise
// its offsets count too, and a topic without any is unclear if it has the group's name in its own.
func (r *reading) ownTopics(group progress.Group, topics []string) (own, unclear []string) {
	committed := map[string]bool{}
	for p := range r.At {
		committed[p.Topic] = true
	}
	for _, topic := range topics {
		subscribes := func(m progress.Member) bool { return slices.Contains(m.Topics, topic) || len(m.Assigned[topic]) > 0 }
		switch {
		case slices.ContainsFunc(group.Members, subscribes):
			own = append(own, topic)
		case group.State == progress.Stable:
		case committed[topic]:
			own = append(own, topic)
		case strings.HasPrefix(topic, r.Group+"-"), strings.Contains(topic, "__"+r.Group+"--"):
			unclear = append(unclear, topic)
		}
	}
	return own, unclear
}

// allRepartitions returns the repartition topics of the cluster, sorted. It bypasses the client's cache, because a stream
// processor creates them during the first wait.
func (c *Cluster) allRepartitions(ctx context.Context) (topics []string, err error) {
	response, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.Client)
	if err != nil {
		return nil, err
	}
	for _, t := range response.Topics {
		if t.Topic != nil && protocol.IsRepartition(*t.Topic) {
			topics = append(topics, *t.Topic)
		}
	}
	slices.Sort(topics)
	return topics, nil
}
