package delivery

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The acknowledge types. Source: ShareAcknowledgeRequest.
const (
	Gap     = 0 // there is no record at this offset
	Accept  = 1
	Release = 2 // the record may be delivered again
	Reject  = 3 // the record must not be delivered again
	Renew   = 4 // the member needs more time
)

// An Ack is a member's acknowledgement of the records from First to Last. Types has one type per record, or a single type for all.
type Ack struct {
	First, Last int64
	Types       []int8
}

// Each calls fn for each range of consecutive offsets in a that have the same acknowledge type.
func (a *Ack) Each(fn func(first, last int64, typ int8)) {
	if len(a.Types) == 1 {
		fn(a.First, a.Last, a.Types[0])
		return
	}
	for i := 0; i < len(a.Types); {
		next := i + 1
		for next < len(a.Types) && a.Types[next] == a.Types[i] {
			next++
		}
		fn(a.First+int64(i), a.First+int64(next)-1, a.Types[i])
		i = next
	}
}

// CheckAcks validates the form of a request's acknowledgements for one partition. renews is true if the request may renew locks.
//
// Errors: INVALID_REQUEST. Source: KafkaApis.validateAcknowledgementBatches.
func CheckAcks(acks []Ack, renews bool) error {
	last := int64(-1)
	for _, a := range acks {
		switch {
		case a.First > a.Last:
			return fmt.Errorf("a batch of acknowledgements ends at offset %d, before it begins at %d: %w", a.Last, a.First, kerr.InvalidRequest)
		case a.First < last:
			return fmt.Errorf("acknowledgements of offset %d come after those of %d: %w", a.First, last, kerr.InvalidRequest)
		case len(a.Types) == 0, len(a.Types) > 1 && int64(len(a.Types)) != a.Last-a.First+1:
			return fmt.Errorf("%d types acknowledge the offsets %d to %d: %w", len(a.Types), a.First, a.Last, kerr.InvalidRequest)
		}
		last = a.Last
		for _, typ := range a.Types {
			if typ < Gap || typ > Renew || typ == Renew && !renews {
				return fmt.Errorf("acknowledge type %d is not allowed here: %w", typ, kerr.InvalidRequest)
			}
		}
	}
	return nil
}

// Acknowledge starts applying a member's acknowledgements, and returns the changes to store. It applies all of them or
// none. Renewed records are locked until the time until; the zero time means that the group does not allow renewal.
//
// Errors: INVALID_RECORD_STATE, if the member does not hold a record; INVALID_REQUEST, if the record was never
// delivered. Records before Start are already complete and cause no error.
func (p *Partition) Acknowledge(member string, acks []Ack, l Limits, until time.Time) ([]Change, error) {
	if err := p.checkLocks(member, acks, !until.IsZero()); err != nil {
		return nil, err
	}
	var changes []Change
	for i := range acks {
		acks[i].Each(func(first, last int64, typ int8) {
			switch typ {
			case Renew:
				p.update(first, last, (*run).isLocked, func(r *run) { r.until = until })
			case Accept:
				changes = p.begin(changes, first, last, (*run).isLocked, Acknowledged, actions[typ], l)
			case Release:
				changes = p.begin(changes, first, last, (*run).isLocked, Available, actions[typ], l)
			default:
				changes = p.begin(changes, first, last, (*run).isLocked, Archived, actions[typ], l)
			}
		})
	}
	p.tidy()
	return changes, nil
}

// checkLocks returns an error unless the member holds the lock on every record that it acknowledges. If renews is
// false, a renewal is also an error.
func (p *Partition) checkLocks(member string, acks []Ack, renews bool) error {
	next := p.start
	for _, a := range acks {
		if a.Last < p.start {
			continue
		}
		if len(p.runs) > 0 && a.Last >= p.end() {
			return fmt.Errorf("offset %d was not delivered yet: %w", a.Last, kerr.InvalidRequest)
		}
		if len(p.runs) == 0 || a.First < next && next > p.start { // no record is locked, or this one is listed twice
			return errNotLocked(member, a.First)
		}
		next = a.Last + 1
		for i := p.find(a.First); i < len(p.runs) && p.runs[i].first <= a.Last; i++ {
			if r := &p.runs[i]; !r.isLocked() || r.member != member {
				return errNotLocked(member, max(r.first, a.First))
			}
		}
		for _, typ := range a.Types {
			if typ == Renew && !renews {
				return fmt.Errorf("share.renew.acknowledge.enable is off: %w", kerr.InvalidRecordState)
			}
		}
	}
	return nil
}

func errNotLocked(member string, offset int64) error {
	return fmt.Errorf("member %s does not have the record at offset %d, or no longer: %w", member, offset, kerr.InvalidRecordState)
}

// A Change is a new state for a range of records, which is to be stored.
type Change struct {
	Batch
	Member string // the member that held the records
	Action Action // the cause of the change
}

// precedes reports whether next is the same change for the immediately following offsets, so that the two can be merged.
func (c Change) precedes(next Change) bool {
	same := c.State == next.State && c.Deliveries == next.Deliveries && c.Member == next.Member && c.Action == next.Action
	return same && c.Last+1 == next.First
}

// An Action is the reason why records leave a member, as it appears in events.
type Action string

// The actions that are not acknowledgements.
const (
	Expired      Action = "expire" // the lock has expired
	Left         Action = "leave"
	Disconnected Action = "disconnect"
)

// actions maps acknowledge types to actions.
var actions = [...]Action{Gap: "gap", Accept: "accept", Release: "release", Reject: "reject"}

// begin starts moving the records from first to last that satisfy is to state, for the reason by. It marks them as
// being stored, and returns changes with their new state appended. Records that have reached the delivery limit are
// archived instead of becoming available. With l.DeadLetters, archived records other than gaps become Archiving first.
func (p *Partition) begin(
	changes []Change, first, last int64, is func(*run) bool, state RecordState, by Action, l Limits,
) []Change {
	p.update(first, last, is, func(r *run) {
		r.storing = true
		next := Change{Batch{r.first, r.last, state, r.deliveries}, r.member, by}
		if state == Available && r.deliveries >= l.Deliveries {
			next.State = Archived
		}
		if next.State == Archived && l.DeadLetters && by != actions[Gap] {
			next.State, r.held = Archiving, true
		}
		if n := len(changes); n > 0 && changes[n-1].precedes(next) {
			changes[n-1].Last = next.Last
			return
		}
		changes = append(changes, next)
	})
	return changes
}

// Release starts releasing all records held by a member, and returns the changes to store. by is Left or Disconnected.
func (p *Partition) Release(member string, by Action, l Limits) []Change {
	return p.takeBack(func(r *run) bool { return r.isLocked() && r.member == member }, by, l)
}

// Expire starts releasing the records whose locks have expired at now, and returns the changes to store.
func (p *Partition) Expire(now time.Time, l Limits) []Change {
	return p.takeBack(func(r *run) bool { return r.isLocked() && !r.until.After(now) }, Expired, l)
}

func (p *Partition) takeBack(is func(*run) bool, by Action, l Limits) []Change {
	changes := p.begin(nil, p.start, p.end()-1, is, Available, by, l)
	p.tidy()
	return changes
}

// NextExpiry returns the time at which the next lock expires. ok is false if no record is locked.
func (p *Partition) NextExpiry() (at time.Time, ok bool) {
	for i := range p.runs {
		if r := &p.runs[i]; r.isLocked() && (!ok || r.until.Before(at)) {
			at, ok = r.until, true
		}
	}
	return at, ok
}

// MoveLocks replaces the expiry of each lock with the result of move.
func (p *Partition) MoveLocks(move func(until time.Time) time.Time) {
	for i := range p.runs {
		if r := &p.runs[i]; r.state == Acquired {
			r.until = move(r.until)
		}
	}
}

// PassTime moves the expiry of all locks earlier by d.
func (p *Partition) PassTime(d time.Duration) {
	for i := range p.runs {
		if r := &p.runs[i]; r.state == Acquired {
			r.until = r.until.Add(-d)
		}
	}
}
