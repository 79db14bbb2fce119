package verify

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// maxUnseen is how many consecutive deliveries of a record may have been in flight to workers that were killed. More
// are so unlikely that a lost record is the better explanation, unless a dead letter says otherwise.
const maxUnseen = 2

// ended checks, at the end of the history, that every committed record of the share groups' topics was accepted or
// given up. It reports share-lost-record, dead-letter-lost and dead-letter-phantom.
//
// Only a dead letter proves that a record reached the delivery limit if no worker saw its last delivery. In a group
// without a dead-letter topic, such records become the doubt share-unaccounted.
func (s *shareCheck) ended() {
	sharings := map[subscription]*Event{}
	for _, e := range s.history.each(Sharing) {
		sharings[subscription{e.Group, e.Topic}] = e
	}
	letters := s.deadLetters()
	receivers := s.checkDelivered(sharings)
	var unaccounted []int // the last known deliveries
	for _, e := range s.history.each(View) {
		for _, sharing := range receivers[e.place()] {
			at := sharedPlace{sharing.Group, e.place()}
			r := s.records[at]
			given, unseen := &s.history[r.last], maxUnseen
			if letters[at] { // beside a slow disk, workers give up on one fetch after another
				unseen = int(sharing.Deliveries)
			}
			switch {
			case s.mayHaveEndedBy(r, accept):
			case !s.mayBeGivenUp(r, sharing.Deliveries, unseen):
				s.report(r.last, "share-lost-record",
					"%s was given %s at %s as delivery %d, which was neither acknowledged nor the last allowed one",
					given.Process, e.Value, e.place(), given.Deliveries)
			case sharing.To != "" && !letters[at]:
				s.report(r.last, "dead-letter-lost", "%s was given %s at %s as delivery %d; no worker accepted it, and it is not in %s",
					given.Process, e.Value, e.place(), given.Deliveries, sharing.To)
			case sharing.To == "" && !s.mayBeGivenUp(r, sharing.Deliveries, 0):
				unaccounted = append(unaccounted, r.last)
			}
		}
		delete(receivers, e.place()) // in case the view has this offset again
	}
	if len(unaccounted) > 0 {
		first := &s.history[unaccounted[0]]
		detail := fmt.Sprintf("without a dead-letter topic, verify cannot tell whether the broker lost records or sent their last "+
			"deliveries to closed connections; records: %d, such as %s after delivery %d", len(unaccounted), first.place(), first.Deliveries)
		s.doubts = append(s.doubts, Anomaly{Name: "share-unaccounted", Detail: detail, Event: unaccounted[0]})
	}
}

// A subscription is one topic of a share group.
type subscription struct{ group, topic string }

func (s subscription) compare(other subscription) int {
	return cmp.Or(cmp.Compare(s.group, other.group), cmp.Compare(s.topic, other.topic))
}

// checkDelivered reports share-lost-record for the committed records that a group of sharings was never given. For each other record,
// it returns the Sharing events of the groups that were given it.
func (s *shareCheck) checkDelivered(sharings map[subscription]*Event) (receivers map[place][]*Event) {
	delivered := map[subscription]received{}
	for of := range sharings {
		delivered[of] = received{}
	}
	for at := range s.records {
		if got := delivered[subscription{at.group, at.topic}]; got != nil {
			got.add(at.place)
		}
	}
	receivers = map[place][]*Event{}
	committed := s.committedByTopic()
	for _, of := range slices.SortedFunc(maps.Keys(sharings), subscription.compare) {
		s.countComparisons(comparedShareRecords, committed(of.topic).size)
		for _, missing := range committed(of.topic).missing(delivered[of], nil) {
			first := &s.history[missing.first]
			s.report(missing.first, "share-lost-record", "no worker of group %s was given %s at %s%s", of.group, first.Value, first.place(), missing)
		}
		for p, offsets := range delivered[of] {
			for offset := range offsets {
				at := place{p, offset}
				receivers[at] = append(receivers[at], sharings[of])
			}
		}
	}
	return receivers
}

// mayHaveEndedBy reports whether an acknowledgement of the type accept or reject may have taken effect on r: the broker
// confirmed it, or its result is unknown and the worker may still have held the lock.
func (s *shareCheck) mayHaveEndedBy(r *sharedRecord, ackType string) bool {
	for ; r != nil; r = r.rival {
		given := &s.history[r.last]
		expired := r.late && s.leaders.stayed(given.partition(), given.Since, r.ackAt)
		if r.outcome == ackType || r.ackType == ackType && !expired {
			return true
		}
	}
	return false
}

// mayBeGivenUp reports whether r may have been rejected or have reached the delivery limit. It assumes that each
// connection that was closed after the last known delivery took one more delivery with it, up to unseen in total.
func (s *shareCheck) mayBeGivenUp(r *sharedRecord, limit int32, unseen int) bool {
	before, _ := slices.BinarySearch(s.lost, r.last)
	return s.mayHaveEndedBy(r, reject) || s.history[r.last].Deliveries+int32(min(len(s.lost)-before, unseen)) >= limit
}

// deadLetters returns the records that have a dead letter. It reports dead-letter-phantom for each dead letter that
// does not match a committed record, or whose cause did not occur. A record can have several.
func (s *shareCheck) deadLetters() map[sharedPlace]bool {
	letters := map[sharedPlace]bool{}
	for i, e := range s.history.each(DeadLetter) {
		s.compared[comparedDeadLetters]++
		var wrong string
		switch {
		case !slices.ContainsFunc(s.view[e.Value], func(at int) bool { return s.history[at].place() == e.place() }):
			wrong = "no such record is committed"
		case e.Type == reject && !s.rejected[e.sharedPlace()]:
			wrong = "no worker rejected it"
		case e.Type != reject && e.Deliveries != s.limits[e.Group]:
			wrong = fmt.Sprintf("it had %d deliveries, and the limit is %d", e.Deliveries, s.limits[e.Group])
		default:
			letters[e.sharedPlace()] = true
			continue
		}
		s.report(i, "dead-letter-phantom", "group %s has a dead letter for %q at %s, but %s", e.Group, e.Value, e.place(), wrong)
	}
	return letters
}
