package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/internal/shell"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// An OpenTransaction is a transaction that is open on one partition. It hangs if no coordinator will end it (KIP-664).
type OpenTransaction struct {
	Topic            string    `json:"topic"`
	Partition        int32     `json:"partition"`
	ProducerID       int64     `json:"producer_id"`
	ProducerEpoch    int16     `json:"producer_epoch"`
	CoordinatorEpoch int32     `json:"coordinator_epoch"`
	FirstOffset      int64     `json:"first_offset"`
	LastWrite        time.Time `json:"last_write"`
	// ID is its transactional id, or "" if no coordinator knows it, which means that it hangs.
	ID string `json:"transactional_id,omitempty"`
	// Began is its start time according to its coordinator, or zero if there is none.
	Began time.Time `json:"began,omitzero"`
}

// OpenTransactions returns the transactions that are open on the given partitions, or on all partitions if on is empty,
// each with its transactional id if a coordinator knows it.
//
// A transaction that no coordinator knows may have ended between the two requests, so its partition is queried again:
// the coordinator forgets a partition only after its marker.
//
// If a leader or a coordinator is missing, it returns the transactions that it could check, and an error.
func OpenTransactions(ctx context.Context, admin *kadm.Client, on kadm.TopicsSet) ([]OpenTransaction, error) {
	open, unread := listOpen(ctx, admin, on)
	if len(open) == 0 {
		return open, unread
	}
	missing := leaders.Check(ctx, admin, leaders.Transactions)
	err := addCoordinatorInfo(ctx, admin, open)
	var unknown kadm.TopicsSet
	for _, t := range open {
		if t.ID == "" {
			unknown.Add(t.Topic, t.Partition)
		}
	}
	if len(unknown) == 0 {
		return open, unread
	}
	var still []OpenTransaction // it stays empty if the missing coordinator may know them
	if err = cmp.Or(missing, err); err == nil {
		still, err = listOpen(ctx, admin, unknown)
	}
	open = slices.DeleteFunc(open, func(t OpenTransaction) bool { return t.ID == "" && !slices.ContainsFunc(still, t.same) })
	return open, cmp.Or(unread, err)
}

func (t OpenTransaction) same(o OpenTransaction) bool {
	return t.Topic == o.Topic && t.Partition == o.Partition && t.ProducerID == o.ProducerID && t.FirstOffset == o.FirstOffset
}

// listOpen returns the open transactions on the given partitions, from DescribeProducers. It does not set ID and Began.
// If it cannot query a partition, it returns those of the others, and an error.
func listOpen(ctx context.Context, admin *kadm.Client, on kadm.TopicsSet) ([]OpenTransaction, error) {
	described, err := admin.DescribeProducers(ctx, on)
	if errors.Is(err, kerr.LeaderNotAvailable) {
		if missing, ok := errors.AsType[leaders.MissingError](leaders.Check(ctx, admin, on.Topics()...)); ok {
			err = missing
		}
	}
	open := []OpenTransaction{}
	for _, p := range described.SortedPartitions() {
		if p.Err != nil && err == nil {
			err = fmt.Errorf("%s-%d: %w", p.Topic, p.Partition, p.Err)
		}
		for _, producer := range p.ActiveProducers.Sorted() {
			if producer.CurrentTxnStartOffset >= 0 {
				open = append(open, OpenTransaction{
					Topic: p.Topic, Partition: p.Partition, ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch,
					CoordinatorEpoch: producer.CoordinatorEpoch, FirstOffset: producer.CurrentTxnStartOffset, LastWrite: time.UnixMilli(producer.LastTimestamp).UTC(),
				})
			}
		}
	}
	return open, err
}

// addCoordinatorInfo sets ID and Began in each of the open transactions that a coordinator knows. It returns an error
// if a coordinator did not respond.
func addCoordinatorInfo(ctx context.Context, admin *kadm.Client, open []OpenTransaction) error {
	producers := map[int64]bool{}
	for _, t := range open {
		producers[t.ProducerID] = true
	}
	listed, err := admin.ListTransactions(ctx, slices.Sorted(maps.Keys(producers)), nil)
	if len(listed) == 0 {
		return err // with no ids, kadm would describe all transactions
	}
	known, failed := admin.DescribeTransactions(ctx, listed.TransactionalIDs()...)
	err = cmp.Or(err, failed)
	for _, k := range known {
		if kerr.IsRetriable(k.Err) && err == nil {
			err = fmt.Errorf("describe %s: %w", k.TxnID, k.Err)
		}
	}
	for i := range open {
		t := &open[i]
		for _, k := range known {
			if k.Err == nil && k.ProducerID == t.ProducerID && k.Topics.Lookup(t.Topic, t.Partition) {
				t.ID, t.Began = k.TxnID, time.UnixMilli(k.StartTimestamp).UTC()
			}
		}
	}
	return err
}

// Hangs returns the reason why the transaction will not end by itself, or "" if it will. longest is the maximum timeout
// that a producer may have.
func (t OpenTransaction) Hangs(now time.Time, longest time.Duration) string {
	switch {
	case t.ID == "":
		return "no coordinator has it"
	case now.Sub(t.Began) > longest:
		return fmt.Sprintf("%s has kept it open longer than any timeout", t.ID)
	}
	return ""
}

// Abort writes an abort marker for the transaction to its partition only, as its coordinator would.
func (t OpenTransaction) Abort(ctx context.Context, admin *kadm.Client) error {
	var at kadm.TopicsSet
	at.Add(t.Topic, t.Partition)
	results, err := admin.WriteTxnMarkers(ctx, kadm.TxnMarkers{
		ProducerID: t.ProducerID, ProducerEpoch: t.ProducerEpoch, Topics: at,
		CoordinatorEpoch: max(0, t.CoordinatorEpoch), // -1 means that no marker was ever written there
	})
	if err != nil {
		return err
	}
	result, ok := results[t.ProducerID].Topics[t.Topic].Partitions[t.Partition]
	if !ok {
		return fmt.Errorf("%s-%d: the broker's response does not include it", t.Topic, t.Partition)
	}
	return result.Err
}

// blocker returns a clause, which begins with article, on the open transaction at the last stable offset. It adds advice if an
// event has its transactional id.
func (n *recordNarrator) blocker(article string) string {
	b := history.Last(n.history.Partition(n.id()).Batches, func(b *history.Batch) bool { return b.Offset == n.LastStable })
	if b == nil || b.TransactionalID == "" {
		return fmt.Sprintf("%s transaction is open at offset %d", article, n.LastStable)
	}
	id := b.TransactionalID
	n.advise(howToExplain(id))
	return fmt.Sprintf("%s transaction of %s is open at offset %d", article, id, n.LastStable)
}

func howToExplain(id string) string {
	return "oncelog txn explain " + shell.Argument(id) + " shows when the transaction times out"
}

// OldestOpen returns a line on the oldest open transaction in q.Topic, or in all topics if that is empty, and the advice.
// It returns "" if there is none in a partition of active. With an error, the line is about the transactions that could be checked.
func OldestOpen(ctx context.Context, admin *kadm.Client, q Query, active *history.Activity) (text, do string, err error) {
	topics, err := admin.ListTopics(ctx)
	var written kadm.TopicsSet
	topics.EachPartition(func(p kadm.PartitionDetail) {
		if (q.Topic == "" || p.Topic == q.Topic) && active.HasPartition(partitionID(p.Topic, p.Partition)) {
			written.Add(p.Topic, p.Partition)
		}
	})
	if err != nil || len(written) == 0 {
		return "", "", err
	}
	open, err := OpenTransactions(ctx, admin, written)
	open = slices.DeleteFunc(open, func(t OpenTransaction) bool { return q.omitsName(t.ID) }) // one that hangs has no id, and stays
	if len(open) == 0 {
		return "", "", err
	}
	t := slices.MinFunc(open, func(a, b OpenTransaction) int { return a.Began.Compare(b.Began) })
	which, do := fmt.Sprintf("that of %s, since %s", t.ID, timeAt(t.Began)), howToExplain(t.ID)
	if t.ID == "" {
		which, do = "one that no coordinator knows", "run oncelog txn find-hanging"
	} else if time.Since(t.Began) > diagnosis.YoungTransaction {
		do += ". If its producer is gone, oncelog txn abort " + shell.Argument(t.ID) + " ends it now"
	}
	oldest := "The oldest open transaction"
	if err != nil {
		oldest += " that is known"
	}
	return oldest + fmt.Sprintf(" is %s. In %s-%d, read_committed consumers get no record "+
		"from offset %d on, even if it is committed", which, t.Topic, t.Partition, t.FirstOffset), do, err
}
