package delivery

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// What a member can say of a record. Source: ShareAcknowledgeRequest.
const (
	Gap     = 0 // there is no record at this offset
	Accept  = 1
	Release = 2 // somebody may try again
	Reject  = 3 // nobody should try again
	Renew   = 4 // it needs more time
)

// An Ack is what a member says of the records from First to Last: one type for each of them, or one for all.
type Ack struct {
	First, Last int64
	Types       []int8
}

// Each calls fn for each range of records that have the same acknowledge type.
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

// CheckAcks checks the form of what a request acknowledges on one partition. renews says whether the request may renew locks.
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

// Acknowledge begins what a member asks for its records, and returns the changes to store. Either all of it is done, or nothing.
// Renewed records are locked until a new time; if that is zero, the group does not allow to renew.
//
// Errors: INVALID_RECORD_STATE, when the member does not have a record, or no longer; INVALID_REQUEST, when nobody was ever
// given it. What lies before Start is done with, and no error.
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

// checkLocks says whether a member has all records that it acknowledges.
func (p *Partition) checkLocks(member string, acks []Ack, renews bool) error {
	next := p.start
	for _, a := range acks {
		if a.Last < p.start {
			continue
		}
		if len(p.runs) > 0 && a.Last >= p.end() {
			return fmt.Errorf("offset %d was not delivered yet: %w", a.Last, kerr.InvalidRequest)
		}
		if len(p.runs) == 0 || a.First < next && next > p.start { // no record is locked, or this one is named twice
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

// A Change is a new state of records that is to be stored.
type Change struct {
	Batch
	Member string // who had the records
	Action Action // what took them from the member
}

// precedes says whether the next records have the same change.
func (c Change) precedes(next Change) bool {
	same := c.State == next.State && c.Deliveries == next.Deliveries && c.Member == next.Member && c.Action == next.Action
	return same && c.Last+1 == next.First
}

// An Action is what takes records from a member, as events name it.
type Action string

// The actions that are no acknowledgement of the member.
const (
	Expired      Action = "expire" // its lock has ended
	Left         Action = "leave"
	Disconnected Action = "disconnect"
)

// actions are the acknowledgements, by their types.
var actions = [...]Action{Gap: "gap", Accept: "accept", Release: "release", Reject: "reject"}

// begin marks records whose new state is to be stored, and appends it to changes. Those that were delivered as often as they
// may be are not available again.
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

// Release begins to take all records from a member that has Left or was Disconnected, and returns the changes to store.
func (p *Partition) Release(member string, by Action, l Limits) []Change {
	return p.takeBack(func(r *run) bool { return r.isLocked() && r.member == member }, by, l)
}

// Expire begins to take back the records whose locks have ended, and returns the changes to store.
func (p *Partition) Expire(now time.Time, l Limits) []Change {
	return p.takeBack(func(r *run) bool { return r.isLocked() && !r.until.After(now) }, Expired, l)
}

func (p *Partition) takeBack(is func(*run) bool, by Action, l Limits) []Change {
	changes := p.begin(nil, p.start, p.end()-1, is, Available, by, l)
	p.tidy()
	return changes
}

// NextExpiry is when the next lock ends. ok is false if there is none.
func (p *Partition) NextExpiry() (at time.Time, ok bool) {
	for i := range p.runs {
		if r := &p.runs[i]; r.isLocked() && (!ok || r.until.Before(at)) {
			at, ok = r.until, true
		}
	}
	return at, ok
}

// PassTime brings the end of all locks nearer.
func (p *Partition) PassTime(d time.Duration) {
	for i := range p.runs {
		if r := &p.runs[i]; r.state == Acquired {
			r.until = r.until.Add(-d)
		}
	}
}
