package integration

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	. "github.com/oncelog/oncelog/testkit/search"
)

// A world is a broker in a synctest bubble, with a client and a searcher.
type world struct {
	*testing.T
	Searcher
	reach []kgo.Opt
	admin *kadm.Client
}

func newWorld(t *testing.T, properties map[string]string) *world {
	b := brokertest.Start(t, brokertest.Options{Properties: properties})
	return worldAt(t, kgo.SeedBrokers(b.Address()), kgo.Dialer(b.Dial))
}

func worldAt(t *testing.T, reach ...kgo.Opt) *world {
	w := &world{T: t, reach: reach}
	w.Searcher = Searcher{Client: w.newClient(), Limits: ForServer}
	w.admin = kadm.NewClient(w.Client)
	return w
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) newClient(options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(10*time.Millisecond))
	client, err := kgo.NewClient(append(options, w.reach...)...)
	w.must(err)
	w.Cleanup(client.Close)
	return client
}

func (w *world) create(topic string, partitions int32, configs ...string) {
	w.Helper()
	settings := map[string]*string{"retention.ms": new("-1")}
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		settings[name] = &value
	}
	_, err := w.admin.CreateTopic(w.Context(), partitions, 1, settings, topic)
	w.must(err)
}

// write sends the values to partition 0 as one batch.
func (w *world) write(client *kgo.Client, topic string, values ...string) {
	w.Helper()
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, &kgo.Record{Topic: topic, Value: []byte(value)})
	}
	w.must(client.ProduceSync(w.Context(), records...).FirstErr())
}

func (w *world) begin(id string) *kgo.Client {
	client := w.newClient(kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Minute))
	w.must(client.BeginTransaction())
	return client
}

// end commits or aborts the client's transaction, and sleeps briefly so that its markers are written.
func (w *world) end(client *kgo.Client, how kgo.TransactionEndTry) {
	w.Helper()
	w.must(client.EndTransaction(w.Context(), how))
	time.Sleep(10 * time.Millisecond)
}

func (w *world) deleteBefore(topic string, partition int32, offset int64) {
	w.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, partition, offset, -1)
	deleted, err := w.admin.DeleteRecords(w.Context(), offsets)
	w.must(err)
	w.must(deleted.Error())
}

func (w *world) page(q Query) (records []*Record, end End) {
	w.Helper()
	q.Form = Brief
	run, err := w.Start(w.Context(), q)
	w.must(err)
	end, err = run.Page(w.Context(), func(e Event) error {
		if PendingBytes(run) > 2*w.Limits.Pending+2*LargestMatch {
			w.Errorf("%d bytes of matches are pending; the limit is %d", PendingBytes(run), w.Limits.Pending)
		}
		if e.Record != nil {
			records = append(records, e.Record)
		}
		return nil
	})
	w.must(err)
	return records, end
}

// follow starts a search for q, calls between, reads the first page and then follows new records in the background. The
// returned function waits for a few polls, and returns the events since its last call as text.
func (w *world) follow(q Query, between func()) func() string {
	q.Form = Brief
	ctx, cancel := context.WithCancel(w.Context())
	run, err := w.Start(ctx, q)
	w.must(err)
	between()
	events := make(chan string, 10000)
	report := func(e Event) error {
		switch {
		case e.Record != nil:
			events <- strings.TrimSpace(e.Record.Value.Text + " " + e.Record.State)
		case e.Marker != nil:
			events <- fmt.Sprintf("marker %d %s", e.Marker.Offset, e.Marker.State)
		case e.Deleted != nil && e.Deleted.Before != nil:
			events <- fmt.Sprintf("deleted before %d", *e.Deleted.Before)
		case e.Deleted != nil:
			events <- "deleted " + e.Deleted.Topic
		case e.Outdated != nil:
			events <- "outdated " + e.Outdated.Topic
		case e.Resolved != "":
			events <- "resolved " + e.Resolved
		case e.Temporary:
			events <- "temporary " + e.Warning
		case e.Warning != "":
			events <- e.Warning
		}
		return nil
	}
	_, err = run.Page(ctx, report)
	w.must(err)
	ended := make(chan error)
	go func() { ended <- run.Follow(ctx, report) }()
	w.Cleanup(func() {
		cancel()
		if err := <-ended; err != context.Canceled {
			w.Errorf("Follow ended with %v", err)
		}
	})
	return func() string {
		time.Sleep(4*PollTime + time.Millisecond)
		var texts []string
		for len(events) > 0 {
			texts = append(texts, <-events)
		}
		return strings.Join(texts, ", ")
	}
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }
