package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var aclTransactionCases = []Case{{
	ID:          "acl/transaction/1",
	Title:       "InitProducerId without the Write ACL on the transactional id returns TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
	Requirement: "KafkaApis.handleInitProducerIdRequest",
	Needs:       guarded(),
	Run: func(t *T) {
		t.enforceACLs()
		u, txid := t.newUser(), t.name("txid")
		t.grant(u.may(kmsg.ACLOperationDescribe, theTransactionalID(txid)))
		t.as(u.identity, func() {
			t.code("InitProducerId with the permission to describe it", t.initProducerID(initCall{txid: txid}).ErrorCode, codeTxnIDAuthorization)
		})
		t.grant(u.may(kmsg.ACLOperationWrite, theTransactionalID(txid)))
		t.as(u.identity, func() {
			t.code("InitProducerId with the permission to write to it", t.initProducerID(initCall{txid: txid}).ErrorCode, codeNone)
		})
	},
}, {
	ID:          "acl/transaction/2",
	Title:       "a producer that loses a topic's Write ACL in a transaction gets TOPIC_AUTHORIZATION_FAILED, but can still abort",
	Requirement: "KafkaApis.handleProduceRequest, handleEndTxnRequest",
	Needs:       guarded(),
	Run: func(t *T) {
		t.enforceACLs()
		for _, tv := range t.protocols() {
			u, p := t.newUser(), t.oneLog()
			writer, topic, _ := t.authorized(u, tv, p)
			t.as(u.identity, func() { writer.begin(p).append(p, 1) })
			t.revoke(topic)
			t.as(u.identity, func() {
				t.code("Produce without the permission", writer.send(p, 1, 1).ErrorCode, codeTopicAuthorization)
			})
			t.equal("state of the transaction", t.describeTransaction(writer.txid).State, "Ongoing")
			t.as(u.identity, func() { writer.end(false) })
			t.stable(p)
			t.equal("records shown", len(t.committed(p)), 0)
		}
	},
}, {
	ID:          "acl/transaction/3",
	Title:       "Produce and EndTxn return TRANSACTIONAL_ID_AUTHORIZATION_FAILED once the transactional id's Write ACL is deleted",
	Requirement: "KafkaApis.handleEndTxnRequest, handleProduceRequest",
	Needs:       guarded(),
	Run: func(t *T) {
		t.enforceACLs()
		for _, tv := range t.protocols() {
			u, p := t.newUser(), t.oneLog()
			writer, _, txid := t.authorized(u, tv, p)
			t.as(u.identity, func() { writer.begin(p).append(p, 1) })
			t.revoke(txid)
			t.as(u.identity, func() {
				t.code("Produce without the permission", writer.send(p, 1, 1).ErrorCode, codeTxnIDAuthorization)
				for _, commit := range []bool{true, false} {
					t.code(fmt.Sprintf("EndTxn commit=%t", commit), writer.endAt(writer.endVersion(), commit).ErrorCode, codeTxnIDAuthorization)
				}
			})
			t.equal("last stable offset", t.lastStable(p), 0)
			t.producerOf(writer.txid, tv) // aborts the open transaction
			t.stable(p)
			t.equal("records shown", len(t.committed(p)), 0)
		}
	},
}, {
	ID:          "acl/transaction/4",
	Title:       "AddOffsetsToTxn and TxnOffsetCommit without the Read ACL on the group return GROUP_AUTHORIZATION_FAILED",
	Requirement: "KafkaApis.handleTxnOffsetCommitRequest, handleAddOffsetsToTxnRequest",
	Needs:       guarded(),
	Run: func(t *T) {
		t.enforceACLs()
		u, p, group := t.newUser(), t.oneLog(), t.newGroup()
		t.mustCode("first commit", t.commitOffset(group, p, commitCall{offset: 1}), codeNone)
		writer, _, _ := t.authorized(u, 1, p)
		t.grant(u.may(kmsg.ACLOperationRead, p.topic.resource()), u.may(kmsg.ACLOperationDescribe, theGroup(group)))
		t.as(u.identity, func() {
			t.code("AddOffsetsToTxn", writer.addOffsets(3, group), codeGroupAuthorization)
			t.code("TxnOffsetCommit", writer.commitOffset(3, group, p, 2, nil), codeGroupAuthorization)
		})
		t.equal("committed offset", t.fetchOffset(group, p, true).offset, 1)
	},
}}

// authorized grants u Write on p's topic and Write and Describe on a new transactional id, and initializes a producer
// as u with transaction protocol version tv. It returns the producer and the two Write grants, so that a case can
// revoke them.
func (t *T) authorized(u *user, tv int, p partition) (writer *producer, topic, txid grant) {
	name := t.name("txid")
	topic, txid = u.may(kmsg.ACLOperationWrite, p.topic.resource()), u.may(kmsg.ACLOperationWrite, theTransactionalID(name))
	t.grant(topic, txid, u.may(kmsg.ACLOperationDescribe, theTransactionalID(name)))
	t.as(u.identity, func() { writer = t.producerOf(name, tv) })
	return writer, topic, txid
}
