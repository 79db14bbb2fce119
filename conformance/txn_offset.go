package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var txnOffsetCases = []Case{{
	ID:          "txn/offset/1",
	Title:       "TxnOffsetCommit v6 takes topic ids, and distinguishes UNKNOWN_TOPIC_ID, GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH",
	Requirement: "KIP-1319; GroupMetadataManager, ConsumerGroup.validateOffsetCommit",
	Alone:       true,
	Needs:       append(append(newGroups(), tv2()...), api(keyTxnOffsetCommit, 6)),
	Run: func(t *T) {
		log, p := t.oneLog(), t.transactional(2)
		ghost := &topic{id: [16]byte{1, 2, 3}}
		req := newest(t, kmsg.NewPtrTxnOffsetCommitRequest(), 6)
		req.TransactionalID = p.txid
		req.Group = t.newGroup()
		req.ProducerID = p.id
		req.ProducerEpoch = p.epoch
		req.Generation = -1
		for _, part := range []partition{ghost.at(0), log} {
			req.Topics = append(req.Topics, kmsg.TxnOffsetCommitRequestTopic{
				TopicID:    part.topic.id,
				Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: 0, Offset: 5}, {Partition: 9, Offset: 5}},
			})
		}
		codes := map[string]int16{}
		t.coordinate(groupCoordinator, req.Group, func(node int32) (last int16) {
			for _, tp := range rpc[*kmsg.TxnOffsetCommitResponse](t, node, req).Topics {
				for _, part := range tp.Partitions {
					codes[fmt.Sprint(tp.TopicID == ghost.id, part.Partition)] = part.ErrorCode
					last = part.ErrorCode
				}
			}
			return last
		})
		t.code("an unknown id, partition 0", codes["true 0"], codeUnknownTopicID)
		t.code("an unknown id, partition 9", codes["true 9"], codeUnknownTopicID)
		t.code("a topic, partition 9 of 1", codes["false 9"], codeUnknownTopicOrPartition)
		t.code("a topic, partition 0", codes["false 0"], codeNone)
		for version, want := range map[int16]int16{5: codeIllegalGeneration, 6: codeGroupIDNotFound} {
			nobody := &member{t: t, id: "nobody", generation: 3}
			t.code(fmt.Sprintf("version %d, epoch 3 of a group that does not exist", version), p.commitOffset(version, t.newGroup(), log, 5, nobody), want)
		}
		group := t.newGroup()
		c := t.newConsumer(group, "", log.topic).alone(1)
		for version, want := range map[int16]int16{5: codeIllegalGeneration, 6: codeStaleMemberEpoch} {
			t.code(fmt.Sprintf("version %d, an epoch that a consumer does not have yet", version), p.commitOffset(version, group, log, 5, c.as(c.epoch+1)), want)
		}
		t.code("the consumer's epoch", p.commitOffset(6, group, log, 7, c.as(c.epoch)), codeNone)
		p.end(true)
		t.equal("committed offset", t.settledOffset(group, log), 7)
		t.equal("committed offset of the first group", t.settledOffset(req.Group, log), 5)
		t.code("leave", c.leave(), codeNone)
	},
}, {
	ID:          "txn/offset/2",
	Title:       "if a transaction sends two offsets of one partition, a commit stores the last, an abort neither, and both leave it stable",
	Requirement: "KIP-447; OffsetMetadataManager.replayEndTransactionMarker",
	Needs:       []Need{api(keyOffsetFetch, 7)},
	Run: func(t *T) {
		log := t.oneLog()
		for _, tv := range t.offsetProtocols() {
			group, p := t.newGroup(), t.transactional(tv)
			for _, round := range []struct {
				first, second int64
				commit        bool
				want          int64
			}{{3, 5, true, 5}, {7, 7, true, 7}, {8, 9, false, 7}, {6, 4, true, 4}} {
				p.addOffset(group, log, round.first, nil)
				p.addOffset(group, log, round.second, nil)
				p.end(round.commit)
				t.equal("committed offset", t.settledOffset(group, log), round.want)
			}
		}
	},
}, {
	ID:          "txn/offset/3",
	Title:       "EndTxn commits or aborts its offsets in all groups, and leaves the pending offsets of other producers unstable",
	Requirement: "KIP-447; OffsetMetadataManager.hasPendingTransactionalOffsets",
	Needs:       []Need{api(keyOffsetFetch, 7)},
	Run: func(t *T) {
		tp := t.newTopic(3)
		shared, own := tp.at(0), tp.at(1)
		for _, tv := range t.offsetProtocols() {
			a, b := t.transactional(tv), t.transactional(tv)
			for _, round := range []struct {
				commit      bool
				own, shared int64
			}{{true, 5, 5}, {false, -1, 8}} {
				group, second := t.existingGroup(tp.at(2)), t.existingGroup(tp.at(2))
				a.addOffset(group, shared, 5, nil)
				a.addOffset(group, own, 5, nil)
				a.addOffset(second, own, 5, nil)
				b.addOffset(group, shared, 8, nil)
				a.end(round.commit)
				t.equal("committed offset", t.settledOffset(group, own), round.own)
				t.equal("committed offset of the second group", t.settledOffset(second, own), round.own)
				t.code("OffsetFetch while the other transaction is open", t.fetchOffset(group, shared, true).code, codeUnstableOffsetCommit)
				b.end(!round.commit)
				t.equal("committed offset after both", t.settledOffset(group, shared), round.shared)
			}
		}
	},
}, {
	ID:          "txn/offset/4",
	Title:       "TxnOffsetCommit without a member_id is accepted by a classic group, whether or not it has members",
	Requirement: "KIP-447; ClassicGroup.validateOffsetCommit",
	Needs:       []Need{api(keyOffsetFetch, 7)},
	Run: func(t *T) {
		t.checkCommitsWithoutMember(func(group string, _ *topic) leaver { return t.newMember(group, "").alone() })
	},
}, {
	ID:          "txn/offset/5",
	Title:       "TxnOffsetCommit without a member_id is accepted by a group with group.protocol=consumer, whether or not it has members",
	Requirement: "KIP-848, KAFKA-18060; ConsumerGroup.validateOffsetCommit",
	Needs:       append(newGroups(), api(keyOffsetFetch, 7)),
	Run: func(t *T) {
		t.checkCommitsWithoutMember(func(group string, tp *topic) leaver { return t.newConsumer(group, "", tp).alone(1) })
	},
}, {
	ID:          "txn/offset/6",
	Title:       "TxnOffsetCommit v5 or older returns UNKNOWN_TOPIC_OR_PARTITION for an unknown topic or partition; the others commit",
	Requirement: "KafkaApis.handleTxnOffsetCommitRequest",
	Run: func(t *T) {
		log, ghost := t.oneLog(), &topic{name: t.name("ghost")}
		for _, tv := range t.offsetProtocols() {
			group, p := t.newGroup(), t.transactional(tv)
			p.addOffset(group, log, 5, nil)
			t.code("unknown name", p.commitOffset(p.offsetVersion(), group, ghost.at(0), 6, nil), codeUnknownTopicOrPartition)
			t.code("partition 9 of 1", p.commitOffset(p.offsetVersion(), group, log.topic.at(9), 7, nil), codeUnknownTopicOrPartition)
			p.end(true)
			t.untilEqual("the committed offset", 5, func() any { return t.settledOffset(group, log) })
		}
	},
}, {
	ID:          "txn/offset/7",
	Title:       "EndTxn commits or aborts its offsets, and leaves them stable, while their group waits for JoinGroup or SyncGroup",
	Requirement: "KIP-447; OffsetMetadataManager.replayEndTransactionMarker",
	Needs:       append([]Need{api(keyOffsetFetch, 7)}, rebalanceNeeds...),
	Run: func(t *T) {
		log := t.oneLog()
		for _, tv := range t.offsetProtocols() {
			for _, phase := range []string{preparingRebalance, completingRebalance} {
				t.labeled(phase, func() { t.checkEndsDuring(phase, log, tv) })
			}
		}
	},
}}

// checkEndsDuring checks a commit and an abort of an offset of log, while its group is in a phase of a rebalance.
func (t *T) checkEndsDuring(phase string, log partition, tv int) {
	t.startOver()
	group := t.existingGroup(log)
	committer, aborter := t.transactional(tv), t.transactional(tv)
	committer.addOffset(group, log, 7, nil)
	aborter.addOffset(group, log, 9, nil)
	t.duringRebalance(group, phase, func() {
		t.code("OffsetFetch with require_stable before EndTxn", t.fetchOffset(group, log, true).code, codeUnstableOffsetCommit)
		committer.end(true)
		aborter.end(false)
		t.equal("committed offset after a commit of 7 and an abort of 9", t.settledOffset(group, log), 7)
	})
	t.equal("committed offset after the rebalance", t.fetchOffset(group, log, true).offsetOrError(), 7)
}

// A leaver is a member of either kind of group.
type leaver interface{ leave() int16 }

// checkCommitsWithoutMember checks that producers that know only the group's id can commit its offsets with each
// transaction protocol, before a member joins, while it is there, and after it has left.
func (t *T) checkCommitsWithoutMember(join func(group string, tp *topic) leaver) {
	log, group := t.oneLog(), t.newGroup()
	var offset int64
	commit := func() {
		for _, tv := range t.offsetProtocols() {
			offset++
			p := t.transactional(tv)
			p.addOffset(group, log, offset, nil)
			p.end(true)
			t.equal("committed offset", t.settledOffset(group, log), offset)
		}
	}
	t.labeled("new group", commit)
	m := join(group, log.topic)
	t.labeled("with a member", commit)
	t.code("leave", m.leave(), codeNone)
	t.labeled("without members", commit)
}
