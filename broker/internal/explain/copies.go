package explain

import (
	"slices"
	"time"

	"github.com/oncelog/oncelog/protocol/event"
)

// This file has the rule for "this is a copy". A record is a copy of an earlier one if
//
//   - both have the same key, value and headers, and come from the same client, and
//   - the events show that the client had no successful response for one of them, or that its request arrived twice.
//
// Each record without a response accounts for one copy at most. Batches, timestamps and partitions can differ: librdkafka builds
// new batches for a retry, KafkaJS and kafka-go set new timestamps, and KafkaJS assigns records without a key to partitions again.

const (
	// retryTime is how long after a write its retry can come: librdkafka's message.timeout.ms, the longest default of the clients.
	retryTime = 5 * time.Minute
	// maxCandidates limits the equal records that are tried as the original of one record.
	maxCandidates = 256
)

// A Copy is a range of records in one batch that repeats an earlier range of the topic.
type Copy struct {
	Topic                     string
	FirstPartition, Partition int32 // of the original, and of the copy
	First, Second             int64 // their first offsets
	Count                     int64
	Cause                     Cause

	earlier, later, evidence int // indexes of the events of both writes and of the cause, or -1
}

// A precedent is a record that a later one may repeat.
type precedent struct {
	*write
	fingerprint
	original recordPlace // its own place, unless it is a copy itself
}

type content struct {
	client string
	digest uint64
}

// A matcher applies the rule to the writes of one topic.
type matcher struct {
	all      []event.Event
	doubted  map[content][]precedent // the records of writes with a doubt
	others   map[content][]precedent
	expected map[content]bool // the client had a known reason to send such a record again
	found    []Copy
}

// findCopies returns the copies among the writes of a topic. Those that are not proven are only known to be equal.
func findCopies(all []event.Event, writes []*write, attempts []*attempt) []Copy {
	m := matcher{all: all, doubted: map[content][]precedent{}, others: map[content][]precedent{}, expected: map[content]bool{}}
	for _, a := range attempts {
		for _, digest := range a.digests {
			m.expected[content{a.Client, digest}] = true
		}
	}
	anyHeld := slices.ContainsFunc(writes, func(w *write) bool { return w.held >= 0 })
	for _, w := range writes {
		var own []precedent
		for _, r := range w.records {
			own = append(own, precedent{w, r, m.match(w, r)})
		}
		for _, c := range own {
			switch key := (content{w.Client, c.digest}); {
			case w.recognized && w.doubt != Forgotten:
			case w.doubt != "":
				m.doubted[key] = append(m.doubted[key], c)
				m.expected[key] = true
			case w.closes, w.ProducerID < 0 && (anyHeld || w.evidence >= 0):
				m.others[key] = append(m.others[key], c)
			}
		}
	}
	return m.found
}

// match notes the record r of w if it repeats a precedent, and returns the place of its original, or else its own.
func (m *matcher) match(w *write, r fingerprint) recordPlace {
	key, own := content{w.Client, r.digest}, recordPlace{w.Partition, r.offset}
	for _, candidates := range []map[content][]precedent{m.doubted, m.others} {
		list := candidates[key]
		for len(list) > 0 && w.At-list[0].At > int64(retryTime) && list[0].doubt != Forgotten {
			list = list[1:]
			candidates[key] = list
		}
		for i, c := range list[:min(len(list), maxCandidates)] {
			cause, evidence := m.judge(c, w, r)
			if cause == "" {
				continue
			}
			copy(list[1:], list[:i])
			candidates[key] = list[1:]
			m.note(Copy{w.Topic, c.original.Partition, w.Partition, c.original.Offset, r.offset, 1, cause, c.at, w.at, evidence})
			if cause == Reconnected || cause == Delayed {
				return own
			}
			return c.original
		}
	}
	return own
}

// judge returns why the record r of w repeats the equal record c, and the index of the event that shows it. The cause is "" if
// nothing suggests a retry.
func (m *matcher) judge(c precedent, w *write, r fingerprint) (cause Cause, evidence int) {
	moved := connectionOf(c.Event) != connectionOf(w.Event)
	switch {
	case c.Principal != w.Principal && c.doubt != DeliveredTwice: // the proxy repeats a request with its own login
	case c.Partition != w.Partition && r.keyed, sameRequest(c.Event, w.Event):
	case c.doubt != "":
		if c.isRepeatedBy(w) {
			return c.doubt, c.evidence
		}
	case w.ProducerID >= 0:
	case moved && w.held >= 0 && m.overtook(c.write, w):
		return GaveUp, w.held
	case m.expected[content{w.Client, r.digest}]:
	case !moved && c.evidence >= 0 && w.evidence >= 0 && holdsBack(&m.all[c.evidence]):
		return Delayed, c.evidence
	case !moved || c.until > w.at, c.Partition != w.Partition && c.evidence < 0:
	case c.evidence >= 0 && c.timestamp == r.timestamp && r.timestamp >= 0: // the failure may have destroyed a response on its way
		return SentAgain, c.evidence
	case c.closes && w.opens:
		return Reconnected, c.evidence
	}
	return "", -1
}

// isRepeatedBy reports whether the doubt of w explains equal records in the write later.
func (w *write) isRepeatedBy(later *write) bool {
	moved := connectionOf(w.Event) != connectionOf(later.Event)
	switch w.doubt {
	case Forgotten:
		return sequenceOf(w.Event) == sequenceOf(later.Event)
	case CommitRepeated, Delayed:
		return later.transaction != nil && later.transaction != w.transaction && later.transaction.committed
	case DeliveredTwice:
		return moved && w.Correlation == later.Correlation
	case ErrorAfterAppend:
		return later.at > w.evidence
	}
	return moved
}

// overtook reports whether w was stored while a fault held the write late back, whose connection was not used afterwards.
func (m *matcher) overtook(w, late *write) bool {
	fault := &m.all[late.held]
	return w.At > fault.At-int64(fault.Took) && m.all[late.until].At-late.At <= moment
}

// note adds a copy of one record to the result, as a part of the newest range if it continues that.
func (m *matcher) note(c Copy) {
	if len(m.found) > 0 {
		last := &m.found[len(m.found)-1]
		continues := last.FirstPartition == c.FirstPartition && last.First+last.Count == c.First && last.Second+last.Count == c.Second
		if continues && last.later == c.later && last.Cause == c.Cause {
			last.Count++
			return
		}
	}
	m.found = append(m.found, c)
}

// proven reports whether the records are known to be copies, and not only equal.
func (c *Copy) proven() bool { return c.Cause != Reconnected && c.Cause != Delayed }

// originalOf returns the place of the record that the one at p repeats, if c contains p.
func (c *Copy) originalOf(p recordPlace) (recordPlace, bool) {
	n := p.Offset - c.Second
	return recordPlace{c.FirstPartition, c.First + n}, p.Partition == c.Partition && n >= 0 && n < c.Count
}

// copyOf returns the place of the record in c that repeats the one at p, if there is one.
func (c *Copy) copyOf(p recordPlace) (recordPlace, bool) {
	n := p.Offset - c.First
	return recordPlace{c.Partition, c.Second + n}, p.Partition == c.FirstPartition && n >= 0 && n < c.Count
}
