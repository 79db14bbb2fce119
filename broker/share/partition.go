package share

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication"
)

// A Partition is a share group's delivery state for one partition that this broker leads.
//
// Its state is first loaded from the Store, and is valid for one leader epoch. A closed partition is never reopened:
// Leader.Partition creates a new one.
type Partition struct {
	leader *Leader
	key    delivery.Key
	log    *replication.Partition
	epoch  int32 // the leader epoch

	mu      sync.Mutex          // guards the fields below
	state   *delivery.Partition // nil until it is loaded, and after the partition is closed
	failure error               // why the partition is closed
	changed chan struct{}       // closed when there may be more to deliver; nil if no caller waits
	unsaved []pending           // changes waiting to be stored, in order
	saving  bool                // a goroutine is storing them, or is running forgetStart
	writing bool                // a goroutine is writing dead letters
	resumed bool                // it may have been opened for its dead letters, and not by a member
	idle    bool                // the group had no members: the partition may close once everything is stored
	gone    bool                // idle, and the members' connections are closed too
	unused  *delivery.Partition // the state that closeIdle keeps until the group is gone; then state is nil
	alarm   *time.Timer         // expires locks
	due     time.Time           // when alarm fires; zero if it is not set
	refused bool                // the leader has lacked its majority, so the locks begin anew when it serves again
	served  time.Time           // when it was last seen to serve
	renewed time.Time           // the end of the locks that began anew after the last outage

	recordBytes, batchBytes int64 // estimated sizes of a record and a batch, from the last read
}

// retryPause is how long a partition waits before it retries a failed Store call.
const retryPause = time.Second

// load reads the stored state, retrying transient errors, and opens the partition for delivery. For a group that is new
// to the partition, it chooses the start offset. On other errors it closes the partition.
func (p *Partition) load() {
	for {
		state, err := p.read()
		if err != nil && isTransient(err) && !p.isClosed() {
			if !sleep.For(p.leader.ctx, retryPause) {
				return
			}
			continue
		}
		if err != nil {
			p.leader.cfg.Logger.Info("the state of a share group could not be read",
				"group", p.key.Group, "topic", p.log.Topic(), "partition", p.key.Partition, "error", err)
			p.close(storeError(err))
			return
		}
		resumed := p.open(state)
		p.startDeadLetters()
		if resumed {
			p.leader.closeIdle(p, true)
		}
		return
	}
}

func (p *Partition) read() (*delivery.Partition, error) {
	ctx, store := p.leader.ctx, p.leader.cfg.Store
	snapshot, err := store.Read(ctx, p.key, p.epoch)
	if err != nil {
		return nil, err
	}
	if snapshot.Start < 0 {
		if snapshot.Start, err = p.firstOffset(); err != nil {
			return nil, err
		}
		// Store the start immediately. Otherwise the next leader could choose another start and skip records.
		u := delivery.Update{Created: snapshot.Created, StateEpoch: snapshot.StateEpoch, LeaderEpoch: p.epoch}
		u.Start, u.Complete = snapshot.Start, snapshot.Complete
		if err := store.Write(ctx, p.key, u); err != nil {
			return nil, err
		}
		p.emitStart(snapshot.Start, p.leader.cfg.Settings(p.key.Group).OffsetReset)
	}
	return delivery.New(snapshot, p.epoch)
}

// forgetStart removes the stored start offset of a share group that left without using it, so that the next member
// chooses a new one. It then closes the partition, or reloads its state if a member has arrived meanwhile.
func (p *Partition) forgetStart(state *delivery.Partition) {
	err := p.leader.cfg.Store.Forget(p.leader.ctx, p.key, state.Update(nil))
	if err != nil {
		p.leader.cfg.Logger.Info("a share group that has left goes on where it began",
			"group", p.key.Group, "topic", p.log.Topic(), "partition", p.key.Partition, "error", err)
	}
	p.mu.Lock()
	p.saving = false
	p.mu.Unlock()
	p.leader.closeIdle(p, false)
	if !p.isClosed() {
		p.load()
	}
}

// firstOffset returns the start offset that share.auto.offset.reset selects for the group.
func (p *Partition) firstOffset() (int64, error) {
	reset, err := ParseOffsetReset(p.leader.cfg.Settings(p.key.Group).OffsetReset)
	end := p.log.HighWatermark()
	switch {
	case err != nil:
		return 0, fmt.Errorf("share.auto.offset.reset: %w", err)
	case reset.Earliest:
		return p.log.StartOffset(), nil
	case !reset.ByDuration:
		return end, nil
	}
	offset, _, _, ok, err := p.log.Log().OffsetForTime(max(0, time.Now().Add(-reset.Age).UnixMilli()), end)
	switch {
	case err == nil && !ok:
		return end, nil // all records are older
	case err != nil && !errors.Is(err, log.ErrCorrupt):
		return 0, fmt.Errorf("%w: %w", err, kerr.KafkaStorageError)
	}
	return offset, err
}

// open installs the loaded delivery state and wakes waiting fetches. It reports whether Leader.Resume asked for pending
// dead letters to be written while the state was loading.
func (p *Partition) open(state *delivery.Partition) (resumed bool) {
	l := p.log.Log()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failure != nil {
		return false
	}
	p.state = state
	p.recordBytes = l.Size()/max(1, l.EndOffset()-l.StartOffset()) + 1
	p.batchBytes = firstBatchBytes
	p.wakeLocked()
	resumed, p.resumed = p.resumed, false
	return resumed
}

// isOver reports whether the share partition is closed, or is about to discard a start offset that its group never
// used, so that the next member needs a new Partition.
func (p *Partition) isOver() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failure != nil || p.unused != nil
}

func (p *Partition) isClosed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failure != nil
}

// close closes the partition with the error why and removes it from the leader. It is called when the leadership has
// ended or the state is unusable.
func (p *Partition) close(why error) {
	p.mu.Lock()
	p.closeLocked(why)
	p.mu.Unlock()
	p.leader.forget(p)
}

func (p *Partition) closeLocked(why error) {
	if p.failure != nil {
		return
	}
	p.state, p.failure = nil, why
	for i := range p.unsaved {
		p.unsaved[i].notify(why)
	}
	p.unsaved = nil
	if p.alarm != nil {
		p.alarm.Stop()
	}
	p.wakeLocked()
}

// Changed returns a channel that is closed when there may be more to deliver. Call it before checking for records, then
// wait on the channel.
func (p *Partition) Changed() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.changed == nil {
		p.changed = make(chan struct{})
	}
	return p.changed
}

func (p *Partition) wakeLocked() {
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

// Acknowledge applies a member's acknowledgements. The returned channel receives nil when they are stored, or the error
// that prevented all of them. renews is true if the request may renew locks. cause describes the request for events and
// may be nil.
//
// Errors: those of delivery.CheckAcks and delivery.Partition.Acknowledge; UNKNOWN_TOPIC_OR_PARTITION, if nothing was
// delivered to the group in this leader epoch; those of storeError.
func (l *Leader) Acknowledge(key delivery.Key, member string, acks []delivery.Ack, renews bool, cause *event.Event) <-chan error {
	done := make(chan error, 1)
	r := pending{cause: cause, done: done}
	p := l.find(key)
	err := delivery.CheckAcks(acks, renews)
	if err == nil && p == nil {
		err = fmt.Errorf("nothing was delivered here since this broker leads the partition: %w", kerr.UnknownTopicOrPartition)
	}
	if err != nil {
		r.notify(err)
		return done
	}
	s := l.cfg.Settings(key.Group)
	until := time.Time{}
	if s.Renew {
		until = time.Now().Add(s.LockDuration)
	}
	p.change(r, func() ([]delivery.Change, error) {
		changes, err := p.state.Acknowledge(member, acks, s.limits(), until)
		if err == nil && renews && cause != nil {
			p.emitRenewed(cause, member, acks, &s)
		}
		return changes, err
	})
	return done
}

// limits returns the share group settings that apply to each partition: the delivery limit, the maximum number of
// locks, and whether dead letters are written.
func (s *Settings) limits() delivery.Limits {
	return delivery.Limits{Deliveries: s.DeliveryLimit, Locks: int64(s.MaxLocks), DeadLetters: s.DeadLetters}
}

// release releases the records held by the share group member whose session has ended. by is the action that is
// recorded as the reason.
func (p *Partition) release(ended *Session, by delivery.Action) {
	s := p.leader.cfg.Settings(p.key.Group)
	cause := event.Of(event.Delivery)
	cause.Client = ended.client
	p.change(pending{cause: &cause}, func() ([]delivery.Change, error) {
		return p.state.Release(ended.key.member, by, s.limits()), nil
	})
}

// setAlarmLocked schedules a call of expire no later than at.
func (p *Partition) setAlarmLocked(at time.Time) {
	if !p.due.IsZero() && !at.Before(p.due) {
		return
	}
	p.due = at
	if p.alarm == nil {
		p.alarm = time.AfterFunc(time.Until(at), p.expire)
		return
	}
	p.alarm.Reset(time.Until(at))
}

// majorityPoll is how often a partition that refuses requests checks whether its leader has its majority again.
const majorityPoll = 250 * time.Millisecond

// NoteRefusal records that this broker has refused a request of the group for the partition. The members cannot acknowledge
// records or renew locks meanwhile, so their locks begin anew if it serves again in the same leader epoch.
func (l *Leader) NoteRefusal(key delivery.Key) {
	p := l.find(key)
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state != nil {
		p.awaitMajorityLocked()
	}
}

func (p *Partition) awaitMajorityLocked() {
	p.refused = true
	p.setAlarmLocked(time.Now().Add(majorityPoll))
}

// expire releases the records whose locks have expired, and schedules the next expiry. No lock expires while this leader lacks
// its majority.
func (p *Partition) expire() {
	s := p.leader.cfg.Settings(p.key.Group)
	l := p.log.Leadership()
	leads := l.Ready && l.Epoch == p.epoch
	refuses := leads && p.log.Fenced()
	p.change(pending{}, func() ([]delivery.Change, error) {
		p.due = time.Time{}
		if refuses {
			p.awaitMajorityLocked()
			return nil, nil
		}
		if p.refused && leads {
			p.renewLocked(s.LockDuration)
		}
		p.refused = false
		changes := p.state.Expire(time.Now(), s.limits())
		if next, ok := p.state.NextExpiry(); ok {
			p.setAlarmLocked(next)
		}
		return changes, nil
	})
}

// renewLocked lets the locks begin anew after an outage. One that its member has not renewed since
// the previous outage only pauses, so that repeated outages keep no record locked forever.
func (p *Partition) renewLocked(duration time.Duration) {
	now := time.Now()
	previous, outage := p.renewed, now.Sub(p.served)
	p.served, p.renewed = now, now.Add(duration)
	p.state.MoveLocks(func(until time.Time) time.Time {
		if until.After(previous) {
			return p.renewed
		}
		return until.Add(outage)
	})
}

func (p *Partition) passTime(d time.Duration) {
	p.mu.Lock()
	if p.state != nil {
		p.state.PassTime(d)
	}
	p.mu.Unlock()
	p.expire()
}
