package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The compacted partition has a record for each key, then an update for every hundredth key, and then a record with a new key,
// which closes the segment.
const (
	keys        = 2_000_000
	updateEvery = 100
	lastOffset  = keys + keys/updateEvery

	eagerCleaner = "log.cleaner.backoff.ms=500"
)

// keyed returns the record at an offset of the compacted partition.
func keyed(offset int) *kgo.Record {
	key, value := offset, "old"
	if offset >= keys {
		key, value = (offset-keys)*updateEvery, "new"
	}
	return &kgo.Record{Topic: topic, Key: strconv.AppendInt(nil, int64(key), 10), Value: []byte(value)}
}

// survivors checks that a consumer gets exactly the newest record of each key.
type survivors struct{ next int }

func (s *survivors) done() bool { return s.next > lastOffset }

func (s *survivors) add(r *kgo.Record) error {
	if s.next < keys && s.next%updateEvery == 0 {
		s.next++
	}
	want := keyed(s.next)
	if r.Offset != int64(s.next) || string(r.Key) != string(want.Key) || string(r.Value) != string(want.Value) {
		return fmt.Errorf("got %q=%q at offset %d, want %q=%q at offset %d", r.Key, r.Value, r.Offset, want.Key, want.Value, s.next)
	}
	s.next++
	return nil
}

func compaction(ctx context.Context, t *trial) (string, error) {
	if _, err := t.serve(ctx, eagerCleaner); err != nil {
		return "", err
	}
	if err := t.writeKeys(ctx); err != nil {
		return "", err
	}
	return t.readCompacted(ctx)
}

// restartInCompaction starts a broker on the volume of one that the kernel has killed during the compaction.
// That one has 64 MB, and a setting that allows twice as much for the keys.
func restartInCompaction(ctx context.Context, t *trial) (string, error) {
	t.volume = fmt.Sprintf("oncelog-memory-%d", os.Getpid())
	first := &container{planned: true}
	if err := t.serveIn(ctx, first, 64, eagerCleaner, "log.cleaner.dedupe.buffer.size=134217728"); err != nil {
		return "", err
	}
	if err := t.writeKeys(ctx); err != nil {
		return "", err
	}
	select {
	case <-first.ended:
	case <-ctx.Done():
	}
	s, err := first.settledState()
	if err != nil {
		return "", err
	}
	if s.Running || !s.OOMKilled {
		return "", fmt.Errorf("the kernel did not kill the first broker: %+v", s)
	}
	if _, err := t.serve(ctx, eagerCleaner); err != nil {
		return "", err
	}
	return t.readCompacted(ctx)
}

// writeKeys writes the compacted partition. All records but the last are in one segment.
func (t *trial) writeKeys(ctx context.Context) error {
	client, err := t.producer()
	if err != nil {
		return err
	}
	defer client.Close()
	if err := createTopic(ctx, client, 1, map[string]*string{"cleanup.policy": new("compact")}); err != nil {
		return err
	}
	if err := produce(ctx, client, lastOffset, keyed); err != nil {
		return err
	}
	if err := t.setConfig(ctx, kmsg.ConfigResourceTypeTopic, topic, "segment.ms", "1"); err != nil {
		return err
	}
	return produce(ctx, client, 1, func(int) *kgo.Record { return keyed(lastOffset) })
}

// readCompacted waits until compaction has removed the first record, and then checks all records.
func (t *trial) readCompacted(ctx context.Context) (string, error) {
	if err := until(ctx, func() error { return t.firstIsRemoved(ctx) }); err != nil {
		return "", fmt.Errorf("wait for the compaction: %w", err)
	}
	return fmt.Sprintf("a consumer read only the newest record of each of %d keys", keys+1), t.consume(ctx, &survivors{})
}

func (t *trial) firstIsRemoved(ctx context.Context) error {
	client, err := t.client(kgo.ConsumeTopics(topic))
	if err != nil {
		return err
	}
	defer client.Close()
	fetches := client.PollRecords(ctx, 1)
	if err := fetches.Err(); err != nil {
		return err
	}
	if records := fetches.Records(); len(records) == 0 || records[0].Offset == 0 {
		return errors.New("the first record is still there")
	}
	return nil
}
