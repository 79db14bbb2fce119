package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

const offsetsTopic = "__consumer_offsets"

// A place is an offset in a partition of the input.
type place struct {
	partition int32
	offset    int64
}

// A write is a record or a marker in the output.
type write struct {
	at   time.Time
	what string
}

// A commit is a change of the group's offset. That of a transaction has the time of its marker.
type commit struct {
	at time.Time
	place
}

func (c commit) String() string {
	return fmt.Sprintf("offset %d of %s-%d is committed", c.offset, inputTopic, c.partition)
}

// logs holds what the broker has stored. All times are the broker's, and the commits of each partition are in their order.
type logs struct {
	orders  []place // without the aborted ones
	writes  []write
	commits []commit

	offsets map[int32]int64   // the committed ones, by partition
	pending map[int64][]place // the offsets of open transactions, by producer id
	open    map[int32]bool    // the partitions of the output that end with an open transaction
}

func newLogs() *logs {
	return &logs{offsets: map[int32]int64{}, pending: map[int64][]place{}, open: map[int32]bool{}}
}

// newClient returns a client of the test itself, whose retries outlast a failed broker.
func newClient(bootstrap string, options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.SeedBrokers(bootstrap), kgo.ClientID("test"), kgo.MetadataMinAge(backoff), kgo.RetryTimeout(time.Minute))
	client, err := kgo.NewClient(options...)
	harness.Must("create a client", err)
	return client
}

// readLogs reads the topics to their ends. It uses none of the events from which the wait decides.
func readLogs(ctx context.Context, bootstrap string) *logs {
	topics := []string{inputTopic, outputTopic, offsetsTopic}
	client := newClient(bootstrap, kgo.KeepControlRecords())
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topics...)
	harness.Must("list the end offsets", errors.Join(err, ends.Error()))
	var left int64
	ends.Each(func(end kadm.ListedOffset) { left += end.Offset }) // no record is old enough to be deleted
	client.AddConsumeTopics(topics...)
	l := newLogs()
	for left > 0 {
		fetches := client.PollFetches(ctx)
		harness.Must("read the logs", fetches.Err())
		for _, r := range fetches.Records() {
			if r.Offset < ends[r.Topic][r.Partition].Offset {
				left--
				harness.Must("read a record of "+r.Topic, l.add(r))
			}
		}
	}
	return l
}

func (l *logs) add(r *kgo.Record) error {
	isMarker := r.Attrs.IsControl()
	switch {
	case r.Topic == inputTopic:
		if !isMarker && string(r.Value) != string(aborted) {
			l.orders = append(l.orders, place{r.Partition, r.Offset})
		}
	case r.Topic == outputTopic:
		what := string(r.Value)
		if isMarker {
			what = "a marker"
		}
		l.writes = append(l.writes, write{r.Timestamp, fmt.Sprintf("%s is stored in %s-%d", what, r.Topic, r.Partition)})
		l.open[r.Partition] = r.Attrs.IsTransactional() && !isMarker
	case isMarker:
		var key kmsg.ControlRecordKey
		if err := key.ReadFrom(r.Key); err != nil {
			return err
		}
		if key.Type == kmsg.ControlRecordKeyTypeCommit {
			l.commit(r.Timestamp, l.pending[r.ProducerID]...)
		}
		delete(l.pending, r.ProducerID)
	case binary.BigEndian.Uint16(r.Key) <= 1: // later versions of the key belong to the records of groups
		return l.addOffset(r)
	}
	return nil
}

func (l *logs) addOffset(r *kgo.Record) error {
	var key kmsg.OffsetCommitKey
	var value kmsg.OffsetCommitValue
	if err := errors.Join(key.ReadFrom(r.Key), value.ReadFrom(r.Value)); err != nil {
		return err
	}
	offset := place{key.Partition, value.Offset}
	if r.Attrs.IsTransactional() {
		l.pending[r.ProducerID] = append(l.pending[r.ProducerID], offset)
	} else {
		l.commit(r.Timestamp, offset)
	}
	return nil
}

func (l *logs) commit(at time.Time, offsets ...place) {
	for _, p := range offsets {
		if l.offsets[p.partition] != p.offset {
			l.offsets[p.partition] = p.offset
			l.commits = append(l.commits, commit{at, p})
		}
	}
}
