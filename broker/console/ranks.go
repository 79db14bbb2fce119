package console

import (
	"cmp"
	"slices"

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
	return rankOf(t.TransactionalID, !slices.Contains([]string{"Empty", "CompleteCommit", "CompleteAbort", "Dead"}, t.TransactionState))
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
	return byRank(topics, func(t kmsg.MetadataResponseTopic) rank { return rankOf(nameOf(t), !t.IsInternal) })
}
