package explain

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/event"
)

// A fate is what became of the records of a batch that was not appended.
type fate int

const (
	fateUnknown fate = iota
	fateStored       // another request has stored them
	fateMissing      // at least one of them is not stored
)

// An attempt is a batch that was dropped, rejected, or taken for a retry.
type attempt struct {
	event.Event // with the topic and the partition of this batch
	at          int
	digests     []uint64 // of its first records; nil if they are not known
	fate        fate
	write       int // index of the event that stored the records, or of the batch that it was taken for; otherwise -1
}

// attemptsOf returns the batches of the event all[at], if it is about records that were not appended.
func attemptsOf(all []event.Event, at int) (found []*attempt) {
	e := &all[at]
	inTransaction := e.Kind == event.Refused && e.TransactionalID != "" && e.Sequence >= 0 && e.Offset < 0
	if e.Digests == "" && (e.Kind == event.Duplicate || neverPassedOn(e) || inTransaction) {
		return []*attempt{{Event: *e, at: at, write: -1}}
	}
	for batch := range strings.FieldsSeq(e.Digests) {
		a := &attempt{Event: *e, at: at, write: -1}
		if place, digests, named := cutLast(batch, ":"); named {
			topic, number, _ := cutLast(place, ":")
			partition, err := strconv.ParseInt(number, 10, 32)
			if err != nil {
				continue // a part of a name that no topic can have
			}
			a.Topic, a.Partition = topic, int32(partition)
			batch = digests
		}
		if !samePartition(&a.Event, e) {
			a.Sequence = -1
		}
		if raw, err := hex.DecodeString(batch); err == nil && len(raw)%8 == 0 {
			for digest := range slices.Chunk(raw, 8) {
				a.digests = append(a.digests, binary.BigEndian.Uint64(digest))
			}
		}
		found = append(found, a)
	}
	return found
}

// hasSequence reports whether w contains the first sequence number of a.
func (a *attempt) hasSequence(w *write) bool {
	same := a.ProducerID >= 0 && w.ProducerID == a.ProducerID && w.ProducerEpoch == a.ProducerEpoch && w.Partition == a.Partition
	return same && w.Sequence <= a.Sequence && a.Sequence <= w.LastSequence
}

// mayBeIn reports whether w could have stored the records of a.
func (a *attempt) mayBeIn(w *write) bool {
	if a.Kind == event.Duplicate {
		return w.at < a.at && w.Offset == a.Offset && a.hasSequence(w)
	}
	return w.Client == a.Client && (w.at > a.at || w.doubt != "" || a.hasSequence(w))
}

// compare sets the fate of a batch that was taken for a retry, by the batch that has its sequence numbers. answered is
// false if the client had no successful response for the retry either.
func (a *attempt) compare(writes []*write, places map[uint64][]*write, answered bool) {
	isNew := func(digest uint64) bool {
		return !slices.ContainsFunc(places[digest], func(w *write) bool { return w.Client == a.Client && w.doubt != "" })
	}
	for _, w := range slices.Backward(writes) {
		if !a.mayBeIn(w) {
			continue
		}
		a.write = w.at
		equal := func(digest uint64, r fingerprint) bool { return digest == r.digest }
		switch {
		case w.Client != a.Client:
			a.fate = fateMissing
		case a.digests == nil || !w.isRead():
		case slices.EqualFunc(a.digests, w.records[:min(len(a.digests), len(w.records))], equal):
			a.fate = fateStored
		case slices.ContainsFunc(a.digests, isNew):
			a.fate = fateMissing
		default: // it is the retry of another batch
			a.fate, a.write = fateStored, -1
			return
		}
		w.recognized = w.recognized || a.fate != fateMissing && answered
		return
	}
}

// trace sets the fate of a dropped or rejected batch. places has the write of each record that was read, by its digest.
func (a *attempt) trace(all []event.Event, writes []*write, places map[uint64][]*write) {
	needed := map[uint64]int{}
	for _, digest := range a.digests {
		needed[digest]++
	}
	last := -1
	for digest, n := range needed {
		for _, w := range places[digest] {
			if !a.mayBeIn(w) {
				continue
			}
			last = max(last, w.at)
			if n--; n == 0 {
				delete(needed, digest)
				break
			}
		}
	}
	unread := func(w *write) bool { return a.mayBeIn(w) && (a.digests == nil || !w.isRead()) }
	bySequence := slices.IndexFunc(writes, func(w *write) bool { return a.hasSequence(w) && unread(w) && !w.replaced })
	switch {
	case a.digests != nil && len(needed) == 0:
		a.fate, a.write = fateStored, last
	case a.Kind == event.Refused && a.Code == kerr.MessageTooLarge.Code && a.digests == nil && a.Sequence == a.LastSequence:
		a.fate = fateMissing // one record cannot be split, so a later batch with its sequence number has other contents
	case bySequence >= 0:
		a.fate, a.write = fateStored, writes[bySequence].at
	case !slices.ContainsFunc(writes, unread) && seesWritesSince(all, a.at):
		a.fate = fateMissing
	}
}

// seesWritesSince reports whether all has each write to the partition of all[at] since that event. Brokers keep the events of
// writes for a shorter time than those of faults and rejections, and the events of a later leader can be missing.
func seesWritesSince(all []event.Event, at int) bool {
	e := &all[at]
	reaches := func(node int32, before int) bool {
		return lastBefore(all, before, func(o *event.Event) bool { return (o.Node == node || node < 0) && isFrequent(o) }) >= 0
	}
	for i := at; i < len(all); i++ {
		if o := &all[i]; o.Kind == event.Leader && o.Leader >= 0 && samePartition(o, e) && !reaches(o.Leader, len(all)) {
			return false
		}
	}
	return reaches(e.Node, at)
}

// isFrequent reports whether a broker discards e as early as the event of a write.
func isFrequent(e *event.Event) bool {
	return e.Kind == event.Request || e.Kind == event.Append || e.Kind == event.Advance
}

// WritesSince returns the oldest event in all from which on the writes are known, or nil if there is none.
func WritesSince(all []event.Event) *event.Event {
	for i := range all {
		if isFrequent(&all[i]) {
			return &all[i]
		}
	}
	return nil
}
