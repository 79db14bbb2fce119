package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const writerID = "writer" // its transactional id

// A writer writes transactions of three records to one partition, and aborts every third one.
type writer struct {
	client *kgo.Client

	mu        sync.Mutex // guards the fields below
	committed []record
	err       error
}

func newWriter(c *cluster, topic string) (*writer, error) {
	client, err := c.client(kgo.DefaultProduceTopic(topic), kgo.TransactionalID(writerID), kgo.TransactionTimeout(5*time.Minute),
		kgo.ProducerLinger(0), kgo.RetryTimeout(*stepTimeout), kgo.MetadataMinAge(time.Second))
	return &writer{client: client}, err
}

// run writes transactions, aborting every third one and remembering the committed records, until one fails or stop is closed.
func (w *writer) run(ctx context.Context, stop <-chan struct{}) {
	defer w.client.Close()
	for n := 0; ; n++ {
		select {
		case <-stop:
			return
		case <-time.After(50 * time.Millisecond):
		}
		commit := n%3 != 1
		written, err := w.transact(ctx, n, commit)
		w.mu.Lock()
		if commit && err == nil {
			w.committed = append(w.committed, written...)
		}
		w.err = err
		w.mu.Unlock()
		if err != nil {
			return
		}
	}
}

// transact writes transaction number n with three records, a batch for each, and commits or aborts it. It returns the records.
func (w *writer) transact(ctx context.Context, n int, commit bool) (written []record, err error) {
	if err := w.client.BeginTransaction(); err != nil {
		return nil, fmt.Errorf("begin transaction %d: %w", n, err)
	}
	prefix := abortedPrefix
	if commit {
		prefix = "committed-"
	}
	for i := range 3 {
		r, err := w.client.ProduceSync(ctx, kgo.StringRecord(fmt.Sprintf("%s%d-%d", prefix, n, i))).First()
		if err != nil {
			return nil, fmt.Errorf("write in transaction %d: %w", n, err)
		}
		written = append(written, record{r.Offset, string(r.Value)})
	}
	if err := w.client.EndTransaction(ctx, kgo.TransactionEndTry(commit)); err != nil {
		return nil, fmt.Errorf("end transaction %d: %w", n, err)
	}
	return written, nil
}

// result returns the records that are committed so far, and the error that has stopped the writer.
func (w *writer) result() ([]record, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.committed, w.err
}

// commitMore waits until n more records are committed, and returns the total that it waited for.
func (w *writer) commitMore(ctx context.Context, n int) (int, error) {
	before, _ := w.result() // the wait returns the error
	want := len(before) + n
	return want, waitFor(ctx, "the writer has committed", func() (bool, error) {
		committed, err := w.result()
		return len(committed) >= want, err
	})
}
