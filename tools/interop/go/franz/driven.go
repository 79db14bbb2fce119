package main

import (
	"context"
	"time"

	"github.com/oncelog/oncelog/tools/interop/go/driven"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A drivenClient is a driven.Producer or a driven.Consumer.
type drivenClient struct {
	client *kgo.Client
	share  bool
}

func openProducer(bootstrap string, idempotent bool) (driven.Producer, error) {
	opts := []kgo.Opt{kgo.MetadataMinAge(250 * time.Millisecond)} // a retry waits for new metadata
	if !idempotent {
		opts = append(opts, kgo.DisableIdempotentWrite())
	}
	client, err := library{bootstrap: bootstrap}.client(opts...)
	return drivenClient{client: client}, err
}

func openConsumer(s driven.Subscription) (driven.Consumer, error) {
	start := kgo.NewOffset().AtStart()
	if s.Offset >= 0 {
		start = start.At(s.Offset)
	} else if s.Latest {
		start = start.AtEnd()
	}
	offsets := map[string]map[int32]kgo.Offset{driven.Topic: {0: start}}
	opts := []kgo.Opt{kgo.FetchMaxWait(driven.PollTime)}
	switch s.Kind {
	case "assign":
		opts = append(opts, kgo.ConsumePartitions(offsets))
	case "share":
		opts = append(opts, kgo.ShareGroup(s.Group), kgo.ConsumeTopics(driven.Topic))
	default:
		seek := func(_ context.Context, committed map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			if s.Offset >= 0 {
				return offsets, nil
			}
			return committed, nil
		}
		opts = append(opts, kgo.ConsumerGroup(s.Group), kgo.ConsumeTopics(driven.Topic), kgo.DisableAutoCommit(), kgo.ConsumeResetOffset(start),
			kgo.HeartbeatInterval(driven.Heartbeat), kgo.SessionTimeout(driven.SessionTimeout), kgo.AdjustFetchOffsetsFn(seek))
	}
	if s.Kind == "consumer" {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	client, err := library{bootstrap: s.Bootstrap}.client(opts...)
	return drivenClient{client, s.Kind == "share"}, err
}

func (d drivenClient) Send(value []byte, done func(error)) {
	record := &kgo.Record{Topic: driven.Topic, Key: []byte(driven.Key), Value: value}
	d.client.Produce(context.Background(), record, func(_ *kgo.Record, err error) { done(err) })
}

func (d drivenClient) Poll() error {
	polled, err := poll(context.Background(), d.client.PollFetches)
	for _, r := range polled {
		driven.Got(r.Partition, r.Offset)
	}
	return err
}

func (d drivenClient) Commit() error {
	if d.share {
		d.client.MarkAcks(kgo.AckAccept)
		return d.client.FlushAcks(context.Background())
	}
	return d.client.CommitUncommittedOffsets(context.Background())
}

// SeekTo pauses fetching until one poll after the seek. SetOffsets closes the connection of a waiting fetch in the background.
// If the next fetch is written to that connection, the broker sends records that the client never reads, and so cannot print.
func (d drivenClient) SeekTo(offset int64) error {
	d.client.PauseFetchTopics(driven.Topic)
	defer d.client.ResumeFetchTopics(driven.Topic)
	d.client.SetOffsets(map[string]map[int32]kgo.EpochOffset{driven.Topic: {0: {Epoch: -1, Offset: offset}}})
	return d.Poll()
}

func (d drivenClient) Close() error {
	d.client.Close()
	return nil
}
