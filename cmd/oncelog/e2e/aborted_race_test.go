package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
)

var (
	abortedRounds  = flag.Int("aborted-rounds", 25, "rounds of TestAbortedRecordsComeWithTheirList, for DeleteRecords and for retention each")
	abortedProgram = flag.String("aborted-program", "", "the program that TestAbortedRecordsComeWithTheirList runs, instead of this one")
)

const abortedTopic = "aborted"

// An abortedRace is a broker whose aborted records are fetched while they are removed.
type abortedRace struct {
	*testing.T
	producer *kgo.Client
	admin    *kadm.Client
	readers  []*kgo.Client
	id       kadm.TopicID

	removing      atomic.Bool  // the removal of this round was requested
	withRecords   atomic.Int64 // responses
	duringRemoval atomic.Int64 // those of withRecords that arrived after the removal was requested
	withoutList   atomic.Int64 // those of withRecords that did not list their transaction
}

// A read_committed Fetch response with aborted records lists their transaction as aborted, even while DeleteRecords or
// retention removes them. Each round aborts 900 KB, lets three clients fetch them in a loop, and removes them.
func TestAbortedRecordsComeWithTheirList(t *testing.T) {
	if testing.Short() {
		t.Skip("races real clients against a real broker for some seconds")
	}
	t.Run("DeleteRecords", func(t *testing.T) {
		r := newAbortedRace(t)
		r.run(r.deleteRecords, func(context.Context) {})
	})
	t.Run("retention", func(t *testing.T) {
		r := newAbortedRace(t)
		r.run(func(ctx context.Context) { r.setRetention(ctx, "1") }, func(ctx context.Context) { r.setRetention(ctx, "-1") })
	})
}

func newAbortedRace(t *testing.T) *abortedRace {
	args := []string{
		"serve", "--set", "log.dirs=" + t.TempDir(), "--set", "listeners=PLAINTEXT://localhost:0",
		"--set", "log.retention.check.interval.ms=5", "-o", "json",
	}
	cmd := command(t, args...)
	if *abortedProgram != "" {
		cmd = exec.Command(*abortedProgram, args...)
	}
	p := launchCommand(t, cmd)
	p.awaitBanner(t)
	r := &abortedRace{T: t}
	connect := func(options ...kgo.Opt) *kgo.Client {
		client, err := kgo.NewClient(append(options, kgo.SeedBrokers(p.Bootstrap))...)
		r.must(err)
		t.Cleanup(client.Close)
		return client
	}
	r.producer = connect(kgo.TransactionalID("x"), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))
	r.admin = kadm.NewClient(connect())
	r.readers = []*kgo.Client{connect(), connect(), connect()}
	created, err := r.admin.CreateTopic(t.Context(), 1, 1, nil, abortedTopic)
	r.must(err)
	r.id = created.ID
	return r
}

func (r *abortedRace) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// run repeatedly aborts records and fetches them while remove removes them; it calls restore once they are gone. It
// fails the test if a response omitted the aborted transaction from its list, or if too few responses overlapped a
// removal.
func (r *abortedRace) run(remove, restore func(context.Context)) {
	failed := 0
	for range *abortedRounds {
		before := r.withoutList.Load()
		r.round(remove, restore)
		if r.withoutList.Load() > before {
			failed++
		}
	}
	r.Logf("%d rounds: %d responses had records, %d of them during the removal; %d lacked their list, in %d rounds",
		*abortedRounds, r.withRecords.Load(), r.duringRemoval.Load(), r.withoutList.Load(), failed)
	if failed > 0 {
		r.Errorf("%d rounds had a response with aborted records and without their list", failed)
	}
	if got := r.duringRemoval.Load(); got < int64(*abortedRounds) {
		r.Errorf("only %d responses with records met a removal, want one a round or more", got)
	}
}

func (r *abortedRace) round(remove, restore func(context.Context)) {
	var reading, done sync.WaitGroup
	defer done.Wait()
	ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
	defer cancel()
	r.must(r.producer.BeginTransaction())
	aborted := &kgo.Record{Topic: abortedTopic, Value: make([]byte, 900_000)}
	r.must(r.producer.ProduceSync(ctx, aborted).FirstErr())
	r.must(r.producer.EndTransaction(ctx, kgo.TryAbort))
	r.removing.Store(false)
	for _, client := range r.readers {
		reading.Add(1)
		done.Go(func() {
			began := sync.OnceFunc(reading.Done)
			defer began()
			if err := r.fetchUntilRemoved(ctx, client, aborted.Offset, began); !errors.Is(err, kerr.OffsetOutOfRange) {
				r.Errorf("fetch at offset %d: %v", aborted.Offset, err)
			}
		})
	}
	reading.Wait()
	r.removing.Store(true)
	remove(ctx)
	done.Wait()
	restore(ctx)
}

// fetchUntilRemoved repeatedly fetches offset with read_committed, and returns the first error. It calls gotRecords for
// each response with records, and counts those that do not list their transaction as aborted.
func (r *abortedRace) fetchUntilRemoved(ctx context.Context, client *kgo.Client, offset int64, gotRecords func()) error {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset, partition.PartitionMaxBytes = offset, 1<<20
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel = 1 // read_committed
	req.MinBytes, req.MaxWaitMillis = 1, 100
	req.Topics = []kmsg.FetchRequestTopic{{Topic: abortedTopic, TopicID: r.id, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	for {
		resp, err := req.RequestWith(ctx, client.SeedBrokers()[0])
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 {
			return fmt.Errorf("%d topics in the response, error code %d", len(resp.Topics), resp.ErrorCode)
		}
		got := &resp.Topics[0].Partitions[0]
		if err := kerr.ErrorForCode(got.ErrorCode); err != nil {
			return err
		}
		if len(got.RecordBatches) == 0 {
			continue
		}
		r.withRecords.Add(1)
		if r.removing.Load() {
			r.duringRemoval.Add(1)
		}
		if !listsFirstBatch(got) {
			r.withoutList.Add(1)
		}
		gotRecords()
	}
}

// listsFirstBatch reports whether a response lists the transaction of its first batch as aborted.
func listsFirstBatch(p *kmsg.FetchResponseTopicPartition) bool {
	b, err := record.Peek(p.RecordBatches)
	return err == nil && slices.ContainsFunc(p.AbortedTransactions, func(t kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
		return t.ProducerID == b.ProducerID() && t.FirstOffset == b.BaseOffset()
	})
}

func TestListsFirstBatch(t *testing.T) {
	t.Parallel()
	b := record.NewBuilder(record.BuilderOptions{ProducerID: 7, Transactional: true})
	b.Append(record.Record{})
	batch := b.Build()
	type list = []kmsg.FetchResponseTopicPartitionAbortedTransaction
	for i, aborted := range []list{{{ProducerID: 7}}, nil, {{ProducerID: 8}}, {{ProducerID: 7, FirstOffset: 1}}} {
		if got := listsFirstBatch(&kmsg.FetchResponseTopicPartition{RecordBatches: batch, AbortedTransactions: aborted}); got != (i == 0) {
			t.Errorf("with the list %v: %v", aborted, got)
		}
	}
}

func (r *abortedRace) deleteRecords(ctx context.Context) {
	var all kadm.Offsets
	all.AddOffset(abortedTopic, 0, -1, -1)
	deleted, err := r.admin.DeleteRecords(ctx, all)
	r.must(err)
	r.must(deleted.Error())
}

func (r *abortedRace) setRetention(ctx context.Context, ms string) {
	altered, err := r.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: &ms}}, abortedTopic)
	r.must(err)
	r.must(altered[0].Err)
}
