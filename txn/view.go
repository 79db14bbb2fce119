package txn

import (
	"fmt"
	"time"

	"github.com/oncelog/oncelog/replication/shard"
)

// A view is the state of every transactional id of one partition, built from the log, plus the leader's pending
// timeouts and markers. The shard's view lock guards all of it.
type view struct {
	entries   map[string]*entry
	term      *term // nil until the view is complete and this node leads
	due       dueHeap
	nextCheck time.Time // when watchTimeouts next checks without being woken; zero for never
}

// An entry is one transactional id. Its times are monotonic, local to this leader, and on the cluster's clock.
type entry struct {
	id          string
	txn         *Transaction // never changed in place
	lastMove    time.Time    // time of its last record: a state change or an added partition
	due         time.Time    // when an open transaction times out
	heapIndex   int          // index in the heap of timeouts, or -1
	markersDone chan struct{}
}

var _ shard.View = (*view)(nil)

func newView(int32) *view { return &view{entries: map[string]*entry{}} }

// get returns the state of a transactional id, or nil if it is unknown.
func (v *view) get(id string) *Transaction {
	if e := v.entries[id]; e != nil {
		return e.txn
	}
	return nil
}

// Apply applies a committed batch of __transaction_state to the in-memory states of the transactional ids. On the
// leader, it also schedules timeouts and starts writing markers.
func (v *view) Apply(b shard.Batch) error {
	for _, r := range b.Records {
		id, t, err := Decode(r)
		if err != nil {
			return fmt.Errorf("record at offset %d: %w", r.Offset, err)
		}
		v.install(id, t)
	}
	return nil
}

func (v *view) install(id string, t *Transaction) {
	e := v.entries[id]
	if t == nil {
		if e != nil {
			v.cancelTimeout(e)
			e.signalMarkersDone()
			delete(v.entries, id)
		}
		return
	}
	if e == nil {
		e = &entry{id: id, heapIndex: -1}
		v.entries[id] = e
	}
	e.txn = t
	if v.term == nil {
		return
	}
	e.lastMove = v.term.partition.c.now()
	v.updateTimeout(e, e.lastMove)
	v.resumeMarkers(e)
}

// load makes v the coordinator's active state for the new leadership t: it resumes the timeouts of open transactions
// and the markers of prepared ones.
func (v *view) load(t *term) {
	v.term = t
	now := t.partition.c.now()
	for _, e := range v.entries {
		e.lastMove = now.Add(-max(0, now.Sub(time.UnixMilli(e.txn.LastUpdate))))
		v.resumeTimeout(e, now)
		v.resumeMarkers(e)
	}
}

// unload deactivates the coordinator's state when the leadership ends: it cancels the leader's background work, drops
// all timeouts, and wakes the callers that wait for markers.
func (v *view) unload() {
	v.term.closeLocked()
	v.term = nil
	v.due = nil
	v.nextCheck = time.Time{}
	for _, e := range v.entries {
		e.heapIndex = -1
		e.signalMarkersDone()
	}
}

// resumeMarkers starts writing the markers of a prepared transaction. If the transaction is not prepared, it wakes the
// callers that wait for its markers.
func (v *view) resumeMarkers(e *entry) {
	if !e.txn.State.isPrepared() {
		e.signalMarkersDone()
		return
	}
	v.term.startMarkersLocked(e.id, e.txn)
}

// inFlight returns a channel that is closed when the pending markers of id are written or the leadership ends. It
// returns nil if no markers are pending.
func (v *view) inFlight(id string) <-chan struct{} {
	e := v.entries[id]
	if e == nil || v.term == nil || !e.txn.State.isPrepared() {
		return nil
	}
	if e.markersDone == nil {
		e.markersDone = make(chan struct{})
	}
	return e.markersDone
}

func (e *entry) signalMarkersDone() {
	if e.markersDone != nil {
		close(e.markersDone)
		e.markersDone = nil
	}
}

// unfinished returns the transactions that are open or ending.
func (v *view) unfinished() []preparedTxn {
	var all []preparedTxn
	for id, e := range v.entries {
		if !e.txn.State.isFinished() {
			all = append(all, preparedTxn{id, e.txn})
		}
	}
	return all
}

// expiredIDs returns the transactional ids that have been unused for the expiration time.
func (v *view) expiredIDs(now time.Time, expiration time.Duration) []string {
	var ids []string
	for id, e := range v.entries {
		if e.txn.isExpired(now.Sub(e.lastMove), expiration) {
			ids = append(ids, id)
		}
	}
	return ids
}
