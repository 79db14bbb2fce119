package cluster

import (
	"cmp"
	"maps"
	"slices"
)

// DeadTopics returns the deleted topics whose ids are still kept, the oldest first.
func (i *Image) DeadTopics() []DeadTopic {
	return slices.SortedFunc(maps.Values(i.dead), func(a, b DeadTopic) int {
		return cmp.Or(cmp.Compare(a.Deleted, b.Deleted), slices.Compare(a.ID[:], b.ID[:]))
	})
}
