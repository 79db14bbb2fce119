package await

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// hasConsumed reports whether the group has consumed any record of the topics.
func (r *reading) hasConsumed() bool {
	for p := range r.Ends {
		if r.At[p] > r.emptied[p] {
			return true
		}
	}
	return false
}

// awaitReader waits until the group may be a reader of the topics, which have had no records to
// consume. If records arrive meanwhile, it waits until the group has consumed them.
func (r *reading) awaitReader(ctx context.Context) error {
	isEmpty := true
	return r.cluster.until(ctx, func(ctx context.Context) (bool, error) {
		if isEmpty {
			r.Extend()
		}
		done, err := r.done(ctx)
		if err != nil {
			return false, err
		}
		if isEmpty = done && !r.hasConsumed(); !isEmpty {
			return done, nil
		}
		group, err := progress.Describe(ctx, r.cluster.Client, r.Group)
		if err != nil {
			return false, err
		}
		r.idle = group
		return r.mayRead(group), nil
	}, func(ctx context.Context) string {
		switch {
		case !isEmpty || r.idle.State == "":
			return r.missing(ctx)
		case r.idle.State == progress.Dead:
			return fmt.Sprintf("%s, and %s Start the service, and write its input before you wait",
				r.emptyText(), endSentence(r.cluster.noSuchGroup(ctx, r.Group)))
		}
		return fmt.Sprintf("%s, and no member of %s subscribes to %s. Check the names of the group and the topic",
			r.emptyText(), r.Group, strings.Join(r.Topics, " or "))
	})
}

// mayRead reports whether the group may be a reader of the topics. Only a stable group shows its
// subscriptions, and a consumer with assign() shows only in the group's offsets.
func (r *reading) mayRead(group progress.Group) bool {
	if group.State != progress.Stable {
		return group.State != progress.Dead
	}
	for p := range r.At {
		if slices.Contains(r.Topics, p.Topic) {
			return true
		}
	}
	return slices.ContainsFunc(group.Members, func(m progress.Member) bool { return len(m.Subscribed(r.Topics)) > 0 })
}

// noteEmptyTopics calls Note if the wait has succeeded although the group has consumed no record of
// the topics. A correct test gets that note if it has no input, and a hook waits after each test.
func (r *reading) noteEmptyTopics() {
	if !r.hasConsumed() && !r.isIdleSideTopic() {
		r.cluster.notef("the wait has checked nothing: %s; flush the producer before you wait", r.emptyText())
	}
}

// isIdleSideTopic reports whether the topics, which are empty, are ones that a correct test may not use, such as retry
// topics: the group subscribes to them, and an earlier wait of the test has covered its input.
func (r *reading) isIdleSideTopic() bool {
	subscribes := func(m progress.Member) bool { return len(m.Subscribed(r.Topics)) == len(r.Topics) }
	hadInput := func(in input) bool { return in.wasNew && !slices.Contains(r.Topics, in.topic) }
	return slices.ContainsFunc(r.idle.Members, subscribes) && slices.ContainsFunc(r.cluster.Reads.uncheckedInputs(), hadInput)
}

func (r *reading) emptyText() string {
	if len(r.Topics) > 1 {
		return strings.Join(r.Topics, " and ") + " have no committed records"
	}
	return r.Topics[0] + " has no committed records"
}
