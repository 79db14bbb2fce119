package console

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/logread"
)

// batchesBefore handles GET /api/batches. It returns the newest batches of a partition that begin before an offset.
func (s *Server) batchesBefore(r *http.Request) (any, error) {
	p := parseParameters(r.URL.RawQuery, "topic", "partition", "before")
	partition, before := p.number("partition", 0, math.MaxInt32), p.number("before", 0, math.MaxInt64)
	if p.err == nil && (p.Get("topic") == "" || partition == nil || before == nil) {
		p.err = errors.New("topic, partition and before are required, as in ?topic=orders&partition=0&before=7")
	}
	if p.err != nil {
		return nil, badRequest{p.err}
	}
	if err := s.lockView(r.Context()); err != nil {
		return nil, err
	}
	defer s.viewMu.Unlock()
	state, err := s.query()
	if err != nil {
		return nil, err
	}
	topic, log := findPartition(state, p.Get("topic"), int32(*partition))
	if log == nil {
		return nil, notFound{fmt.Errorf("the console does not show a partition %s-%d", p.Get("topic"), *partition)}
	}
	if log.Leader < 0 || log.HighWatermark < 0 || !s.view.mayRespond(log.Leader) {
		return nil, fmt.Errorf("%s-%d cannot be read now, because it has no leader that responds", topic.Name, log.Partition)
	}
	ctx, cancel := context.WithTimeout(r.Context(), queryTimeout)
	defer cancel()
	if log.Batches, err = s.view.earlier(ctx, topic, log, *before); err != nil {
		return nil, fmt.Errorf("cannot read %s-%d: %w", topic.Name, log.Partition, err)
	}
	if s.cfg.Copies != nil {
		s.cfg.Copies(ctx, s.view.client, state)
	}
	return log.Batches, nil
}

// findPartition returns a partition of s with its topic, or nil.
func findPartition(s *State, topic string, partition int32) (*Topic, *Partition) {
	for i := range s.Topics {
		t := &s.Topics[i]
		if at := slices.IndexFunc(t.Partitions, func(p Partition) bool { return p.Partition == partition }); t.Name == topic && at >= 0 {
			return t, &t.Partitions[at]
		}
	}
	return nil, nil
}

// earlier returns up to maxBatches batches of p that begin before an offset. It looks further back until it has found fewBatches.
func (v *view) earlier(ctx context.Context, t *Topic, p *Partition, before int64) ([]Batch, error) {
	before = min(before, p.HighWatermark)
	if before <= p.LogStartOffset {
		return []Batch{}, nil
	}
	for stretch := int64(maxBatches); ; stretch *= 8 {
		from := max(before-stretch, p.LogStartOffset)
		batches, err := v.readSettled(ctx, t, p, from, before)
		if err != nil || len(batches) >= fewBatches || from == p.LogStartOffset {
			return batches, err
		}
	}
}

var errSettled = errors.New("all outcomes are known")

// readSettled returns the last maxBatches batches of p between two offsets. It reads on to the markers of their transactions.
func (v *view) readSettled(ctx context.Context, t *Topic, p *Partition, from, before int64) ([]Batch, error) {
	leader := kadm.PartitionDetail{Topic: t.Name, Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch}
	detail := kadm.TopicDetail{Topic: t.Name, ID: t.RawID, Partitions: kadm.PartitionDetails{p.Partition: leader}}
	show, buffers := v.cfg.Text.formatter(t.Name, t.RawID, t.Internal), &record.Buffers{MaxBytes: maxInflated}
	batches, markers, awaited := []Batch{}, []Batch{}, map[int64]bool{} // awaited has the producers whose next marker is needed
	_, err := logread.Batches(ctx, v.client, detail, p.Partition, from, func(b record.Batch) error {
		switch {
		case b.BaseOffset() < before:
			batches = append(batches[max(len(batches)+1-maxBatches, 0):], batchOf(b, show, buffers))
			if b.IsTransactional() && !isOpenAt(p, b.ProducerID(), b.BaseOffset()) {
				awaited[b.ProducerID()] = true
			}
		case b.IsControl() && awaited[b.ProducerID()]:
			markers = append(markers, batchOf(b, nil, buffers))
		}
		if b.IsControl() {
			delete(awaited, b.ProducerID())
		}
		if b.NextOffset() >= before && len(awaited) == 0 {
			return errSettled
		}
		return nil
	})
	if err != nil && !errors.Is(err, errSettled) {
		return nil, err
	}
	all := append(batches, markers...)
	settle(all)
	return all[:len(batches)], nil
}

// isOpenAt reports whether a producer's batch at offset is known to belong to its open transaction.
func isOpenAt(p *Partition, producerID, offset int64) bool {
	return slices.ContainsFunc(p.Producers, func(q Producer) bool {
		return q.ProducerID == producerID && q.TxnFirstOffset >= 0 && q.TxnFirstOffset <= offset
	})
}
