package shard

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/record"
)

// A sizeLimiter is a Partition whose topic limits the size of a batch.
type sizeLimiter interface {
	// sizeLimit returns the name of the topic and its current max.message.bytes.
	sizeLimit() (topic string, maxBytes int)
}

// checkSize returns MESSAGE_TOO_LARGE if batch exceeds the limit of p. Source: UnifiedLog.analyzeAndValidateRecords, which
// Kafka's coordinators pass like any producer.
func checkSize(p Partition, batch record.Batch) error {
	limiter, ok := p.(sizeLimiter)
	if !ok {
		return nil
	}
	if topic, maxBytes := limiter.sizeLimit(); len(batch) > maxBytes {
		return fmt.Errorf("the coordinator must store %d bytes in one batch, but max.message.bytes of %s is %d: %w",
			len(batch), topic, maxBytes, kerr.MessageTooLarge)
	}
	return nil
}
