package await_test

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/sleep"
)

// A flaw is how a service reacts to an error.
type flaw string

const (
	correct    flaw = "correct"    // it repeats only what is safe to repeat
	duplicates flaw = "duplicates" // it bills the order again
	loses      flaw = "loses"      // it skips the order
)

const (
	stepTimeout = time.Second // shorter than the delays of the table
	backoff     = 100 * time.Millisecond
)

// A service writes a receipt for each order, as a member of the group billing.
type service struct {
	stage
	flaw flaw
}

func (s service) options(more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.SeedBrokers(s.server.Address()), kgo.Dialer(s.server.Dial), kgo.DisableClientMetrics(),
		kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(), kgo.DefaultProduceTopic("receipts"),
		kgo.ProducerLinger(0), kgo.ProduceRequestTimeout(stepTimeout/2), kgo.RequestTimeoutOverhead(stepTimeout),
		kgo.MetadataMinAge(backoff), kgo.RetryBackoffFn(func(int) time.Duration { return backoff }))
}

func step(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return do(ctx)
}

// run bills orders without transactions, until ctx ends.
func (s service) run(ctx context.Context) error {
	options := s.options()
	if s.flaw != correct {
		options = s.options(kgo.DisableIdempotentWrite(), kgo.RecordRetries(0))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		for _, order := range client.PollRecords(ctx, 1).Records() {
			s.bill(ctx, client, order)
		}
	}
	return nil
}

func (s service) bill(ctx context.Context, client *kgo.Client, order *kgo.Record) {
	for billed := false; ctx.Err() == nil; sleep.For(ctx, backoff) {
		if !billed || s.flaw == duplicates {
			billed = s.send(ctx, client, order) == nil || s.flaw == loses
		}
		if billed && step(ctx, func(ctx context.Context) error { return client.CommitRecords(ctx, order) }) == nil {
			return
		}
	}
}

func (s service) send(ctx context.Context, client *kgo.Client, order *kgo.Record) error {
	produce := func(ctx context.Context) error {
		return client.ProduceSync(ctx, &kgo.Record{Key: order.Key}).FirstErr()
	}
	if s.flaw == correct {
		return produce(ctx)
	}
	return step(ctx, produce)
}

// runTransactions bills each order in a transaction, until ctx ends. After an error it starts a new client.
func (s service) runTransactions(ctx context.Context) error {
	var failed *kgo.Record
	for ; ctx.Err() == nil; sleep.For(ctx, backoff) {
		session, err := kgo.NewGroupTransactSession(s.options(kgo.TransactionalID("pay"))...)
		if err != nil {
			return err
		}
		if _, _, err := session.Client().ProducerID(ctx); err == nil {
			failed = s.transactUntilError(ctx, session, failed)
		}
		session.Close()
	}
	return nil
}

// transactUntilError returns the order whose transaction has failed. failed is that of the previous client, or nil.
func (s service) transactUntilError(ctx context.Context, session *kgo.GroupTransactSession, failed *kgo.Record) *kgo.Record {
	transact := func(order *kgo.Record, skip bool) (committed bool) {
		if session.Begin() != nil || !skip && s.send(ctx, session.Client(), order) != nil {
			return false
		}
		err := step(ctx, func(ctx context.Context) (err error) {
			committed, err = session.End(ctx, kgo.TryCommit)
			return err
		})
		return committed && err == nil
	}
	if failed != nil && s.flaw == duplicates && !transact(failed, false) {
		return failed
	}
	for ctx.Err() == nil {
		for _, order := range session.PollRecords(ctx, 1).Records() {
			if !transact(order, s.flaw == loses && failed != nil && failed.Offset == order.Offset) {
				return order
			}
		}
	}
	return nil
}
