package broker

import (
	"errors"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/protocol/record"
)

const (
	// decompressionShare is the part of the budget for each batch that is decompressed concurrently. Without a limit on their
	// number, Go's scheduler begins the batches of hundreds of producers before it finishes the first, and they exhaust the budget.
	decompressionShare = 16 << 20
	// maxDecompressed is the default of record.Limits.Decompressed.
	maxDecompressed = 128 << 20
)

// decompressions bounds the memory and the number of the compressed batches that Produce requests are checking.
type decompressions struct {
	memory  *record.Budget // nil if only one batch is decompressed at a time
	running chan struct{}  // a semaphore; its holders only compute
	largest int            // decompressed bytes of one batch, so that a batch that can never fit is not retried forever
}

func newDecompressions() decompressions {
	budget := memory.Current().Decompression
	d := decompressions{running: make(chan struct{}, max(budget/decompressionShare, 1))}
	d.largest = int(min(budget-1, maxDecompressed)) // the buffer has one more byte
	if cap(d.running) > 1 {
		d.memory = record.NewBudget(budget)
	}
	return d
}

// warnOfLargeBatch logs a warning if batch was rejected with err only because the container has too little memory.
func (b *core) warnOfLargeBatch(topic string, batch record.Batch, limits record.Limits, err error) {
	fitsTopic := limits.MaxBytes == 0 || len(batch) <= limits.MaxBytes
	if limits.Decompressed < maxDecompressed && fitsTopic && errors.Is(err, kerr.MessageTooLarge) {
		b.server.LogLimited(slog.LevelWarn, "a batch is too large after decompression for "+memory.Current().Cause()+
			"; send smaller batches, or raise the limit", "topic", topic, "max_bytes", limits.Decompressed)
	}
}

// acquire reports whether batch, which need not be valid, is compressed. If so, it waits for the semaphore, and the caller must
// call release.
func (d decompressions) acquire(batch record.Batch) bool {
	if len(batch) < record.HeaderSize || batch.Codec() == record.CodecNone {
		return false
	}
	d.running <- struct{}{}
	return true
}

func (d decompressions) release() { <-d.running }
