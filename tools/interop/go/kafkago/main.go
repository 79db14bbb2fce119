// Command kafkago runs the cells with kafka-go, which writes batches without a producer id: it has no idempotence and
// no transactions.
package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/oncelog/oncelog/tools/interop/go/cells"
	"github.com/oncelog/oncelog/tools/interop/go/driven"
	"github.com/segmentio/kafka-go"
)

func main() {
	driven.Main(driven.Library{Producer: openProducer, Consumer: openConsumer})
	const reason = "kafka-go has no idempotent or transactional producer"
	cells.Main(func(bootstrap string) (cells.Library, error) {
		addr, err := net.ResolveTCPAddr("tcp", bootstrap)
		if err != nil {
			return nil, err
		}
		transport, dialer, err := connect()
		return library{bootstrap, &kafka.Client{Addr: addr, Timeout: 10 * time.Second, Transport: transport}, dialer}, err
	}, map[string]string{"idempotent": reason, "txn": reason, "etl": reason, "pattern": "kafka-go subscribes to names only"})
}

// errorLogger logs to standard error, except for the cancellations that this program causes by closing a reader.
var errorLogger = kafka.LoggerFunc(func(format string, args ...any) {
	for _, arg := range args {
		if err, ok := arg.(error); ok && errors.Is(err, context.Canceled) {
			return
		}
	}
	fmt.Fprintf(os.Stderr, format+"\n", args...)
})

type library struct {
	bootstrap string
	client    *kafka.Client
	dialer    *kafka.Dialer
}

func (l library) CreateTopic(ctx context.Context, topic string, partitions int32) error {
	created, err := l.client.CreateTopics(ctx, &kafka.CreateTopicsRequest{
		Topics: []kafka.TopicConfig{{Topic: topic, NumPartitions: int(partitions), ReplicationFactor: 1}},
	})
	if err != nil {
		return err
	}
	if err := created.Errors[topic]; err != nil {
		return err
	}
	for {
		listed, err := l.client.Metadata(ctx, &kafka.MetadataRequest{Topics: []string{topic}})
		if err != nil || listed.Topics[0].Error == nil {
			return err
		}
	}
}

func (l library) ListTopics(ctx context.Context) ([]string, error) {
	listed, err := l.client.Metadata(ctx, &kafka.MetadataRequest{})
	if err != nil {
		return nil, err
	}
	var names []string
	for _, t := range listed.Topics {
		names = append(names, t.Name)
	}
	return names, nil
}

func (l library) Read(ctx context.Context, topic string, partitions int32, committedOnly bool, isLast func(cells.Record) bool) ([]cells.Record, error) {
	isolation := kafka.ReadUncommitted
	if committedOnly {
		isolation = kafka.ReadCommitted
	}
	var all []cells.Record
	for p := range partitions {
		reader := kafka.NewReader(kafka.ReaderConfig{
			Brokers: []string{l.bootstrap}, Dialer: l.dialer, Topic: topic, Partition: int(p), MaxWait: 100 * time.Millisecond, IsolationLevel: isolation, ErrorLogger: errorLogger,
		})
		defer reader.Close()
		for last := false; !last; {
			message, err := reader.ReadMessage(ctx)
			if err != nil {
				return nil, err
			}
			all = append(all, cells.Record{Partition: p, Offset: message.Offset, Key: message.Key, Value: message.Value})
			last = isLast(all[len(all)-1])
		}
	}
	return all, nil
}

func (l library) Committed(ctx context.Context, group, topic string) (map[int32]int64, error) {
	fetched, err := l.client.OffsetFetch(ctx, &kafka.OffsetFetchRequest{GroupID: group})
	if err != nil {
		return nil, err
	}
	all := map[int32]int64{}
	for _, p := range fetched.Topics[topic] {
		if p.Error != nil {
			return nil, p.Error
		}
		all[int32(p.Partition)] = p.CommittedOffset
	}
	return all, fetched.Error
}

type producer struct{ *kafka.Writer }

func (l library) Producer(_ context.Context, transactionalID string) (cells.Producer, error) {
	if transactionalID != "" {
		return nil, errors.ErrUnsupported
	}
	return producer{&kafka.Writer{
		Addr: l.client.Addr, Transport: l.client.Transport, RequiredAcks: kafka.RequireAll, BatchTimeout: 10 * time.Millisecond, ErrorLogger: errorLogger,
		Balancer: kafka.BalancerFunc(func(m kafka.Message, _ ...int) int { return int(m.WriterData.(int32)) }),
	}}, nil
}

func (p producer) Send(ctx context.Context, topic string, records []cells.Record) error {
	var all []kafka.Message
	for _, r := range records {
		all = append(all, kafka.Message{Topic: topic, Key: r.Key, Value: r.Value, WriterData: r.Partition})
	}
	return p.WriteMessages(ctx, all...)
}

func (p producer) Begin(context.Context) error  { return errors.ErrUnsupported }
func (p producer) Commit(context.Context) error { return errors.ErrUnsupported }
func (p producer) Abort(context.Context) error  { return errors.ErrUnsupported }

func (p producer) Close() {
	if err := p.Writer.Close(); err != nil {
		errorLogger.Printf("close of a writer: %v", err)
	}
}

// Only the cells that kafka-go does not support call these methods.

func (l library) HighWatermarks(context.Context, string) (map[int32]int64, error) {
	return nil, errors.ErrUnsupported
}

func (l library) Pattern(context.Context, string, string) (cells.Member, error) {
	return nil, errors.ErrUnsupported
}

func (l library) Transformer(context.Context, string, string, string, string) (cells.Transformer, error) {
	return nil, errors.ErrUnsupported
}
