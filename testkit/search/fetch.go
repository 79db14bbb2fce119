package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol/logfetch"
	"github.com/oncelog/oncelog/protocol/record"
)

const (
	// retryTime is the total time that a run waits for leaders. After that, it reports a partition at its first error.
	retryTime = 3 * time.Second
	// retryPause is the time between two attempts.
	retryPause = 100 * time.Millisecond
)

var (
	errDeleted   = errors.New("the topic was deleted")
	errNoRecords = errors.New("the leader returns no records, although its log continues")
)

func retriable(err error) bool {
	var kafka *kerr.Error
	return !errors.Is(err, errDeleted) && !errors.Is(err, record.ErrCorrupt) && (!errors.As(err, &kafka) || kafka.Retriable)
}

// request sends a request to a node, unless the node has failed to respond since the last retry.
func (r *Run) request(ctx context.Context, node int32, request kmsg.Request) (kmsg.Response, error) {
	if node < 0 {
		return nil, kerr.LeaderNotAvailable
	}
	if err := r.unreachable[node]; err != nil {
		return nil, err
	}
	began := time.Now()
	response, err := r.Client.Broker(int(node)).Request(ctx, request)
	if err != nil && r.retried >= retryTime && time.Since(began) < retryPause { // perhaps only the connection was closed
		response, err = r.Client.Broker(int(node)).Request(ctx, request)
	}
	if err != nil {
		r.retried += time.Since(began)
		r.unreachable[node] = fmt.Errorf("broker %d: %w", node, err)
		return nil, r.unreachable[node]
	}
	return response, nil
}

// prepareRetry waits, and updates the leaders of partitions that have failed. It reports whether to try again: not if
// the time for retries is used up, ctx has ended, or all their topics were deleted.
func (r *Run) prepareRetry(ctx context.Context, failed []*partition) bool {
	began := time.Now()
	again := r.retried < retryTime && sleep.For(ctx, retryPause)
	defer func() { r.retried += time.Since(began) }()
	if !again {
		return false
	}
	clear(r.unreachable)
	var names []string
	for _, p := range failed {
		names = append(names, p.topic.name)
	}
	topics, err := r.listTopics(ctx, names)
	if err != nil {
		return true // the partitions keep their own errors, which name the cause
	}
	for _, p := range failed {
		switch t := findTopic(topics, p.topic.name); {
		case t == nil || t.missing() || t.err == nil && t.id != p.topic.id:
			p.err = errDeleted
		case int(p.number) < len(t.leaders):
			p.leader, p.epoch = t.leaders[p.number], t.epochs[p.number]
		}
	}
	return slices.ContainsFunc(failed, func(p *partition) bool { return p.err != errDeleted })
}

// A fetch is the part of a Fetch request for one partition, and its result.
type fetch struct {
	partition *partition
	offset    int64
	maxBytes  int
	isolation int8

	response  *kmsg.FetchResponseTopicPartition
	throttled bool
	err       error
}

// minFetch is the minimum number of bytes to request from a partition.
const minFetch = 16 << 10

// newFetch returns a fetch for about the offsets in [from, to). Only a read_committed response lists aborted transactions,
// but it ends at the last stable offset.
func (r *Run) newFetch(p *partition, from, to int64) *fetch {
	size := max(float64(to-from)*p.perOffset, float64(p.batchBytes), minFetch)
	f := &fetch{partition: p, offset: from, maxBytes: int(min(size, float64(r.Limits.Chunk)))}
	if from < p.stable {
		f.isolation = logfetch.ReadCommitted
	}
	return f
}

// send sends one request for each leader and isolation level, and sets the response or the error of each fetch.
func (r *Run) send(ctx context.Context, fetches ...*fetch) {
	type target struct {
		leader    int32
		isolation int8
	}
	for to, group := range groupBy(fetches, func(f *fetch) target { return target{f.partition.leader, f.isolation} }) {
		response, err := r.request(ctx, to.leader, requestOf(group))
		setResults(group, response, err)
	}
}

// requestOf returns the request for fetches that have the same leader and isolation level.
func requestOf(fetches []*fetch) *kmsg.FetchRequest {
	request := logfetch.NewRequest(fetches[0].isolation, 0)
	for _, f := range fetches {
		p := f.partition
		logfetch.Add(request, p.topic.name, p.topic.id, p.number, p.epoch, f.offset, int32(f.maxBytes))
		request.MaxBytes += int32(f.maxBytes)
	}
	return request
}

// setResults distributes the result of a request among its fetches.
func setResults(fetches []*fetch, result kmsg.Response, err error) {
	response, _ := result.(*kmsg.FetchResponse)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	names, byName := map[[16]byte]string{}, map[partitionName]*fetch{}
	for _, f := range fetches {
		p := f.partition
		names[p.topic.id], byName[p.name()] = p.topic.name, f
		f.response, f.err = nil, cmp.Or(err, errNoResponse)
	}
	if err != nil {
		return
	}
	for _, t := range response.Topics {
		for i, p := range t.Partitions {
			if f := byName[partitionName{cmp.Or(t.Topic, names[t.TopicID]), p.Partition}]; f != nil {
				f.response, f.err = &t.Partitions[i], kerr.ErrorForCode(p.ErrorCode)
				f.throttled = response.ThrottleMillis > 0
			}
		}
	}
}

// hasBatch reports whether the response begins with a whole batch.
func (f *fetch) hasBatch() bool {
	if f.err != nil || f.response == nil {
		return false
	}
	_, err := record.Peek(f.response.RecordBatches)
	return err == nil
}

// complete resends the fetch f alone, retrying errors, until its response has a whole batch. It returns false if the
// partition has no batch from f's offset up to the offset to. It moves f's offset past records that were deleted
// meanwhile.
func (r *Run) complete(ctx context.Context, f *fetch, to int64) (found bool, err error) {
	p := f.partition
	for empty := 0; !f.hasBatch(); {
		r.send(ctx, f)
		switch {
		case ctx.Err() != nil:
			return false, ctx.Err()
		case f.hasBatch(), f.err == nil && f.throttled: // the client waits out the quota
			continue
		case errors.Is(f.err, kerr.OffsetOutOfRange):
			r.listOffsets(ctx, []*partition{p}, earliest, logfetch.ReadUncommitted, func(p *partition, start int64) { p.start = start })
			if p.err != nil || p.start <= f.offset {
				return false, cmp.Or(p.err, f.err)
			}
			if f.offset = p.start; f.offset >= to {
				return false, nil
			}
			continue
		case f.err != nil:
		case len(f.response.RecordBatches) > 0:
			return false, fmt.Errorf("offset %d has a message format from before Kafka 0.11, or its %w", f.offset, record.ErrCorrupt)
		case f.isolation == logfetch.ReadCommitted: // the next batch may lie beyond the last stable offset
			f.isolation = logfetch.ReadUncommitted
			continue
		case f.response.HighWatermark >= to && r.isCompacted(ctx, p.topic):
			if empty++; empty == 2 { // compaction has removed the newest batches
				return false, nil
			}
			continue
		}
		p.err = cmp.Or(f.err, errNoRecords)
		if !retriable(p.err) || !r.prepareRetry(ctx, []*partition{p}) {
			return false, p.err
		}
		p.err = nil
	}
	return true, nil
}

// The states of a record in a transaction.
const (
	committed = "committed"
	aborted   = "aborted"
	open      = "open"
)

// batches fetches the batches from f's offset up to the offset to, and calls each for them until it returns false.
// state is "" outside transactions, and otherwise committed, aborted, or open if only a later marker can decide it. f
// may already have its response.
func (r *Run) batches(ctx context.Context, f *fetch, to int64, each func(b record.Batch, state string) bool) error {
	for f.offset < to {
		if found, err := r.complete(ctx, f, to); !found {
			return err
		}
		next := f.offset
		aborts := logfetch.AbortsOf(f.response)
		for raw := f.response.RecordBatches; next < to; {
			b, err := record.Peek(raw)
			if err != nil {
				break // the last batch of a response may be cut; the next fetch begins with it
			}
			state := ""
			switch isAborted := aborts.Next(b); {
			case !b.IsTransactional():
			case f.isolation == logfetch.ReadUncommitted:
				state = open
			case isAborted:
				state = aborted
			default:
				state = committed
			}
			if ctx.Err() != nil || b.BaseOffset() >= to || b.NextOffset() > next && !each(b, state) {
				return ctx.Err()
			}
			next, raw = max(next, b.NextOffset()), raw[b.Size():]
		}
		if next == f.offset {
			return fmt.Errorf("the leader returns only batches before offset %d", next)
		}
		f.response = nil
		f = r.newFetch(f.partition, next, to)
	}
	return nil
}

// outcomeOf returns "committed" or "aborted" if b is a transaction marker, and "" otherwise.
func outcomeOf(b record.Batch) string {
	control, isMarker, err := b.Control()
	switch {
	case !isMarker || err != nil:
		return ""
	case control.Commit:
		return committed
	}
	return aborted
}

// findOutcomes reads the partition from the offset from, and records each producer's first marker in p.outcomes. It is
// only needed beyond the last stable offset, where transactions may have ended although an older one is open.
func (r *Run) findOutcomes(ctx context.Context, p *partition, from int64) error {
	if p.outcomes == nil {
		p.outcomes, p.outcomesFrom = map[int64]string{}, p.end
	}
	seen := map[int64]bool{}
	err := r.batches(ctx, r.newFetch(p, from, p.outcomesFrom), p.outcomesFrom, func(b record.Batch, _ string) bool {
		if outcome := outcomeOf(b); outcome != "" && !seen[b.ProducerID()] {
			seen[b.ProducerID()], p.outcomes[b.ProducerID()] = true, outcome
		}
		return true
	})
	p.outcomesFrom = from
	return err
}
