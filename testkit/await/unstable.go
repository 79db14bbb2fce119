package await

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/logfetch"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/logread"
)

const (
	// markerTime is how long a read waits for the markers of a decided transaction, and a read with a count for an open one.
	markerTime = time.Second
	// coordinatorTime is how long a read waits for a coordinator to report the state of a transaction.
	coordinatorTime = 3 * time.Second
)

// A tail is the part of a partition behind its last stable offset. It is kept between polls, so that they fetch only what is new.
type tail struct {
	progress.Tally
	partition int32
	next      int64 // the batches before it are in the tally

	wanted []progress.Span // the committed records that belong in the result, sorted
	at     cursor          // how far they were offered to it
	full   bool            // the record at the cursor is not among the oldest
}

func newTail(partition int32, at cursor) *tail {
	return &tail{Tally: progress.Tally{End: math.MaxInt64, Open: map[int64][]progress.Span{}}, partition: partition, next: at.next, at: at}
}

// readUnstable adds the committed records of r.tails before r.ends to r.result, and sets r.doubts.
func (r *records) readUnstable(ctx context.Context, topic kadm.TopicDetail) error {
	producers, err := r.scanTails(ctx, topic)
	if err != nil {
		return err
	}
	// The order matters. The records before r.ends are older than these states, so they cannot belong to a later transaction.
	// The log is scanned afterwards, so it has the markers of all transactions that are not listed because they are complete.
	states, unlisted := r.transactionsOf(ctx, producers)
	if _, err := r.scanTails(ctx, topic); err != nil {
		return err
	}
	r.chooseSpans(states)
	doubts := map[int64]doubt{}
	for _, t := range r.tails {
		if err := r.readWanted(ctx, topic, t); err != nil {
			return err
		}
		for producer, spans := range t.Open {
			spans, state := r.inRange(t, spans), states[producer]
			if len(spans) == 0 {
				continue
			}
			// With a count, the records of an open transaction at the end were not asked for.
			if r.count > 0 && state.State == "Ongoing" && (len(t.wanted) == 0 || t.wanted[len(t.wanted)-1].Last < spans[0].First) {
				continue
			}
			d := cmp.Or(doubts[producer], r.doubtAbout(producer, state, unlisted))
			if r.count > 0 && spans[0].First < t.at.next { // a commit would change which records are the oldest
				d.timeout = max(d.timeout, markerTime)
			}
			doubts[producer] = d
		}
	}
	r.doubts = nil
	for _, producer := range slices.Sorted(maps.Keys(doubts)) {
		r.doubts = append(r.doubts, doubts[producer])
	}
	return nil
}

// scanTails adds the new batches to r.tails, and returns the producers that have records without a marker before r.ends.
func (r *records) scanTails(ctx context.Context, topic kadm.TopicDetail) (producers []int64, err error) {
	for _, t := range r.tails {
		_, err := logread.Batches(ctx, r.Client, topic, t.partition, t.next, func(b record.Batch) error {
			if b.BaseOffset() >= r.ends[t.partition] && len(t.Open) == 0 {
				return errEnough
			}
			t.Add(b)
			t.next = b.NextOffset()
			return nil
		})
		if err != nil && !errors.Is(err, errEnough) {
			return nil, err
		}
		for producer, spans := range t.Open {
			if len(r.inRange(t, spans)) > 0 {
				producers = append(producers, producer)
			}
		}
	}
	return producers, nil
}

// inRange returns those of the spans of t that lie between the stable records and r.ends.
func (r *records) inRange(t *tail, spans []progress.Span) []progress.Span {
	from, end := r.at[t.partition].next, r.ends[t.partition]
	return slices.DeleteFunc(slices.Clone(spans), func(s progress.Span) bool { return s.Last < from || s.First >= end })
}

// chooseSpans updates the wanted spans of r.tails. Records must be offered in the order of their offsets, so r.result starts
// again from r.stable unless spans were only appended.
func (r *records) chooseSpans(states map[int64]kadm.ListedTransaction) {
	again := r.result == &r.stable
	for _, t := range r.tails {
		wanted := r.inRange(t, t.Committed)
		for producer, spans := range t.Open {
			if states[producer].State == "PrepareCommit" {
				wanted = append(wanted, r.inRange(t, spans)...)
			}
		}
		slices.SortFunc(wanted, func(a, b progress.Span) int { return cmp.Compare(a.First, b.First) })
		again = again || len(wanted) < len(t.wanted) || !slices.Equal(wanted[:len(t.wanted)], t.wanted)
		t.wanted = wanted
	}
	if again {
		r.result = new(r.stable)
		r.result.records = slices.Clone(r.stable.records)
		for _, t := range r.tails {
			t.at, t.full = r.at[t.partition], false
		}
	}
	r.result.more = r.result.more || r.stable.more
}

// transactionsOf returns the producers' transactions that are not complete, by producer ID, and the first error of a broker.
// It asks all brokers, but does not wait for the rest once it has found all producers.
func (r *records) transactionsOf(ctx context.Context, producers []int64) (states map[int64]kadm.ListedTransaction, failed error) {
	if len(producers) == 0 {
		return nil, nil
	}
	// The first attempts are short, because a transaction that has just ended is never found.
	ctx, cancel := context.WithTimeout(ctx, min(max(time.Since(r.listed), stallTime), coordinatorTime/2, timeLeft(ctx)/2))
	defer cancel()
	producers = slices.Compact(slices.Sorted(slices.Values(producers)))
	states = map[int64]kadm.ListedTransaction{}
	var mu sync.Mutex // guards the results
	var requests sync.WaitGroup
	for _, broker := range r.Client.DiscoveredBrokers() {
		requests.Go(func() {
			request := kmsg.NewPtrListTransactionsRequest()
			request.ProducerIDFilters, request.StateFilters = producers, []string{"Ongoing", "PrepareCommit", "PrepareAbort"}
			response, err := request.RequestWith(ctx, broker)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				err = kerr.ErrorForCode(response.ErrorCode)
				for _, t := range response.TransactionStates {
					states[t.ProducerID] = kadm.ListedTransaction{TxnID: t.TransactionalID, State: t.TransactionState}
				}
			}
			if failed = cmp.Or(failed, err); len(states) == len(producers) {
				cancel()
			}
		})
	}
	requests.Wait()
	return states, failed
}

// doubtAbout describes a transaction without a marker. t is zero if no coordinator has listed it, perhaps because of unlisted.
func (r *records) doubtAbout(producer int64, t kadm.ListedTransaction, unlisted error) doubt {
	switch t.State {
	case "Ongoing":
		const open = "transaction %s is open, so its records in %s are left out, although it may still commit. " +
			"Any committed records behind it are included, but read_committed consumers do not get them until it ends"
		return doubt{fmt.Sprintf(open, t.TxnID, r.topic), 0}
	case "PrepareCommit":
		const held = "transaction %s is committed, but has no marker in %s yet. Its records are included, " +
			"but read_committed consumers stop before them"
		return doubt{fmt.Sprintf(held, t.TxnID, r.topic), markerTime}
	case "PrepareAbort":
		const held = "transaction %s is aborted, but has no marker in %s yet, so read_committed consumers stop at its first record"
		return doubt{fmt.Sprintf(held, t.TxnID, r.topic), markerTime}
	}
	if unlisted == nil {
		unlisted = errors.New("no coordinator lists it for this user")
	}
	const unknown = "could not check whether the transaction of producer %d is committed, so its records in %s are left out: %v"
	return doubt{fmt.Sprintf(unknown, producer, r.topic, plain(unlisted)), coordinatorTime}
}

// readWanted offers to r.result the wanted records of t behind its cursor.
func (r *records) readWanted(ctx context.Context, topic kadm.TopicDetail, t *tail) error {
	var firsts []int64
	for _, s := range t.wanted {
		if s.Last >= t.at.next {
			firsts = append(firsts, s.First)
		}
	}
	if len(firsts) == 0 || t.full {
		return nil
	}
	_, err := logread.Batches(ctx, r.Client, topic, t.partition, firsts[0], func(b record.Batch) error {
		switch next, _ := slices.BinarySearch(firsts, b.BaseOffset()); {
		case next == len(firsts):
			return errEnough
		case firsts[next] > b.LastOffset():
			return nil
		}
		if err := logfetch.Verify(b, r.topic, t.partition); err != nil {
			return err
		}
		err := logfetch.EachRecord(b, r.topic, t.partition, t.at.next, func(one *kgo.Record) error { return r.offer(r.result, &t.at, one) })
		t.full = errors.Is(err, errEnough)
		return err
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}
