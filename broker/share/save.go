package share

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/protocol/event"
)

// A pending request has changes that must be stored before they count.
type pending struct {
	changes []delivery.Change
	cause   *event.Event // describes the request of a client; nil: there is none, or nobody listens
	done    chan<- error // has room for the outcome; nil: nobody waits
}

func (r *pending) tell(err error) {
	if r.done != nil {
		r.done <- err
	}
}

// change begins a change of the state, and has it stored. begin runs with the lock, and only while there is a state.
func (p *Partition) change(r pending, begin func() ([]delivery.Change, error)) {
	p.mu.Lock()
	starts, err := false, p.failure
	if p.state != nil {
		r.changes, err = begin()
	} else if err == nil {
		err = kerr.InvalidRecordState // the state is being read, so nobody has a record
	}
	if len(r.changes) > 0 {
		p.unsaved = append(p.unsaved, r)
		starts = !p.saving
		p.saving = true
	} else {
		r.tell(err)
	}
	p.mu.Unlock()
	if starts {
		p.leader.start(p.save)
	}
}

// save stores changes, one Update after another, until there are no more. What comes meanwhile is stored together.
func (p *Partition) save() {
	for {
		all, changes, idle := p.nextChanges()
		if len(all) == 0 {
			if idle {
				p.leader.closeIdle(p, false)
			}
			return
		}
		err := p.store(changes, p.eventsOf(all))
		if err == nil {
			p.reportDisabled(changes)
		}
		if slices.ContainsFunc(changes, func(c delivery.Change) bool { return c.State == delivery.Archiving }) {
			p.startDeadLetters()
		}
		for i := range all {
			all[i].tell(storeError(err))
		}
	}
}

// nextChanges takes the requests that wait, and all their changes in order. If there are none, it says whether the partition
// may close.
func (p *Partition) nextChanges() (all []pending, changes []delivery.Change, idle bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	all = p.unsaved
	p.unsaved = nil
	if len(all) == 0 {
		p.saving = false
		return nil, nil, p.idle
	}
	if len(all) == 1 {
		return all, all[0].changes, false
	}
	for _, r := range all {
		changes = append(changes, r.changes...)
	}
	slices.SortFunc(changes, func(a, b delivery.Change) int { return cmp.Compare(a.First, b.First) })
	return all, changes, false
}

// store has changes count once they are stored, and reports them. If they cannot be, the records go back to their members.
func (p *Partition) store(changes []delivery.Change, events []event.Event) error {
	p.mu.Lock()
	if p.state == nil {
		defer p.mu.Unlock()
		return p.failure
	}
	update := p.state.Update(changes)
	p.mu.Unlock()
	err := p.leader.cfg.Store.Write(p.leader.ctx, p.key, update)
	if err != nil {
		p.leader.cfg.Logger.Info("changes of a share group could not be stored",
			"group", p.key.Group, "topic", p.log.Topic(), "partition", p.key.Partition, "error", err)
	}
	p.mu.Lock()
	for i := range events {
		if err == nil { // before the next member can get a record, so that events stand in order
			p.leader.cfg.Events.Add(&events[i])
		}
	}
	if p.state != nil {
		p.state.Settle(changes, err == nil)
		if err != nil {
			p.setAlarmLocked(time.Now().Add(retryPause)) // some locks may have ended meanwhile
		}
		p.wakeLocked()
	}
	p.mu.Unlock()
	if isOutdated(err) {
		p.close(storeError(err))
	}
	return err
}
