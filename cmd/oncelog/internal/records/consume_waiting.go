package records

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/explain"
	"github.com/oncelog/oncelog/testkit/logread"
)

// maxCounted is the maximum number of records that are read only to be counted.
const maxCounted = 10_000

// reportWaiting prints on standard error how many records of the topics a read_committed consumer cannot read yet, and
// which open transaction blocks them. reads selects the partitions.
func reportWaiting(ctx context.Context, a *cli.App, client *kgo.Client, topics []string, reads func(int32) bool) error {
	ctx, cancel := context.WithTimeout(ctx, a.Client.Timeout)
	defer cancel()
	admin := a.AdminOf(client)
	stable, err := admin.ListCommittedOffsets(ctx, topics...)
	if err != nil {
		return err
	}
	ends, err := admin.ListEndOffsets(ctx, topics...)
	if err = cmp.Or(err, offsetsError(reads, stable, ends)); err != nil {
		return err
	}
	var held kadm.TopicsSet
	stable.Each(func(o kadm.ListedOffset) {
		if end, ok := ends.Lookup(o.Topic, o.Partition); ok && reads(o.Partition) && o.Offset < end.Offset {
			held.Add(o.Topic, o.Partition)
		}
	})
	if len(held) == 0 {
		return nil
	}
	open, err := explain.OpenTransactions(ctx, admin, held)
	if err != nil {
		return err
	}
	details, err := admin.ListTopicsWithInternal(ctx, topics...)
	if err = cmp.Or(err, details.Error()); err != nil {
		return err
	}
	waiting := map[string]int64{}
	for _, t := range open {
		if first, _ := stable.Lookup(t.Topic, t.Partition); t.FirstOffset != first.Offset {
			continue // itself behind an earlier open transaction
		}
		end, _ := ends.Lookup(t.Topic, t.Partition)
		n := end.Offset - t.FirstOffset
		if n <= maxCounted {
			if n, err = countRecords(ctx, client, details[t.Topic], t.Partition, t.FirstOffset); err != nil {
				return err
			}
		}
		waiting[cmp.Or(t.ID, fmt.Sprintf("of producer id %d, which has no coordinator (see oncelog txn find-hanging)", t.ProducerID))] += n
	}
	for _, id := range slices.Sorted(maps.Keys(waiting)) {
		fmt.Fprintf(a.Err, "%s for transaction %s; --read-uncommitted shows them\n", recordsWait(waiting[id]), cli.Cell(id))
	}
	return nil
}

func recordsWait(n int64) string {
	switch {
	case n == 1:
		return "1 record waits"
	case n > maxCounted:
		return fmt.Sprintf("about %d records wait", n) // the count includes markers
	}
	return fmt.Sprintf("%d records wait", n)
}

// countRecords reads a partition from the given offset to its end and returns the number of records, excluding transaction markers.
func countRecords(ctx context.Context, client *kgo.Client, topic kadm.TopicDetail, partition int32, from int64) (n int64, err error) {
	_, err = logread.Batches(ctx, client, topic, partition, from, func(b record.Batch) error {
		if !b.IsControl() {
			n += int64(b.Count())
		}
		return nil
	})
	return n, err
}
