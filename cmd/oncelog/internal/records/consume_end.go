package records

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// A partitionOf identifies a partition.
type partitionOf struct {
	topic     string
	partition int32
}

// remaining tracks, for --exit-at-end, which partitions still have records below the end offset that they had when the
// command started. A nil *remaining has no bound.
//
// A member of a group reads only the partitions that the group assigns to it, from the
// offsets that the group has committed.
type remaining struct {
	ends, starts, oldest kadm.ListedOffsets
	reset                kgo.Offset // the --offset position, resolved in starts; used where the group has committed nothing
	group                bool
	stop                 context.CancelFunc // cancels a poll that waits for more records

	mu       sync.Mutex           // guards assigned: the client assigns partitions while records are read
	assigned map[partitionOf]bool // true if the partition still has records to read
}

// remaining lists the current end offsets of the topics and the start offsets that the flags select, and returns the
// tracker for --exit-at-end. The tracker calls stop if a rebalance leaves nothing to read.
func (f *consumeFlags) remaining(ctx context.Context, admin *kadm.Client, topics []string, stop context.CancelFunc) (*remaining, error) {
	r := &remaining{group: f.group != "", stop: stop, assigned: map[partitionOf]bool{}}
	list := admin.ListCommittedOffsets
	if f.uncommitted {
		list = admin.ListEndOffsets
	}
	var err error
	if r.reset, err = f.start(); err != nil {
		return nil, err
	}
	if r.ends, err = list(ctx, topics...); err != nil {
		return nil, err
	}
	if r.oldest, err = admin.ListStartOffsets(ctx, topics...); err != nil {
		return nil, err
	}
	if r.starts, err = f.startsOf(ctx, admin, topics, r); err != nil {
		return nil, err
	}
	r.ends.Each(func(end kadm.ListedOffset) {
		if f.reads(end.Partition) && !r.group {
			r.assign(end.Topic, end.Partition, r.reset)
		}
	})
	return r, offsetsError(f.reads, r.ends, r.oldest, r.starts)
}

// offsetsError returns the first error that the lists have for a topic, or for a partition that reads selects.
func offsetsError(reads func(int32) bool, lists ...kadm.ListedOffsets) (failure error) {
	for _, list := range lists {
		list.Each(func(o kadm.ListedOffset) {
			switch {
			case o.Err == nil, failure != nil:
			case o.Partition < 0:
				failure = cli.TopicError("consume", o.Topic, o.Err, "")
			case reads(o.Partition):
				failure = fmt.Errorf("%s-%d: %w", o.Topic, o.Partition, o.Err)
			}
		})
	}
	return failure
}

// startsOf resolves --offset to one offset for each partition.
func (f *consumeFlags) startsOf(ctx context.Context, admin *kadm.Client, topics []string, r *remaining) (kadm.ListedOffsets, error) {
	if strings.HasPrefix(f.offset, "@") {
		return admin.ListOffsetsAfterMilli(ctx, r.reset.EpochOffset().Offset, topics...)
	}
	if f.offset == "end" {
		return r.ends, nil
	}
	n, err := strconv.ParseInt(f.offset, 10, 64)
	if err != nil || n < 0 {
		return r.oldest, nil
	}
	starts := kadm.ListedOffsets{}
	r.oldest.Each(func(o kadm.ListedOffset) {
		if starts[o.Topic] == nil {
			starts[o.Topic] = map[int32]kadm.ListedOffset{}
		}
		o.Offset = max(o.Offset, n)
		starts[o.Topic][o.Partition] = o
	})
	return starts, nil
}

// assign adds a partition that is read from the given offset, and records whether it has anything to read before its end offset.
func (r *remaining) assign(topic string, partition int32, from kgo.Offset) {
	end, _ := r.ends.Lookup(topic, partition)
	start, ok := r.starts.Lookup(topic, partition)
	if from != r.reset {
		oldest, _ := r.oldest.Lookup(topic, partition)
		start.Offset, ok = max(from.EpochOffset().Offset, oldest.Offset), true
	}
	r.assigned[partitionOf{topic, partition}] = ok && start.Offset < end.Offset
}

// options returns the client options that keep r up to date with the partitions and offsets that the group assigns to
// this member. It returns nil without a group.
func (r *remaining) options() []kgo.Opt {
	if !r.group {
		return nil
	}
	given := func(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		for topic, partitions := range offsets {
			for partition, from := range partitions {
				r.assign(topic, partition, from)
			}
		}
		r.stopAtEndLocked()
		return offsets, nil
	}
	taken := func(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
		r.mu.Lock()
		defer r.mu.Unlock()
		for topic, partitions := range lost {
			for _, partition := range partitions {
				delete(r.assigned, partitionOf{topic, partition})
			}
		}
		r.stopAtEndLocked()
	}
	return []kgo.Opt{kgo.AdjustFetchOffsetsFn(given), kgo.OnPartitionsRevoked(taken), kgo.OnPartitionsLost(taken)}
}

func (r *remaining) stopAtEndLocked() {
	if r.atEndLocked() {
		r.stop()
	}
}

// atEndLocked reports whether all assigned partitions have been read to their end. It returns false if none is
// assigned, because the member is then waiting for an assignment.
func (r *remaining) atEndLocked() bool {
	for _, open := range r.assigned {
		if open {
			return false
		}
	}
	return len(r.assigned) > 0
}

// observe notes that a record was fetched and reports whether to print it, which is the case if it lies before the end
// offset. A group member prints every record that it fetched, because it commits them all.
func (r *remaining) observe(record *kgo.Record) bool {
	if r == nil {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	at := partitionOf{record.Topic, record.Partition}
	end, _ := r.ends.Lookup(record.Topic, record.Partition)
	open := r.assigned[at]
	if open && record.Offset >= end.Offset-1 {
		r.assigned[at] = false
	}
	return r.group || open && record.Offset < end.Offset
}

func (r *remaining) reached() bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.atEndLocked()
}
