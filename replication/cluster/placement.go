package cluster

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// place assigns brokers to n new partitions, numbered from first, with the given number of replicas each:
//
//   - Each broker leads as many as any other, give or take one, but fenced brokers lead none.
//   - No two replicas of a partition are in the same rack, if there are enough racks.
//   - Among the remaining candidates, fenced brokers come last.
//   - Otherwise the broker with the fewest replicas gets the next one, so brokers hold equal numbers if the racks are
//     of equal size.
//
// It starts at a random broker; otherwise the first brokers would get all topics with one partition. Brokers without a
// rack count as one rack. Source: the properties of StripedReplicaPlacer.
//
// Errors: POLICY_VIOLATION, INVALID_REPLICATION_FACTOR.
func place(img *Image, first, n, replicas int, in decisionInput) ([]Partition, error) {
	brokers := img.Brokers()
	p := placement{ring: acrossRacks(brokers), held: map[int32]int{}, fenced: in.fenced}
	var leaders []int // indexes into the ring
	for i, b := range p.ring {
		if !in.fenced[b.ID] {
			leaders = append(leaders, i)
		}
	}
	switch {
	case n > maxPartitions:
		return nil, fmt.Errorf("%d partitions at once, at most %d are allowed: %w", n, maxPartitions, kerr.PolicyViolation)
	case replicas > len(brokers):
		return nil, fmt.Errorf("replication factor %d cannot be reached because only %d broker(s) are registered: %w",
			replicas, len(brokers), kerr.InvalidReplicationFactor)
	case len(leaders) == 0:
		return nil, refusal(kerr.InvalidReplicationFactor,
			"Unable to replicate the partition %d time(s): All brokers are currently fenced.", replicas)
	}
	partitions := make([]Partition, n)
	for i := range partitions {
		own := p.next(leaders[(in.random%len(leaders)+first+i)%len(leaders)], (first+i)/len(leaders), replicas)
		partitions[i] = Partition{ID: int32(first + i), Replicas: own}
	}
	return partitions, nil
}

// acrossRacks returns the brokers in round-robin order by rack, so that neighbors are in different racks where possible.
func acrossRacks(brokers []*Broker) []*Broker {
	indexInRack := map[*Broker]int{}
	inRack := map[string]int{}
	for _, b := range brokers { // by id
		indexInRack[b] = inRack[b.Rack]
		inRack[b.Rack]++
	}
	ring := slices.Clone(brokers)
	slices.SortFunc(ring, func(a, b *Broker) int {
		return cmp.Or(cmp.Compare(indexInRack[a], indexInRack[b]), cmp.Compare(a.Rack, b.Rack))
	})
	return ring
}

// A placement holds the state of assigning replicas to new partitions.
type placement struct {
	ring   []*Broker
	held   map[int32]int // number of replicas placed on each broker
	fenced map[int32]bool
}

// next chooses the brokers for one partition with the given number of replicas, starting with its leader
// p.ring[leader], and counts them in p.held. round is the number of completed passes over the ring; it varies the
// second replica among a leader's partitions.
func (p *placement) next(leader, round, replicas int) []int32 {
	n := len(p.ring)
	racks := map[string]int{}
	var own []int32
	take := func(b *Broker) {
		own = append(own, b.ID)
		racks[b.Rack]++
		p.held[b.ID]++
	}
	take(p.ring[leader])
	for len(own) < replicas {
		var best *Broker
		for i := range n - 1 {
			b := p.ring[(leader+1+(round+i)%(n-1))%n]
			if !slices.Contains(own, b.ID) && (best == nil || p.compare(racks, b, best) < 0) {
				best = b
			}
		}
		take(best)
	}
	return own
}

// compare returns a negative number if a is the better choice than b for a partition's next replica. It prefers the
// rack with fewer of the partition's replicas, which racks counts, then an unfenced broker, then the one that holds
// fewer replicas.
func (p *placement) compare(racks map[string]int, a, b *Broker) int {
	away := func(b *Broker) int {
		if p.fenced[b.ID] {
			return 1
		}
		return 0
	}
	return cmp.Or(cmp.Compare(racks[a.Rack], racks[b.Rack]), cmp.Compare(away(a), away(b)), cmp.Compare(p.held[a.ID], p.held[b.ID]))
}

// assigned validates a manual replica assignment and returns it as partitions numbered from first. Every partition must
// have the given number of replicas, and at least one on an unfenced broker.
//
// Errors: POLICY_VIOLATION, INVALID_REPLICA_ASSIGNMENT.
func assigned(img *Image, first int, assignments [][]int32, replicas int, in decisionInput) ([]Partition, error) {
	if len(assignments) > maxPartitions {
		return nil, fmt.Errorf("%d partitions at once, at most %d are allowed: %w", len(assignments), maxPartitions, kerr.PolicyViolation)
	}
	partitions := make([]Partition, len(assignments))
	for i, own := range assignments {
		if err := checkReplicas(img, own); err != nil {
			return nil, err
		}
		if len(own) != replicas {
			return nil, refusal(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes a partition with %d replica(s), but this is not consistent with "+
					"previous partitions, which have %d replica(s).",
				len(own), replicas)
		}
		if !slices.ContainsFunc(own, func(id int32) bool { return !in.fenced[id] }) {
			return nil, refusal(kerr.InvalidReplicaAssignment,
				"All brokers specified in the manual partition assignment for partition %d are fenced or in controlled shutdown.",
				first+i)
		}
		partitions[i] = Partition{ID: int32(first + i), Replicas: slices.Clone(own)}
	}
	return partitions, nil
}

// checkReplicas validates a manually chosen list of replicas for a partition: it must not be empty, and must name
// distinct, registered brokers.
//
// Errors: INVALID_REPLICA_ASSIGNMENT. Source: ReplicationControlManager.validateManualPartitionAssignment.
func checkReplicas(img *Image, replicas []int32) error {
	if len(replicas) == 0 {
		return refusal(kerr.InvalidReplicaAssignment, "The manual partition assignment includes an empty replica list.")
	}
	sorted := slices.Sorted(slices.Values(replicas))
	for i, id := range sorted {
		if b, ok := img.Broker(id); !ok || b.Joining {
			return refusal(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, but no such broker is registered.", id)
		}
		if i > 0 && id == sorted[i-1] {
			return refusal(kerr.InvalidReplicaAssignment, "The manual partition assignment includes the broker %d more than once.", id)
		}
	}
	return nil
}
