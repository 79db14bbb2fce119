package conformance

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A placement is where in the log a state lies when the disruption comes.
type placement string

const (
	newestSegment placement = "newest segment"
	olderSegment  placement = "older segment"
	afterDeletion placement = "after DeleteRecords"
)

const (
	segmentTime = time.Minute // segment.ms of a state's topic
	filler      = "filler"    // begins the values of records that the checks ignore
	tombstone   = "null"      // "key=null" stands for a record with a null value

	// lastingTimeout is the timeout, in ms, of a transaction that must stay open during a restart.
	lastingTimeout = 600_000
)

// A state is one instance of a stateRule: a partition of its own, with one placement and one transaction protocol.
//
// The same state and check serve a crash, a new leader and compaction. A check requires only what a
// client needs, so any final error counts as a rejection. The cases of a crash share one restart,
// which can take a minute.
type state struct {
	t         *T
	log       partition
	placement placement
	tv        int      // 0 if the rule has no transactions
	start     int64    // of the records after the cut
	beforeCut []string // the values that consumers get before that offset
	end       int64    // the offset after the last acknowledged record
	rolls     int
	obsolete  string // the value of a record that the next compaction removes, or ""
	crash     crash  // set before check runs, if that was the disruption
	check     func()
	recheck   func() // runs after a second compaction; may be nil
}

// labeled calls run, and puts the state's protocol and placement before the names of its checks.
func (s *state) labeled(run func()) {
	label := string(s.placement)
	if s.tv != 0 {
		label = fmt.Sprintf("protocol %d, %s", s.tv, label)
	}
	s.t.labeled(label, run)
}

// transactional returns a new producer whose transactions outlast a restart, if the broker allows such a timeout.
func (s *state) transactional() *producer { return s.t.producerWith(s.t.lastingCall(), s.tv) }

// lastingCall returns the InitProducerId of such a producer, with a new transactional id.
func (t *T) lastingCall() initCall {
	c := initCall{txid: t.name("txid"), timeout: lastingTimeout}
	if t.initSettled(c).ErrorCode == codeInvalidTxnTimeout {
		c.timeout = transactionTimeout
	}
	// If the checks do not run, this aborts the open transaction.
	t.undo = append(t.undo, func(w *T) { w.initProducerID(initCall{txid: c.txid}) })
	return c
}

// isRetriable reports whether a producer repeats a request after this error code.
func isRetriable(code int16) bool {
	return isVerificationPending(code) || kerr.IsRetriable(kerr.ErrorForCode(code))
}

// produceFinally sends b until the response is final, and follows the partition's leader as a client does.
func (t *T) produceFinally(p partition, c call, b batch) (result kmsg.ProduceResponseTopicPartition) {
	t.settle("Produce", isRetriable, func() int16 {
		if result = t.produce(p, c, b); result.ErrorCode == codeNotLeaderOrFollower {
			t.awaitLeaders(p.topic)
		}
		return result.ErrorCode
	})
	return result
}

// produce sends b to the state's partition, until the response is final.
func (s *state) produce(c call, b batch) kmsg.ProduceResponseTopicPartition {
	result := s.t.produceFinally(s.log, c, b)
	if result.ErrorCode == codeNone {
		s.end = max(s.end, result.BaseOffset+int64(len(b.values)))
	}
	return result
}

// send produces one batch of p at sequence seq. The key of a record is the part of its value before any "=".
func (s *state) send(p *producer, seq int32, values ...string) kmsg.ProduceResponseTopicPartition {
	b := p.batch(seq, 0)
	b.values = values
	for i, text := range values {
		key, value, _ := strings.Cut(text, "=")
		r := kmsg.Record{TimestampDelta64: int64(i), OffsetDelta: int32(i), Key: []byte(key)}
		if value != tombstone {
			r.Value = []byte(text)
		}
		b.packed += string(appendSized(nil, r))
	}
	return s.produce(p.call(), b)
}

// write produces the next batch of p, in its transaction if it has a transactional id, and returns the base offset.
// An error ends the case.
func (s *state) write(p *producer, values ...string) int64 {
	result := s.send(p.begin(s.log), p.next[s.log], values...)
	s.t.mustCode("Produce of "+values[0], result.ErrorCode, codeNone)
	p.next[s.log] += int32(len(values))
	return result.BaseOffset
}

// writeRecords produces one batch without a producer id, with the keys, values and headers of the records.
// An error ends the case.
func (s *state) writeRecords(records ...kmsg.Record) {
	s.t.mustCode("Produce of "+string(records[0].Value), s.produce(call{}, batchOf(records...)).ErrorCode, codeNone)
}

// transact writes a batch for each value, and commits or aborts them. It does not wait for the marker.
func (s *state) transact(p *producer, commit bool, values ...string) {
	for _, value := range values {
		s.write(p, value)
	}
	p.end(commit)
}

// fill writes a record that the checks ignore, and returns its value. All such records have the same key.
func (s *state) fill(at time.Time) string {
	b := plain(fmt.Sprint(filler, "=", s.end))
	b.key, b.timestamp = filler, at.UnixMilli()
	s.t.mustCode("Produce of a filler", s.produce(call{}, b).ErrorCode, codeNone)
	return b.values[0]
}

// roll begins a new segment with a record whose timestamp is more than segment.ms after all others (KIP-33).
func (s *state) roll() {
	s.rolls++
	s.fill(time.Now().Add(time.Duration(2*s.rolls) * segmentTime))
}

// cut ends the first part of the log, from which consumers must get the given values at the checks. Depending on the
// placement, that part stays in the same segment, gets a segment of its own, or is deleted.
func (s *state) cut(values ...string) {
	s.beforeCut = values
	if s.placement == newestSegment {
		s.start = s.end
		return
	}
	s.roll()
	s.start = s.end - 1
	if s.placement == afterDeletion {
		s.t.mustCode("DeleteRecords", s.t.deleteRecords(s.log, s.start).ErrorCode, codeNone)
	}
}

// read returns the values that a consumer gets from s.start on, with those of fillers.
func (s *state) read(isolation int8) []string { return s.readFrom(s.start, isolation) }

// readFrom is like read, but begins at the given offset.
func (s *state) readFrom(offset int64, isolation int8) (values []string) {
	s.t.quietly(func() {
		s.t.readFrom(s.log, offset, isolation, func(f fetched) {
			nameTombstones(f.batches)
			values = append(values, visible(f)...)
		})
	})
	return values
}

func nameTombstones(batches []stored) {
	for _, b := range batches {
		for i, r := range b.records {
			if r.Value == nil {
				b.values[i] = string(r.Key) + "=" + tombstone
			}
		}
	}
}

// committedFrom returns the values that a read_committed consumer gets from offset on, without those of fillers.
func (s *state) committedFrom(offset int64) []string {
	return slices.DeleteFunc(s.readFrom(offset, readCommitted), func(v string) bool { return strings.HasPrefix(v, filler) })
}

// shows checks that a read_committed consumer gets exactly these values after the cut, where a transaction may have
// begun earlier. Unless the records before the cut were deleted, a consumer of the whole log must get those too.
func (s *state) shows(what string, want ...string) {
	s.t.readBack(func() { s.t.equal(what, s.committedFrom(s.start), want) })
	if s.start == 0 || s.placement == afterDeletion {
		return
	}
	defer s.t.wire.Retried(s.t.wire.Mark()) // a recording does not need the second read
	s.t.quietly(func() {
		s.t.readBack(func() { s.t.equal("from offset 0: "+what, s.committedFrom(0), slices.Concat(s.beforeCut, want)) })
	})
}

// showsFinally is like shows, but first waits until no transaction is open.
func (s *state) showsFinally(what string, want ...string) {
	s.t.quietly(func() { s.t.stable(s.log) })
	s.shows(what, want...)
}

// awaitRecords waits until the high watermark covers all acknowledged records. That of a new leader can lag (KIP-207).
func (s *state) awaitRecords() {
	s.t.until("the high watermark covers the acknowledged records", func() (string, bool) {
		latest := s.t.listOffset(s.log, offsetLatest, readUncommitted)
		if latest.ErrorCode != codeNone {
			s.t.awaitLeaders(s.log.topic)
			return codeName(latest.ErrorCode), false
		}
		return fmt.Sprintf("offset %d of %d", latest.Offset, s.end), latest.Offset >= s.end
	})
}

// rejected checks that code is an error.
func (s *state) rejected(what string, code int16) {
	s.t.record(what, code != codeNone, "an error", codeName(code))
}

// tryCommit reports whether p can commit. If the broker refuses, a successor ends the transaction, as in an application.
func (s *state) tryCommit(p *producer) bool {
	code := s.t.settle("EndTxn", isRetriable, func() int16 { return p.endAt(p.endVersion(), true).ErrorCode })
	s.t.observe("EndTxn commit", codeName(code))
	if code != codeNone {
		s.t.producerOf(p.txid, p.tv)
	}
	return code == codeNone
}

// fenced checks that a producer that has a successor can neither write nor commit.
func (s *state) fenced(zombie *producer) {
	if s.tv == 1 {
		s.rejected("zombie AddPartitionsToTxn", s.addPartition(zombie))
	}
	s.rejected("zombie Produce", s.send(zombie, zombie.next[s.log], "zombie").ErrorCode)
	s.rejected("zombie EndTxn commit", zombie.endFinally(true).ErrorCode)
}

// addPartition adds the state's partition to the transaction of p with protocol 1, and returns the final error code.
func (s *state) addPartition(p *producer) int16 {
	return s.t.settle("AddPartitionsToTxn", isRetriable, func() int16 { return p.addPartitions(3, s.log) })
}

// commitsMore checks that p can write value and commit, and that consumers then get the records before and those added.
// A refusal fails its check, but the case goes on: after a successor's abort, consumers must get only the records before.
// If the outcome of the commit is unknown, they may get all of the added ones, or none.
func (s *state) commitsMore(p *producer, value string, before, added []string) {
	written := (s.tv != 1 || s.t.code("AddPartitionsToTxn", s.addPartition(p), codeNone)) &&
		s.t.code("Produce of "+value, s.send(p, p.next[s.log], value).ErrorCode, codeNone)
	all, code := slices.Concat(before, added), int16(codeNone)
	if written {
		if code = p.endFinally(true).ErrorCode; s.t.code("EndTxn commit=true", code, codeNone) {
			s.t.quietly(func() { s.t.awaitCommit(s.log) })
			s.shows("records committed", all...)
			return
		}
	}
	s.t.producerOf(p.txid, p.tv)
	if !isOutcomeUnknown(code) {
		s.shows("records after the refusal", before...)
		return
	}
	s.t.quietly(func() { s.t.stable(s.log) })
	want := before
	s.t.readBack(func() {
		if len(s.committedFrom(s.start)) > len(before) {
			want = all
		}
	})
	s.shows("records after a commit with an unknown outcome", want...)
}
