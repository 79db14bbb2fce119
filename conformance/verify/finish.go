package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// waitTime is how long Finish waits for an expected result, in addition to the transaction timeout. Judge reports
// whatever is still missing.
const waitTime = 20 * time.Second

// ErrLogsNotRead indicates that no broker responded when the final logs were to be read. A history without them would
// show every record as lost.
var ErrLogsNotRead = errors.New("the logs could not be read")

// Finish stops the workload and completes its history; the brokers must stay up meanwhile. The producers leave, some in
// the middle of a transaction, and their open transactions are aborted. The consume-transform-produce pipeline and the
// readers run to the end of the logs, and the final log is added to the history.
func (l *Load) Finish(ctx context.Context) error {
	l.recorder.Add(Event{Kind: Complete}) // so Judge reports each observation below that fails
	defer l.killAfterInterrupt(ctx)()
	client, err := l.client()
	if err != nil {
		return err
	}
	defer client.Close()
	errs := []error{l.writers.stop()}
	if l.hasTransactions() {
		errs = append(errs, l.leave(ctx))
	}
	l.copies.Wait()
	within := l.options.TransactionTimeout + l.options.Settle
	allEnded := time.Now().Add(within)
	l.recorder.Add(Event{Kind: Left, Topic: l.names.transactions, Within: within})
	l.eventually(ctx, within+waitTime, func(ctx context.Context) bool { return l.lookAtEnds(ctx, client, "end", l.names.transactions) })
	input, err := l.readTo(ctx, kgo.ReadCommitted(), l.names.transactions)
	errs = append(errs, err)
	if l.does(ETL) {
		l.await(ctx, func(t Tally) int { return t.Transformed }, records(input))
	}
	errs = append(errs, l.pipes.stop())
	l.copies.Wait()  // late copies of the pipelines' requests
	if l.does(ETL) { // its clients were the last ones with transactions
		allEnded = time.Now().Add(within)
	}
	l.eventually(ctx, within+waitTime, func(ctx context.Context) bool {
		return l.lookAtEnds(ctx, client, "end", l.names.topics...) && !l.expectsMarkers(ctx, client, allEnded)
	})
	l.eventually(ctx, waitTime, func(ctx context.Context) bool { return l.lookAtGroups(ctx, client, "end") })
	log, err := l.readTo(ctx, kgo.ReadUncommitted(), l.names.topics...)
	errs = append(errs, err)
	view, err := l.readTo(ctx, kgo.ReadCommitted(), l.names.topics...)
	errs = append(errs, err)
	if l.does(Upgrade) {
		l.await(ctx, func(t Tally) int { return t.Taken }, records(view))
	}
	if l.does(Share) {
		l.awaitShared(ctx, client, view)
	}
	errs = append(errs, l.members.stop(), l.recordDeadLetters(ctx))
	l.await(ctx, func(t Tally) int { return t.ReadStable }, records(view))
	l.await(ctx, func(t Tally) int { return t.Read - t.ReadStable }, len(log))
	errs = append(errs, l.followers.stop())
	for _, e := range log {
		l.recorder.Add(e)
	}
	for _, e := range view {
		if !e.Control {
			e.Kind = View
			l.recorder.Add(e)
		}
	}
	return errors.Join(errs...)
}

// expectsMarkers reports whether a coordinator lists an unfinished transaction of the load. One without records, such as
// a late AddPartitionsToTxn opens, does not hold back the last stable offset. If its marker were written after the final
// log is read, the history would show it as vanished.
//
// Not every broker supports or permits ListTransactions. Markers are then expected until allEnded, when the last
// transaction must have timed out.
func (l *Load) expectsMarkers(ctx context.Context, client *kgo.Client, allEnded time.Time) bool {
	unfinished := []string{"Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"}
	listed, err := kadm.NewClient(client).ListTransactions(ctx, nil, unfinished)
	if err != nil {
		return l.hasTransactions() && time.Now().Before(allEnded)
	}
	return slices.ContainsFunc(listed.TransactionalIDs(), func(id string) bool { return strings.HasPrefix(id, l.options.Name+"-") })
}

// leave starts a transaction that writes to every partition of the transactions topic and abandons it, as a killed
// client would. Only the timeout ends it.
func (l *Load) leave(ctx context.Context) error {
	const session = "left/0"
	client, err := l.client(kgo.TransactionalID(l.options.Name+"-left"), kgo.TransactionTimeout(l.options.TransactionTimeout))
	if err != nil {
		return err
	}
	defer client.Close()
	if !l.eventually(ctx, 2*waitTime, func(ctx context.Context) bool { err = l.granted(ctx, client, session); return err == nil }) {
		return fmt.Errorf("open the transaction that is left: %w", err)
	}
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	for p := range int32(partitionsOfTopic) {
		e := Event{Topic: l.names.transactions, Partition: p, Value: fmt.Sprintf("%s#%d", session, p), Txn: session}
		l.send(ctx, client, session, e, func(error) {})
	}
	return client.Flush(ctx)
}

// eventually polls cond until it returns true or timeout has passed, and reports whether it did.
func (l *Load) eventually(ctx context.Context, timeout time.Duration, cond func(context.Context) bool) (held bool) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	l.paced(ctx, 20*time.Millisecond, func() bool {
		held = cond(ctx)
		return !held
	})
	return held
}

// await blocks until count, applied to the running totals of recorded events, reaches want. It gives up silently when
// ctx is done or the count has not risen for waitTime.
func (l *Load) await(ctx context.Context, count func(Tally) int, want int) {
	for before := -1; ; {
		now := count(l.recorder.Tally())
		if now >= want || now == before || ctx.Err() != nil {
			return // the history shows what is missing
		}
		before = now
		waiting, cancel := context.WithTimeout(ctx, waitTime)
		err := l.recorder.Await(waiting, func(t Tally) bool { return count(t) >= want })
		cancel()
		if err == nil {
			return
		}
	}
}

// Remove deletes the topics and groups that the workload created. The workload must have ended.
func (l *Load) Remove(ctx context.Context) error {
	client, err := l.client()
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, waitTime)
	defer cancel()
	admin := kadm.NewClient(client)
	var errs []error
	topics := slices.Clone(l.names.topics)
	if l.names.deadLetters != "" {
		topics = append(topics, l.names.deadLetters)
	}
	deleted, err := admin.DeleteTopics(ctx, topics...)
	errs = append(errs, err)
	for _, topic := range deleted {
		if !errors.Is(topic.Err, kerr.UnknownTopicOrPartition) { // a restart can lose a topic
			errs = append(errs, topic.Err)
		}
	}
	var refused error
	l.eventually(ctx, waitTime, func(ctx context.Context) bool { // killed members stay in the group until their session expires
		refused = l.removeGroups(ctx, admin)
		return !errors.Is(refused, kerr.NonEmptyGroup)
	})
	errs = append(errs, refused)
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("delete the topics and groups of the load: %w", err)
	}
	return nil
}

// removeGroups sends one DeleteGroups request for the load's groups. It ignores groups that do not exist, because not
// all workloads create them.
func (l *Load) removeGroups(ctx context.Context, admin *kadm.Client) error {
	if !l.hasGroups() {
		return nil
	}
	groups, err := admin.DeleteGroups(ctx, l.groups()...)
	for _, group := range groups {
		if !errors.Is(group.Err, kerr.GroupIDNotFound) {
			err = errors.Join(err, group.Err)
		}
	}
	return err
}

// records returns the number of events that are not control records.
func records(events []Event) (n int) {
	for i := range events {
		if !events[i].Control {
			n++
		}
	}
	return n
}

// endsOf returns the end offset of each non-empty partition of topics: the last stable offset for read_committed,
// otherwise the high watermark.
func endsOf(ctx context.Context, client *kgo.Client, isolation kgo.IsolationLevel, topics []string) (map[partition]int64, error) {
	list := kadm.NewClient(client).ListEndOffsets
	if isolation == kgo.ReadCommitted() {
		list = kadm.NewClient(client).ListCommittedOffsets
	}
	listed, err := list(ctx, topics...)
	if err != nil {
		return nil, fmt.Errorf("ask for the end of the logs: %w", err)
	}
	ends := make(map[partition]int64)
	listed.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			ends[partition{o.Topic, o.Partition}] = o.Offset
		}
	})
	return ends, listed.Error()
}

// readTo reads topics from the start to the high watermark or, for read_committed, to the last stable offset. It
// returns a Log event for each record, including control records.
func (l *Load) readTo(ctx context.Context, isolation kgo.IsolationLevel, topics ...string) ([]Event, error) {
	read, err := l.readRecords(ctx, isolation, topics...)
	events := make([]Event, len(read))
	for i, r := range read {
		events[i] = recordEvent(Log, "end", isolation == kgo.ReadCommitted(), r)
	}
	return events, err
}

// readRecords is like readTo, but returns the records themselves.
func (l *Load) readRecords(ctx context.Context, isolation kgo.IsolationLevel, topics ...string) ([]*kgo.Record, error) {
	client, err := l.client(kgo.FetchIsolationLevel(isolation), kgo.ConsumePartitions(fromStart(topics)), kgo.KeepControlRecords())
	if err != nil {
		return nil, err
	}
	defer client.Close()
	getEnds := func() (ends map[partition]int64, err error) {
		if !l.eventually(ctx, waitTime, func(ctx context.Context) bool { ends, err = endsOf(ctx, client, isolation, topics); return err == nil }) {
			return nil, fmt.Errorf("%w: %w", ErrLogsNotRead, err)
		}
		return ends, nil
	}
	ends, err := getEnds()
	if err != nil {
		return nil, err
	}
	all := collect(ctx, client.PollFetches, ends)
	if len(ends) > 0 {
		_, err = getEnds() // if the broker responds, its log has a hole, which Judge reports
	}
	return all, err
}

// collect polls until every partition in ends has been read to its end offset, or nothing has arrived for waitTime, and
// returns the records. It deletes each finished partition from ends.
func collect(ctx context.Context, poll func(context.Context) kgo.Fetches, ends map[partition]int64) (all []*kgo.Record) {
	for len(ends) > 0 {
		quiet, cancel := context.WithTimeout(ctx, waitTime)
		before := len(all)
		for len(all) == before && quiet.Err() == nil {
			poll(quiet).EachRecord(func(r *kgo.Record) {
				all = append(all, r)
				p := partition{r.Topic, r.Partition}
				if end, open := ends[p]; open && r.Offset >= end-1 {
					delete(ends, p)
				}
			})
		}
		cancel()
		if len(all) == before {
			return all
		}
	}
	return all
}
