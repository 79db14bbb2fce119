package consumer

import (
	"slices"
)

// A Holding is a partition that a member has, and the epoch in which the member got it.
type Holding struct {
	Partition
	Since int32
}

// Holdings are sorted by partition, and never change.
type Holdings []Holding

// since returns the epoch in which the member got a partition. ok is false if h does not contain it.
func (h Holdings) since(p Partition) (epoch int32, ok bool) {
	i, ok := slices.BinarySearchFunc(h, p, func(held Holding, p Partition) int { return comparePartitions(held.Partition, p) })
	if !ok {
		return 0, false
	}
	return h[i].Since, true
}

func (h Holdings) has(p Partition) bool {
	_, ok := h.since(p)
	return ok
}

// partitions returns the held partitions without their epochs.
func (h Holdings) partitions() []Partition {
	list := make([]Partition, len(h))
	for i, held := range h {
		list[i] = held.Partition
	}
	return list
}

// split divides the partitions in h into those for which keep is true, and the others.
func (h Holdings) split(keep func(Partition) bool) (kept, others Holdings) {
	for _, held := range h {
		if keep(held.Partition) {
			kept = append(kept, held)
		} else {
			others = append(others, held)
		}
	}
	return kept, others
}

// and returns the sorted union of h and o, which must be disjoint.
func (h Holdings) and(o Holdings) Holdings {
	switch {
	case len(h) == 0:
		return o
	case len(o) == 0:
		return h
	}
	return slices.Concat(h, o).sorted()
}

// sorted sorts h in place and returns it. Use it only on newly built holdings.
func (h Holdings) sorted() Holdings {
	slices.SortFunc(h, func(a, b Holding) int { return comparePartitions(a.Partition, b.Partition) })
	return h
}
