package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// This file has what handlers need for requests with many, or repeated, elements.

// maxPooledPartitions is the longest list of partitions that a pool keeps for the next request.
const maxPooledPartitions = 16 << 10

// maxChanges is how many entries a request may have that changes the cluster's metadata. Source: QuorumController.MAX_RECORDS_PER_USER_OP.
const maxChanges = 10_000

var errTooManyChanges = refuse(kerr.PolicyViolation, "A request may have at most %d changes. Send them in several requests.", maxChanges)

// checkChanges returns why no further change of a request with so many entries may begin.
//
// Errors: POLICY_VIOLATION; that of ctx if the broker stops or the connection broke.
func checkChanges(ctx context.Context, entries int) error {
	if entries > maxChanges {
		return errTooManyChanges
	}
	return ctx.Err()
}

// lastOfEach removes the partitions that a request names again later, and the topics that become empty by that. Where Kafka puts the
// partitions of a request into a map, the last one counts and the response has it once. It changes topics in place.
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

// itself is the number of a partition in a list of numbers.
func itself(partition *int32) int32 { return *partition }
