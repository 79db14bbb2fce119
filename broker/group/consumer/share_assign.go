package consumer

import "slices"

// assignShared distributes partitions evenly among the members of a share group, as far as subscriptions allow. If
// there are more members than partitions, several members share one. The result is indexed like members. Source:
// SimpleAssignor.
func assignShared(members []assignee, partitions []Partition) [][]Partition {
	targets := make([][]Partition, len(members))
	all := make([]int, len(members))
	for i := range members {
		all[i] = i
	}
	if sameTopics(members) {
		s := &sharing{members: members, targets: targets, takers: all}
		s.share(slices.DeleteFunc(slices.Clone(partitions), func(p Partition) bool { return !members[0].subscribes(p) }))
	} else {
		for _, of := range byTopic(partitions) {
			s := &sharing{members: members, targets: targets}
			s.takers = slices.DeleteFunc(slices.Clone(all), func(i int) bool { return !members[i].subscribes(of[0]) })
			s.share(of)
		}
	}
	for _, target := range targets {
		slices.SortFunc(target, comparePartitions)
	}
	return targets
}

func (a *assignee) subscribes(p Partition) bool { return containsTopic(a.topics, p.Topic) }

// A sharing distributes partitions among the members that subscribe to them.
type sharing struct {
	members []assignee
	targets [][]Partition // of all members
	takers  []int         // indexes of the subscribing members

	times        int   // how many members get each partition
	quota, extra int   // how many partitions each taker gets, and how many takers get one more
	load         []int // number of partitions of each taker
	holders      []int // number of takers of each partition
}

// share distributes the sorted partitions among s.takers, the share group members that subscribe to them. Members first
// keep their previous partitions, up to their quota; the rest go to the least loaded.
func (s *sharing) share(partitions []Partition) {
	if len(partitions) == 0 || len(s.takers) == 0 {
		return
	}
	s.times = (len(s.takers) + len(partitions) - 1) / len(partitions)
	s.quota = s.times * len(partitions) / len(s.takers)
	s.extra = s.times * len(partitions) % len(s.takers)
	s.load = make([]int, len(s.takers))
	s.holders = make([]int, len(partitions))
	for taker, i := range s.takers {
		for _, p := range s.members[i].has {
			if at, ok := slices.BinarySearchFunc(partitions, p, comparePartitions); ok {
				s.give(taker, p, at)
			}
		}
	}
	for round := range s.times {
		for at, p := range partitions {
			if s.holders[at] > round {
				continue
			}
			if taker := s.leastLoaded(p); taker >= 0 {
				s.give(taker, p, at)
			}
		}
	}
}

// give assigns p, the partition with index at, to the subscribing member with index taker, unless that member has
// reached its quota or p already has enough members.
func (s *sharing) give(taker int, p Partition, at int) {
	switch load := s.load[taker]; {
	case s.holders[at] == s.times || load > s.quota || load == s.quota && s.extra == 0:
		return
	case load == s.quota:
		s.extra--
	}
	s.load[taker]++
	s.holders[at]++
	i := s.takers[taker]
	s.targets[i] = append(s.targets[i], p)
}

// leastLoaded returns the index in s.takers of the subscribing member with the fewest partitions that does not have p,
// or -1 if all have it. If each partition goes to only one member, the caller must ensure that p is unassigned.
func (s *sharing) leastLoaded(p Partition) int {
	best := -1
	for taker, i := range s.takers {
		has := s.times > 1 && slices.Contains(s.targets[i], p)
		if !has && (best < 0 || s.load[taker] < s.load[best]) {
			best = taker
		}
	}
	return best
}
