package progress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/fetching"
)

// newTopicTime is how long a topic may be unknown to a broker after another one has created it.
const newTopicTime = time.Second

// A Place is one partition.
type Place struct {
	Topic     string
	Partition int32
}

func (p Place) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

// Compare orders places by topic and partition.
func (p Place) Compare(o Place) int {
	return cmp.Or(cmp.Compare(p.Topic, o.Topic), cmp.Compare(p.Partition, o.Partition))
}

// A Reading follows how far a group has consumed some topics. Done updates its fields, which callers must only read.
type Reading struct {
	Group   string
	Topics  []string
	Gone    string          // a topic that was deleted since the first call of Done, or ""
	Unknown string          // a topic that the broker did not know when it was last asked for the ends
	Ends    map[Place]int64 // the log end offsets at the first call of Done
	At      map[Place]int64 // the group's committed offsets
	Stale   map[Place]int64 // committed offsets that were beyond the end of the log, and so do not count
	Moved   time.Time       // when Done last saw the group's offsets change; zero if it never did

	client   *kgo.Client
	admin    *kadm.Client
	began    time.Time
	extends  bool                       // see Extend
	ids      map[string]kadm.TopicID    // of Topics
	needs    map[Place]int64            // the offsets after the last committed records; computed only if the group is not at the end
	finished map[Place][]fetching.Range // ranges that a share group has acknowledged after its stored start offset
	lags     map[Place]int64            // of a share group, if the broker does not report the acknowledged ranges
}

// NewReading returns a Reading that has sent no request yet.
func NewReading(client *kgo.Client, group string, topics []string) *Reading {
	return &Reading{
		client: client, admin: kadm.NewClient(client), Group: group, Topics: topics, began: time.Now(),
		ids: map[string]kadm.TopicID{}, needs: map[Place]int64{}, Stale: map[Place]int64{},
	}
}

// Done reads the offsets of the group, and reports whether it has consumed all committed records that existed at the first call.
func (r *Reading) Done(ctx context.Context) (bool, error) {
	if err := r.followTopics(ctx); err != nil || r.Gone != "" {
		return false, err
	}
	if r.Ends == nil || r.extends {
		if err := r.findEnds(ctx); err != nil {
			return false, err
		}
	}
	at, err := r.committed(ctx)
	if err != nil {
		return false, err
	}
	for p, offset := range at {
		if r.At != nil && r.At[p] != offset {
			r.Moved = time.Now()
		}
	}
	r.At = at
	done := true
	for p, end := range r.Ends {
		if r.At[p] >= end {
			continue
		}
		need, known := r.needs[p]
		if !known {
			if need, known, err = r.needOf(ctx, p, end); err != nil {
				return false, err
			}
			if known {
				r.needs[p] = need
			}
		}
		done = done && known && r.At[p] >= need
	}
	if done {
		return true, nil
	}
	return r.restIsDeleted(ctx)
}

// Extend makes the next call of Done count as the first, so that it includes the records that were written since.
func (r *Reading) Extend() { r.extends = true }

// TopicID returns the ID that one of the topics had at the last call of Done.
func (r *Reading) TopicID(topic string) kadm.TopicID { return r.ids[topic] }

// followTopics checks the IDs of the topics that the group is to read. It sets r.Gone if one was deleted, and discards
// the end offsets to wait for if one was recreated, as by a reset.
func (r *Reading) followTopics(ctx context.Context) error {
	topics, err := r.admin.ListTopics(ctx, r.Topics...)
	if err != nil {
		return err
	}
	r.Gone = ""
	for _, t := range topics {
		before, known := r.ids[t.Topic]
		switch {
		case known && errors.Is(t.Err, kerr.UnknownTopicOrPartition):
			r.Gone = t.Topic
		case t.Err == nil && before != t.ID:
			r.ids[t.Topic] = t.ID
			r.Ends, r.began = nil, time.Now()
			clear(r.needs)
			clear(r.Stale)
		}
	}
	return nil
}

// restIsDeleted reports whether all records that the group has not consumed have been deleted meanwhile, for example by retention.
func (r *Reading) restIsDeleted(ctx context.Context) (bool, error) {
	starts, err := r.admin.ListStartOffsets(ctx, r.Topics...)
	if err != nil {
		return false, err
	}
	for p, end := range r.Ends {
		need, known := r.needs[p]
		if !known {
			need = end
		}
		if start, found := starts.Lookup(p.Topic, p.Partition); !found || start.Err != nil || max(r.At[p], start.Offset) < need {
			return false, nil
		}
	}
	return true, nil
}

// findEnds stores the current end offsets of the topics in r.Ends. It returns an UnknownTopicError if a topic is still
// unknown after newTopicTime.
func (r *Reading) findEnds(ctx context.Context) error {
	listed, err := r.admin.ListEndOffsets(ctx, r.Topics...)
	if err != nil {
		return err
	}
	ends := map[Place]int64{}
	for _, o := range listed.Offsets().Sorted() {
		ends[Place{o.Topic, o.Partition}] = o.At
	}
	var failed error
	r.Unknown = ""
	listed.Each(func(o kadm.ListedOffset) {
		if errors.Is(o.Err, kerr.UnknownTopicOrPartition) {
			r.Unknown = o.Topic
		}
		switch {
		case errors.Is(o.Err, kerr.UnknownTopicOrPartition) && time.Since(r.began) > newTopicTime:
			failed = UnknownTopicError(o.Topic)
		case o.Err != nil && failed == nil:
			failed = fmt.Errorf("%s: %w", o.Topic, o.Err)
		}
	})
	if failed == nil {
		r.Ends, r.extends = ends, false
		clear(r.needs)
	}
	return failed
}

// committed returns the group's committed offsets by partition, without those beyond the end of the log. If it has
// none, committed returns its positions as a share group.
func (r *Reading) committed(ctx context.Context) (map[Place]int64, error) {
	at := map[Place]int64{}
	r.finished, r.lags = map[Place][]fetching.Range{}, map[Place]int64{}
	fetched, err := r.admin.FetchOffsets(ctx, r.Group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, err
	}
	for _, o := range fetched.Offsets().Sorted() {
		if o.At >= 0 {
			at[Place{o.Topic, o.Partition}] = o.At
		}
	}
	if len(at) > 0 {
		return at, r.dropStale(ctx, at)
	}
	return r.acknowledged(ctx)
}

// dropStale removes from at the committed offsets that are beyond the current end of the log. They cannot come from
// reading it: a consumer that outlives a reset commits its position in the deleted topic. Such an offset does not count
// later either, when the log has grown.
func (r *Reading) dropStale(ctx context.Context, at map[Place]int64) (err error) {
	var now kadm.ListedOffsets
	for p, end := range r.Ends {
		offset := at[p]
		if stale, known := r.Stale[p]; known && stale == offset {
			delete(at, p)
			continue
		}
		delete(r.Stale, p)
		if offset <= end {
			continue
		}
		if now == nil {
			if now, err = r.admin.ListEndOffsets(ctx, r.Topics...); err != nil {
				return err
			}
		}
		present, found := now.Lookup(p.Topic, p.Partition)
		if !found || present.Err != nil {
			return cmp.Or[error](present.Err, kerr.UnknownTopicOrPartition)
		}
		if offset > present.Offset {
			r.Stale[p] = offset
			delete(at, p)
		}
	}
	return nil
}
