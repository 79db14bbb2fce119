package conformance

// These actions of a sequence commit and delete the offsets of groups.

// nextOffset returns the partition and the key of a step, and an offset that is higher than all earlier ones.
func (s *sequence) nextOffset(st step) (partition, offsetKey, int64) {
	p := s.partition(st)
	key := keyOf(s.group(st), p)
	s.lastValue++
	s.send(key, s.lastValue)
	return p, key, s.lastValue
}

// nextLowerOffset is like nextOffset, with an offset below the committed one. If there is none, it first commits one.
func (s *sequence) nextLowerOffset(st step) (partition, offsetKey, int64) {
	p := s.partition(st)
	key := keyOf(s.group(st), p)
	if s.lowerOffset(key) == noOffset {
		s.lastValue++ // leaves an offset unused
		s.commitOffset(s.nextOffset(st))
	}
	offset := s.lowerOffset(key)
	s.send(key, offset)
	return p, key, offset
}

// addGroupOf sends AddOffsetsToTxn, and returns the final error code.
func (s *sequence) addGroupOf(by *producer, group string) int16 {
	return s.t.settle("AddOffsetsToTxn", isRetriable, func() int16 { return by.addOffsets(4, group) })
}

func (s *sequence) sendOffset(by *producer, group string, p partition, offset int64) int16 {
	return s.t.settle("TxnOffsetCommit", isRetriable, func() int16 { return by.commitOffset(by.offsetVersion(), group, p, offset, nil) })
}

func (s *sequence) commitOffset(p partition, key offsetKey, offset int64) {
	s.say("Commit the offset %d of %s.", offset, s.describe(key))
	call := commitCall{offset: offset, epoch: -1}
	code := s.t.settle("OffsetCommit", isRetriable, func() int16 { return s.t.commitOffset(key.group, p, call) })
	s.t.requireCode("OffsetCommit", code, codeNone)
	s.commit(key, offset)
}

func (s *sequence) offsetInTxn(st step) {
	p, key, offset := s.nextOffset(st)
	s.addOffset(s.writer(st.producer), p, key, offset)
}

func (s *sequence) lowerOffsetInTxn(st step) {
	p, key, offset := s.nextLowerOffset(st)
	s.addOffset(s.writer(st.producer), p, key, offset)
}

func (s *sequence) addOffset(w *writer, p partition, key offsetKey, offset int64) {
	s.say("Send the offset %d of %s in the transaction of %s.", offset, s.describe(key), w.name)
	tx := w.transaction()
	if w.tv == 1 && !s.accepted(w, "AddOffsetsToTxn", s.addGroupOf(w.current, key.group), false) {
		return
	}
	if s.accepted(w, "TxnOffsetCommit", s.sendOffset(w.current, key.group, p, offset), false) {
		tx.offsets[key] = offset
	}
}

// endInRebalance ends a transaction with an offset while its group is in a rebalance: by a commit, an abort or a successor.
func (s *sequence) endInRebalance(st step) {
	w, group := s.writer(st.producer), s.group(st)
	if !w.tx.isOpen() || !w.tx.hasOffsetsOf(group) {
		s.offsetInTxn(st)
	}
	phase := []string{preparingRebalance, completingRebalance}[st.n/6]
	s.say("Let members join the group %s, and keep it in the state %s.", s.short(group), phase)
	s.t.duringRebalance(group, phase, func() {
		s.check() // a member that has just joined must wait for the pending offset
		switch st.n % 6 {
		case 0, 1, 2:
			s.end(st, true)
		case 3, 4:
			s.end(st, false)
		default:
			s.start(w)
		}
		s.check() // waits for the marker
		s.say("Let the members leave the group %s.", s.short(group))
	})
}

func (s *sequence) deleteOffset(st step) {
	p := s.partition(st)
	key := keyOf(s.group(st), p)
	if matches := func(other offsetKey) bool { return other == key }; s.canDelete(matches) {
		s.say("Delete the offset of %s.", s.describe(key))
		code := s.t.settle("OffsetDelete", isRetriable, func() int16 { return s.t.deleteOffset(key.group, p) })
		s.offsetsDeleted("OffsetDelete", code, matches)
	}
}

func (s *sequence) deleteGroup(st step) {
	group := s.group(st)
	if matches := func(key offsetKey) bool { return key.group == group }; s.canDelete(matches) {
		s.say("Delete the group %s.", s.short(group))
		s.offsetsDeleted("DeleteGroups", s.t.deleteGroup(group), matches)
	}
}

// canDelete reports whether a step may delete the offsets that match. In Kafka 3, a restart brings pending ones back.
func (s *sequence) canDelete(matches func(offsetKey) bool) bool {
	if !s.isKafka3() || !s.t.crashComes || s.restarted {
		return true
	}
	s.awaitMarkers()
	return s.pending(matches) == nil
}

// offsetsDeleted applies the response to a deletion. The broker may reject it if none of its offsets is committed.
func (s *sequence) offsetsDeleted(request string, code int16, matches func(offsetKey) bool) {
	switch {
	case code == codeNone, code == codeGroupIDNotFound && s.isCommitted(matches): // an attempt that timed out can have done it
		s.deleteOffsets(matches)
	case s.isCommitted(matches):
		s.t.requireCode(request, code, codeNone)
	default:
		s.say("The broker returns %s, as it may.", codeName(code))
	}
}
