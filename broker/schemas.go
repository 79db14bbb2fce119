package broker

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/replication/cluster"
)

// ExchangeSchemas implements [Broker.ExchangeSchemas].
func (b *core) ExchangeSchemas(ctx context.Context, r registrystore.Request) (registrystore.Answer, error) {
	if _, exists := b.image().Topic(registrystore.Topic); !exists && len(r.Append) == 0 {
		return registrystore.Answer{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	for {
		result, err := b.exchangeSchemasOnce(ctx, r)
		if err == nil {
			return result, nil
		}
		if !sleep.For(ctx, coordinatorRetry) {
			return result, fmt.Errorf("the leader of %s did not respond in time (%v): %w", registrystore.Topic, err, kerr.CoordinatorNotAvailable)
		}
	}
}

// A schemasResponse is the response of the leader of _schemas to another broker.
type schemasResponse struct {
	registrystore.Answer
	Error kafkaerr.Remote `json:"error"`
}

// exchangeSchemasOnce makes one attempt to read and append the records of _schemas that r asks for: it creates the
// topic if necessary, sends r to the leader that this node knows, and returns the answer.
func (b *core) exchangeSchemasOnce(ctx context.Context, r registrystore.Request) (registrystore.Answer, error) {
	if err := b.ensureInternal(ctx, registrystore.Topic); err != nil {
		return registrystore.Answer{}, err
	}
	leader := b.coordinatorNode(ctx, registrystore.Topic, 0)
	if leader < 0 || leader == b.nodeID() {
		return b.schemas.Do(ctx, r)
	}
	result, err := b.askPeer[schemasResponse](ctx, leader, peerSchemas, r)
	if err == nil {
		err = result.Error.Err(leader)
	}
	return result.Answer, err
}

// serveSchemas handles a schema registry request that another broker has forwarded to this one, the leader of _schemas.
func (b *core) serveSchemas(ctx context.Context, r registrystore.Request) schemasResponse {
	result, err := b.schemas.Do(ctx, r)
	return schemasResponse{result, kafkaerr.ToRemote(err)}
}

// canExpire reports whether a log deletes records because of their age or its size.
func canExpire(c log.Config) bool {
	return c.CleanupDelete && (c.Retention != log.Unlimited || c.RetentionBytes != log.Unlimited)
}

// keepSchemas sets cleanup.policy=compact on _schemas whenever that topic's settings would let schemas expire, until
// ctx is done. Every broker does this, because a registry can run in any process and is inactive between requests.
func (b *core) keepSchemas(ctx context.Context) {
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
		if !sleep.For(ctx, time.Second) { // the topic set reflects the change a little later
			return
		}
	}
}
