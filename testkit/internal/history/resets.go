package history

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// IsReset reports whether e marks the deletion of all topics, groups and transactions.
func IsReset(e *event.Event) bool { return e.Kind == event.Broker && e.State == "reset" }

// LastReset returns the newest reset, or nil.
func (h *History) LastReset() *Event { return Newest(h.brokers.resets) }

// A Remnant is something that a client still uses although a reset has deleted it.
type Remnant int

// The kinds of remnants.
const (
	NoRemnant   Remnant = iota
	OldMember           // a membership in a group
	OldProducer         // the producer id of a transactional id
	OldSequence         // the sequence numbers of an idempotent producer
	OldTopic            // the name of a topic
	OldPosition         // a topic id, a leader or an offset
)

// A link identifies a connection.
type link struct {
	node   int32
	number int64
}

// remnants follows the events, oldest first, to recognize what is older than a reset.
type remnants struct {
	h         *History
	reset     *Event           // the newest that has begun
	deletion  *Event           // the newest DeleteTopics request
	producers map[int64]*Event // the first event with each producer id
	fetched   map[link]*Event  // the newest fetch with records and without an error
}

// findRemnants sets Reset, Remnant and Persists in the rejections that a reset has caused.
func (h *History) findRemnants() {
	resets := h.brokers.resets
	if len(resets) == 0 {
		return
	}
	s := remnants{h: h, producers: map[int64]*Event{}, fetched: map[link]*Event{}}
	first := map[action]*Rejection{} // since the reset
	for e := range h.all {
		for len(resets) > 0 && e.At >= resets[0].Began() { // its errors can precede its event
			s.reset, resets = resets[0], resets[1:]
			clear(first)
		}
		if r := find(h.Rejections, e); r == nil {
			s.add(e)
		} else if r.Remnant = s.usedBy(r); r.Remnant != NoRemnant {
			if first[sameAPI(e)] == nil {
				first[sameAPI(e)] = r
			}
			r.Reset, r.Persists = s.reset, e.At-first[sameAPI(e)].At > refreshTime
		}
	}
}

// refreshTime is how long a client may repeat an error until it has refreshed its metadata.
const refreshTime = int64(2 * time.Second)

func (s *remnants) add(e *Event) {
	if e.Code != 0 {
		return
	}
	if e.ProducerID >= 0 && s.producers[e.ProducerID] == nil {
		s.producers[e.ProducerID] = e
	}
	if e.Kind != event.Request {
		return
	}
	switch kmsg.Key(e.API) {
	case kmsg.DeleteTopics:
		s.deletion = e
	case kmsg.Fetch, kmsg.ShareFetch:
		s.fetched[link{e.Node, e.Conn}] = e
	}
}

func (s *remnants) isOld(e *Event) bool { return e != nil && e.Before(s.reset) }

// usedBy returns the remnant that has caused r. Client ids prove nothing, because the clients of all tests often have the same.
func (s *remnants) usedBy(r *Rejection) Remnant {
	switch {
	case s.reset == nil || r.Injected:
		return NoRemnant
	case s.hasOldProducer(r):
		return OldProducer
	case s.hasOldMember(r):
		return OldMember
	case s.hasOldSequence(r):
		return OldSequence
	case s.deletion.After(s.reset): // it causes the same errors
		return NoRemnant
	case s.hasOldTopic(r):
		return OldTopic
	case s.hasOldPosition(r):
		return OldPosition
	}
	return NoRemnant
}

// hasOldProducer relies on the fact that producer ids are not reused.
func (s *remnants) hasOldProducer(r *Rejection) bool {
	switch r.Err() {
	case kerr.InvalidProducerIDMapping, kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.InvalidTxnState, kerr.UnknownTopicOrPartition,
		kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotEnoughReplicas, kerr.UnknownTopicID:
		return r.TransactionalID != "" && s.isOld(s.producers[r.ProducerID])
	}
	return false
}

func (s *remnants) hasOldSequence(r *Rejection) bool {
	if r.Err() != kerr.UnknownProducerID && r.Err() != kerr.OutOfOrderSequenceNumber {
		return false
	}
	last := Last(Before(s.h.Partition(r.PartitionID()).Batches, r.Event), func(b *Batch) bool { return b.ProducerID == r.ProducerID })
	return last != nil && s.isOld(last.Event)
}

func (s *remnants) hasOldMember(r *Rejection) bool {
	if r.Group == "" { // the broker rejects a former member's commit before the coordinator sees it
		return r.Err() == kerr.UnknownMemberID
	}
	changes := Before(s.h.Group(r.Group).Changes, r.Event)
	if len(changes) == 0 || !s.isOld(changes[0]) {
		return false
	}
	changes = After(changes, s.reset)
	switch r.Err() {
	case kerr.UnknownMemberID: // others may have formed the group again
		removes := func(e *Event) bool { return e.Action != "" && e.Member == r.Member || e.Replaces == r.Member }
		return len(changes) == 0 || r.Member != "" && First(changes, removes) == nil
	case kerr.GroupIDNotFound, kerr.IllegalGeneration, kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress:
		return len(changes) == 0
	}
	return false
}

func (s *remnants) hasOldTopic(r *Rejection) bool {
	return r.Err() == kerr.UnknownTopicOrPartition && s.isOld(Newest(Before(s.h.elections[r.Topic], r.Event)))
}

func (s *remnants) hasOldPosition(r *Rejection) bool {
	switch r.Err() {
	case kerr.UnknownTopicID, kerr.InconsistentTopicID, kerr.FetchSessionTopicIDError:
		return true
	case kerr.UnknownTopicOrPartition: // consumers fetch only partitions that the metadata has listed
		return r.API == kmsg.Fetch.Int16()
	case kerr.OffsetOutOfRange, kerr.UnknownLeaderEpoch, kerr.NotLeaderForPartition, kerr.InvalidRecordState, kerr.ShareSessionNotFound:
		return s.isOld(s.fetched[link{r.Node, r.Conn}])
	}
	return false
}

// WentOn reports whether the client of r, which a reset has caused, has got past it.
func (h *History) WentOn(r *Rejection) bool {
	switch {
	case r.Remnant == OldProducer:
		return h.successes[action{client: r.Client, api: anyAPI, target: r.TransactionalID}].After(r.Event)
	case r.API == kmsg.Produce.Int16():
		return h.successes[sameAPI(r.Event)].After(r.Event)
	case r.Remnant == OldMember: // it may have been closed, or have nothing to commit
		return !r.Persists || h.successes[anyRequest(r.Event)].After(r.Event)
	case r.Remnant == OldTopic:
		return Newest(h.elections[r.Topic]).After(r.Event)
	}
	// A fetch without records leaves no event, so only a lasting error shows a failure.
	return !r.Persists || h.SucceededAfter(r)
}
