package txn

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/replication/shard"
)

const (
	// markerBackoff doubles between attempts at one marker, up to markerBackoffMax.
	markerBackoff    = 20 * time.Millisecond
	markerBackoffMax = time.Second
	// maxConcurrentMarkers limits the markers of one transaction that are written concurrently.
	maxConcurrentMarkers = 64
	// maxIdleMarkerWorkers is the number of goroutines per leadership that stay idle for the next transaction to end. A
	// new goroutine must first grow its stack, which takes 4% of a commit.
	maxIdleMarkerWorkers = 8
)

// A Marker asks the leader of a participant to end a transaction there.
type Marker struct {
	Participant
	ProducerID       int64
	ProducerEpoch    int16
	Commit           bool
	TV2              bool  // use the rules of KIP-890 (WriteTxnMarkers v2 also has this field)
	CoordinatorEpoch int32 // leader epoch of the __transaction_state partition
	// CoordinatorPartition and Session identify the session in which the marker is sent. A marker is resent only in a
	// later session or to a later leader epoch, and a receiver that has accepted a session rejects earlier ones of the same
	// coordinator partition (see Sessions). Otherwise, a late copy of a marker could end the next transaction of a TV1
	// producer, which has the same epoch.
	CoordinatorPartition int32
	Session              int64
	// CoordinatorTopic is the topic id of __transaction_state, which Markers may fill in. Coordinator epochs restart if
	// the topic is deleted and recreated.
	CoordinatorTopic [16]byte
	// LeaderEpoch, which Markers may fill in, is the only leader epoch of the participant in which the marker may be
	// written; 0 for any. A leader that loses the partition and gets it back has not seen the sessions in between.
	LeaderEpoch int32
}

// Markers delivers markers to the participants.
//
// WriteMarker returns nil once the transaction has ended on the partition and the entry that ends it is committed.
// After any error, the coordinator sends the same marker again. Unless ctx has ended, a failed attempt must therefore
// have no effect once a later one has succeeded, even if that came from the next coordinator.
type Markers interface {
	WriteMarker(ctx context.Context, m Marker) error
}

// A term is the time in which this node leads one partition of the coordinator.
type term struct {
	partition    *partition
	epoch        int32
	previousDone <-chan struct{} // closed when all work of earlier terms has ended
	ctx          context.Context // canceled when the leadership ends
	cancel       context.CancelFunc
	jobs         sync.WaitGroup   // added to under the view lock, before cancel
	done         chan struct{}    // closed when the leadership is over and its jobs have ended
	preparedTxns chan preparedTxn // taken by idle marker workers
	idleWorkers  chan struct{}    // one element for each idle marker worker; its capacity bounds them
	events       *eventEmitter
}

// A preparedTxn is a prepared transaction whose markers are to be written.
type preparedTxn struct {
	id       string
	prepared *Transaction
}

// openTermLocked returns a new term (this node's leadership of the coordinator partition in the given leader epoch),
// and increments the session number that its markers carry.
func (p *partition) openTermLocked(epoch int32) *term {
	t := &term{
		partition:    p,
		epoch:        epoch,
		previousDone: p.previousDone,
		done:         make(chan struct{}),
		preparedTxns: make(chan preparedTxn),
		idleWorkers:  make(chan struct{}, maxIdleMarkerWorkers),
		events:       newEventEmitter(p.c.cfg.Events, epoch),
	}
	t.ctx, t.cancel = context.WithCancel(p.ctx)
	p.previousDone = t.done
	p.session.Add(1)
	return t
}

// emitResumedLocked emits, in the background, events for the unfinished transactions that this node takes over as the
// new coordinator. The marker workers of t wait until that is done. The caller must hold the view lock.
func (t *term) emitResumedLocked(open []preparedTxn) {
	before, emitted := t.previousDone, make(chan struct{})
	t.previousDone = emitted
	t.jobs.Go(func() {
		defer close(emitted)
		t.events.emitResumed(open)
		<-before
	})
}

// closeLocked cancels the work of this coordinator leadership without waiting for it; t.done is closed once its jobs
// have ended. The caller must hold the view lock.
func (t *term) closeLocked() {
	t.cancel()
	t.partition.jobs.Go(func() {
		<-t.previousDone
		t.jobs.Wait()
		close(t.done)
	})
}

// startMarkersLocked hands a prepared transaction to an idle or new worker, which writes its markers and completes it.
// The caller must hold the view lock.
func (t *term) startMarkersLocked(id string, prepared *Transaction) {
	e := preparedTxn{id, prepared}
	select {
	case t.preparedTxns <- e:
	default:
		t.jobs.Go(func() { t.runMarkerWorker(e) })
	}
}

// runMarkerWorker writes the markers of e and completes the transaction. It then does the same for later transactions,
// until enough workers are idle or this node's leadership ends.
func (t *term) runMarkerWorker(e preparedTxn) {
	<-t.previousDone // so that at most one marker per participant is outstanding
	for {
		t.writeMarkers(e.id, e.prepared)
		if t.awaitHold(e.id, Participant{}) {
			t.complete(e.id, e.prepared)
		}
		select {
		case t.idleWorkers <- struct{}{}:
		default:
			return
		}
		select {
		case e = <-t.preparedTxns:
			<-t.idleWorkers
		case <-t.ctx.Done():
			return
		}
	}
}

// awaitHold blocks until the Config.Hold hook, if set, lets the transaction of id write its marker to the partition at,
// or complete if at is zero. It returns false if this node's leadership ended while the hook ran.
func (t *term) awaitHold(id string, at Participant) bool {
	hold := t.partition.c.cfg.Hold
	if hold == nil {
		return true
	}
	hold(t.ctx, id, at)
	return t.ctx.Err() == nil
}

// writeMarkers writes the markers of a prepared transaction concurrently. It returns when every partition of the
// transaction has its marker, or this node's leadership has ended.
func (t *term) writeMarkers(id string, prepared *Transaction) {
	var group sync.WaitGroup
	slots := make(chan struct{}, maxConcurrentMarkers)
	for i, p := range prepared.Participants {
		m := Marker{
			Participant: p, ProducerID: prepared.ProducerID, ProducerEpoch: prepared.ProducerEpoch,
			Commit: prepared.State == PrepareCommit, TV2: prepared.ClientVersion >= TV2,
			CoordinatorEpoch: t.epoch, CoordinatorPartition: t.partition.number,
		}
		if i == len(prepared.Participants)-1 {
			t.writeMarker(id, m)
			break
		}
		slots <- struct{}{}
		group.Go(func() {
			t.writeMarker(id, m)
			<-slots
		})
	}
	group.Wait()
}

// writeMarker sends one marker, retrying with backoff until it is written, its topic is deleted, or this node's
// leadership has ended. The end of the leadership does not cancel an attempt: the attempt must finish before the next
// leader resends the marker.
func (t *term) writeMarker(id string, m Marker) {
	p := t.partition
	if !t.awaitHold(id, m.Participant) {
		return
	}
	sent := int64(-1)
	for attempt := 0; ; attempt++ {
		if p.c.deleted(m.TopicID) {
			p.logger.Info("marker not needed, the topic was deleted", "transactional_id", id, "topic", m.Topic, "partition", m.Partition)
			return
		}
		m.Session = p.newerSession(sent)
		sent = m.Session
		err := p.c.cfg.Markers.WriteMarker(p.ctx, m)
		if p.c.cfg.Events.On() && (err == nil || attempt == 0 && p.ctx.Err() == nil) {
			t.events.emitMarker(id, m, err)
		}
		if err == nil {
			return
		}
		if attempt == 0 {
			p.logger.Info("could not write a marker, trying again", "transactional_id", id, "topic", m.Topic,
				"partition", m.Partition, "producer_id", m.ProducerID, "producer_epoch", m.ProducerEpoch, "err", err)
		}
		if !sleep.For(t.ctx, backoff(attempt)) {
			return
		}
	}
}

// newerSession returns a marker session number above sent, that of the previous attempt: the current one if it is
// higher, otherwise a new one. Receivers use these numbers to reject late copies of a marker.
func (p *partition) newerSession(sent int64) int64 {
	p.session.CompareAndSwap(sent, sent+1)
	return p.session.Load()
}

// complete stores the CompleteCommit or CompleteAbort state of a prepared transaction, retrying until that succeeds or
// this node's leadership has ended.
func (t *term) complete(id string, prepared *Transaction) {
	for attempt := 0; t.ctx.Err() == nil; attempt++ {
		err := t.partition.complete(t.ctx, id, prepared)
		if err == nil {
			return
		}
		if t.ctx.Err() == nil {
			t.partition.logger.Info("could not store the end of a transaction, trying again", "transactional_id", id, "err", err)
		}
		sleep.For(t.ctx, backoff(attempt))
	}
}

// complete stores the Complete state of the prepared transaction. It does nothing if the state of id has changed meanwhile.
func (p *partition) complete(ctx context.Context, id string, prepared *Transaction) error {
	_, err := p.shard.Update(ctx, id, func(v *view, _ int32) (shard.Write, error) {
		if v.get(id) != prepared {
			return shard.Write{}, nil // another leadership completed it
		}
		now := p.c.now()
		out, err := decideComplete(prepared, now)
		if err != nil {
			return shard.Write{}, err
		}
		return p.encodeMove(ctx, v, id, out, now), nil
	})
	return err
}

func backoff(attempt int) time.Duration {
	return min(markerBackoff<<min(attempt, 10), markerBackoffMax)
}

// Sessions is the receiving end of numbered marker sessions. The zero value is
// ready to use.
type Sessions struct {
	mu     sync.Mutex // guards the fields below
	newest map[coordinator]session
}

// A coordinator identifies a partition of one incarnation of __transaction_state.
type coordinator struct {
	topic     [16]byte
	partition int32
}

type session struct {
	epoch  int32
	number int64
}

// Accept records the coordinator epoch and session number with which a transaction marker was sent. It returns an error
// if a later pair from the same coordinator partition was already accepted, since m may then be a late copy.
func (s *Sessions) Accept(m Marker) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	from := coordinator{m.CoordinatorTopic, m.CoordinatorPartition}
	newest, known := s.newest[from]
	now := session{m.CoordinatorEpoch, m.Session}
	if known && (now.epoch < newest.epoch || now.epoch == newest.epoch && now.number < newest.number) {
		return fmt.Errorf("marker session %d of coordinator epoch %d, newest is %d of %d", now.number, now.epoch, newest.number, newest.epoch)
	}
	if s.newest == nil {
		s.newest = map[coordinator]session{}
	}
	s.newest[from] = now
	return nil
}
