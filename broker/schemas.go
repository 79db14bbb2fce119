package broker

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/sleep"
	"github.com/oncelog/oncelog/replication/cluster"
)

// ExchangeSchemas gives a schema registry in this process the records of the topic _schemas, and stores its own. It finds the
// leader, wherever it is. The first record creates the topic.
//
// Errors: COORDINATOR_NOT_AVAILABLE if no leader answered in time. The records may be stored all the same.
func (b *Broker) ExchangeSchemas(ctx context.Context, r registrystore.Request) (registrystore.Answer, error) {
	if _, exists := b.image().Topic(registrystore.Topic); !exists && len(r.Append) == 0 {
		return registrystore.Answer{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	for {
		answer, err := b.exchangeSchemasOnce(ctx, r)
		if err == nil {
			return answer, nil
		}
		if !sleep.For(ctx, coordinatorRetry) {
			return answer, fmt.Errorf("the leader of %s gave no answer in time (%v): %w", registrystore.Topic, err, kerr.CoordinatorNotAvailable)
		}
	}
}

// A schemasAnswer is a leader's answer to another broker.
type schemasAnswer struct {
	registrystore.Answer
	Error peerError `json:"error"`
}

// exchangeSchemasOnce asks the leader as far as this node knows it.
func (b *Broker) exchangeSchemasOnce(ctx context.Context, r registrystore.Request) (registrystore.Answer, error) {
	if err := b.ensureInternal(ctx, registrystore.Topic); err != nil {
		return registrystore.Answer{}, err
	}
	leader := b.coordinatorNode(ctx, registrystore.Topic, 0)
	if leader < 0 || leader == b.nodeID() {
		return b.schemas.Do(ctx, r)
	}
	answer, err := askPeer[registrystore.Request, schemasAnswer](ctx, b, leader, peerSchemas, r)
	if err == nil {
		err = answer.Error.err(leader)
	}
	return answer.Answer, err
}

// answerSchemas answers another broker, for which this one is the leader.
func (b *Broker) answerSchemas(ctx context.Context, r registrystore.Request) schemasAnswer {
	answer, err := b.schemas.Do(ctx, r)
	return schemasAnswer{answer, peerErrorOf(err)}
}

// canExpire reports whether a log deletes records because of their age or its size.
func canExpire(c log.Config) bool {
	return c.CleanupDelete && (c.Retention != log.Unlimited || c.RetentionBytes != log.Unlimited)
}

// keepSchemas sets cleanup.policy=compact whenever the settings of _schemas would let schemas expire, until ctx ends. Every broker
// does so, because a registry can be in any process, and does nothing between requests.
func (b *Broker) keepSchemas(ctx context.Context) {
	expires := func(set *topicSet) bool {
		t, ok := set.names[registrystore.Topic]
		return ok && t.schemasExpire
	}
	topic := cluster.Resource{Type: cluster.TopicResource, Name: registrystore.Topic}
	compact := []cluster.ConfigOp{{Name: "cleanup.policy", Kind: cluster.OpSet, Value: new("compact")}}
	for b.topics.wait(ctx, expires) == nil {
		if err := b.metadata.AlterConfigs(ctx, topic, compact, false); err != nil {
			b.logger.Debug("could not set cleanup.policy=compact; trying again", "topic", topic.Name, "error", err)
		} else {
			b.logger.Warn("set cleanup.policy=compact, because the topic's settings would let schemas expire", "topic", topic.Name)
		}
		if !sleep.For(ctx, time.Second) { // the set of topics shows the change a little later
			return
		}
	}
}
