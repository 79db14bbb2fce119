package server

import (
	"context"
	"errors"
	"hash/maphash"
	"math"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol"
)

// The limits of FailedBatches, in entries of at most about 300 bytes. No entry is ever dropped to stay within them. The connection
// is closed after the current response instead. So the batches behind it are never handled, and the client sends them again in order.
const (
	maxFailedPerConn   = 1 << 14
	maxFailedPerServer = 1 << 17 // above this, a connection may have only minFailedPerConn
	minFailedPerConn   = 32
)

var errTooManyFailedBatches = errors.New(
	"batches have failed in too many partitions to keep them in order; the client must send them again")

// A Batch identifies a batch of an idempotent producer.
type Batch struct {
	stream   stream
	Epoch    int16
	Sequence int32 // of its first record
}

// A stream is the batches of one producer for one partition.
type stream struct {
	topic      uint64 // a hash, because a name can have any length; a collision costs only a retry
	producerID int64
	partition  int32
}

var topicSeed = maphash.MakeSeed()

// NewBatch returns the identity of a batch. The topic has its name or its id, as in the request, and need not exist.
func NewBatch(topic string, topicID [16]byte, partition int32, producerID int64, epoch int16, sequence int32) Batch {
	hash := maphash.String(topicSeed, topic) ^ maphash.Comparable(topicSeed, topicID)
	return Batch{stream: stream{topic: hash, producerID: producerID, partition: partition}, Epoch: epoch, Sequence: sequence}
}

// A Failure is a batch that got a retriable error.
type Failure struct {
	Sequence int32  // of its first record
	Code     int16  // 0 if there is no failure
	RealCode int16  // the transaction coordinator's error, if the client got another one
	Reason   string // at most about maxReason bytes
}

const maxReason = 160

// NewFailure returns the failure of the batch with the given first sequence number.
func NewFailure(sequence int32, err error, realCode int16) Failure {
	outcome := protocol.OutcomeOf(err)
	return Failure{sequence, outcome.Code, realCode, strings.Clone(phrase.Shorten(outcome.Reason, maxReason))}
}

// IsOutage reports whether the cause was the state of the cluster, and not the batch itself.
func (f Failure) IsOutage() bool { return f.Code != 0 && f.Code != kerr.CorruptMessage.Code }

// IsRetriable reports whether clients send a batch again after this error code.
func IsRetriable(code int16) bool {
	return code == kerr.ConcurrentTransactions.Code || kerr.IsRetriable(kerr.ErrorForCode(code))
}

// IsAfter reports whether the sequence number a comes after b. Sequence numbers wrap to 0 after the largest int32.
func IsAfter(a, b int32) bool {
	distance := (a - b) & math.MaxInt32
	return distance > 0 && distance < 1<<30
}

// A failedStream is the state of a stream after a failure.
type failedStream struct {
	Failure
	newest int32 // the first sequence number of the newest batch: the failed one, or one behind it
	epoch  int16
}

// FailedBatches tracks the batches of one connection that got a retriable error, to recognize those that the client may have sent
// before it saw that error. These are the next ones of the same producer, partition and epoch, for as long as their sequence numbers
// rise, and until the newest one is stored. A number that does not rise is a retry, for which the client has chosen its order.
//
// Their number has no limit, although at most five are in flight: the failed batch may have been stored through another
// connection long ago. The first batch that is rejected in its name is then the one that the next four must not overtake.
//
// Only the connection's goroutine may use it. A nil value tracks nothing.
type FailedBatches struct {
	streams  map[stream]failedStream
	capacity int           // the largest size of streams, whose memory is only freed as a whole
	total    *atomic.Int64 // the sum of the capacities of all connections
}

type failedBatchesKey struct{}

// FailedBatchesOf returns the failed batches of the connection that has sent the request of ctx, or nil if it has no connection.
func FailedBatchesOf(ctx context.Context) *FailedBatches {
	f, _ := ctx.Value(failedBatchesKey{}).(*FailedBatches)
	return f
}

// IsEmpty reports whether no batch can be in flight behind a failed one.
func (f *FailedBatches) IsEmpty() bool { return f == nil || len(f.streams) == 0 }

// Before returns the failure that b may be in flight behind, or the zero value.
func (f *FailedBatches) Before(b Batch) Failure {
	if f == nil {
		return Failure{}
	}
	if s, ok := f.streams[b.stream]; ok && s.epoch == b.Epoch && IsAfter(b.Sequence, s.newest) {
		return s.Failure
	}
	return Failure{}
}

// Fail notes that b has got a retriable error of its own.
func (f *FailedBatches) Fail(b Batch, failure Failure) {
	if f == nil {
		return
	}
	if before := f.Before(b); before.IsOutage() && !failure.IsOutage() {
		failure = before
	}
	f.put(b.stream, failedStream{Failure: failure, newest: b.Sequence, epoch: b.Epoch})
}

// Finish notes any other outcome of b: it was stored, or it got an error that is final, or the error of an earlier batch.
func (f *FailedBatches) Finish(b Batch, isStored bool) {
	if f.IsEmpty() {
		return
	}
	s, exists := f.streams[b.stream]
	switch {
	case !exists:
	case !isStored && f.Before(b).Code != 0:
		s.newest = b.Sequence
		f.put(b.stream, s)
	case isStored && s.epoch == b.Epoch && IsAfter(s.newest, b.Sequence):
		// Later batches have failed too, and a new one can be in flight behind those.
	default:
		if delete(f.streams, b.stream); len(f.streams) == 0 {
			f.release()
		}
	}
}

func (f *FailedBatches) put(key stream, s failedStream) {
	if f.streams == nil {
		f.streams = map[stream]failedStream{}
	}
	if f.streams[key] = s; len(f.streams) > f.capacity {
		f.capacity++
		f.total.Add(1)
	}
}

// release forgets all failures.
func (f *FailedBatches) release() {
	f.total.Add(-int64(f.capacity))
	f.streams, f.capacity = nil, 0
}

// checkLimits returns an error if the connection must be closed before its next request, to free the memory of f.
func (f *FailedBatches) checkLimits() error {
	if f.capacity > maxFailedPerConn || f.capacity > minFailedPerConn && f.total.Load() > maxFailedPerServer {
		return errTooManyFailedBatches
	}
	return nil
}
