package await

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/logread"
	"github.com/oncelog/oncelog/txn"
)

// stateTopic holds the history of transactions; DescribeTransactions shows only the current state.
const stateTopic = "__transaction_state"

// Transaction waits until the newest transaction of a transactional id has ended, with a marker in
// each partition that it has written to. It reports whether the transaction was committed.
//
// The newest transaction is the last one that the broker knows at the call, or else the first one that begins. A broker learns of
// a transaction with its first record, so the caller must flush the producer first. If a fault has hit its EndTxn
// request, Transaction also waits for a successful response, as Group does. A transaction that has ended before the last
// clear does not count.
func (c *Cluster) Transaction(ctx context.Context, id string) (committed bool, err error) {
	e := &ending{Cluster: c, admin: kadm.NewClient(c.Client), id: id, called: -1}
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	c.endHit()
	if err := c.until(ctx, e.done, e.missing); err != nil {
		return false, c.withDownBrokers(ctx, err)
	}
	w, err := c.awaitCommits(ctx, traffic.Subject{TransactionalID: id}, nil)
	if err != nil {
		return false, c.withDownBrokers(ctx, err)
	}
	w.note()
	c.coverInputs(ctx)
	return e.outcome == txn.CompleteCommit, nil
}

// hasClearedSince reports whether the events have a clear, and no transaction of the id has ended since.
func (c *Cluster) hasClearedSince(ctx context.Context, id string) bool {
	events := c.events(ctx)
	for i := range slices.Backward(events) {
		e := &events[i]
		state, _ := txn.ParseState(e.State)
		if e.Kind == event.Broker && (e.State == "clear" || e.State == "reset") || e.Kind == event.Transaction && e.TransactionalID == id && isComplete(state) {
			return e.State == "clear"
		}
	}
	return false
}

// An ending is a wait for the end of a transaction.
type ending struct {
	*Cluster
	admin *kadm.Client
	id    string

	isCleared bool // the transactions that have ended before the call do not count

	now, first kadm.DescribedTransaction
	outcome    txn.State // CompleteCommit or CompleteAbort once it is known

	topic      kadm.TopicID // of stateTopic
	called     int64        // the end offset of the ID's partition in it at the call; -1 until that is known
	next       int64        // the next offset of the history to read
	unreadable error        // why the history cannot be read
}

func (e *ending) done(ctx context.Context) (bool, error) {
	if e.called < 0 {
		if err := e.noteUnreadable(ctx, e.findHistoryEnd(ctx)); err != nil {
			return false, err
		}
		e.called = max(e.called, 0)
		e.isCleared = e.unreadable == nil && e.hasClearedSince(ctx, e.id) // afterwards, so that no transaction falls between the two
	}
	described, err := e.admin.DescribeTransactions(ctx, e.id)
	if err != nil {
		return false, err
	}
	now := described[e.id]
	if now.Err != nil && !errors.Is(now.Err, kerr.TransactionalIDNotFound) {
		return false, now.Err
	}
	e.now = now
	if e.first.TxnID == "" {
		e.first = now
	}
	state, _ := txn.ParseState(now.State)
	same := now.ProducerID == e.first.ProducerID && now.StartTimestamp == e.first.StartTimestamp
	first, _ := txn.ParseState(e.first.State)
	if isOld := e.isCleared && isComplete(first); same && isComplete(state) && !isOld {
		e.outcome = state
		return true, nil
	}
	if same && state == txn.Ongoing && e.first.State == now.State && now.ProducerEpoch == e.first.ProducerEpoch {
		return false, nil
	}
	if e.unreadable == nil {
		if err := e.noteUnreadable(ctx, e.readHistory(ctx)); err != nil {
			return false, err
		}
	}
	if e.unreadable != nil {
		return e.doneWithoutHistory(state)
	}
	return isComplete(e.outcome), nil
}

func isComplete(s txn.State) bool { return s == txn.CompleteCommit || s == txn.CompleteAbort }

func isInProgress(s txn.State) bool {
	return s == txn.Ongoing || s == txn.PrepareCommit || s == txn.PrepareAbort
}

// doneWithoutHistory reports whether the awaited transaction has ended, and sets e.outcome, from only its state when
// the wait began and its current state. It is used if __transaction_state is unreadable, and returns an error if the
// outcome cannot be determined.
func (e *ending) doneWithoutHistory(state txn.State) (bool, error) {
	switch first, _ := txn.ParseState(e.first.State); {
	case !isInProgress(first): // it waits for any transaction
		e.outcome = state
		return isComplete(state), nil
	case state == txn.PrepareCommit || state == txn.PrepareAbort || state == txn.PrepareEpochFence:
		return false, nil
	case first == txn.PrepareCommit:
		e.outcome = txn.CompleteCommit
	case first == txn.PrepareAbort:
		e.outcome = txn.CompleteAbort
	default:
		return false, fmt.Errorf("transaction %s is over, but its outcome is unknown: cannot read %s: %v", e.id, stateTopic, plain(e.unreadable))
	}
	return true, nil
}

// noteUnreadable filters an error from reading __transaction_state. It returns transient errors, context errors and a
// MissingError. It stores any other in e.unreadable and returns nil, because not every user may read that topic.
func (e *ending) noteUnreadable(ctx context.Context, err error) error {
	if missing := new(MissingError); err != nil && (ctx.Err() != nil || progress.IsTransient(err) || errors.As(err, &missing)) {
		return err
	}
	e.unreadable = err
	return nil
}

// historyPartition returns the metadata of __transaction_state, and the partition that holds the awaited transactional
// ID. The topic has no partitions before the first transaction.
func (e *ending) historyPartition(ctx context.Context) (topic kadm.TopicDetail, partition int32, err error) {
	topics, err := e.admin.ListTopicsWithInternal(ctx, stateTopic)
	topic = topics[stateTopic]
	if err != nil || len(topic.Partitions) == 0 {
		return topic, 0, err
	}
	return topic, shard.PartitionFor(e.id, int32(len(topic.Partitions))), nil
}

func (e *ending) findHistoryEnd(ctx context.Context) error {
	topic, partition, err := e.historyPartition(ctx)
	if err != nil || len(topic.Partitions) == 0 {
		return err
	}
	ends, err := e.admin.ListEndOffsets(ctx, stateTopic)
	end, found := ends.Lookup(stateTopic, partition)
	switch {
	case !found:
		return errors.Join(err, kerr.LeaderNotAvailable)
	case end.Err == nil:
		e.topic, e.called = topic.ID, end.Offset
	}
	return end.Err
}

// readHistory reads new records of __transaction_state and updates e.outcome. The outcome is that of the ID's last
// transaction before the wait began or, if that one was open or there was none, of the first one that ends afterwards.
func (e *ending) readHistory(ctx context.Context) error {
	topic, partition, err := e.historyPartition(ctx)
	if err == nil && e.isDeleted(topic) {
		return &MissingError{fmt.Sprintf("a reset has deleted transaction %s; its last known state is %s", e.id, e.first.State)}
	}
	if err != nil || len(topic.Partitions) == 0 {
		return err
	}
	if topic.ID != e.topic { // created since the call, as after a reset
		e.topic, e.outcome = topic.ID, txn.Empty
		e.called, e.next = 0, 0
	}
	buffers := new(record.Buffers)
	_, err = logread.Batches(ctx, e.Client, topic, partition, e.next, func(b record.Batch) error {
		for r, err := range b.Records(buffers) {
			if err != nil {
				return err
			}
			if r.Offset >= e.called && isComplete(e.outcome) {
				return errEnough
			}
			if err := e.follow(r); err != nil {
				return err
			}
		}
		e.next = b.NextOffset()
		return nil
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// isDeleted reports whether the awaited transaction was in progress when the wait began and __transaction_state, whose
// metadata is history, has been deleted or recreated since. A later transaction with the same ID must not be mistaken
// for it.
func (e *ending) isDeleted(history kadm.TopicDetail) bool {
	first, _ := txn.ParseState(e.first.State)
	replaced := errors.Is(history.Err, kerr.UnknownTopicOrPartition) || len(history.Partitions) > 0 && history.ID != e.topic
	return isInProgress(first) && e.topic != kadm.TopicID{} && replaced
}

// follow decodes a record of __transaction_state and, if it belongs to the awaited transactional ID, stores its state
// in e.outcome. The start of a new producer and the expiry of the ID leave the outcome unchanged.
func (e *ending) follow(r record.Record) error {
	id, t, err := txn.Decode(r)
	if err != nil {
		return fmt.Errorf("record at offset %d: %w", r.Offset, err)
	}
	if isOld := e.isCleared && r.Offset < e.called; !isOld && id == e.id && t != nil && t.State != txn.Empty && t.State != txn.Dead {
		e.outcome = t.State
	}
	return nil
}

func (e *ending) missing(context.Context) string {
	switch e.now.State {
	case "Ongoing":
		return fmt.Sprintf("transaction %s is open: its producer has neither committed nor aborted it", e.id)
	case "PrepareCommit", "PrepareAbort":
		return fmt.Sprintf("transaction %s is decided (state %s), but some of its partitions have no marker yet", e.id, e.now.State)
	case "CompleteCommit", "CompleteAbort":
		if e.isCleared {
			return fmt.Sprintf("the last transaction of %s has ended before the last clear, and no other has begun", e.id)
		}
	case "Empty":
		return fmt.Sprintf("the producer of %s has started, but has begun no transaction", e.id)
	}
	return fmt.Sprintf("no producer has used the transactional id %s", e.id)
}
