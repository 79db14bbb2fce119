package broker

import (
	"log/slog"
	"slices"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/internal/checkers"
	"github.com/oncelog/oncelog/replication/cluster"
)

// The majority of two replicas is both of them, so such a partition stops when either broker does. Kafka continues with
// the other replica. The broker accepts the factor, because files that were written for Kafka must still start, and warns.

const twoReplicasAdvice = "use three replicas; or, with at least three brokers, set unclean.leader.election.enable=true " +
	"and min.insync.replicas=1, which can lose records"

// Tests create topics by the thousand, so the warnings about them are limited.
const (
	maxTwoReplicaWarnings = 10 // in one run of the broker
	maxTwoReplicaNames    = 10 // in one warning
)

// twoReplicaWarnings records what the broker has logged about two replicas. The zero value is ready to use.
type twoReplicaWarnings struct {
	settings []string // the settings that asked for two replicas at the last call of warn
	logged   int      // the number of warnings about topics
}

// warn logs the settings that have begun to ask for two replicas, and the topics that have them in next but not in old.
func (w *twoReplicaWarnings) warn(logger *slog.Logger, old, next *topicSet) {
	names := twoReplicaSettings(next.settings)
	if len(names) > 0 && !slices.Equal(names, w.settings) {
		logger.Warn("these settings ask for two replicas; unlike in Kafka, such a partition stops when either of its brokers stops",
			"names", names, "advice", twoReplicasAdvice)
	}
	w.settings = names
	if w.logged == maxTwoReplicaWarnings {
		return
	}
	topics := newTwoReplicaTopics(old, next)
	if len(topics) == 0 {
		return
	}
	message := "these topics have two replicas; unlike in Kafka, such a partition stops when either of its brokers stops"
	w.logged++
	if w.logged == maxTwoReplicaWarnings {
		message += "; more such topics are not logged, but oncelog cluster status lists them"
	}
	logger.Warn(message, "topics", topics[:min(len(topics), maxTwoReplicaNames)], "count", len(topics), "advice", twoReplicasAdvice)
}

// twoReplicaSettings returns the sorted names of the replication factors that are 2.
func twoReplicaSettings(s *settings.Broker) (names []string) {
	for name, factor := range map[string]int{
		"default.replication.factor":                       int(s.ReplicationFactor),
		"offsets.topic.replication.factor":                 int(s.OffsetsReplication),
		"share.coordinator.state.topic.replication.factor": int(s.ShareReplication),
		"transaction.state.log.replication.factor":         int(s.TxnReplication),
	} {
		if factor == 2 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// newTwoReplicaTopics returns the sorted names of the topics that have a partition with two replicas in next, but not in old.
// It leaves out those of the conformance suite, which has cases for two replicas.
func newTwoReplicaTopics(old, next *topicSet) (names []string) {
	for _, t := range next.changed {
		was := old.ids[t.ID]
		isNew := hasTwoReplicas(t.Topic) && (was == nil || !hasTwoReplicas(was.Topic))
		if isNew && checkers.OfName(t.Name) != checkers.Suite {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names
}

// hasTwoReplicas reports whether a partition of t has two replicas. During a reassignment, only its target counts.
func hasTwoReplicas(t *cluster.Topic) bool {
	return slices.ContainsFunc(t.Partitions, func(p cluster.Partition) bool { return len(p.Target()) == 2 })
}
