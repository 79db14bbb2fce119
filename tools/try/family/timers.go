package main

// This file has the consumers that write each result at once, but check their writes and commit only when a timer fires.
// truth.go does not know these timers, so a timer that improves a verdict fails the check.

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// commitIntervals has, by variant, the time from the first record of a batch to its commit.
var commitIntervals = map[string]time.Duration{"each-poll": 0, "every-2s": 2 * time.Second, "every-5s": 5 * time.Second}

var intervalVariants = slices.Sorted(maps.Keys(commitIntervals))

// intervalCommitters returns correct and faulty consumers, with and without transactions, for each interval. None of them
// commits when it shuts down.
func intervalCommitters() (all []string) {
	for _, kind := range []string{"transaction,retry", "transaction,no-seek", "after,retry", "after,no-seek", "after,skip"} {
		for _, variant := range intervalVariants {
			all = append(all, "size,"+kind+",topic,no,one,text,none,safe+"+variant)
		}
	}
	return all
}

// writeUntilDue writes the results of batch, and of the records that arrive within the commit interval. It writes no more after an
// error. It returns all these records, and that error.
func (p *consumer) writeUntilDue(ctx context.Context, producer *kgo.Client, batch []*kgo.Record) (all []*kgo.Record, err error) {
	due, cancel := context.WithTimeout(ctx, commitIntervals[p.combination["variant"]])
	defer cancel()
	for ; ; batch = p.poll(due, pollSize) {
		for _, r := range batch {
			if err == nil {
				err = producer.ProduceSync(ctx, copyTo(resultTopic, r)).FirstErr()
			}
		}
		if all = append(all, batch...); due.Err() != nil {
			return all, err
		}
	}
}

// processInterval works on the records of one commit interval, which begins with batch, and commits them.
func (p *consumer) processInterval(ctx context.Context, batch []*kgo.Record) error {
	batch, err := p.writeUntilDue(ctx, p.client, batch)
	if err == nil || p.is("error", "skip") {
		return p.client.CommitRecords(ctx, batch...)
	}
	p.retryOrForget(batch)
	return nil
}

// transactInterval does the same in a transaction.
func (t *transactor) transactInterval(ctx context.Context, batch []*kgo.Record) error {
	if err := t.producer.BeginTransaction(); err != nil {
		return err
	}
	batch, err := t.writeUntilDue(ctx, t.producer, batch)
	if err != nil {
		t.retryOrForget(batch)
		return t.producer.EndTransaction(ctx, kgo.TryAbort)
	}
	err = t.sendOffsets(ctx, batch)
	return errors.Join(err, t.producer.EndTransaction(ctx, err == nil))
}

// retryOrForget makes a consumer with error=retry read the failed batch again.
func (p *consumer) retryOrForget(batch []*kgo.Record) {
	if p.is("error", "retry") {
		p.seekBack(batch)
		time.Sleep(retryPause)
	}
}
