package await

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/logread"
)

const (
	// openTime is how long a read waits for a transaction that it can do without.
	openTime = 2 * time.Second
	// coordinatorTime is how long one poll waits for a coordinator to list a transaction.
	coordinatorTime = 1500 * time.Millisecond
	// unknownProducer is the blocker of a tail that does not begin with an open transaction. A
	// transaction still stops consumers after its records were deleted.
	unknownProducer = -1
)

// A tail is the part of a partition from its last stable offset on, up to the first committed
// record. It is kept between polls, so that they fetch only what is new.
type tail struct {
	progress.Tally
	start   int64 // the last stable offset
	next    int64 // the batches before it are in the tally
	blocker int64 // the producer ID of the batch at start
}

func newTail(start int64) *tail {
	return &tail{End: math.MaxInt64, Open: map[int64][]progress.Span{}, start: start, next: start}
}

// A blockage describes the transactions at which read_committed consumers of a topic stop.
type blockage struct {
	tails    map[int32]*tail                  // by partition
	states   map[int64]kadm.ListedTransaction // by producer ID
	unlisted error                            // why states may lack a transaction of the tails
}

// examine updates r.blockage for the partitions whose last stable offset is before r.ends.
func (r *records) examine(ctx context.Context) error {
	for partition, end := range r.ends {
		switch t, stable := r.tails[partition], r.at[partition]; {
		case stable >= end:
			delete(r.tails, partition)
		case t == nil || t.start != stable:
			r.tails[partition] = newTail(stable)
		}
	}
	if err := r.scanTails(ctx); err != nil {
		return err
	}
	// The log is scanned again afterwards, so it has the markers of all transactions that are not
	// listed because they are complete.
	states, unlisted := r.transactionsOf(ctx, r.producers())
	if ctx.Err() != nil {
		return ctx.Err() // the states of the last poll explain the timeout
	}
	r.states, r.unlisted = states, unlisted
	return r.scanTails(ctx)
}

// scanTails adds the new batches to r.tails.
func (r *records) scanTails(ctx context.Context) error {
	for partition, t := range r.tails {
		if len(t.Committed) > 0 {
			continue
		}
		_, err := logread.Batches(ctx, r.Client, r.detail, partition, t.next, func(b record.Batch) error {
			if t.next == t.start {
				t.blocker = b.ProducerID()
			}
			t.Add(b)
			if t.next = b.NextOffset(); len(t.Committed) > 0 {
				return errEnough
			}
			return nil
		})
		if err != nil && !errors.Is(err, errEnough) {
			return err
		}
	}
	return nil
}

// producers returns the IDs of the producers that have records without a marker, sorted.
func (b *blockage) producers() (ids []int64) {
	for _, t := range b.tails {
		ids = slices.AppendSeq(ids, maps.Keys(t.Open))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// blockers returns the IDs of the producers at whose transactions the consumers stop, sorted.
func (b *blockage) blockers() (ids []int64) {
	for _, t := range b.tails {
		if len(t.Open[t.blocker]) > 0 {
			ids = append(ids, t.blocker)
		} else {
			ids = append(ids, unknownProducer)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// hidden returns the position of a committed record that consumers do not get yet, or nil.
func (b *blockage) hidden() *place {
	for _, partition := range slices.Sorted(maps.Keys(b.tails)) {
		t := b.tails[partition]
		if len(t.Committed) > 0 {
			return &place{partition, t.Committed[0].First}
		}
		for _, producer := range slices.Sorted(maps.Keys(t.Open)) {
			if b.states[producer].State == "PrepareCommit" {
				return &place{partition, t.Open[producer][0].First}
			}
		}
	}
	return nil
}

// mayHide reports whether the tails have committed records, or whether that could not be checked.
// Otherwise an open transaction does not fail a read, because a killed service leaves one behind.
func (b *blockage) mayHide() bool { return b.hidden() != nil || b.unlisted != nil }

// mayBeEnding reports whether a blocking transaction is not known to be open, so that its marker
// may be on its way.
func (b *blockage) mayBeEnding() bool {
	return slices.ContainsFunc(b.blockers(), func(producer int64) bool { return b.states[producer].State != "Ongoing" })
}

// text names the blocking transactions, and says what to do about them.
func (b *blockage) text() string {
	var causes []string
	blockers := b.blockers()
	for _, producer := range blockers[:min(len(blockers), maxNamed)] {
		causes = append(causes, b.causeOf(producer))
	}
	text := phrase.AndMore(strings.Join(causes, "; "), len(blockers)-len(causes))
	if len(blockers) > 1 {
		text += ", and read_committed consumers stop at their first records"
	} else {
		text += ", and read_committed consumers stop at its first record"
	}
	if b.unlisted != nil {
		text += fmt.Sprintf(". The coordinators could not list all transactions: %v", plain(b.unlisted))
	}
	isDecided := func(producer int64) bool { return strings.HasPrefix(b.states[producer].State, "Prepare") }
	if slices.ContainsFunc(blockers, isDecided) {
		text += ". End any rule that holds markers"
	}
	if len(slices.DeleteFunc(blockers, isDecided)) > 0 {
		text += ". End the transaction before the read. If its producer was killed, skip its timeout with clock"
	}
	return text
}

func (b *blockage) causeOf(producer int64) string {
	if producer == unknownProducer {
		return "a transaction whose records may have been deleted has no marker"
	}
	switch t := b.states[producer]; t.State {
	case "Ongoing":
		return fmt.Sprintf("transaction %s is open", t.TxnID)
	case "PrepareCommit":
		return fmt.Sprintf("transaction %s is committed, but has no marker yet", t.TxnID)
	case "PrepareAbort":
		return fmt.Sprintf("transaction %s is aborted, but has no marker yet", t.TxnID)
	}
	return fmt.Sprintf("the transaction of producer %d has no marker", producer)
}

// transactionsOf returns the producers' transactions that are not complete, by producer ID. It asks
// all brokers, but does not wait for the rest once it has found all producers. Otherwise it also
// returns the first error of a broker.
func (r *records) transactionsOf(ctx context.Context, producers []int64) (states map[int64]kadm.ListedTransaction, failed error) {
	if len(producers) == 0 {
		return nil, nil
	}
	// The first attempts are short, because a transaction that has just ended is never found.
	ctx, cancel := context.WithTimeout(ctx, min(max(time.Since(r.listed), stallTime), coordinatorTime))
	defer cancel()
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
	if len(states) == len(producers) {
		return states, nil
	}
	return states, failed
}
