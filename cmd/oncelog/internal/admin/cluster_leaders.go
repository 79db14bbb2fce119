package admin

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/clients"
)

// Only the leader of a partition knows which replicas are in sync; other oncelog brokers list the replicas that they
// can reach. Operators use cluster status to decide whether the next disk may be replaced, so it queries every broker.

// A partitionName identifies a partition in Metadata responses.
type partitionName struct {
	topic     string
	partition int32
}

// brokerViews contains each broker's view of the partitions. A broker that did not respond is missing.
type brokerViews map[int32]map[partitionName]kmsg.MetadataResponseTopicPartition

// fetchBrokerViews requests the metadata of all topics from each broker concurrently. Brokers that do not respond are
// missing from the result. So are those that return an error for a topic, whose partitions would seem to have no leader.
// A listing of all topics has no such error for a missing permission or leader.
func fetchBrokerViews(ctx context.Context, client *kgo.Client, brokers []int32) brokerViews {
	var mu sync.Mutex
	var requests sync.WaitGroup
	views := brokerViews{}
	for _, id := range brokers {
		requests.Go(func() {
			resp, err := clients.Metadata(ctx, client.Broker(int(id)), kmsg.NewPtrMetadataRequest())
			if err != nil || slices.ContainsFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool { return t.ErrorCode != 0 }) {
				return // status lists these brokers
			}
			view := map[partitionName]kmsg.MetadataResponseTopicPartition{}
			for _, topic := range resp.Topics {
				for _, p := range topic.Partitions {
					if topic.Topic != nil {
						view[partitionName{*topic.Topic, p.Partition}] = p
					}
				}
			}
			mu.Lock()
			defer mu.Unlock()
			views[id] = view
		})
	}
	requests.Wait()
	return views
}

// confirmPartitions replaces the leaders and in-sync replicas in meta with confirmed ones, and returns the brokers that did not respond.
// It queries twice: a leader learns that a replica has lost its data only when that replica's broker has started.
func confirmPartitions(ctx context.Context, client *kgo.Client, meta kadm.Metadata) (silent []int32) {
	first := fetchBrokerViews(ctx, client, meta.Brokers.NodeIDs())
	responded := slices.DeleteFunc(meta.Brokers.NodeIDs(), func(id int32) bool { return first[id] == nil })
	second := fetchBrokerViews(ctx, client, responded)
	for _, topic := range meta.Topics {
		for id, p := range topic.Partitions {
			topic.Partitions[id] = confirmPartition(p, first, second)
		}
	}
	return slices.DeleteFunc(meta.Brokers.NodeIDs(), func(id int32) bool { return second[id] != nil })
}

// confirmPartition returns p with the leader and in-sync replicas that its leader itself reports. first and second are
// the responses to two successive Metadata queries of all brokers. The leader's report comes from second; a replica
// counts as in sync only if its own broker knew a leader in first.
func confirmPartition(p kadm.PartitionDetail, first, second brokerViews) kadm.PartitionDetail {
	name := partitionName{p.Topic, p.Partition}
	if second[p.Leader] != nil {
		p.Leader = -1 // unless it confirms that below
	}
	p.ISR, p.LeaderEpoch = nil, -1
	for _, id := range p.Replicas {
		if own, ok := second[id][name]; ok && own.Leader == id && own.LeaderEpoch >= p.LeaderEpoch {
			p.Leader, p.LeaderEpoch = id, own.LeaderEpoch
			p.ISR = slices.DeleteFunc(slices.Clone(own.ISR), func(replica int32) bool {
				seen, ok := first[replica][name]
				return !ok || seen.Leader < 0
			})
		}
	}
	return p
}
