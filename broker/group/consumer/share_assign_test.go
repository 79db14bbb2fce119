package consumer

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// assignShared balances partitions among share group members with the same topics, and gives a partition no more
// members than are needed to give each member one. Repeating the assignment changes nothing.
func TestSharedAssignmentIsFair(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		partitions := sharedPartitions(t)
		topics := []Topic{{ID: TopicID{1}, Partitions: 9}, {ID: TopicID{2}, Partitions: 9}}
		members := make([]assignee, rapid.IntRange(1, 12).Draw(t, "members"))
		for i := range members {
			members[i].topics = topics
		}
		for range 3 {
			for i, target := range assignShared(members, partitions) {
				members[i].has = target
			}
			checkShared(t, members, partitions)
			for i, target := range assignShared(members, partitions) {
				if !slices.Equal(target, members[i].has) {
					t.Fatalf("a second assignment gives member %d %v, not %v", i, target, members[i].has)
				}
			}
			members = slices.Delete(slices.Clone(members), 0, rapid.IntRange(0, len(members)-1).Draw(t, "leave"))
			partitions = sharedPartitions(t)
		}
	})
}

func sharedPartitions(t *rapid.T) (partitions []Partition) {
	for topic := range byte(2) {
		for index := range int32(rapid.IntRange(0, 6).Draw(t, "partitions")) {
			partitions = append(partitions, Partition{TopicID{topic + 1}, index})
		}
	}
	return partitions
}

func checkShared(t *rapid.T, members []assignee, partitions []Partition) {
	holders := map[Partition]int{}
	least, limit := len(partitions), 0
	for _, m := range members {
		least, limit = min(least, len(m.has)), max(limit, len(m.has))
		if len(slices.Compact(slices.Clone(m.has))) < len(m.has) {
			t.Fatalf("a member has a partition twice: %v", m.has)
		}
		for _, p := range m.has {
			holders[p]++
		}
	}
	if limit-least > 1 || least == 0 && len(partitions) > 0 {
		t.Fatalf("%d members have between %d and %d of %d partitions", len(members), least, limit, len(partitions))
	}
	if len(holders) != len(partitions) {
		t.Fatalf("%d of %d partitions have a member", len(holders), len(partitions))
	}
	for p, n := range holders {
		if times := (len(members) + len(partitions) - 1) / len(partitions); n > times {
			t.Fatalf("partition %v has %d members, want %d at most", p, n, times)
		}
	}
}

// If the members of a share group subscribe to different topics, assignShared distributes each topic separately among
// its subscribers.
func TestSharedAssignmentOfDifferentTopics(t *testing.T) {
	a, b := Topic{ID: TopicID{1}, Partitions: 2}, Topic{ID: TopicID{2}, Partitions: 1}
	members := []assignee{{topics: []Topic{a}}, {topics: []Topic{a, b}}, {topics: []Topic{b}}, {}}
	got := assignShared(members, []Partition{{a.ID, 0}, {a.ID, 1}, {b.ID, 0}})
	want := [][]Partition{{{a.ID, 0}}, {{a.ID, 1}, {b.ID, 0}}, {{b.ID, 0}}, nil}
	if !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %v, want %v", got, want)
	}
}
