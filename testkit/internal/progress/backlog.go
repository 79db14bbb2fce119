package progress

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/logread"
)

// PendingOffsets returns the partitions of r.Topics with an offset whose transaction has not ended. It names each partition,
// because a request for all offsets leaves out those without an earlier committed offset.
func (r *Reading) PendingOffsets(ctx context.Context, topics kadm.TopicDetails) (pending []Place, err error) {
	group, names := kmsg.NewOffsetFetchRequestGroup(), map[kadm.TopicID]string{}
	group.Group = r.Group
	for _, name := range r.Topics {
		t := topics[name]
		names[t.ID] = name
		group.Topics = append(group.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: name, TopicID: t.ID, Partitions: t.Partitions.Numbers()})
	}
	request := kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{group}, RequireStable: true}
	response, err := request.RequestWith(ctx, r.client)
	if err != nil {
		return nil, err
	}
	for _, g := range response.Groups {
		err = cmp.Or(err, kerr.ErrorForCode(g.ErrorCode))
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == kerr.UnstableOffsetCommit.Code {
					pending = append(pending, Place{cmp.Or(t.Topic, names[t.TopicID]), p.Partition})
				}
			}
		}
	}
	slices.SortFunc(pending, Place.Compare)
	return pending, err
}

// A Backlog describes the partitions in which a group is not at the end.
type Backlog struct {
	Lags    bool    // an offset of the group differs from the end of its log
	Unread  []Place // with committed records after the group's offset
	Blocked []Place // in which the next record is in or after an open transaction
	Deleted []Place // whose log begins after the group's offset
	Open    []Place // with an open transaction, if the group has records to read before it

	Starts kadm.ListedOffsets // of the logs
}

// Backlog returns what the group had left at the last call of Done.
func (r *Reading) Backlog(ctx context.Context) (b Backlog, err error) {
	starts, startErr := r.admin.ListStartOffsets(ctx, r.Topics...)
	stables, stableErr := r.admin.ListCommittedOffsets(ctx, r.Topics...)
	if err := cmp.Or(startErr, stableErr, starts.Error(), stables.Error()); err != nil {
		return b, err
	}
	b.Lags, b.Starts = len(r.Stale) > 0, starts
	for _, p := range slices.SortedFunc(maps.Keys(r.Ends), Place.Compare) {
		start, lastStable := starts[p.Topic][p.Partition].Offset, stables[p.Topic][p.Partition].Offset
		if at, committed := r.At[p]; committed && at < start {
			b.Lags, b.Deleted = true, append(b.Deleted, p)
		}
		at := max(r.At[p], start)
		if at >= r.Ends[p] {
			continue
		}
		b.Lags = true
		need, known := r.needs[p]
		isOpen := lastStable < r.Ends[p]
		if isOpen || !known {
			if need, known, err = r.needOf(ctx, p, min(lastStable, r.Ends[p])); err != nil {
				return b, err
			}
		}
		switch {
		case isOpen && need <= at && at <= lastStable:
			b.Blocked = append(b.Blocked, p)
		case isOpen:
			b.Unread, b.Open = append(b.Unread, p), append(b.Open, p)
		case at < need || !known:
			b.Unread = append(b.Unread, p)
		}
	}
	return b, nil
}

// FirstRecord returns the offset of the first committed record of p from the offset from on, or -1 if there is none.
func (r *Reading) FirstRecord(ctx context.Context, p Place, from int64) (int64, error) {
	topic, start, err := r.log(ctx, p)
	if err != nil {
		return -1, err
	}
	first := int64(-1)
	_, err = logread.Records(ctx, r.client, topic, p.Partition, max(from, start), func(one *kgo.Record) error {
		first = one.Offset
		return errEnough
	})
	if errors.Is(err, errEnough) {
		return first, nil
	}
	return -1, err
}

// FirstWritten is like FirstRecord, but also finds the records of aborted and open transactions. It leaves out those that a share
// group has finished.
func (r *Reading) FirstWritten(ctx context.Context, p Place, from int64) (int64, error) {
	topic, start, err := r.log(ctx, p)
	if err != nil {
		return -1, err
	}
	from = max(from, start)
	first := int64(-1)
	_, err = logread.Batches(ctx, r.client, topic, p.Partition, from, func(b record.Batch) error {
		if b.IsControl() {
			return nil
		}
		for _, s := range spansOf(b) {
			first = skipDone(max(s.First, from), r.finished[p])
			if first <= s.Last {
				return errEnough
			}
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		return first, nil
	}
	return -1, err
}

// OpenTransactions returns the ongoing transactions that write to topic and so block its read_committed
// consumers. It returns nil on an error.
func OpenTransactions(ctx context.Context, client *kgo.Client, topic string) (open []kadm.DescribedTransaction) {
	admin := kadm.NewClient(client)
	listed, err := admin.ListTransactions(ctx, nil, []string{"Ongoing"})
	if err != nil || len(listed) == 0 {
		return nil // given no IDs, kadm would describe all transactions
	}
	described, err := admin.DescribeTransactions(ctx, listed.TransactionalIDs()...)
	if err != nil {
		return nil
	}
	for _, t := range described.Sorted() {
		if _, writes := t.Topics[topic]; writes && t.State == "Ongoing" {
			open = append(open, t)
		}
	}
	return open
}
