package brokertest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// A Record is a record for [Server.SendRecords]. A record without Value and ValueJSON is a tombstone.
type Record struct {
	Key, Value []byte
	// KeyJSON and ValueJSON are used if Key or Value is nil. They are marshaled as JSON, and then encoded with the newest
	// schema of the subject TOPIC-key or TOPIC-value, if the broker has one.
	KeyJSON, ValueJSON any
	Headers            []kgo.RecordHeader
	Partition          *int32    // nil: by the key, as in franz-go and Java, or round-robin without a key
	Timestamp          time.Time // zero: now
}

// Send writes one record without a key for each value, as [Server.SendRecords] does.
func (s *Server) Send(ctx context.Context, topic string, values ...string) error {
	records := make([]Record, len(values))
	for i, value := range values {
		records[i].Value = []byte(value)
	}
	return s.SendRecords(ctx, topic, records...)
}

// SendRecords writes records to a topic, which it creates if it is missing. It returns when all are acknowledged, or with
// an error after 30 s. The rules of Fault do not apply to these writes.
func (s *Server) SendRecords(ctx context.Context, topic string, records ...Record) error {
	var lines bytes.Buffer
	encoder := json.NewEncoder(&lines)
	encoder.SetEscapeHTML(false)
	for i, r := range records {
		if err := encoder.Encode(r.fixtureLine(topic)); err != nil {
			return fmt.Errorf("no record was sent: record %d: %w", i+1, err)
		}
	}
	rules, err := broker.TopicRulesOf(s.properties)
	if err != nil {
		return err
	}
	topics, err := fixture.Send(ctx, &lines, rules, fixture.PlainReport{Events: s.Events().Sink(-1)}, s.reach()...)
	s.faults.steps.Sent(s.Events(), topics)
	return explainDenial(err)
}

func (r Record) fixtureLine(topic string) map[string]any {
	var headers []fixture.Header
	for _, h := range r.Headers {
		headers = append(headers, fixture.Header{Key: []byte(h.Key), Value: h.Value})
	}
	return map[string]any{
		"topic": topic, "partition": r.Partition, "timestamp": r.Timestamp, "headers_base64": headers,
		"key_base64": r.Key, "key_json": r.KeyJSON, "value_base64": r.Value, "value_json": r.ValueJSON,
	}
}

// Send writes one record for each value, as [Server.Send] does. At least one broker must run.
func (c *Cluster) Send(ctx context.Context, topic string, values ...string) error {
	if s := c.anyServer(); s != nil {
		return s.Send(ctx, topic, values...)
	}
	return errNoneRuns
}

// SendRecords writes records, as [Server.SendRecords] does. At least one broker must run.
func (c *Cluster) SendRecords(ctx context.Context, topic string, records ...Record) error {
	if s := c.anyServer(); s != nil {
		return s.SendRecords(ctx, topic, records...)
	}
	return errNoneRuns
}
