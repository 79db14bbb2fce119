package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard"
)

// maxRead is the approximate limit on the bytes of batches in one response.
const maxRead = 1 << 20

// A Leader serves registries whenever this node leads the partition. It starts following the partition at the first
// request, so it costs nothing without a registry.
type Leader struct {
	Logger *slog.Logger

	mu        sync.Mutex // guards the fields below
	topic     [16]byte
	partition shard.Partition    // nil if this node has no replica
	shard     *shard.Shard[*end] // nil before the first request
}

// An end is the offset after the last committed record.
type end struct{ offset int64 }

func (e *end) Apply(b shard.Batch) error {
	e.offset = b.NextOffset
	return nil
}

// Lead sets p as the local replica of the _schemas partition, whose topic has the given id. It is called when this node
// has opened the replica.
func (l *Leader) Lead(topic [16]byte, p shard.Partition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.topic = topic
	l.partition = p
}

// Resign detaches l from the local replica of the _schemas partition, and stops reading it. It must be called before
// the replica is closed.
func (l *Leader) Resign() {
	l.mu.Lock()
	following := l.shard
	l.shard = nil
	l.partition = nil
	l.mu.Unlock()
	if following != nil {
		following.Close()
	}
}

// follow returns the id of the _schemas topic, its local replica, and the state machine s that tracks the replica's
// committed end offset, which it opens on first use.
//
// Errors: NOT_COORDINATOR if this node has no replica.
func (l *Leader) follow() (topic [16]byte, p shard.Partition, s *shard.Shard[*end], err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.partition == nil {
		return topic, nil, nil, fmt.Errorf("this broker has no replica of %s: %w", Topic, kerr.NotCoordinator)
	}
	if l.shard == nil {
		l.shard = shard.Open(context.Background(), l.partition, func(int32) *end { return new(end) }, shard.Options[*end]{Logger: l.Logger})
	}
	return l.topic, l.partition, l.shard, nil
}

// errOutdated means that records were committed that the registry has not read.
var errOutdated = errors.New("the registry has not read all records")

// Do appends the records of r to the _schemas topic, provided that nothing was committed after r.After, and returns
// committed batches after that position. The result's Appended field reports whether it appended them.
//
// Errors: NOT_COORDINATOR and other transient errors during a leader election. After such an error, the records may or
// may not have been stored.
func (l *Leader) Do(ctx context.Context, r Request) (Answer, error) {
	topic, partition, following, err := l.follow()
	if err != nil {
		return Answer{}, err
	}
	decided := r.After.Topic == topic || r.After.Topic == [16]byte{} // the decision must not be based on a deleted topic
	if r.After.Topic != topic {
		r.After = Position{Topic: topic}
	}
	resp := Answer{End: Position{Topic: topic}}
	if len(r.Append) > 0 {
		_, err := following.Update(ctx, Topic, func(e *end, _ int32) (shard.Write, error) {
			if !decided || r.After.Offset != e.offset {
				return shard.Write{}, errOutdated
			}
			return shard.Write{Records: r.records(time.Now().UnixMilli())}, nil
		})
		if err != nil && !errors.Is(err, errOutdated) {
			return Answer{}, err
		}
		resp.Appended = err == nil
	}
	if err := following.Answer(ctx, func(e *end) { resp.End.Offset = e.offset }); err != nil {
		return Answer{}, err
	}
	if from := max(r.After.Offset, partition.StartOffset()); from < resp.End.Offset {
		resp.Batches, err = partition.Read(nil, from, resp.End.Offset, maxRead)
	}
	return resp, err
}

// records returns r.Append as log records with the timestamp now, in ms.
func (r *Request) records(now int64) []record.Record {
	all := make([]record.Record, len(r.Append))
	for i, one := range r.Append {
		all[i] = record.Record{Timestamp: now, Key: one.Key, Value: one.Value}
	}
	return all
}
