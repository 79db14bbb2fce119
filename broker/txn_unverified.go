package broker

import (
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/cluster"
)

// maxUnverified limits the entries of unverifiedBatches, which have at most about 400 bytes each. The oldest one is dropped first.
const maxUnverified = 1 << 15

// unverifiedBatches keeps the lowest sequence number of a transaction whose verification could not be completed, for each producer
// that its partition does not know. No later batch may then be stored first, even if it comes on another connection.
// Source: VerificationStateEntry, which does so for all producers. Here, a late batch of an ended transaction blocks nothing,
// because its marker has made the producer known.
//
// The zero value is empty.
type unverifiedBatches struct {
	mu      sync.Mutex                                     // guards batches
	batches *simplelru.LRU[unverifiedKey, unverifiedBatch] // nil until the first failure
}

type unverifiedKey struct {
	topic       cluster.UUID
	partition   int32
	leaderEpoch int32 // another leader may store the batch
	producerID  int64
	epoch       int16
}

type unverifiedBatch struct {
	server.Failure
	expires time.Time // when its transaction has ended at the latest
}

func (t *txnBatch) unverifiedKey() unverifiedKey {
	return unverifiedKey{t.topic.ID, t.partition, t.leadership.Epoch, t.producerID, t.producerEpoch}
}

// record notes that the verification of t has ended with err, and returns the failure of an earlier batch that t must not overtake,
// or the zero value. A failure is kept for maxTimeout, the longest time of a transaction, or until its batch is verified or rejected.
// After a verification, the partition's guard keeps the sequence number.
func (u *unverifiedBatches) record(t *txnBatch, err error, maxTimeout time.Duration) (earlier server.Failure) {
	mustKeep := server.IsRetriable(protocol.Code(err)) && !knowsProducer(t.log(), t.producerID)
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.batches == nil && !mustKeep {
		return earlier
	}
	if u.batches == nil {
		u.batches, _ = simplelru.NewLRU[unverifiedKey, unverifiedBatch](maxUnverified, nil) // it fails only if the size is not positive
	}
	key, now := t.unverifiedKey(), time.Now()
	if kept, ok := u.batches.Peek(key); ok && now.Before(kept.expires) && server.IsAfter(t.firstSequence, kept.Sequence) {
		return kept.Failure
	}
	if mustKeep {
		u.batches.Add(key, unverifiedBatch{server.NewFailure(t.firstSequence, err, realCodeOf(err)), now.Add(maxTimeout)})
	} else {
		u.batches.Remove(key)
	}
	return earlier
}
