package share

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/protocol/event"
)

// A pending is a request whose changes must be stored before they take effect.
type pending struct {
	changes []delivery.Change
	cause   *event.Event // describes the client's request; nil if there is none or events are disabled
	done    chan<- error // buffered, receives the result; nil if no caller waits
}

func (r *pending) notify(err error) {
	if r.done != nil {
		r.done <- err
	}
}

// change calls begin to start a state change, and queues the resulting changes to be stored. begin runs with p.mu held,
// and only if the state is loaded. r.done receives the result.
func (p *Partition) change(r pending, begin func() ([]delivery.Change, error)) {
	p.mu.Lock()
	starts, err := false, p.failure
	if p.state != nil {
		r.changes, err = begin()
	} else if err == nil {
		err = kerr.InvalidRecordState // the state is still loading, so no member holds a record
	}
	if len(r.changes) > 0 {
		p.unsaved = append(p.unsaved, r)
		starts = !p.saving
		p.saving = true
	} else {
		r.notify(err)
	}
	p.mu.Unlock()
	if starts {
		p.leader.start(p.save)
	}
}

// save writes the queued changes of delivery state to the share coordinator, one update at a time, until none are left,
// and notifies each waiting request. Changes that arrive during a write are combined into the next one.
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
			all[i].notify(storeError(err))
		}
	}
}

// nextChanges dequeues the pending requests and returns them with all their changes, sorted by offset. If there are
// none, it clears p.saving, and idle reports whether the partition may close.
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

// store writes changes of delivery state to the share coordinator, then applies them and emits events. If the write
// fails, the records stay with their members; if the state is stale, it closes the partition.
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
		if err == nil { // before the next member can acquire a record, so that events are in order
			p.leader.cfg.Events.Add(&events[i])
		}
	}
	if p.state != nil {
		p.state.Settle(changes, err == nil)
		if err != nil {
			p.setAlarmLocked(time.Now().Add(retryPause)) // some locks may have expired meanwhile
		}
		p.wakeLocked()
	}
	p.mu.Unlock()
	if isOutdated(err) {
		p.close(storeError(err))
	}
	return err
}
