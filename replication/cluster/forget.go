package cluster

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"
)

// keepForCoordinators is how long coordinators may retain offsets or transactions of a deleted topic. They remove them
// when they learn of the deletion, or in the full scan that they run every few minutes.
const keepForCoordinators = 7 * 24 * time.Hour

// Unneeded returns the sorted ids of deleted topics to which no coordinator can still refer: those deleted before the
// current internal topics were created, as in a reset, or more than 7 days before now. Brokers that were down may still
// have their files.
func (i *Image) Unneeded(now time.Time) (ids []UUID) {
	before := int64(math.MaxInt64)
	for _, name := range internalTopics {
		if t, ok := i.topics[name]; ok {
			before = min(before, t.Created)
		}
	}
	before = max(before, now.Add(-keepForCoordinators).UnixMilli())
	for id, d := range i.dead {
		if d.Deleted < before {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(a, b UUID) int { return cmp.Compare(a.String(), b.String()) })
	return ids
}

// ForgetTopics removes the given ids from the metadata's record of deleted topics. Call it only for ids that no broker
// or coordinator needs any more.
//
// Errors: NOT_CONTROLLER.
func (m *Metadata) ForgetTopics(ctx context.Context, ids []UUID) error {
	if len(ids) == 0 {
		return nil
	}
	_, err := m.change(ctx, change{Forget: ids})
	return err
}

// decideForget returns a second DeleteTopic command for each of ids that belongs to a deleted topic, which removes the
// record of that id. time is the current time in ms.
func decideForget(img *Image, ids []UUID, time int64) (commands []command) {
	for _, id := range ids {
		if _, dead := img.Dead(id); dead {
			commands = append(commands, command{DeleteTopic: &deleteTopic{ID: id, Time: time}})
		}
	}
	return commands
}
