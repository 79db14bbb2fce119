package consumer

import (
	"cmp"
	"slices"
	"strings"
)

// Names of the assignors.
const (
	UniformAssignor = "uniform"
	RangeAssignor   = "range"
)

// sameTopics reports whether all members subscribe to the same topics.
func sameTopics(members []assignee) bool {
	for _, m := range members[1:] {
		if !slices.Equal(m.topics, members[0].topics) {
			return false
		}
	}
	return true
}

// assignRanges gives each member a contiguous range of each topic's partitions, so that topics of equal size are
// co-partitioned. The result is indexed like members. Source: RangeAssignor.
func assignRanges(members []assignee) [][]Partition {
	order := make([]int, len(members))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int {
		switch a, b := members[i], members[j]; {
		case a.instance != nil && b.instance != nil:
			return strings.Compare(*a.instance, *b.instance)
		case a.instance != nil:
			return -1
		case b.instance != nil:
			return 1
		default:
			return strings.Compare(a.id, b.id)
		}
	})
	subscribers, given := map[TopicID]int32{}, map[TopicID]int32{}
	for _, m := range members {
		for _, t := range m.topics {
			subscribers[t.ID]++
		}
	}
	targets := make([][]Partition, len(members))
	next := map[TopicID]int32{}
	for _, i := range order {
		for _, t := range members[i].topics {
			size := t.Partitions / subscribers[t.ID]
			if given[t.ID] < t.Partitions%subscribers[t.ID] {
				size++
			}
			given[t.ID]++
			for range size {
				targets[i] = append(targets[i], Partition{t.ID, next[t.ID]})
				next[t.ID]++
			}
		}
	}
	return targets
}

// assignUniformly gives every member the same number of partitions, as far as subscriptions allow, and moves as few as
// possible. The result is indexed like members. Source: UniformAssignor.
func assignUniformly(members []assignee) [][]Partition {
	if len(members) == 0 {
		return nil
	}
	var targets [][]Partition
	if sameTopics(members) {
		targets = assignSame(members)
	} else {
		targets = assignMixed(members)
	}
	for _, partitions := range targets {
		slices.SortFunc(partitions, comparePartitions)
	}
	return targets
}

// assignSame computes the uniform assignment for members that all subscribe to the same topics. Members keep their
// current partitions up to their quota. Source: UniformHomogeneousAssignmentBuilder.
func assignSame(members []assignee) [][]Partition {
	sizes, total := map[TopicID]int32{}, 0
	for _, t := range members[0].topics {
		sizes[t.ID] = t.Partitions
		total += int(t.Partitions)
	}
	quota, extra := total/len(members), total%len(members)
	targets, taken := make([][]Partition, len(members)), map[Partition]bool{}
	remaining := make([]int, len(members))
	for i, m := range members {
		limit, hasExtra := quota, extra > 0
		if hasExtra {
			limit++
		}
		targets[i] = make([]Partition, 0, limit)
		for _, p := range m.has {
			if p.Index < sizes[p.Topic] && len(targets[i]) < limit && !taken[p] {
				targets[i], taken[p] = append(targets[i], p), true
			}
		}
		remaining[i] = limit - len(targets[i])
		if remaining[i] > 0 && hasExtra && len(members)-i > extra {
			remaining[i]-- // a later member may have one partition more already
			hasExtra = false
		}
		if hasExtra {
			extra--
		}
	}
	i := 0
	for _, t := range members[0].topics {
		for index := range t.Partitions {
			p := Partition{t.ID, index}
			if taken[p] {
				continue
			}
			for remaining[i] == 0 {
				i++
			}
			targets[i] = append(targets[i], p)
			remaining[i]--
		}
	}
	return targets
}

// A mixed is the state of a uniform assignment to members that subscribe to different topics.
type mixed struct {
	members     []assignee
	subscribers map[TopicID][]int // positions in members
	owner       map[Partition]int // position of the member that gets the partition
	load        []int             // number of partitions of each member
}

// maxBalanceRounds limits the number of balancing passes over all topics. Source:
// UniformHeterogeneousAssignmentBuilder.MAX_ITERATION_COUNT.
const maxBalanceRounds = 16

// assignMixed computes the uniform assignment for members with different subscriptions. It keeps the current owners,
// gives unowned partitions to the least loaded members, and then moves partitions away from the most loaded. Source:
// UniformHeterogeneousAssignmentBuilder.
func assignMixed(members []assignee) [][]Partition {
	x := &mixed{members: members, subscribers: map[TopicID][]int{}, owner: map[Partition]int{}, load: make([]int, len(members))}
	topics := x.init()
	for _, t := range topics {
		for index := range t.Partitions {
			if p := (Partition{t.ID, index}); !x.isOwned(p) {
				x.give(p, x.leastLoaded(t.ID))
			}
		}
	}
	for range maxBalanceRounds {
		moved := false
		for _, t := range topics {
			moved = x.balance(t) || moved
		}
		if !moved {
			break
		}
	}
	targets := make([][]Partition, len(members))
	for p, i := range x.owner {
		targets[i] = append(targets[i], p)
	}
	return targets
}

// init records the subscribers of each topic and the current owners. It returns the topics in assignment order: those
// with the most partitions per subscriber first.
func (x *mixed) init() []Topic {
	var topics []Topic
	for i, m := range x.members {
		sizes := map[TopicID]int32{}
		for _, t := range m.topics {
			if x.subscribers[t.ID] == nil {
				topics = append(topics, t)
			}
			x.subscribers[t.ID] = append(x.subscribers[t.ID], i)
			sizes[t.ID] = t.Partitions
		}
		for _, p := range m.has {
			if p.Index < sizes[p.Topic] && !x.isOwned(p) {
				x.give(p, i)
			}
		}
	}
	slices.SortFunc(topics, func(a, b Topic) int {
		inA, inB := len(x.subscribers[a.ID]), len(x.subscribers[b.ID])
		return cmp.Or(cmp.Compare(int(b.Partitions)*inA, int(a.Partitions)*inB), cmp.Compare(inA, inB), compareTopics(a, b))
	})
	return topics
}

func (x *mixed) isOwned(p Partition) bool {
	_, ok := x.owner[p]
	return ok
}

func (x *mixed) give(p Partition, to int) {
	if from, ok := x.owner[p]; ok {
		x.load[from]--
	}
	x.owner[p] = to
	x.load[to]++
}

func (x *mixed) leastLoaded(topic TopicID) int {
	return slices.MinFunc(x.subscribers[topic], func(a, b int) int { return cmp.Compare(x.load[a], x.load[b]) })
}

// balance moves partitions of a topic from its most loaded subscriber to its least loaded, until their loads differ by
// at most one. It reports whether it moved any.
func (x *mixed) balance(t Topic) (moved bool) {
	has := map[int][]Partition{}
	for index := range t.Partitions {
		p := Partition{t.ID, index}
		has[x.owner[p]] = append(has[x.owner[p]], p)
	}
	for {
		from, to := -1, x.leastLoaded(t.ID)
		for _, i := range x.subscribers[t.ID] {
			if len(has[i]) > 0 && (from < 0 || x.load[i] >= x.load[from]) {
				from = i
			}
		}
		if from < 0 || x.load[from]-x.load[to] <= 1 {
			return moved
		}
		last := len(has[from]) - 1
		p := has[from][last]
		has[from], has[to] = has[from][:last], append(has[to], p)
		x.give(p, to)
		moved = true
	}
}
