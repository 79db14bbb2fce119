//go:build synctests

package sim_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/conformance/verify"
)

// Topics that lose records, through compaction and DeleteRecords respectively.
const (
	compacted = "sim-compacted"
	trimmed   = "sim-trimmed"
)

// tidyTopics have small segments, so that there is much to clean.
var tidyTopics = map[string]map[string]string{
	compacted: {
		"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "1000", "internal.segment.bytes": "600",
	},
	trimmed: {"internal.segment.bytes": "600"},
}

// A written is a record that was passed to the client.
type written struct {
	topic, key, value string
	offset            int64 // -1 if not acknowledged
}

// A tidier writes records one by one to topics that are being cleaned, and deletes records. It continues after any error.
type tidier struct {
	client    *kgo.Client
	options   []kgo.Opt
	random    *rand.Rand
	written   []*written
	requested int64 // the highest log start of trimmed that was requested
	confirmed int64 // the highest that was confirmed
}

func newTidier(ctx context.Context, seed uint64, options []kgo.Opt) (*tidier, error) {
	for topic, configs := range tidyTopics {
		if err := createTopic(ctx, topic, configs, options); err != nil {
			return nil, err
		}
	}
	client, err := kgo.NewClient(options...)
	return &tidier{client: client, options: options, random: rand.New(rand.NewPCG(seed, 6))}, err
}

// createTopic creates a topic with one partition.
func createTopic(ctx context.Context, topic string, configs map[string]string, options []kgo.Opt) error {
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	all := make(map[string]*string)
	for name, value := range configs {
		all[name] = &value
	}
	if _, err := kadm.NewClient(client).CreateTopic(ctx, 1, -1, all, topic); err != nil {
		return fmt.Errorf("create %s: %w", topic, err)
	}
	return nil
}

// run writes records to a compacted topic and to a second topic, whose older records it deletes with DeleteRecords,
// until ctx is done.
func (w *tidier) run(ctx context.Context) error {
	context.AfterFunc(ctx, w.client.Close) // which fails the records that are in flight
	for n := 0; ctx.Err() == nil; n++ {
		w.write(ctx, compacted, fmt.Sprint("key ", w.random.IntN(6)), fmt.Sprintf("compacted %d", n), w.random.IntN(6) == 0)
		w.write(ctx, trimmed, "", fmt.Sprintf("trimmed %d", n), false)
		if n%8 == 7 {
			w.trim(ctx)
		}
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}

func (w *tidier) write(ctx context.Context, topic, key, value string, tombstone bool) {
	r := &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(value)}
	if tombstone {
		r.Value, value = nil, ""
	}
	one := &written{topic, key, value, -1}
	w.written = append(w.written, one)
	if w.client.ProduceSync(ctx, r).FirstErr() == nil {
		one.offset = r.Offset
	}
}

// trim calls DeleteRecords up to the newest acknowledged offset in a random suffix of the written records, and records
// the requested and the confirmed log start.
func (w *tidier) trim(ctx context.Context) {
	upTo := int64(0)
	for _, one := range w.written[w.random.IntN(len(w.written)):] {
		if one.topic == trimmed {
			upTo = max(upTo, one.offset)
		}
	}
	w.requested = max(w.requested, upTo)
	if deleteRecords(ctx, w.client, trimmed, upTo) == nil {
		w.confirmed = max(w.confirmed, upTo)
	}
}

// judge reads the compacted topic and the one that DeleteRecords trims, and returns an anomaly for each way in which
// their remaining records contradict the written ones.
func (w *tidier) judge(ctx context.Context) (found []verify.Anomaly, err error) {
	for topic := range tidyTopics {
		start, seen, err := readAgain(ctx, topic, kgo.ReadUncommitted(), w.options)
		if err != nil {
			return nil, err
		}
		if topic == compacted {
			found = append(found, w.judgeCompacted(seen)...)
		} else {
			found = append(found, w.judgeTrimmed(start, seen)...)
		}
	}
	return found, nil
}

func anomaly(name, format string, args ...any) verify.Anomaly {
	return verify.Anomaly{Name: name, Detail: fmt.Sprintf(format, args...)}
}

// judgeCompacted checks seen, the compacted topic's records by offset, and returns the violations. Each record must
// have been written, and each key must have its newest acknowledged record or a newer one. If that record is a
// tombstone, the key may be absent.
func (w *tidier) judgeCompacted(seen map[int64]*kgo.Record) (found []verify.Anomaly) {
	sent, acked := make(map[string]bool), make(map[string]*written)
	newest := make(map[string]int64)
	for _, one := range w.written {
		if one.topic != compacted {
			continue
		}
		sent[one.key+"="+one.value] = true
		if one.offset >= 0 && (acked[one.key] == nil || one.offset > acked[one.key].offset) {
			acked[one.key] = one
		}
	}
	for offset, r := range seen {
		newest[string(r.Key)] = max(newest[string(r.Key)], offset+1)
		if !sent[string(r.Key)+"="+string(r.Value)] {
			found = append(found, anomaly("phantom", "%s at %d: %s=%q, which nobody wrote", compacted, offset, r.Key, r.Value))
		}
	}
	for key, one := range acked {
		if newest[key]-1 < one.offset && one.value != "" {
			found = append(found, anomaly("lost-write", "%s: %s=%s, acknowledged at %d, and the newest of the key is at %d",
				compacted, key, one.value, one.offset, newest[key]-1))
		}
		if newest[key]-1 < one.offset && newest[key] > 0 {
			found = append(found, anomaly("vanished", "%s: %s was deleted at %d, and is at %d", compacted, key, one.offset, newest[key]-1))
		}
	}
	return found
}

// judgeTrimmed checks seen, the records by offset of the topic that DeleteRecords trims, and returns the violations.
// Every acknowledged record from the log start offset start on must be present, none may be duplicated or unknown, and
// start must lie between the highest confirmed and the highest requested deletion offset.
func (w *tidier) judgeTrimmed(start int64, seen map[int64]*kgo.Record) (found []verify.Anomaly) {
	if start < w.confirmed || start > w.requested {
		found = append(found, anomaly("log-start-moved", "%s begins at %d, want %d to %d", trimmed, start, w.confirmed, w.requested))
	}
	where := make(map[string]int64)
	for offset, r := range seen {
		if other, twice := where[string(r.Value)]; twice {
			found = append(found, anomaly("duplicate", "%s: %s is at %d and at %d", trimmed, r.Value, other, offset))
		}
		where[string(r.Value)] = offset
	}
	for _, one := range w.written {
		if one.topic != trimmed {
			continue
		}
		at, ok := where[one.value]
		delete(where, one.value)
		if one.offset >= start && (!ok || at != one.offset) {
			found = append(found, anomaly("lost-write", "%s: %s, acknowledged at %d, is at %d (%v); the log begins at %d",
				trimmed, one.value, one.offset, at, ok, start))
		}
	}
	for value, offset := range where {
		found = append(found, anomaly("phantom", "%s at %d: %s, which nobody wrote", trimmed, offset, value))
	}
	return found
}

// readAgain returns the log start offset of a topic's only partition and its records by offset. It tries readWhole up
// to ten times, because the topic's leader may change or its log start may rise.
func readAgain(ctx context.Context, topic string, level kgo.IsolationLevel, options []kgo.Opt) (int64, map[int64]*kgo.Record, error) {
	for attempt := 1; ; attempt++ {
		start, seen, err := readWhole(ctx, topic, level, options)
		if err == nil {
			return start, seen, nil
		}
		if attempt == 10 {
			return 0, nil, fmt.Errorf("read %s: %w", topic, err)
		}
		time.Sleep(time.Second)
	}
}

// readWhole returns the log start offset of a topic's only partition, and its records by offset. It omits transaction
// markers and the probe records with which the simulation tests progress, but not their dead-letter copies, which have
// headers.
func readWhole(ctx context.Context, topic string, level kgo.IsolationLevel, options []kgo.Opt) (int64, map[int64]*kgo.Record, error) {
	client, err := kgo.NewClient(append(slices.Clip(options),
		kgo.FetchIsolationLevel(level), kgo.KeepControlRecords(), kgo.ConsumeResetOffset(kgo.NoResetOffset()))...)
	if err != nil {
		return 0, nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	admin := kadm.NewClient(client)
	starts, err := admin.ListStartOffsets(ctx, topic)
	if err != nil {
		return 0, nil, err
	}
	ends, err := admin.ListEndOffsets(ctx, topic)
	if err != nil {
		return 0, nil, err
	}
	first, _ := starts.Lookup(topic, 0)
	end, _ := ends.Lookup(topic, 0)
	if err := errors.Join(first.Err, end.Err); err != nil {
		return 0, nil, err
	}
	client.AddConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(first.Offset)}})
	seen := make(map[int64]*kgo.Record)
	for next := first.Offset; next < end.Offset; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return 0, nil, fmt.Errorf("at %d of %d: %w", next, end.Offset, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if next = r.Offset + 1; !r.Attrs.IsControl() && (len(r.Headers) > 0 || !isProbe(string(r.Value))) {
				seen[r.Offset] = r
			}
		})
	}
	return first.Offset, seen, nil
}
