package conformance

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// An action is what a step of a sequence does. A broker that lacks its needs runs the sequence without it.
// An action judges whether the broker accepts a request, but not the error code.
type action struct {
	run   func(*sequence, step)
	needs []Need
}

func newAction(run func(*sequence, step), needs ...Need) *action { return &action{run, needs} }

var (
	producerID   = api(keyInitProducerID, 0)
	transactions = append(tv1(), producerID)
	groupOffsets = []Need{api(keyOffsetCommit, 2), api(keyOffsetFetch, 1)}
	inTxnOffsets = slices.Concat(transactions, txnOffsets(1), groupOffsets)

	writePlain      = newAction((*sequence).writePlain)
	writeSegment    = newAction((*sequence).writeSegment, api(keyCreateTopics, 0))
	writeIdempotent = newAction(func(s *sequence, st step) { s.write(s.writer(idempotentWriter), st) }, producerID)
	retryIdempotent = newAction(func(s *sequence, st step) { s.retry(s.writers[idempotentWriter], st) }, producerID)
	bumpIdempotent  = newAction((*sequence).bumpIdempotent, producerID)
	skipSequence    = newAction((*sequence).skipSequence, producerID)

	writeInTxn    = newAction(func(s *sequence, st step) { s.write(s.writer(st.producer), st) }, transactions...)
	retryInTxn    = newAction(func(s *sequence, st step) { s.retry(s.writers[st.producer], st) }, transactions...)
	addToTxn      = newAction(func(s *sequence, st step) { s.add(s.writer(st.producer), s.partition(st)) }, transactions...)
	commitTxn     = newAction(func(s *sequence, st step) { s.end(st, true) }, transactions...)
	abortTxn      = newAction(func(s *sequence, st step) { s.end(st, false) }, transactions...)
	replace       = newAction((*sequence).replace, transactions...)
	bumpTxn       = newAction((*sequence).bumpTxn, append(tv1(), api(keyInitProducerID, 3))...)
	lateWrite     = newAction(late((*sequence).lateWrite), transactions...)
	lateEnd       = newAction(late((*sequence).lateEnd), transactions...)
	lateOffset    = newAction(late((*sequence).lateOffset), inTxnOffsets...)
	commitOffset  = newAction(func(s *sequence, st step) { s.commitOffset(s.nextOffset(st)) }, groupOffsets...)
	offsetInTxn   = newAction((*sequence).offsetInTxn, inTxnOffsets...)
	deleteOffset  = newAction((*sequence).deleteOffset, api(keyOffsetDelete, 0))
	deleteGroup   = newAction((*sequence).deleteGroup, api(keyDeleteGroups, 0))
	deleteTopic   = newAction((*sequence).deleteTopic, api(keyDeleteTopics, 0), api(keyCreateTopics, 0))
	deleteRecords = newAction((*sequence).deleteRecords, api(keyDeleteRecords, 0))
	addPartition  = newAction((*sequence).addPartition, api(keyCreatePartitions, 0))

	commitLower    = newAction(func(s *sequence, st step) { s.commitOffset(s.nextLowerOffset(st)) }, groupOffsets...)
	lowerInTxn     = newAction((*sequence).lowerOffsetInTxn, inTxnOffsets...)
	endInRebalance = newAction((*sequence).endInRebalance, slices.Concat(inTxnOffsets, rebalanceNeeds)...)
	zombieWrite    = newAction(ofZombie(writeInTxn, (*sequence).zombieWrite), transactions...)
	zombieOffset   = newAction(ofZombie(offsetInTxn, (*sequence).zombieOffset), inTxnOffsets...)
	zombieEnd      = newAction(ofZombie(writeInTxn, func(s *sequence, z *zombie, st step) { s.zombieEnd(z, st.n < 8) }), transactions...)
	timeOut        = newAction((*sequence).timeOut, inTxnOffsets...)

	check = newAction(func(s *sequence, _ step) { s.check() })
	// restart is where a sequence waits for the crash. Without one, it is only a check.
	restart = newAction(func(s *sequence, st step) {
		if len(s.partitions()) == 0 { // a topic shows whether the broker keeps any data
			s.partition(st)
		}
		s.check()
	})
)

// fill gives b one or two new values, and the time of the sequence's newest segments.
func (s *sequence) fill(b batch, st step) batch {
	for range 1 + st.n%2 {
		s.lastValue++
		b.values = append(b.values, fmt.Sprint("v", s.lastValue))
	}
	b.timestamp = time.Now().Add(time.Duration(2*s.rolls) * segmentTime).UnixMilli()
	return b
}

// store adds an acknowledged batch to the model.
func (s *sequence) store(b *storedBatch) {
	log := s.logOf(b.to)
	if b.offset < log.end() {
		s.t.fatalf("base offset of a new batch", fmt.Sprint("at least ", log.end()), "%d", b.offset)
	}
	log.append(b.offset, b.values, b.tx)
}

func (s *sequence) writePlain(st step) {
	b := &storedBatch{to: s.partition(st), batch: s.fill(plain(), st)}
	s.say("Write %s to %s without a producer id.", strings.Join(b.values, " and "), s.nameOf(b.to))
	result := s.t.produceFinally(b.to, b.call, b.batch)
	s.t.requireCode("Produce", result.ErrorCode, codeNone)
	b.offset = result.BaseOffset
	s.store(b)
}

// writeSegment begins a new segment, as state.roll does. Kafka rejects timestamps that are an hour ahead.
func (s *sequence) writeSegment(st step) {
	if s.configs != nil && time.Duration(2*s.rolls)*segmentTime < time.Hour/2 {
		s.partition(st)
		s.say("Let the timestamps jump by more than segment.ms.")
		s.rolls++
		s.writePlain(st)
	}
}

// add adds p to the transaction of w, if its protocol requires that, and reports whether the transaction goes on.
func (s *sequence) add(w *writer, p partition) bool {
	if w.tv != 1 || slices.Contains(w.transaction().partitions, p) {
		return true
	}
	s.say("Add %s to the transaction of %s.", s.nameOf(p), w.name)
	w.tx.partitions = append(w.tx.partitions, p)
	return s.accepted(w, "AddPartitionsToTxn", s.addPartitionOf(w.current, p), false)
}

// addPartitionOf sends AddPartitionsToTxn, and returns the final error code.
func (s *sequence) addPartitionOf(by *producer, p partition) int16 {
	return s.t.settle("AddPartitionsToTxn", isRetriable, func() int16 { return by.addPartitions(3, p) })
}

func (s *sequence) write(w *writer, st step) { s.writeTo(w, s.partition(st), st) }

func (s *sequence) writeTo(w *writer, p partition, st step) {
	if !s.add(w, p) {
		return
	}
	b := &storedBatch{to: p, call: w.current.call(), batch: s.fill(w.current.batch(w.current.next[p], 0), st)}
	how := "with the idempotent producer"
	if w.tv != 0 {
		b.tx, how = w.transaction(), "in the transaction of"
	}
	s.say("Write %s to %s %s %s.", strings.Join(b.values, " and "), s.nameOf(p), how, w.name)
	result := s.t.produceFinally(p, b.call, b.batch)
	if s.accepted(w, "Produce", result.ErrorCode, s.mayRejectWrite(w, p)) {
		b.offset = result.BaseOffset
		s.store(b)
		w.sent = append(w.sent, b)
		w.current.next[p] += int32(len(b.values))
	}
}

// newest returns the last batch of w's current epoch in p, or nil. The sequences of a new topic begin at 0.
func (w *writer) newest(p partition) *storedBatch {
	for _, b := range slices.Backward(w.sent) {
		if b.producerID == w.current.id && b.producerEpoch == w.current.epoch && b.to == p {
			return b
		}
	}
	return nil
}

// mayRejectWrite reports whether Kafka can reject the next batch of w for p, or a broker may that knows more.
func (s *sequence) mayRejectWrite(w *writer, p partition) bool {
	isPredecessor := func(other partition) bool { return other != p && keyOf("", other) == keyOf("", p) }
	last := w.newest(p)
	beganInDeletedTopic := w.tx.isOpen() && slices.ContainsFunc(w.tx.partitions, isPredecessor)
	return beganInDeletedTopic || w.retriedLate == w.current || last != nil && s.isForgotten(last)
}

// isForgotten reports whether the broker need not know b: its topic is deleted, or it was deleted before the restart.
func (s *sequence) isForgotten(b *storedBatch) bool {
	return !slices.Contains(s.partitions(), b.to) || b.offset < s.logOf(b.to).forgottenBelow
}

// retry repeats a batch of w, which may be nil: usually the newest. The broker may reject an older one, but not store it.
func (s *sequence) retry(w *writer, st step) {
	if w == nil || len(w.sent) == 0 {
		return
	}
	b := w.sent[max(0, len(w.sent)-1-max(0, st.n-5))]
	if s.isForgotten(b) {
		return
	}
	s.say("Repeat the batch of %s that begins with %s.", w.name, b.values[0])
	result := s.t.produceFinally(b.to, b.call, b.batch)
	if w.tv == 1 && b.tx.ended && b.producerEpoch == w.current.epoch {
		w.retriedLate = w.current
	}
	switch isNewest := b == w.newest(b.to) && (b.tx == nil || b.tx.isOpen()); {
	case result.ErrorCode == codeNone && result.BaseOffset >= 0 && result.BaseOffset != b.offset:
		s.t.fatalf("records that the retries added", fmt.Sprint("the batch at offset ", b.offset), "a copy at offset %d", result.BaseOffset)
	case isNewest && result.ErrorCode != kerr.DuplicateSequenceNumber.Code:
		s.accepted(w, "retry of the newest batch", result.ErrorCode, false)
	}
}

// bumpIdempotent raises the epoch without a request, as the idempotent producers of Java and librdkafka do.
func (s *sequence) bumpIdempotent(step) {
	if w := s.writers[idempotentWriter]; w != nil {
		s.say("Raise the epoch of %s.", w.name)
		w.become(&producer{t: s.t, id: w.current.id, epoch: w.current.epoch + 1, next: map[partition]int32{}})
	}
}

func (s *sequence) skipSequence(st step) {
	w := s.writers[[]int{st.producer, idempotentWriter}[st.n%2]]
	if w == nil {
		return
	}
	p := s.partition(st)
	if last := w.newest(p); last != nil && !s.isForgotten(last) && (last.tx == nil || last.tx.isOpen() && !last.tx.mayBeAborted()) {
		s.say("Skip a sequence number of %s in %s.", w.name, s.nameOf(p))
		b := s.fill(w.current.batch(w.current.next[p]+1, 0), st)
		s.rejected("Produce after a gap", s.t.produceFinally(p, w.current.call(), b).ErrorCode)
	}
}

func (s *sequence) end(st step, commit bool) {
	if w := s.writers[st.producer]; w != nil && w.tx.isOpen() {
		s.say("%s the transaction of %s.", map[bool]string{true: "Commit", false: "Abort"}[commit], w.name)
		mayBeAborted := w.tx.mayBeAborted()
		s.sawAbort = !s.accepted(w, "EndTxn", w.tryEnd(commit), mayBeAborted) || s.sawAbort
	}
}

// replace starts a new instance of a producer, which sometimes has the other protocol.
func (s *sequence) replace(st step) {
	if w := s.writers[st.producer]; w != nil {
		if st.n%2 == 1 {
			w.tv = min(3-w.tv, s.newestProtocol())
		}
		s.start(w)
	}
}

func (s *sequence) bumpTxn(st step) {
	w := s.writer(st.producer)
	s.bump(w, s.newestProtocol() == 1 && w.tx.isOpen()) // Kafka fences it by the abort that the request itself has caused
}

// bump lets w ask for its next epoch. If the broker may fence it and does, a new instance takes over.
func (s *sequence) bump(w *writer, mayFence bool) {
	s.say("Send InitProducerId with the producer id and the epoch of %s.", w.name)
	c := w.current.resumeCall()
	c.timeout = w.call.timeout
	if resp := s.t.initSettled(c); s.accepted(w, "InitProducerId with its own epoch", resp.ErrorCode, mayFence) {
		w.become(&producer{t: s.t, txid: c.txid, id: resp.ProducerID, epoch: resp.ProducerEpoch, tv: w.tv, next: map[partition]int32{}})
	}
}

func (s *sequence) deleteTopic(st step) {
	tp := s.topics[st.topic]
	if tp == nil || s.deleted[st.topic] || !s.canDelete(ofTopic(tp)) {
		return
	}
	s.say("Delete the topic %s.", s.short(tp.name))
	s.t.requireCode("DeleteTopics", s.t.deleteTopic(tp), codeNone)
	s.t.topics = slices.DeleteFunc(s.t.topics, func(other *topic) bool { return other.name == tp.name })
	s.deleted[st.topic] = true
	s.t.gone(tp)
	hadOffsets := s.isCommitted(ofTopic(tp)) || s.pending(ofTopic(tp)) != nil
	if s.deleteOffsets(ofTopic(tp)); hadOffsets { // the coordinators delete them later
		s.check()
	}
}

func ofTopic(tp *topic) func(offsetKey) bool {
	return func(key offsetKey) bool { return key.topic == tp.name }
}

// deleteRecords keeps up to three records, so it can split a batch or a transaction.
func (s *sequence) deleteRecords(st step) {
	p := s.partition(st)
	log := s.logOf(p)
	last := len(log.records) - 1 - st.n%4
	if last < 0 || log.records[last].offset < log.start {
		return
	}
	log.start = log.records[last].offset + 1
	s.say("Delete the records of %s below offset %d.", s.nameOf(p), log.start)
	code := s.t.settle("DeleteRecords", isRetriable, func() int16 { return s.t.deleteRecords(p, log.start).ErrorCode })
	s.t.requireCode("DeleteRecords", code, codeNone)
}

func (s *sequence) addPartition(st step) {
	if tp := s.partition(st).topic; len(tp.leaders) == 1 {
		s.say("Add a second partition to %s.", s.short(tp.name))
		s.t.requireCode("CreatePartitions", s.t.createPartitions(tp.name, 2), codeNone)
		s.t.until("metadata and leaders of "+tp.name, func() (string, bool) { return s.t.located(tp, 2) })
	}
}
