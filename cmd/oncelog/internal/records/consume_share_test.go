package records

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/sharegroup"
)

const (
	jobPartitions = 6
	allJobs       = jobPartitions * 200
)

// A jobQueue is a cluster of three brokers with allJobs records in the topic jobs. Each partition has two transactions,
// each with one batch.
type jobQueue struct {
	*brokertest.Cluster
	seeds []string
	admin *kadm.Client
}

func startJobQueue(t *testing.T) *jobQueue {
	settings := map[string]string{"group.share.assignment.interval.ms": "0"}
	c := brokertest.StartCluster(t, 3, brokertest.Options{TCP: true, Properties: settings})
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses()...), kgo.TransactionalID("jobs"), kgo.ProducerLinger(time.Minute),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond), kgo.UnknownTopicRetries(-1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	q := &jobQueue{c, c.Addresses(), kadm.NewClient(client)}
	// This precedes the topic, so that each leader has the setting before the first fetch.
	if err := sharegroup.Configure(t.Context(), client, "workers", map[string]string{sharegroup.OffsetReset: "earliest"}); err != nil {
		t.Fatal(err)
	}
	if _, err := q.admin.CreateTopic(t.Context(), jobPartitions, 3, nil, "jobs"); err != nil {
		t.Fatal(err)
	}
	for txn := range 2 {
		if err := client.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		var sent kgo.FirstErrPromise
		for i := range int32(allJobs / 2) {
			r := &kgo.Record{Topic: "jobs", Partition: i % jobPartitions, Value: fmt.Appendf(nil, "%d/%d", txn, i)}
			client.Produce(t.Context(), r, sent.Promise())
		}
		if err := errors.Join(client.Flush(t.Context()), sent.Err(), client.EndTransaction(t.Context(), kgo.TryCommit)); err != nil {
			t.Fatal(err)
		}
	}
	return q
}

// consume runs consume --share with the given --count, for at most two minutes.
func (q *jobQueue) consume(t *testing.T, count int, out io.Writer) error {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	a := &cli.App{Out: out, Err: t.Output(), Client: cli.ClientFlags{Brokers: q.seeds, Timeout: time.Minute}}
	f := &consumeFlags{share: "workers", count: count}
	f.format = `%v\n`
	return consume(ctx, a, []string{"jobs"}, f)
}

// The counts end within a batch, and need several partitions and brokers. The next worker must get all other records
// as their first delivery.
func TestConsumeUsesNoDeliveryOfRecordsThatItDoesNotPrint(t *testing.T) {
	t.Parallel()
	q := startJobQueue(t)
	seen := map[string]bool{}
	for _, count := range []int{450, 1, 7, 510} {
		var out strings.Builder
		err := q.consume(t, count, &out)
		before, values := len(seen), strings.Fields(out.String())
		for _, value := range values {
			seen[value] = true
		}
		if err != nil || len(values) != count || len(seen)-before != count {
			t.Fatalf("-n %d printed %d records, %d of them new: %v", count, len(values), len(seen)-before, err)
		}
	}
	next, err := kgo.NewClient(kgo.SeedBrokers(q.seeds...), kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"),
		kgo.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer next.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for len(seen) < allJobs {
		fetches := next.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("after %d of %d records: %v", len(seen), allJobs, err)
		}
		for _, r := range fetches.Records() {
			if r.DeliveryCount() != 1 || seen[string(r.Value)] {
				t.Fatalf("%s came as delivery %d; printed before: %v", r.Value, r.DeliveryCount(), seen[string(r.Value)])
			}
			seen[string(r.Value)] = true
		}
	}
}

// An outputFunc is a writer that passes its text to a function.
type outputFunc func(text string) error

func (f outputFunc) Write(b []byte) (int, error) { return len(b), f(string(b)) }

func TestAShareWorkerLosesNoRecordToFailures(t *testing.T) {
	t.Parallel()
	q := startJobQueue(t)
	if err := q.consume(t, 5, outputFunc(func(string) error { return io.ErrClosedPipe })); !errors.Is(err, io.ErrClosedPipe) {
		t.Fatalf("with a closed output: %v", err)
	}
	stopBroker := sync.OnceValue(func() error { return q.Stop(2) })
	deleteTopic := sync.OnceValue(func() error {
		_, err := q.admin.DeleteTopic(t.Context(), "jobs")
		return err
	})
	seen, rest := map[string]bool{}, ""
	err := q.consume(t, 0, outputFunc(func(text string) error {
		lines := strings.Split(rest+text, "\n")
		rest = lines[len(lines)-1]
		for _, value := range lines[:len(lines)-1] {
			seen[value] = true
		}
		if len(seen) == allJobs {
			return deleteTopic()
		}
		return stopBroker()
	}))
	if len(seen) != allJobs || !errors.Is(err, kerr.UnknownTopicID) {
		t.Errorf("printed %d of %d records, and ended with %v; want the error for a deleted topic", len(seen), allJobs, err)
	}
}
