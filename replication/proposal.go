package replication

import (
	"time"

	"github.com/oncelog/oncelog/internal/lease"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
)

// A phase is a stage in the life cycle of a proposal.
type phase uint8

const (
	queued    phase = iota // waiting for a round
	checking               // being checked by the holder of the append token
	proposed               // in a round, passed to Raft
	storing                // claimed by the store, which reads its bytes
	stored                 // in the log, waiting for its commit
	completed              // the result is set
)

// An outcome is the result of checking a proposal.
type outcome uint8

const (
	accepted         outcome = iota
	refused                  // rejected with proposal.err
	duplicate                // in the log already; nothing to append
	duplicateInRound         // a duplicate of a batch in this same round
)

// A proposal is a caller's request to append one entry, together with its progress and result.
type proposal struct {
	// The request. checkMarker turns a repeated marker into KindVoid.
	kind      log.Kind     // KindBatch, KindLogStart or, to wait for earlier entries, KindVoid
	data      []byte       // the batch or the payload; not read once the caller may reuse it
	lease     *lease.Lease // if not nil, keeps data readable after the caller has returned
	info      log.ProduceInfo
	guard     *Guard
	marker    *log.Marker                   // if set, data is its control batch, and checkMarker checks it
	admit     func(leaderEpoch int32) error // of AppendMarker
	epoch     int32                         // the only leader epoch in which it may be stored; 0 for any
	acks      int16
	minInSync int           // number of voters that must hold it; 0 for the majority that commits it
	deadline  time.Time     // of the wait for the commit; zero for none
	timeout   time.Duration // Append.Timeout
	event     *event.Event  // Append.Event

	// State, guarded by proposer.mu. In the phase checking, the holder of the append token owns the results of the check.
	phase           phase
	outcome         outcome
	ticket          uint64
	index           uint64 // Raft index once stored; 0 if nothing was appended
	coveredBy       uint64 // for a duplicate, a Raft index at or before which the original is in the log
	base            int64
	last            int64
	appendTime      int64 // in ms; -1 if there is none
	err             error
	storedAt        time.Time // when it began to wait for its commit; set only if it has a timeout
	expired         bool      // the caller no longer waits for a commit
	startsNextRound bool      // the caller starts the next round when this one ends
	roundEnded      bool      // the round has ended
	wake            chan struct{}
}

// batch returns the proposal's data as a record batch.
func (q *proposal) batch() record.Batch { return record.Batch(q.data) }
