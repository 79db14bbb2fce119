package txn

import (
	"fmt"
	"time"

	"github.com/oncelog/oncelog/replication/shard"
)

// A view is the state of every transactional id of one partition, as the log
// tells it, and what its leader must do about it and when. All of it is guarded
// by the shard's view lock.
type view struct {
	entries  map[string]*entry
	term     *term // nil until the view is complete and this node leads
	due      dueHeap
	nextLook time.Time // when watchTimeouts looks next without being woken; zero: never
}

// An entry is one transactional id. Times are monotonic and this leader's own, by the clock of the cluster.
type entry struct {
	id          string
	txn         *Transaction // never changed in place
	lastMove    time.Time    // of its last record: a change of state, or another partition
	due         time.Time    // when an open transaction times out
	heapIndex   int          // place in the heap of timeouts, -1 outside
	markersDone chan struct{}
}

var _ shard.View = (*view)(nil)

func newView(int32) *view { return &view{entries: map[string]*entry{}} }

// get is the state of a transactional id, nil if it is unknown.
func (v *view) get(id string) *Transaction {
	if e := v.entries[id]; e != nil {
		return e.txn
	}
	return nil
}

// Apply installs what was committed. On the leader, it also begins the work that follows: timeouts and markers.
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

// load prepares the view for a leader. The timeouts of open transactions go on.
func (v *view) load(t *term) {
	v.term = t
	now := t.partition.c.now()
	for _, e := range v.entries {
		e.lastMove = now.Add(-max(0, now.Sub(time.UnixMilli(e.txn.LastUpdate))))
		v.resumeTimeout(e, now)
		v.resumeMarkers(e)
	}
}

// unload is the end of a leadership.
func (v *view) unload() {
	v.term.closeLocked()
	v.term = nil
	v.due = nil
	v.nextLook = time.Time{}
	for _, e := range v.entries {
		e.heapIndex = -1
		e.signalMarkersDone()
	}
}

// resumeMarkers starts to write the markers of a prepared transaction. If the transaction
// is no longer prepared, it wakes those that wait for the markers.
func (v *view) resumeMarkers(e *entry) {
	if !e.txn.State.isPrepared() {
		e.signalMarkersDone()
		return
	}
	v.term.startMarkersLocked(e.id, e.txn)
}

// inFlight is closed when the markers in flight are written or the leadership is
// over. It is nil if there are none.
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

// unfinished lists the transactions that are open or ending.
func (v *view) unfinished() []preparedTxn {
	var all []preparedTxn
	for id, e := range v.entries {
		if !e.txn.State.isFinished() {
			all = append(all, preparedTxn{id, e.txn})
		}
	}
	return all
}

// expiredIDs lists the transactional ids that were not used for the expiration time.
func (v *view) expiredIDs(now time.Time, expiration time.Duration) []string {
	var ids []string
	for id, e := range v.entries {
		if e.txn.isExpired(now.Sub(e.lastMove), expiration) {
			ids = append(ids, id)
		}
	}
	return ids
}
