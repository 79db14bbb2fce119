package console

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/checkers"
)

// A rank decides what stays in a list that is cut at a limit. The lowest ranks stay: what is still going on, and within that what
// does not belong to oncelog conformance or oncelog verify.
type rank int

const (
	active rank = iota
	activeOfChecker
	finished
	finishedOfChecker
)

// rankOf returns the rank of a topic, a group or a transactional id.
func rankOf(name string, isActive bool) rank {
	isChecker := checkers.OfName(name) != ""
	switch {
	case isActive && isChecker:
		return activeOfChecker
	case isActive:
		return active
	case isChecker:
		return finishedOfChecker
	}
	return finished
}

func transactionRank(t kmsg.ListTransactionsResponseTransactionState) rank {
	return rankOf(t.TransactionalID, isUnfinished(t.TransactionState))
}

func isUnfinished(transactionState string) bool {
	return !slices.Contains([]string{"Empty", "CompleteCommit", "CompleteAbort", "Dead"}, transactionState)
}

// groupRank returns the rank of a group in a state. It is active if it has members, or if its broker does not report states.
func groupRank(id, state string) rank { return rankOf(id, state != "Empty" && state != "Dead") }

// producerRank returns the rank of a partition's producer, which is active while it has a transaction open there.
func producerRank(p kmsg.DescribeProducersResponseTopicPartitionActiveProducer) rank {
	return rankOf("", p.CurrentTxnStartOffset >= 0)
}

// byRank returns a copy of all with the lowest ranks first, and otherwise in the same order.
func byRank[T any](all []T, of func(T) rank) []T {
	var ranks [finishedOfChecker + 1][]T
	for _, one := range all {
		r := of(one)
		ranks[r] = append(ranks[r], one)
	}
	return slices.Concat(ranks[:]...)
}

// groupsByRank is byRank for described groups.
func groupsByRank(groups []Group) []Group {
	return byRank(groups, func(g Group) rank { return groupRank(g.ID, g.State) })
}

// topicsInOrder returns the topics of applications, then those of the two commands, and last the internal ones, each by name.
func topicsInOrder(topics []kmsg.MetadataResponseTopic) []kmsg.MetadataResponseTopic {
	slices.SortFunc(topics, func(a, b kmsg.MetadataResponseTopic) int { return cmp.Compare(nameOf(a), nameOf(b)) })
	return byRank(topics, topicRank)
}

func topicRank(t kmsg.MetadataResponseTopic) rank { return rankOf(nameOf(t), !t.IsInternal) }

// partitionsInUse returns the partitions of unfinished transactions, and then those that members of groups have. It asks the brokers
// only if m has more partitions than the view shows. Errors are left to the queries of the state, which repeat these requests.
// No coordinator lists a hanging transaction, so its partition gets no preference.
func (v *view) partitionsInUse(ctx context.Context, m *kmsg.MetadataResponse) (used []TopicAndPart) {
	total := 0
	for _, t := range m.Topics {
		total += len(t.Partitions)
	}
	if total <= v.limits.partitions {
		return nil
	}
	nodes := slices.DeleteFunc(v.nodes(m), func(n *node) bool { return !v.mayRespond(n.id) })
	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(func() {
			n.queryEach(ctx, nodeTimeout, []queryStep{{"transactions", n.queryTransactions}, {"groups", n.queryGroups}})
		})
	}
	all.Wait()
	var transactions []Transaction
	var groups []Group
	for _, n := range nodes {
		transactions, groups = append(transactions, n.transactions...), append(groups, n.groups...)
	}
	slices.SortFunc(transactions, func(a, b Transaction) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(groups, func(a, b Group) int { return cmp.Compare(a.ID, b.ID) })
	for _, t := range byRank(transactions, func(t Transaction) rank { return rankOf(t.ID, true) }) {
		if isUnfinished(t.State) {
			used = append(used, t.Partitions...)
		}
	}
	for _, g := range groupsByRank(groups) {
		for _, member := range g.Members {
			used = append(used, member.Assignment...)
		}
	}
	return used
}

// hasRecords reports whether a partition is known to have records without a request, because its
// leader runs in this process.
func (v *view) hasRecords(topic string, p kmsg.MetadataResponseTopicPartition) bool {
	if v.cfg.Inside == nil {
		return false
	}
	held := v.cfg.Inside.Replica(p.Leader, topic, p.Partition)
	if held == nil {
		return false
	}
	_, _, end := held.Ends()
	return end > 0
}

// A recordCheck reports whether a partition of a topic is known to have records.
type recordCheck func(topic string, p kmsg.MetadataResponseTopicPartition) bool

// keepPartitions sorts the partitions of topics, and removes all but limit of them. It keeps those of first in that order, and then
// those of inTurns. It returns how many it has removed from each topic.
func keepPartitions(topics []kmsg.MetadataResponseTopic, first []TopicAndPart, limit int, hasRecords recordCheck) map[string]int {
	total := 0
	for _, t := range topics {
		slices.SortFunc(t.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return cmp.Compare(a.Partition, b.Partition) })
		total += len(t.Partitions)
	}
	if total <= limit {
		return nil
	}
	all := inTurns(topics, hasRecords)
	isKept := make(map[TopicAndPart]bool, len(all))
	for _, at := range all {
		isKept[at] = false
	}
	free := limit
	for _, at := range slices.Concat(first, all) {
		if kept, exists := isKept[at]; exists && !kept && free > 0 {
			isKept[at] = true
			free--
		}
	}
	removed := map[string]int{}
	for i, t := range topics {
		topics[i].Partitions = slices.DeleteFunc(slices.Clone(t.Partitions), func(p kmsg.MetadataResponseTopicPartition) bool {
			return !isKept[TopicAndPart{Topic: nameOf(t), Partition: p.Partition}]
		})
		removed[nameOf(t)] = len(t.Partitions) - len(topics[i].Partitions)
	}
	return removed
}

// inTurns returns the partitions of topics by the rank of their topic. Topics of the same rank take
// turns, so that a large one does not displace the others. Within a topic and within a turn, those
// with records come first.
func inTurns(topics []kmsg.MetadataResponseTopic, hasRecords recordCheck) (all []TopicAndPart) {
	type entry struct {
		at          TopicAndPart
		rank        rank
		turn, empty int
	}
	var entries []entry
	for _, t := range topics {
		own := make([]entry, len(t.Partitions))
		for i, p := range t.Partitions {
			own[i] = entry{at: TopicAndPart{Topic: nameOf(t), Partition: p.Partition}, rank: topicRank(t)}
			if !hasRecords(nameOf(t), p) {
				own[i].empty = 1
			}
		}
		slices.SortStableFunc(own, func(a, b entry) int { return a.empty - b.empty })
		for i := range own {
			own[i].turn = i
		}
		entries = append(entries, own...)
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Or(int(a.rank-b.rank), a.turn-b.turn, a.empty-b.empty) })
	for _, e := range entries {
		all = append(all, e.at)
	}
	return all
}
