package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/pagelookup"
	"github.com/oncelog/oncelog/testkit/explain"
)

// A partition of oncelog needs a majority of its replicas. Kafka has no such rule, so only oncelog gets these reports.

const twoReplicasNote = `  Unlike in Kafka, a partition with two replicas stops when either of its brokers stops.
  Use three replicas. Or, with at least three brokers, set unclean.leader.election.enable=true
  and min.insync.replicas=1, which can lose records.
`

// isOncelog reports whether broker responds as the oncelog program does, with the list of its pages.
func isOncelog(ctx context.Context, broker kmsg.Requestor) (bool, error) {
	response, err := pagelookup.Request().RequestWith(ctx, broker)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return false, fmt.Errorf("find out whether the broker is oncelog: %w", err)
	}
	_, listed, err := pagelookup.OfBroker.Read(response)
	return listed && err == nil, nil
}

// isKnownOncelog is like isOncelog, but reports false after an error. It is for warnings that a command can do without.
func isKnownOncelog(ctx context.Context, broker kmsg.Requestor) bool {
	is, err := isOncelog(ctx, broker)
	return is && err == nil
}

// twoReplicasWarning returns the warning for the created topics that have two replicas, or "" if none is needed.
func twoReplicasWarning(ctx context.Context, client *kgo.Client, created kadm.CreateTopicResponses) string {
	var names []string
	for _, t := range created.Sorted() {
		if t.Err == nil && t.ReplicationFactor == 2 {
			names = append(names, t.Topic)
		}
	}
	if len(names) == 0 || !isKnownOncelog(ctx, client) {
		return ""
	}
	return fmt.Sprintf("warning: %s will not survive the failure of a broker\n%s", strings.Join(names, ", "), twoReplicasNote)
}

// brokersInSync returns the set of brokers that have an in-sync replica.
func brokersInSync(meta kadm.Metadata) map[int32]bool {
	brokers := map[int32]bool{}
	meta.Topics.EachPartition(func(p kadm.PartitionDetail) {
		for _, id := range p.ISR {
			brokers[id] = true
		}
	})
	return brokers
}

// addMajorities adds the topics with two replicas and the partitions without a majority, if the cluster is oncelog.
// A broker that did not respond counts as down unless it is in inSync: then only this command cannot reach it.
func (s *ClusterStatus) addMajorities(ctx context.Context, client *kgo.Client, meta kadm.Metadata, inSync map[int32]bool) {
	responding := slices.DeleteFunc(meta.Brokers.NodeIDs(), func(id int32) bool { return slices.Contains(s.Silent, id) })
	if len(responding) == 0 || !isKnownOncelog(ctx, client.Broker(int(responding[0]))) {
		return
	}
	for _, t := range meta.Topics.Sorted() {
		if slices.ContainsFunc(t.Partitions.Sorted(), func(p kadm.PartitionDetail) bool { return len(p.Replicas) == 2 }) {
			s.TwoReplicas = append(s.TwoReplicas, t.Topic)
		}
	}
	meta.Brokers = slices.DeleteFunc(slices.Clone(meta.Brokers), func(b kadm.BrokerDetail) bool {
		return slices.Contains(s.Silent, b.NodeID) && !inSync[b.NodeID]
	})
	s.WithoutMajority = explain.WithoutMajority(ctx, client, meta)
}

// majorityLines formats the results of addMajorities. Partitions that need the same brokers share a line.
func (s *ClusterStatus) majorityLines() string {
	var needs []string
	partitions := map[string][]string{}
	for _, stopped := range s.WithoutMajority {
		if partitions[stopped.Needs] == nil {
			needs = append(needs, stopped.Needs)
		}
		for _, p := range stopped.Partitions {
			partitions[stopped.Needs] = append(partitions[stopped.Needs], fmt.Sprintf("%s-%d", stopped.Topic, p))
		}
	}
	var text strings.Builder
	for _, brokers := range needs {
		fmt.Fprintf(&text, "without a majority: %s; start or reconnect %s\n", someOf(partitions[brokers]), brokers)
	}
	if len(s.TwoReplicas) > 0 {
		fmt.Fprintf(&text, "topics with two replicas: %s\n%s", someOf(s.TwoReplicas), twoReplicasNote)
	}
	return text.String()
}
