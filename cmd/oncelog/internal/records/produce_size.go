package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/protocol/record"
)

// franz-go has one limit for batches and for single records, and applies it before compression. No value of it lets through just
// what a topic accepts. So the client gets the highest limit, and the sender bounds batches by bounding the unacknowledged bytes.
const (
	clientLimit = 1 << 30
	// usualBatch bounds a batch of several records. Every version of Kafka accepts it by default.
	usualBatch = 1_000_012
	// smallBatch is assumed to fit into every topic, so that a short input needs no request for the topic's limit.
	smallBatch = 512
	// recordOverhead and headerOverhead are upper bounds of the lengths, deltas and attributes in a record's encoding.
	recordOverhead, headerOverhead = 36, 10
)

// encodedSize returns a lower and an upper bound of the bytes that r adds to an uncompressed batch.
func encodedSize(r *kgo.Record) (least, most int64) {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return int64(size), int64(size + recordOverhead + len(r.Headers)*headerOverhead)
}

// awaitCapacity waits for the results of earlier records, unless they fit into one batch with size further bytes. So a record that
// exceeds the topic's limit is alone in its batch, and no other one is rejected with it.
func (s *sender) awaitCapacity(ctx context.Context, size int64) error {
	batch := record.HeaderSize + s.unacknowledged.Load() + size
	if batch <= smallBatch || batch <= min(cmp.Or(s.topicLimit(), usualBatch), usualBatch) {
		return nil
	}
	return s.flush(ctx)
}

// checkSize returns an error for a large record of at least size bytes if the broker must reject it, or could do so unnoticed.
// A broker may close the connection of a large request instead of responding.
func (s *sender) checkSize(size int64) error {
	batch := record.HeaderSize + size
	switch {
	case batch <= usualBatch || batch <= s.topicLimit():
	case s.topicLimit() > 0 && s.flags.codec == "none":
		return fmt.Errorf("%w (the record has %d bytes without its batch's header; raise the topic's max.message.bytes, which is %d)",
			kerr.MessageTooLarge, size, s.topicLimit())
	case s.flags.acks == "0":
		return fmt.Errorf("a record of %d bytes may exceed the topic's max.message.bytes, and --acks 0 would hide that: use --acks 1", size)
	}
	return nil
}

// readTopicLimit returns the max.message.bytes that the topic has, or would have once a record has created it. It returns 0
// if that cannot be read, as without the permission; the broker then judges each batch itself.
func (s *sender) readTopicLimit(ctx context.Context, topic string) int64 {
	ctx, cancel := context.WithTimeout(ctx, min(maxDiagnosis, s.app.Client.Timeout))
	defer cancel()
	admin := kadm.NewClient(s.client)
	value, err := topicSetting(ctx, admin, topic, "max.message.bytes")
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		value, err = cli.BrokerSetting(ctx, admin, "message.max.bytes")
	}
	limit, invalid := strconv.ParseInt(value, 10, 32)
	if err != nil || invalid != nil {
		return 0
	}
	return limit
}

// topicSetting returns the value of a topic's setting.
func topicSetting(ctx context.Context, admin *kadm.Client, topic, name string) (string, error) {
	described, err := admin.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return "", err
	}
	resource, err := described.On(topic, nil)
	for _, config := range resource.Configs {
		if config.Key == name {
			return config.MaybeValue(), nil
		}
	}
	return "", cmp.Or(err, resource.Err, fmt.Errorf("topic %s does not report the setting %s", topic, name))
}
