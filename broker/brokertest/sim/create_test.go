//go:build synctests

package sim_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/conformance/verify"
)

// latePrefix begins the names of the topics that the nemesis creates. The history does not cover them.
const latePrefix = "late-"

func (p partition) isLate() bool { return strings.HasPrefix(p.topic, latePrefix) }

// nextTopic returns the first partition of a topic that does not exist yet.
func (n *nemesis) nextTopic() partition {
	return partition{fmt.Sprint(latePrefix, len(n.ledger.partitions)), 0}
}

// createRandom creates a topic, or adds a partition to one that it has created. The replicas may be on brokers that are down.
func (n *nemesis) createRandom(ctx context.Context, random *rand.Rand) {
	p, replicas := n.nextTopic(), n.fewest+random.IntN(n.brokers-n.fewest+1)
	for _, last := range n.ledger.existing() {
		next := partition{last.topic, last.index + 1}
		if _, requested := n.ledger.partitions[next]; last.isLate() && !requested && random.IntN(2) == 0 {
			p, replicas = next, len(n.ledger.partitions[partition{last.topic, 0}].target())
		}
	}
	if !n.create(ctx, p, shuffled(random, n.nodes())[:replicas]) || n.lasting == 0 {
		return
	}
	if p.index == 0 {
		n.counts[string(created)]++
	} else {
		n.counts[addedPartitions]++
	}
}

// create requests the partition p, offers it a record, and reports whether it exists. If not, it may still appear later.
func (n *nemesis) create(ctx context.Context, p partition, replicas []int32) bool {
	node, _ := n.newest(n.nodes())
	if node == 0 || !n.ledger.expect(p, replicas) {
		return false
	}
	err := n.operator.create(ctx, node, p, replicas)
	n.logger.Info("create", "partition", p, "replicas", replicas, "error", err)
	states, err := n.look(ctx, n.nodes())
	s, exists := states[p]
	if exists {
		err = n.probe(ctx, n.operator, p, s.leader, n.nodes())
	}
	n.logger.Info("the first write", "partition", p, "exists", exists, "directory", s.directory, "error", err)
	n.noteWhoMissed(p, replicas)
	return exists
}

// noteWhoMissed records the replicas of the new partition p whose brokers are down, or lack the newest metadata.
func (n *nemesis) noteWhoMissed(p partition, replicas []int32) {
	_, newest := n.newest(n.nodes())
	g := n.ledger.partitions[p]
	g.missed = slices.DeleteFunc(slices.Clone(replicas), func(node int32) bool {
		s := n.machines[node].server()
		return s != nil && s.MetadataOffset() >= newest
	})
	n.ledger.partitions[p] = g
}

// create sends CreateTopics for the first partition of a topic, and CreatePartitions for another.
func (o *operator) create(ctx context.Context, node int32, p partition, replicas []int32) error {
	timeout := int32(requestTimeout.Milliseconds())
	if p.index > 0 {
		req := &kmsg.CreatePartitionsRequest{TimeoutMillis: timeout, Topics: []kmsg.CreatePartitionsRequestTopic{{
			Topic: p.topic, Count: p.index + 1, Assignment: []kmsg.CreatePartitionsRequestTopicAssignment{{Replicas: replicas}},
		}}}
		resp, err := ask[*kmsg.CreatePartitionsResponse](ctx, o, node, req)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}
	req := &kmsg.CreateTopicsRequest{TimeoutMillis: timeout, Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: p.topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
	}}}
	resp, err := ask[*kmsg.CreateTopicsResponse](ctx, o, node, req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

// readLateTopics returns an anomaly for each acknowledged record of the nemesis' topics that a new read_committed
// consumer does not get within progressTime.
func (n *nemesis) readLateTopics(ctx context.Context) (found []verify.Anomaly) {
	missing := maps.Clone(n.written.late)
	if len(missing) == 0 {
		return nil
	}
	client, err := kgo.NewClient(append(n.clientOptions(),
		kgo.ConsumeRegex(), kgo.ConsumeTopics("^"+latePrefix), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(requestTimeout))...)
	if err != nil {
		return []verify.Anomaly{anomaly("broken", "start a consumer: %v", err)}
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, progressTime)
	defer cancel()
	for len(missing) > 0 && ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if missing[string(r.Value)] == (position{partition{r.Topic, r.Partition}, r.Offset}) {
				delete(missing, string(r.Value))
			}
		})
	}
	for _, value := range slices.Sorted(maps.Keys(missing)) {
		at := missing[value]
		found = append(found, anomaly("unreadable", "%v: a consumer does not get %s, acknowledged at %d", at.partition, value, at.offset))
	}
	return found
}
