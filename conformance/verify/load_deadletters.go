package verify

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// recordDeadLetters reads the share group's dead-letter topic, if it has one, and records a DeadLetter event for each
// record that has headers. The brokers write no others.
func (l *Load) recordDeadLetters(ctx context.Context) error {
	if l.names.deadLetters == "" {
		return nil
	}
	letters, err := l.readRecords(ctx, kgo.ReadUncommitted(), l.names.deadLetters)
	for _, r := range letters {
		if len(r.Headers) > 0 {
			l.recorder.Add(deadLetterEvent(r))
		}
	}
	return err
}

// deadLetterEvent converts a record of a dead-letter topic (KIP-1191) to an event about the original record. A number
// that is missing or invalid becomes -1, which matches no record and no delivery limit.
func deadLetterEvent(r *kgo.Record) Event {
	const prefix = "__dlq.errors."
	headers := map[string]string{}
	for _, h := range r.Headers {
		headers[h.Key] = string(h.Value)
	}
	number := func(name string, bits int) int64 {
		n, err := strconv.ParseInt(headers[prefix+name], 10, bits)
		if err != nil {
			return -1
		}
		return n
	}
	e := Event{
		Kind: DeadLetter, Group: headers[prefix+"group"], Topic: headers[prefix+"topic"], Partition: int32(number("partition", 32)),
		Offset: number("offset", 64), Value: string(r.Value), Deliveries: int32(number("delivery.count", 32)),
	}
	if headers[prefix+"message"] == "Offset rejected by client." {
		e.Type = reject
	}
	return e
}
