package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/clients"
)

// transact runs transactions one after another according to p, aborting the configured fraction, until the plan ends or one fails.
func (s *sender) transact(ctx context.Context, p plan) (err error) {
	work := context.WithoutCancel(ctx)
	n := int64(0)
	s.pace(ctx, p, func(due time.Duration) bool {
		err = s.transaction(work, due, s.r.s.TransactionSize, !aborts(n, s.r.s.AbortRatio))
		n++
		return err == nil
	})
	return err
}

// transaction produces size records in one transaction, commits or aborts it, and records its latency since due, its
// scheduled time relative to the start of the run.
func (s *sender) transaction(ctx context.Context, due time.Duration, size int, commit bool) error {
	m := s.r.meter
	if err := s.client.BeginTransaction(); err != nil {
		return fmt.Errorf("begin a transaction: %w", err)
	}
	flags, end, name := uint32(0), kgo.TryCommit, "commit"
	if !commit {
		flags, end, name = flagAborted, kgo.TryAbort, "abort"
	}
	for i := range size {
		if i == size-1 {
			flags |= flagLast
		}
		s.send(ctx, due, flags)
	}
	flushing, stop := context.WithTimeout(ctx, s.r.Timeout) // the client retries a batch that it has sent forever
	defer stop()
	if err := s.flush(flushing); err != nil {
		s.r.stopping.Store(true)
		return err
	}
	requested := m.now()
	ending, cancel := context.WithTimeout(ctx, s.r.Timeout)
	defer cancel()
	if err := clients.EndTransaction(ending, s.client, end); err != nil {
		err = fmt.Errorf("%s: %w", name, err)
		m.failed(err)
		s.r.stopping.Store(true)
		return err
	}
	at := m.now()
	m.took("end_txn", requested, at)
	m.ended(commit, at)
	if commit {
		m.done(name, due, at, size, size*s.r.s.Size)
	} else {
		m.took(name, due, at)
	}
	return nil
}
