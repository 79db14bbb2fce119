package verify

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// requestTimeout limits one poll of the watcher and similar requests, so that a broker that is down is tried again.
const requestTimeout = 5 * time.Second

// watch repeatedly fetches the high watermarks, last stable offsets and committed group offsets, and requests a new
// producer id, until ctx is done. It records all results in the history.
func (l *Load) watch(ctx context.Context) error {
	client, err := l.client()
	if err != nil {
		return err
	}
	defer client.Close()
	l.paced(ctx, 20*time.Millisecond, func() bool {
		looking, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		l.lookAtEnds(looking, client, "watcher", l.names.topics...)
		l.lookAtGroups(looking, client, "watcher")
		l.requestProducerID(looking, client)
		return true
	})
	return nil
}

// lookAtEnds records the last stable offset and the high watermark of each partition of topics, requested in that
// order. It reports whether they are known and equal for all, so that no transaction is open.
func (l *Load) lookAtEnds(ctx context.Context, client *kgo.Client, process string, topics ...string) (settled bool) {
	admin := kadm.NewClient(client)
	asked := l.recorder.Now()
	stable, err := admin.ListCommittedOffsets(ctx, topics...)
	if err != nil {
		return false
	}
	high, err := admin.ListEndOffsets(ctx, topics...)
	if err != nil {
		return false
	}
	known, equal := 0, 0
	high.Each(func(h kadm.ListedOffset) {
		s, ok := stable.Lookup(h.Topic, h.Partition)
		if !ok || s.Err != nil || h.Err != nil {
			return
		}
		for _, e := range watermarkEvents(h, s) {
			e.Process, e.Since = process, asked
			if !l.options.offers(kmsg.ListOffsets, 5) {
				e.Request = oldListOffsets
			}
			l.recorder.Add(e)
		}
		known++
		if s.Offset == h.Offset {
			equal++
		}
	})
	return known == len(topics)*partitionsOfTopic && equal == known
}

// watermarkEvents converts a partition's high watermark and last stable offset responses to one Watermark event, or to
// two if their leader epochs differ.
func watermarkEvents(high, stable kadm.ListedOffset) []Event {
	e := Event{Kind: Watermark, Topic: high.Topic, Partition: high.Partition, HighWatermark: high.Offset, LastStable: stable.Offset, LeaderEpoch: max(high.LeaderEpoch, 0)}
	if high.LeaderEpoch == stable.LeaderEpoch {
		return []Event{e}
	}
	other := e
	e.LastStable = -1
	other.HighWatermark, other.LeaderEpoch = -1, max(stable.LeaderEpoch, 0)
	return []Event{e, other}
}

// lookAtGroups records the committed offsets of the load's groups, and reports whether it could fetch all of them.
// Offsets that are pending in a transaction are not returned (KIP-447).
func (l *Load) lookAtGroups(ctx context.Context, client *kgo.Client, process string) (settled bool) {
	if !l.hasGroups() {
		return true
	}
	settled = true
	for group, topic := range map[string]string{l.names.readers: l.names.plain, l.names.pipe: l.names.transactions, l.names.offsets: l.names.plain} {
		asked := l.recorder.Now()
		offsets := fetchOffsets(ctx, client, group, topic)
		for p := range int32(partitionsOfTopic) {
			if offset, ok := offsets[p]; ok {
				l.recorder.Add(Event{Kind: Position, Process: process, Since: asked, Group: group, Topic: topic, Partition: p, Offset: offset})
			} else {
				settled = false
			}
		}
	}
	return settled
}

// fetchOffsets returns the group's stable offsets of topic, with -1 for a partition that has none. Partitions whose
// offset could not be fetched are left out. It names the partitions, because a broker does not list an offset that it has lost.
func fetchOffsets(ctx context.Context, client *kgo.Client, group, topic string) map[int32]int64 {
	wanted := kmsg.NewOffsetFetchRequestTopic()
	wanted.Topic = topic
	for p := range int32(partitionsOfTopic) {
		wanted.Partitions = append(wanted.Partitions, p)
	}
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Group, request.RequireStable, request.Topics = group, true, []kmsg.OffsetFetchRequestTopic{wanted}
	resp, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil
	}
	offsets := make(map[int32]int64)
	if resp.ErrorCode == kerr.GroupIDNotFound.Code { // a group that does not exist has no offsets
		for _, p := range wanted.Partitions {
			offsets[p] = -1
		}
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if t.Topic == topic && resp.ErrorCode == 0 && p.ErrorCode == 0 {
				offsets[p.Partition] = p.Offset
			}
		}
	}
	return offsets
}

// requestProducerID requests a new producer id, which is never used, and records it as a Grant event.
func (l *Load) requestProducerID(ctx context.Context, client *kgo.Client) {
	resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, client)
	if err == nil && kerr.ErrorForCode(resp.ErrorCode) == nil {
		l.recorder.Add(Event{Kind: Grant, Process: "watcher", ProducerID: resp.ProducerID, Epoch: resp.ProducerEpoch})
	}
}
