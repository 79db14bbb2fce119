// Command kafkago is the adapter of kafka-go, which writes batches without a producer id: it has no idempotence and
// no transactions.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/oncelog/oncelog/tools/interop/go/driven"
	"github.com/segmentio/kafka-go"
)

func main() {
	driven.Main(driven.Library{Producer: openProducer, Consumer: openConsumer, Admin: openAdmin})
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

type admin struct{ client *kafka.Client }

func openAdmin(bootstrap string) (driven.Admin, error) {
	transport, _, err := connect()
	return admin{&kafka.Client{Addr: kafka.TCP(bootstrap), Timeout: 10 * time.Second, Transport: transport}}, err
}

func (a admin) CreateTopic(topic string, partitions int32) error {
	created, err := a.client.CreateTopics(context.Background(), &kafka.CreateTopicsRequest{
		Topics: []kafka.TopicConfig{{Topic: topic, NumPartitions: int(partitions), ReplicationFactor: 1}},
	})
	if err != nil {
		return err
	}
	return created.Errors[topic]
}

func (a admin) Topics() (names []string, err error) {
	listed, err := a.client.Metadata(context.Background(), &kafka.MetadataRequest{})
	if err != nil {
		return nil, err
	}
	for _, t := range listed.Topics {
		names = append(names, t.Name)
	}
	return names, nil
}

func (a admin) EndOffset(topic string, partition int32) (int64, error) {
	request := &kafka.ListOffsetsRequest{Topics: map[string][]kafka.OffsetRequest{topic: {kafka.LastOffsetOf(int(partition))}}}
	listed, err := a.client.ListOffsets(context.Background(), request)
	if err != nil {
		return 0, err
	}
	return listed.Topics[topic][0].LastOffset, listed.Topics[topic][0].Error
}

func (a admin) GroupOffset(topic string, partition int32, group string) (int64, error) {
	fetched, err := a.client.OffsetFetch(context.Background(), &kafka.OffsetFetchRequest{GroupID: group})
	if err != nil {
		return 0, err
	}
	for _, p := range fetched.Topics[topic] {
		if p.Partition == int(partition) {
			return p.CommittedOffset, p.Error
		}
	}
	return -1, fetched.Error
}

func (a admin) Close() error {
	a.client.Transport.(*kafka.Transport).CloseIdleConnections()
	return nil
}
