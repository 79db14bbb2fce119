package conformance

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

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
}, {
	id:          "offset/5",
	title:       "OffsetFetch returns the offset of the last OffsetCommit, also after 6 MB of commits for one group",
	requirement: "KAFKA-5600; CoordinatorLoaderImpl.load",
	areas:       onlyCrash,
	needs:       []Need{api(keyCreateTopics, 0)},
	coordinator: true,
	prepare: func(s *state) func() {
		const last = 60 // Kafka loads offsets with a buffer of 5 MiB
		s.log = s.t.newTopic(25).at(0)
		group, earlier := s.t.newGroup(), []int64{-1}
		mark := s.t.wire.Mark()
		for offset := int64(1); offset < last; offset++ {
			s.commitWithMetadata(group, offset)
			earlier = append(earlier, offset)
		}
		s.t.wire.Retried(mark) // a recording needs only the last commit
		s.commitWithMetadata(group, last)
		return func() { s.t.equal("committed offset", s.caughtUpOffset(group, earlier...), last) }
	},
}}

// commitWithMetadata commits the offset for each partition of the state's topic in one request, with 4,000 bytes of
// metadata each. It skips the case if the broker rejects that much.
func (s *state) commitWithMetadata(group string, offset int64) {
	req := s.t.commitRequest(group, s.log, commitCall{offset: offset, metadata: strings.Repeat("m", 4000)})
	parts := slices.Repeat(req.Topics[0].Partitions, len(s.log.topic.leaders))
	for i := range parts {
		parts[i].Partition = int32(i)
	}
	req.Topics[0].Partitions = parts
	for _, result := range s.t.sendCommit(req) {
		if result.ErrorCode == codeOffsetMetadataTooLarge || result.ErrorCode == kerr.InvalidCommitOffsetSize.Code {
			s.t.skipf("needs %d offsets with 4,000 bytes of metadata each, but OffsetCommit gets %s", len(parts), codeName(result.ErrorCode))
		}
		s.t.mustCode("OffsetCommit", result.ErrorCode, codeNone)
	}
}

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
