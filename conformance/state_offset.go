package conformance

import "slices"

var offsetStateRules = []stateRule{{
	id:          "offset/1",
	title:       "OffsetFetch returns the offset of the last OffsetCommit",
	requirement: "OffsetMetadataManager.replay",
	areas:       onlyCrash,
	coordinator: true,
	prepare: func(s *state) func() {
		group := s.t.newGroup()
		for _, offset := range []int64{7, 3} {
			s.t.mustCode("OffsetCommit", s.t.commitOffset(group, s.log, commitCall{offset: offset}), codeNone)
		}
		return func() { s.t.equal("committed offset", s.caughtUpOffset(group, -1, 7), 3) }
	},
}, {
	id:          "offset/2",
	title:       "OffsetFetch returns the offset of a committed transaction, and not that of an aborted one",
	requirement: "KIP-98; OffsetMetadataManager.replayEndTransactionMarker",
	areas:       onlyCrash,
	protocols:   (*T).offsetProtocols,
	needs:       []Need{api(keyOffsetFetch, 7)},
	coordinator: true,
	prepare: func(s *state) func() {
		p, group := s.pendingOffset()
		p.end(false)
		return func() { s.t.equal("committed offset", s.t.settledOffset(group, s.log), 3) }
	},
}, {
	id:          "offset/3",
	title:       "a pending offset stays unstable while its transaction can commit, and is committed only together with the records",
	requirement: "KIP-98, KIP-447; OffsetMetadataManager.replay, hasPendingTransactionalOffsets",
	areas:       onlyCrash,
	protocols:   (*T).offsetProtocols,
	needs:       []Need{api(keyOffsetFetch, 7)},
	coordinator: true,
	prepare: func(s *state) func() {
		p, group := s.pendingOffset()
		return func() {
			s.t.equal("offset before EndTxn", s.caughtUpOffset(group, -1), 3)
			stable := s.t.fetchOffset(group, s.log, true)
			if !s.tryCommit(p) {
				s.t.equal("offset after the rejected commit", s.t.settledOffset(group, s.log), 3)
				s.showsFinally("records after the rejected commit")
				return
			}
			s.t.code("OffsetFetch with require_stable before the commit", stable.code, codeUnstableOffsetCommit)
			s.t.equal("offset after the commit", s.t.settledOffset(group, s.log), 7)
			s.showsFinally("records after the commit", "open")
		}
	},
}, {
	id:          "offset/4",
	title:       "InitProducerId discards a pending offset, and the successor's commit does not bring it back",
	requirement: "KIP-98, KIP-447; OffsetMetadataManager.replayEndTransactionMarker",
	areas:       onlyCrash,
	protocols:   (*T).offsetProtocols,
	needs:       []Need{api(keyOffsetFetch, 7)},
	coordinator: true,
	prepare: func(s *state) func() {
		old, group := s.pendingOffset()
		other := s.t.oneLog()
		return func() {
			p := s.t.producerOf(old.txid, s.tv)
			s.t.equal("offset after the abort", s.t.settledOffset(group, s.log), 3)
			s.t.awaitLeaders(other.topic)
			p.addOffset(group, other, 1, nil)
			p.end(true)
			s.t.equal("the successor's offset of another topic", s.t.settledOffset(group, other), 1)
			s.t.equal("offset after the successor's commit", s.t.settledOffset(group, s.log), 3)
		}
	},
}}

// caughtUpOffset returns the result of OffsetFetch without require_stable, once it is none of the group's earlier offsets,
// or else the last result before the deadline. Kafka serves that request at the high watermark of __consumer_offsets,
// which can lag after a crash of a cluster.
func (s *state) caughtUpOffset(group string, earlier ...int64) string {
	last, caughtUp := s.t.poll(s.t.waitLimit(), func() (string, bool) {
		c := s.t.fetchOffset(group, s.log, false)
		return c.offsetOrError(), c.code != codeNone || !slices.Contains(earlier, c.offset)
	})
	if !caughtUp {
		s.t.patience = 0 // the broker has had its time to load, and a second such wait would exceed that of the case
	}
	return last
}

// pendingOffset returns a producer that has committed offset 3 for the group. Its open transaction has offset 7 and
// the record "open".
func (s *state) pendingOffset() (p *producer, group string) {
	p, group = s.transactional(), s.t.newGroup()
	p.addOffset(group, s.log, 3, nil)
	p.end(true)
	s.t.settledOffset(group, s.log)
	s.write(p, "open")
	p.addOffset(group, s.log, 7, nil)
	return p, group
}
