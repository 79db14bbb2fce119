package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
)

// This file has helpers for requests with many or duplicate elements.

// maxPooledPartitions is the longest list of partitions that a pool keeps for the next request.
const maxPooledPartitions = 16 << 10

// maxChanges is the maximum number of entries in a request that changes the cluster metadata. Source:
// QuorumController.MAX_RECORDS_PER_USER_OP.
const maxChanges = 10_000

var errTooManyChanges = kafkaerr.New(kerr.PolicyViolation, "A request may have at most %d changes. Send them in several requests.",
	maxChanges)

// checkChanges returns an error if a request with the given number of entries must not start another change, because it
// has more than maxChanges or ctx is done.
//
// Errors: POLICY_VIOLATION; that of ctx if the broker stops or the connection broke.
func checkChanges(ctx context.Context, entries int) error {
	if entries > maxChanges {
		return errTooManyChanges
	}
	return ctx.Err()
}

// lastOfEach removes duplicate partitions from the topics of a request, keeping the last of each, and removes the
// topics that this leaves empty. That matches Kafka where it puts a request's partitions into a map. open returns a
// topic's key and partition list, and number a partition's index. topics is modified in place.
func lastOfEach[T, P any](topics []T, open func(*T) (topicKey, *[]P), number func(*P) int32) []T {
	type place struct {
		topic     topicKey
		partition int32
	}
	seen := make(map[place]bool, len(topics))
	first := len(topics)
	for i := range slices.Backward(topics) {
		key, partitions := open(&topics[i])
		all := *partitions
		kept := len(all)
		for j := range slices.Backward(all) {
			if at := (place{key, number(&all[j])}); !seen[at] {
				seen[at] = true
				kept--
				all[kept] = all[j]
			}
		}
		if *partitions = all[kept:]; len(all) == 0 || kept < len(all) {
			first--
			topics[first] = topics[i]
		}
	}
	return slices.Delete(topics, 0, first)
}

// itself returns *partition. It is the number function of lastOfEach for plain lists of partition numbers.
func itself(partition *int32) int32 { return *partition }
