package verify

import "slices"

// maxUnseen is how many deliveries of a record in a row may have been on their way to workers that were killed. More are so
// unlikely that a lost record is the better explanation.
const maxUnseen = 2

// A sharedPlace is a record as a share group has it.
type sharedPlace struct {
	group string
	place
}

func (e *Event) sharedPlace() sharedPlace { return sharedPlace{e.Group, e.place()} }

// A sharedRecord is what is known of a record in a share group.
type sharedRecord struct {
	last    int    // position of its newest delivery
	asked   string // how its worker has asked to acknowledge it; "": not yet
	askedAt int    // position of that request
	late    bool   // the worker did so long after its lock must have ended
	other   string // who has asked to acknowledge it while that worker had it
	done    int    // position of the answer that it is accepted or rejected; 0: there is none
	counted int32  // the count that the next leader must know of
}

// A shareCheck goes through the history of all share groups once.
type shareCheck struct {
	*index
	leaders leaderships
	records map[sharedPlace]*sharedRecord
	limits  map[string]int32 // by group: how often it delivers a record
	closed  map[string]int   // by worker: where it lost a connection, and the locks with it
	lost    []int            // where any worker did
}

// shares wants the workers of a share group to have each record one at a time, until it is acknowledged or given up, and
// its deliveries to be counted: share-two-workers, share-lock-kept, share-redelivered, share-count-lost,
// share-over-limit, share-lost-record.
func shares(x *index) {
	s := &shareCheck{
		index: x, leaders: leadershipsOf(x.history),
		records: map[sharedPlace]*sharedRecord{}, limits: map[string]int32{}, closed: map[string]int{},
	}
	for i, e := range x.history.each(Sharing, Take, Acknowledge, Acknowledged, Disconnect, Mishap) {
		switch e.Kind {
		case Sharing:
			s.limits[e.Group] = e.Deliveries
		case Take:
			if e.Deliveries > 0 {
				s.delivered(i, e)
			}
		case Mishap:
			s.closed[e.Process] = i
		case Disconnect:
			s.closed[e.Process] = i
			s.lost = append(s.lost, i)
		case Acknowledge:
			if r := s.records[e.sharedPlace()]; r != nil {
				s.acknowledge(i, e, r)
			}
		case Acknowledged:
			if r := s.records[e.sharedPlace()]; r != nil {
				s.acknowledged(i, e, r)
			}
		}
	}
	s.ended()
}

func (s *shareCheck) delivered(i int, e *Event) {
	if limit := s.limits[e.Group]; limit > 0 && e.Deliveries > limit {
		s.report(i, "share-over-limit", "%s was given %s as delivery %d, but group %s delivers a record at most %d times",
			e.Process, e.place(), e.Deliveries, e.Group, limit)
	}
	r := s.records[e.sharedPlace()]
	if r == nil {
		s.records[e.sharedPlace()] = &sharedRecord{last: i}
		return
	}
	before := &s.history[r.last]
	if r.done > 0 {
		s.report(i, "share-redelivered", "%s was given %s, which had been acknowledged (event %d)", e.Process, e.place(), r.done)
	}
	if before.Process != e.Process && s.locked(r, i) {
		s.report(i, "share-two-workers", "%s was given %s while it was locked for %s", e.Process, e.place(), before.Process)
	}
	if e.Deliveries <= r.counted || e.Deliveries <= before.Deliveries && s.leaders.stayed(e.partition(), before.Since, i) {
		s.report(i, "share-count-lost", "%s was given %s as delivery %d, after delivery %d",
			e.Process, e.place(), e.Deliveries, before.Deliveries)
	}
	*r = sharedRecord{last: i, done: r.done, counted: r.counted}
}

// locked says that the worker who was given a record last certainly has it at position i. Its lock began after it had
// asked for records, and ends when it acknowledges, loses its connection, or the partition gets another leader.
func (s *shareCheck) locked(r *sharedRecord, i int) bool {
	e := &s.history[r.last]
	if e.Since == 0 || r.asked != "" && r.asked != renew || s.closed[e.Process] > r.last {
		return false
	}
	began := s.history[min(e.Since, r.last)-1].At
	return s.history[i].At < began+e.Within && s.leaders.stayed(e.partition(), e.Since, i)
}

func (s *shareCheck) acknowledge(i int, e *Event, r *sharedRecord) {
	given := &s.history[r.last]
	if given.Process != e.Process {
		if s.locked(r, i) {
			r.other = e.Process
		}
		return
	}
	// A broker may be busy when a lock ends, so there is as much time again.
	r.late = r.asked != renew && given.Within > 0 && e.At > given.At+2*given.Within
	r.asked, r.askedAt = e.Type, i
}

func (s *shareCheck) acknowledged(i int, e *Event, r *sharedRecord) {
	given := &s.history[r.last]
	current := given.Process == e.Process
	if e.Error != "" {
		// After a lost connection the client repeats its request, which is refused if the first one took effect.
		if current && s.closed[e.Process] < r.askedAt {
			r.asked = release // it has to come again
		}
		return
	}
	if r.other == e.Process && s.locked(r, i) {
		s.report(i, "share-two-workers", "the broker took the acknowledgement of %s for %s, which was locked for %s",
			e.Process, e.place(), given.Process)
	}
	// A record that was given up lies before the group's start, where a broker takes any acknowledgement.
	givenUp := given.Deliveries+1 >= s.limits[e.Group]
	if r.late && current && !givenUp && s.leaders.stayed(e.partition(), given.Since, i) {
		s.report(i, "share-lock-kept", "the broker took the acknowledgement of %s for %s, whose lock had ended long before",
			e.Process, e.place())
	}
	switch e.Type {
	case accept, reject:
		r.done = i
	case release:
		r.counted = max(r.counted, e.Deliveries)
	}
}

// ended wants every committed record of the groups' topics to be acknowledged or given up.
func (s *shareCheck) ended() {
	groups := map[string][]*Event{} // by topic
	for _, e := range s.history.each(Sharing) {
		groups[e.Topic] = append(groups[e.Topic], e)
	}
	for i, e := range s.history.each(View) {
		for _, sharing := range groups[e.Topic] {
			r := s.records[sharedPlace{sharing.Group, e.place()}]
			if r == nil {
				s.report(i, "share-lost-record", "no worker of group %s was given %s at %s", sharing.Group, e.Value, e.place())
			} else if !s.finished(r, sharing.Deliveries) {
				given := &s.history[r.last]
				s.report(r.last, "share-lost-record", "%s was given %s at %s as delivery %d, which was neither acknowledged nor the last allowed one",
					given.Process, e.Value, e.place(), given.Deliveries)
			}
		}
	}
}

// finished says that a record is acknowledged, or may be: its worker has asked, and got no answer. Or it is given up after
// as many deliveries as the limit says.
func (s *shareCheck) finished(r *sharedRecord, limit int32) bool {
	deliveries := s.history[r.last].Deliveries
	behind, _ := slices.BinarySearch(s.lost, r.last)
	deliveries += int32(min(len(s.lost)-behind, maxUnseen))
	return r.done > 0 || r.asked == accept || r.asked == reject || deliveries >= limit
}
