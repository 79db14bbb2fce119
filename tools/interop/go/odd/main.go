// Command odd writes batches that Apache Kafka stores but few clients send. Each goes to its own topic and is followed
// by an ordinary record "end". It prints KIND<TAB>TOPIC for each.
package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"time"

	"github.com/oncelog/oncelog/tools/interop/go/login/kgologin"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A batch describes what is unusual about a batch. The rest is as a producer without an id writes it.
type batch struct {
	kind       string
	attributes int16 // includes the codec
	age        time.Duration
	producerID int64
	sequence   int32
	count      int
	records    string // encoded, as in the batch
	after      string
}

const (
	logAppendTime = 1 << 3
	transactional = 1 << 4
	deleteHorizon = 1 << 6
)

// word is one record that holds "word", at offset delta 0.
const word = "\x14\x00\x00\x00\x01\x08word\x00"

var batches = []batch{
	{kind: "lz4-checksum", attributes: 3, records: "\x04\"M\x18d@\xa7%\x00\x00\x00\xe8\\\x00\x00\x00\x01Poncelog \b\x00\x00\x10\x00\x00\x10\x00\xd0log oncelog \x00\x00\x00\x00\x001234"},
	{kind: "lz4-followed", attributes: 3, records: "\x04\"M\x18d@\xa7%\x00\x00\x00\xe8\\\x00\x00\x00\x01Poncelog \b\x00\x00\x10\x00\x00\x10\x00\xd0log oncelog \x00\x00\x00\x00\x00Iy\x01\x05other bytes"},
	{kind: "gzip-followed", attributes: 1, records: "\x1f\x8b\b\x00\x00\x00\x00\x00\x00\xff\x00/\x00\xd0\xff\\\x00\x00\x00\x01Poncelog oncelog oncelog oncelog oncelog \x00\x03\x00\xba5j\x02/\x00\x00\x00other bytes, more than a header takes"},
	{kind: "gzip-members", attributes: 1, records: "\x1f\x8b\b\x00\x00\x00\x00\x00\x00\xff\x00\x17\x00\xe8\xff\\\x00\x00\x00\x01Poncelog oncelog o\x03\x00\x89\xf8\u07e4\x17\x00\x00\x00\x1f\x8b\b\x00\x00\x00\x00\x00\x00\xff\x00\x18\x00\xe7\xffncelog oncelog oncelog \x00\x03\x00\"\xf7\xc7V\x18\x00\x00\x00"},
	{kind: "snappy-bare", attributes: 2, records: "/4\\\x00\x00\x00\x01Poncelog ~\b\x00\x00\x00"},
	{kind: "snappy-streams", attributes: 2, records: "\x82SNAPPY\x00\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x19\x17X\\\x00\x00\x00\x01Poncelog oncelog o\x82SNAPPY\x00\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x1a\x18\\ncelog oncelog oncelog \x00"},
	{kind: "append-time", attributes: logAppendTime, records: word},
	{kind: "delete-horizon", attributes: deleteHorizon, records: word},
	{kind: "before-1970", age: 100 * 365 * 24 * time.Hour, records: word},
	{kind: "same-offset", count: 3, records: word + word + word},
	{kind: "followed", records: word, after: "eleven more"},
	{kind: "no-epoch", producerID: 1 << 40, sequence: 7, records: word},
	{kind: "no-producer", attributes: transactional, records: word},
	{kind: "negative-length", records: "\x14\x00\x00\x00\x05\x08word\x00"}, // a key of length -3
}

func (b batch) encode() []byte {
	at, count := time.Now().Add(-b.age).UnixMilli(), max(b.count, 1)
	if b.producerID == 0 {
		b.producerID, b.sequence = -1, -1
	}
	whole := kmsg.RecordBatch{
		Length: int32(49 + len(b.records)), PartitionLeaderEpoch: -1, Magic: 2, Attributes: b.attributes,
		LastOffsetDelta: int32(count - 1), NumRecords: int32(count), Records: []byte(b.records),
		FirstTimestamp: at, MaxTimestamp: at, ProducerID: b.producerID, ProducerEpoch: -1, FirstSequence: b.sequence,
	}
	raw := whole.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
	return append(raw, b.after...)
}

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: "+os.Args[0]+" BOOTSTRAP PREFIX")
		os.Exit(2)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := write(ctx, os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func write(ctx context.Context, bootstrap, prefix string) error {
	connect, err := kgologin.Options()
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(append(connect, kgo.SeedBrokers(bootstrap), kgo.DisableIdempotentWrite())...)
	if err != nil {
		return err
	}
	defer client.Close()
	for _, b := range batches {
		topic := prefix + "-" + b.kind
		created, err := kadm.NewClient(client).CreateTopic(ctx, 1, 1, nil, topic)
		if err != nil {
			return fmt.Errorf("create topic %s: %w", topic, err)
		}
		if err := b.send(ctx, client, topic, created.ID); err != nil {
			return fmt.Errorf("%s: %w", b.kind, err)
		}
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("end")}).FirstErr(); err != nil {
			return fmt.Errorf("%s: end: %w", b.kind, err)
		}
		fmt.Printf("%s\t%s\n", b.kind, topic)
	}
	return nil
}

// send produces the batch to partition 0 of the topic with the given name and topic id, using a raw request. It retries
// retriable errors, which occur while the topic is new.
func (b batch) send(ctx context.Context, client *kgo.Client, topic string, id [16]byte) error {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, 10_000
	if b.attributes&transactional != 0 {
		req.TransactionID = new(topic)
	}
	one := kmsg.NewProduceRequestTopic()
	part := kmsg.NewProduceRequestTopicPartition()
	one.Topic, one.TopicID, part.Records = topic, id, b.encode()
	one.Partitions = append(one.Partitions, part)
	req.Topics = append(req.Topics, one)
	for {
		answer, err := client.Request(ctx, req)
		if err != nil {
			return err
		}
		err = kerr.ErrorForCode(answer.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
		if err == nil || !kerr.IsRetriable(err) {
			return err
		}
	}
}
