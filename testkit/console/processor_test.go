package console_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A consumer that crashes after one command loses its record, processes it twice, or, in a transaction, has one committed result.
func TestAProcessorCrashesBetweenItsSteps(t *testing.T) {
	const first, second = "a=result of offset 0", "b=result of offset 1"
	for _, c := range []struct {
		name, query, before string
		reads, results      []string
	}{
		{"at most once", "", "commit", []string{"0@1 =b"}, []string{second}},
		{"at least once", "", "process", []string{"0@0 =a", "0@1 =b"}, []string{first, first, second}},
		{"exactly once", "&txid=billing", "process", []string{"0@0 =a", "0@1 =b"}, []string{first, second}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			d := newDesk(t)
			if err := d.broker.EnsureTopic(t.Context(), "receipts", 1); err != nil {
				t.Fatal(err)
			}
			d.sends(`{"topic": "orders", "partition": 0, "value": "a"}`)
			d.sends(`{"topic": "orders", "partition": 0, "value": "b"}`)
			query := "topic=orders&group=billing&results=receipts" + c.query
			running, crash := context.WithCancel(t.Context())
			next := d.readsDuring(running, query)
			number := next()
			next()
			if c.query != "" {
				d.commands(number, "commit", http.StatusConflict)
			}
			d.commands(number, c.before, http.StatusNoContent)
			d.commands(number, c.before, http.StatusConflict)
			d.commands(number, "accept", http.StatusNotFound)
			crash()

			next = d.reads(query)
			number = next()
			for _, want := range c.reads {
				if got := next(); got != want {
					t.Fatalf("the next consumer reads %q, want %q", got, want)
				}
				d.commands(number, "process", http.StatusNoContent)
				d.commands(number, "commit", http.StatusNoContent)
			}
			d.commands(number, "process", http.StatusConflict)
			var results []string
			for next = d.reads("topic=receipts&isolation=read_committed"); !slices.Contains(results, second); {
				_, result, _ := strings.Cut(next(), " ")
				results = append(results, result)
			}
			if !slices.Equal(results, c.results) {
				t.Errorf("the results are %q, want %q", results, c.results)
			}
		})
	}
}

func TestAProcessorWritesWhatTheTopicAccepts(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	client, err := kgo.NewClient(kgo.SeedBrokers(d.broker.Address()), kgo.Dialer(d.broker.Dial),
		kgo.AllowAutoTopicCreation(), kgo.ProducerBatchMaxBytes(2<<20))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	large := &kgo.Record{Topic: "orders", Value: make([]byte, 1_020_000)} // above franz-go's default, and below the topic's
	if err := client.ProduceSync(t.Context(), large).FirstErr(); err != nil {
		t.Fatal(err)
	}
	next := d.reads("topic=orders&group=billing&results=receipts")
	number := next()
	next()
	d.commands(number, "process", http.StatusNoContent)
}

// commands sends a command to the worker with the given number, and checks the status of the response.
func (d *desk) commands(number, command string, want int) {
	d.Helper()
	if _, status, text := d.post("/api/records/workers/"+number+"/"+command, ""); status != want {
		d.Fatalf("%s: status %d, want %d: %s", command, status, want, text)
	}
}
