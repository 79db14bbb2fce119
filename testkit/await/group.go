package await

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/testkit/internal/account"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// A reading is a wait for a group to consume some topics.
type reading struct {
	*progress.Reading
	cluster  *Cluster
	examiner *diagnosis.Examiner      // set at the timeout
	emptied  map[progress.Place]int64 // the ends at the call, if all records before them were deleted
	idle     progress.Group           // set if the group has had nothing to consume
	checked  time.Time                // when doneOrSkipped last looked for skipped records
}

// Group waits until a group has consumed the topics: its committed offsets are past every committed record that existed
// at the call. Markers, aborted records, the gaps that compaction leaves and records of open transactions do not count.
// An offset beyond the end of the log is ignored.
//
// If the topics have no records, or are unchanged since the previous wait in c.Reads, Group allows 200 ms for records to arrive. It
// follows a stream processor through its repartition topics.
//
// It works for consumer groups of both protocols and for share groups. A share group has consumed a record once it is
// acknowledged or given up.
//
// If a fault has hit the last commit, Group also waits until the client has had a successful response or has left. It calls
// Note if the client does not repeat a failed commit.
//
// Group fails early if the group has skipped all records that it has left.
//
// If there is nothing to consume, Group waits until the group exists and may read the topics, and
// calls Note unless they look like unused retry topics.
func (c *Cluster) Group(ctx context.Context, group string, topics ...string) error {
	r := &reading{Reading: progress.NewReading(c.Client, group, topics), cluster: c}
	if len(topics) == 0 {
		return errors.New("name a topic that the group reads")
	}
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	c.endHit()
	err := r.wait(ctx)
	if err != nil && r.Unknown != "" && !errors.Is(err, context.Canceled) && !errors.As(err, new(*MissingError)) {
		err = &MissingError{c.noSuchTopic(ctx, r.Unknown)} // the timeout was shorter than the time allowed for a new topic
	}
	r.rememberInput(err == nil)
	return c.withGroupAccount(ctx, err, r.examiner, account.Scope{Group: group, Topics: topics})
}

// wait implements Group.
func (r *reading) wait(ctx context.Context) error {
	if err := r.awaitInput(ctx); err != nil {
		return err
	}
	for {
		w, rewound, err := r.awaitResults(ctx)
		if err != nil {
			return err
		}
		if !rewound {
			r.noteEmptyTopics()
			w.note()
			return nil
		}
		if err := r.cluster.until(ctx, r.done, r.missing); err != nil {
			return err
		}
	}
}

// awaitInput waits until the group has committed the records of r.Topics.
func (r *reading) awaitInput(ctx context.Context) error {
	arrived, done, err := r.allowForInput(ctx)
	if err == nil && !done {
		err = r.cluster.until(ctx, r.doneOrSkipped, r.missing)
	}
	if err == nil && arrived {
		r.Extend() // the producer was not flushed, so more batches may have followed the first
		err = r.cluster.until(ctx, r.done, r.missing)
	}
	if err != nil || r.hasConsumed() {
		return err
	}
	return r.awaitReader(ctx)
}

// awaitResults waits for the group's repartition topics, and for the responses to its commits. It reports whether the
// group has gone back to an earlier offset meanwhile.
func (r *reading) awaitResults(ctx context.Context) (w *confirmation, rewound bool, err error) {
	next, err := r.followRepartitions(ctx)
	if err != nil {
		return nil, false, err
	}
	topics := r.Topics
	if next != nil {
		topics = slices.Concat(topics, next.Topics)
	}
	w, err = r.cluster.awaitCommits(ctx, traffic.Subject{Group: r.Group}, topics)
	if err != nil || w.last <= 0 { // no commit was ever tracked
		return w, false, err
	}
	if rewound, err = r.hasRewound(ctx); err == nil && !rewound && next != nil {
		rewound, err = next.hasRewound(ctx)
	}
	return w, rewound, err
}

// hasRewound reports whether the group is no longer done. The commit that follows a failed one has a lower offset if the
// service does its work again.
func (r *reading) hasRewound(ctx context.Context) (rewound bool, err error) {
	err = r.cluster.until(ctx, func(ctx context.Context) (bool, error) {
		done, err := r.done(ctx)
		rewound = err == nil && !done
		return true, err
	}, func(context.Context) string { return r.Group + " has read everything, but only when the time was over" })
	return rewound, err
}

func (r *reading) done(ctx context.Context) (bool, error) {
	done, err := r.Done(ctx)
	if topic, unknown := errors.AsType[progress.UnknownTopicError](err); unknown {
		return false, &MissingError{r.cluster.noSuchTopic(ctx, string(topic))}
	}
	return done, err
}

// missing returns the timeout message: how many records the group has consumed, out of how many, and the likely reason.
func (r *reading) missing(ctx context.Context) string {
	if r.Ends == nil {
		return r.cluster.noSuchTopic(ctx, r.Topics[0])
	}
	if r.Gone != "" {
		return fmt.Sprintf("topic %s was deleted before %s had read it", r.Gone, r.Group)
	}
	// The time is short, and each part can use it up. Neither changes the reading.
	var reasons string
	var isShare bool
	var examining sync.WaitGroup
	examining.Go(func() {
		r.examiner = r.cluster.examiner(ctx)
		reasons, isShare = r.examiner.Timeout(ctx, r.Reading)
	})
	var parts []string
	for _, topic := range r.Topics {
		read, all, exact := r.Count(ctx, topic)
		if read == all && exact {
			continue
		}
		about := ""
		if !exact {
			about = "about "
		}
		if r.UncheckedText(topic) != "" {
			about = cmp.Or(about, "at least ")
		}
		parts = append(parts, fmt.Sprintf("%s%d of %s of %s", about, read, phrase.Count(int(all), "record"), topic))
	}
	examining.Wait()
	if len(parts) == 0 {
		return r.Group + " has read everything, but only when the time was over"
	}
	verb := "committed"
	if isShare {
		verb = "acknowledged"
	}
	return strings.TrimSuffix(fmt.Sprintf("%s has %s %s; %s", r.Group, verb, strings.Join(parts, ", and "), reasons), "; ")
}
