//go:build synctests

package sim_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/internal/sleep"
)

// abortedTopic has transactions, and continually loses its oldest records.
const abortedTopic = "sim-aborted"

// An aborter writes transactions and aborts half of them. Retention or DeleteRecords, or both, remove them soon, while
// a read_committed consumer repeatedly reads the topic from its start.
type aborter struct {
	options []kgo.Opt
	random  *rand.Rand
	deletes bool
	racks   []string // the reader is in the last one, if there are any

	// The writer's state, by record value.
	sent      map[string]bool  // true if a commit was requested
	committed map[string]int64 // the offset, if the commit was confirmed

	read map[string]int64 // the reader's state: offsets by record value
}

func newAborter(ctx context.Context, seed uint64, options []kgo.Opt) (*aborter, error) {
	a := &aborter{
		options: slices.Clip(options), random: rand.New(rand.NewPCG(seed, 10)),
		sent: map[string]bool{}, committed: map[string]int64{}, read: map[string]int64{},
	}
	configs := map[string]string{"internal.segment.bytes": oneOf(a.random, "300", "1000")}
	if a.deletes = a.random.IntN(3) > 0; !a.deletes || a.random.IntN(2) == 0 {
		configs["retention.bytes"] = "1000"
	}
	return a, createTopic(ctx, abortedTopic, configs, options)
}

// run writes transactions, aborting about half of them, and concurrently rereads the topic from its start with
// read_committed, until ctx is done.
func (a *aborter) run(ctx context.Context) error {
	options := append(a.options, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(200*time.Millisecond))
	if len(a.racks) > 0 {
		options = append(options, kgo.Rack(a.racks[len(a.racks)-1]))
	}
	reader, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer reader.Close()
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() {
		for ctx.Err() == nil {
			a.readFromStart(ctx, reader)
			sleep.For(ctx, 300*time.Millisecond)
		}
	})
	for ctx.Err() == nil {
		writer, err := kgo.NewClient(append(a.options, kgo.TransactionalID(abortedTopic), kgo.TransactionTimeout(transactionTimeout))...)
		if err != nil {
			return err
		}
		closed := context.AfterFunc(ctx, writer.Close) // which fails the records that are in flight
		for a.transact(ctx, writer) == nil {
			sleep.For(ctx, 300*time.Millisecond)
		}
		if closed() {
			writer.Close()
		}
		sleep.For(ctx, 300*time.Millisecond)
	}
	return nil
}

// transact writes one record in a transaction, which it commits or aborts at random, and may then call DeleteRecords.
// After an error the client must be replaced.
func (a *aborter) transact(ctx context.Context, client *kgo.Client) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	value := fmt.Sprint("transaction ", len(a.sent))
	a.sent[value] = false
	r, err := client.ProduceSync(ctx, &kgo.Record{Topic: abortedTopic, Value: []byte(value)}).First()
	if err != nil {
		return err
	}
	a.sent[value] = a.random.IntN(2) == 0
	if err := client.EndTransaction(ctx, kgo.TransactionEndTry(a.sent[value])); err != nil {
		return err
	}
	if a.sent[value] {
		a.committed[value] = r.Offset
	}
	if a.deletes && a.random.IntN(3) == 0 {
		_ = deleteRecords(ctx, client, abortedTopic, oneOf(a.random, -1, r.Offset, r.Offset/2)) // no check depends on the result
	}
	return ctx.Err()
}

func (a *aborter) readFromStart(ctx context.Context, reader *kgo.Client) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	reader.AddConsumePartitions(map[string]map[int32]kgo.Offset{abortedTopic: {0: kgo.NewOffset().AtStart()}})
	reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) { a.read[string(r.Value)] = r.Offset })
	reader.RemoveConsumePartitions(map[string][]int32{abortedTopic: {0}})
}

// judge waits for the last transaction to time out, and reads what is left of the topic. It returns an anomaly for each
// aborted record that was ever read and for each committed record that is lost.
func (a *aborter) judge(ctx context.Context) ([]verify.Anomaly, error) {
	time.Sleep(transactionTimeout) // the last transaction may be open
	start, left, err := readAgain(ctx, abortedTopic, kgo.ReadCommitted(), a.options)
	if err != nil {
		return nil, err
	}
	return a.check(start, left), nil
}

// check returns an anomaly for each record that was read although its commit was never requested, and for each
// committed record at or above the log start offset start that is missing from left, the remaining records by offset.
func (a *aborter) check(start int64, left map[int64]*kgo.Record) (found []verify.Anomaly) {
	for offset, r := range left {
		a.read[string(r.Value)] = offset
	}
	for value, offset := range a.read {
		if !a.sent[value] && !isProbe(value) {
			found = append(found, anomaly("G1a-aborted-read", "%s: %q was read at %d, and nobody committed it", abortedTopic, value, offset))
		}
	}
	for value, offset := range a.committed {
		if r := left[offset]; offset >= start && (r == nil || string(r.Value) != value) {
			found = append(found, anomaly("lost-write", "%s: %q was committed at %d; the log begins at %d", abortedTopic, value, offset, start))
		}
	}
	return found
}

// deleteRecords raises the log start of a topic's only partition to upTo, or to the high watermark if upTo is -1.
func deleteRecords(ctx context.Context, client *kgo.Client, topic string, upTo int64) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, upTo, -1)
	results, err := kadm.NewClient(client).DeleteRecords(ctx, offsets)
	if err != nil {
		return err
	}
	result, err := results.On(topic, 0, nil)
	if err != nil {
		return err
	}
	return result.Err
}

func TestAborterFindsAbortedAndLostRecords(t *testing.T) {
	kept := map[int64]*kgo.Record{2: {Value: []byte("committed")}}
	for _, c := range []struct {
		read  string
		start int64
		left  map[int64]*kgo.Record
		want  string
	}{
		{"committed", 0, kept, ""},
		{"committed", 3, nil, ""},
		{"committed", 2, nil, "lost-write"},
		{"aborted", 0, kept, "G1a-aborted-read"},
	} {
		a := &aborter{
			sent: map[string]bool{"aborted": false, "committed": true}, committed: map[string]int64{"committed": 2},
			read: map[string]int64{c.read: 0},
		}
		if got := namesOf(a.check(c.start, c.left)); got != c.want {
			t.Errorf("%+v: found %q", c, got)
		}
	}
}
