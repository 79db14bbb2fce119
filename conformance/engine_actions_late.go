package conformance

import (
	"slices"
	"strings"
	"time"
)

// These actions of a sequence send the requests of an epoch that has ended. None of them may change what consumers get.

// late returns the body of an action that sends a request of a producer's previous epoch. It first waits for the markers,
// because until then Kafka can add a write or an offset to the transaction that has ended.
func late(send func(s *sequence, w *writer, st step)) func(*sequence, step) {
	return func(s *sequence, st step) {
		if w := s.writers[st.producer]; w != nil && w.previous != nil {
			s.partition(st)
			s.awaitMarkers()
			send(s, w, st)
		}
	}
}

// awaitMarkers waits until the transactions that have ended are complete. Consumers do not see that for deleted records and offsets.
func (s *sequence) awaitMarkers() {
	if !s.t.cluster.offers(keyDescribeTransactions) {
		s.check()
		return
	}
	for _, w := range s.writers {
		if w != nil && w.tx != nil {
			s.t.until("the transaction ends", func() (string, bool) {
				state := s.t.describeTransaction(w.call.txid).State
				return state, !strings.HasPrefix(state, "Prepare")
			})
		}
	}
}

func (s *sequence) lateWrite(w *writer, st step) {
	p, old := s.partition(st), w.previous
	s.say("Write to %s with the previous epoch of %s.", s.nameOf(p), w.name)
	s.rejected("Produce with an old epoch", s.t.produceFinally(p, old.call(), s.fill(old.batch(old.next[p], 0), st)).ErrorCode)
}

// lateEnd allows any response. The next check shows whether the request had an effect.
func (s *sequence) lateEnd(w *writer, st step) {
	s.say("Send EndTxn commit=%t with the previous epoch of %s.", st.n%2 == 0, w.name)
	w.previous.endFinally(st.n%2 == 0)
}

func (s *sequence) lateOffset(w *writer, st step) {
	p, key, offset := s.nextOffset(st)
	if s.dropsPendingOffset(key) {
		return
	}
	s.say("Send the offset %d of %s with the previous epoch of %s.", offset, s.describe(key), w.name)
	s.rejected("TxnOffsetCommit with an old epoch", s.sendOffset(w.previous, key.group, p, offset))
}

// dropsPendingOffset reports whether a late TxnOffsetCommit for key may drop a pending offset. Kafka 3 does that,
// although it rejects the request.
func (s *sequence) dropsPendingOffset(key offsetKey) bool {
	return s.isKafka3() && s.offset(key, true).code != codeNone
}

// A zombie is an instance of a transactional producer that was fenced, by a successor or by a timeout, and has not noticed.
// Like a client, it first adds a partition or a group to its transaction, and gives up if that fails.
type zombie struct {
	*producer
	name    string
	aborted *transaction // the one that was open when it was fenced, or nil
}

// fence makes the current instance of w its zombie, unless it is that already. The caller must start the next epoch.
func (w *writer) fence(name string) {
	if w.current == nil || w.zombie != nil && w.zombie.producer == w.current {
		return
	}
	w.zombie = &zombie{producer: w.current, name: name + " " + w.name}
	if w.tx.isOpen() {
		w.zombie.aborted = w.tx
		w.finish(w.tx, false)
	}
}

// ofZombie returns the body of an action that sends a request of a zombie. If the producer has none, and otherwise
// sometimes, it first replaces an instance that has just done the action last.
func ofZombie(last *action, send func(s *sequence, z *zombie, st step)) func(*sequence, step) {
	return func(s *sequence, st step) {
		w := s.writer(st.producer)
		if w.zombie == nil || st.n%3 == 0 {
			last.run(s, st)
			s.replace(st)
		}
		s.partition(st)
		s.awaitMarkers()
		send(s, w.zombie, st)
	}
}

func (s *sequence) zombieWrite(z *zombie, st step) {
	p := s.partition(st)
	s.say("Write to %s with %s.", s.nameOf(p), z.name)
	isAdded := z.tv == 2 || z.aborted != nil && slices.Contains(z.aborted.partitions, p)
	if !isAdded && s.addPartitionOf(z.producer, p) != codeNone {
		return
	}
	b := s.fill(z.batch(z.next[p], 0), st)
	s.rejected("Produce of a fenced producer", s.t.produceFinally(p, z.call(), b).ErrorCode)
}

func (s *sequence) zombieOffset(z *zombie, st step) {
	p, key, offset := s.nextOffset(st)
	if s.dropsPendingOffset(key) {
		return
	}
	s.say("Send the offset %d of %s with %s.", offset, s.describe(key), z.name)
	isAdded := z.tv == 2 || z.aborted.hasOffsetsOf(key.group)
	if !isAdded && s.addGroupOf(z.producer, key.group) != codeNone {
		return
	}
	s.rejected("TxnOffsetCommit of a fenced producer", s.sendOffset(z.producer, key.group, p, offset))
}

// zombieEnd allows any response, except that the broker must not confirm the commit of a transaction that it has aborted.
func (s *sequence) zombieEnd(z *zombie, commit bool) {
	s.say("Send EndTxn commit=%t with %s.", commit, z.name)
	code := z.endFinally(commit).ErrorCode
	if commit && z.aborted != nil {
		s.rejected("commit of a transaction that the broker has aborted", code)
	}
}

// timeOut lets a transaction with a record, an offset or both time out. Its producer goes on, and tries to commit.
// Then it asks for a new epoch, or a new instance takes over.
func (s *sequence) timeOut(st step) {
	const timeout = time.Second
	w := s.writer(st.producer)
	s.partition(st)
	// Other transactions can block the partitions and offsets of the sequence, so only this one always shows the abort.
	witness := s.t.newTopic(1).at(0)
	s.say("Create the topic %s.", s.short(witness.topic.name))
	lasting := w.call.timeout
	w.call.timeout = int32(timeout.Milliseconds())
	s.say("Give the next instance of %s a timeout of %v.", w.name, timeout)
	s.start(w)
	tx := w.transaction()
	w.call.timeout = lasting

	s.writeTo(w, witness, st)
	if st.n%3 != 0 && tx.isOpen() {
		s.write(w, st)
	}
	if st.n%3 != 1 && tx.isOpen() {
		s.offsetInTxn(st)
	}
	if !tx.isOpen() { // a rejected request has ended it early
		return
	}
	s.say("Wait until the transaction of %s has timed out.", w.name)
	s.t.awaitAbort(witness, timeout)
	w.fence("the timed-out instance of")
	s.awaitMarkers()

	next := st
	next.topic = st.n / 6 // so the partition is sometimes new to the transaction
	if st.index == 0 {
		s.zombieWrite(w.zombie, next)
	} else {
		s.zombieOffset(w.zombie, next)
	}
	s.zombieEnd(w.zombie, true)
	s.check()
	if st.n%2 == 0 && s.t.cluster.missing(bumpTxn.needs) == "" {
		s.bump(w, true) // only some releases of Kafka allow that after a timeout
	} else {
		s.start(w)
	}
}
