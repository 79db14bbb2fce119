package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var aclTopicCases = []Case{{
	ID:          "acl/topic/1",
	Title:       "without the Describe ACL, Metadata omits a topic, or returns TOPIC_AUTHORIZATION_FAILED whether or not it exists",
	Requirement: "KafkaApis.handleTopicMetadataRequest",
	Needs:       guarded(),
	Run: func(t *T) {
		t.enforceACLs()
		u, tp, other := t.newUser(), t.newTopic(1), t.newTopic(1)
		t.as(u.identity, func() {
			t.equal("topics in the list", t.seesTopics(tp, other), "[]")
			t.code("a topic that exists", t.metadata(t.any(), tp.name).ErrorCode, codeTopicAuthorization)
			t.code("one that does not", t.metadata(t.any(), t.name("ghost")).ErrorCode, codeTopicAuthorization)
		})
		t.grant(u.may(kmsg.ACLOperationDescribe, tp.resource()))
		t.as(u.identity, func() {
			t.equal("topics in the list, with the permission to describe one", t.seesTopics(tp, other), fmt.Sprint([]string{tp.name}))
			t.code("this topic", t.metadata(t.any(), tp.name).ErrorCode, codeNone)
			t.code("the other one", t.metadata(t.any(), other.name).ErrorCode, codeTopicAuthorization)
		})
	},
}, {
	ID:          "acl/topic/2",
	Title:       "Produce without the Write ACL returns TOPIC_AUTHORIZATION_FAILED and appends nothing",
	Requirement: "KafkaApis.handleProduceRequest",
	Needs:       guarded(),
	Run: func(t *T) {
		t.enforceACLs()
		u, p := t.newUser(), t.oneLog()
		t.grant(u.may(kmsg.ACLOperationRead, p.topic.resource()))
		t.as(u.identity, func() {
			t.code("Produce", t.produce(p, call{}, plain("refused")).ErrorCode, codeTopicAuthorization)
		})
		t.grant(u.may(kmsg.ACLOperationWrite, p.topic.resource()))
		t.as(u.identity, func() {
			t.code("Produce with the permission to write", t.produce(p, call{}, plain("stored")).ErrorCode, codeNone)
		})
		t.equal("records", t.values(p), []string{"stored"})
	},
}, {
	ID:          "acl/topic/3",
	Title:       "with only the Write ACL on a topic, ListOffsets succeeds and Fetch returns TOPIC_AUTHORIZATION_FAILED",
	Requirement: "KafkaApis.handleFetchRequest, handleListOffsetRequest; AclEntry.supportedOperations",
	Needs:       guarded(),
	Run: func(t *T) {
		t.enforceACLs()
		u, p := t.newUser(), t.oneLog()
		t.fill(p, 1)
		inspect := func(with string, fetch, list int16) {
			t.as(u.identity, func() {
				f := t.fetch(p, fetchCall{})
				t.code("Fetch with "+with, f.ErrorCode, fetch)
				t.equal("batches", len(f.batches) > 0, fetch == codeNone)
				t.code("ListOffsets with "+with, t.listOffset(p, offsetLatest, readUncommitted).ErrorCode, list)
			})
		}
		inspect("no permission", codeTopicAuthorization, codeTopicAuthorization)
		t.grant(u.may(kmsg.ACLOperationWrite, p.topic.resource()))
		inspect("the permission to write", codeTopicAuthorization, codeNone)
		t.grant(u.may(kmsg.ACLOperationRead, p.topic.resource()))
		inspect("the permission to read", codeNone, codeNone)
	},
}, {
	ID:          "acl/topic/4",
	Title:       "CreateTopics and DeleteTopics without an ACL on the topic return TOPIC_AUTHORIZATION_FAILED",
	Requirement: "KIP-277; ControllerApis.createTopics, deleteTopics",
	Needs:       guarded(),
	Run: func(t *T) {
		t.enforceACLs()
		u, mine, other := t.newUser(), &topic{name: t.name("mine")}, t.newTopic(1)
		t.grant(u.may(kmsg.ACLOperationCreate, mine.resource()))
		t.as(u.identity, func() {
			t.code("CreateTopics without the permission", t.createTopic(t.name("topic"), 1, 1).ErrorCode, codeTopicAuthorization)
			t.code("CreateTopics with it", t.createTopic(mine.name, 1, 1).ErrorCode, codeNone)
			t.code("DeleteTopics without the permission", t.deleteTopic(other), codeTopicAuthorization)
		})
		t.code("Metadata of the topic that was not deleted", t.metadata(t.any(), other.name).ErrorCode, codeNone)
	},
}}

// seesTopics requests the metadata of all topics and returns the names of the given topics that are listed, formatted as "[a b]".
func (t *T) seesTopics(of ...*topic) string {
	req := newest(t, kmsg.NewPtrMetadataRequest(), -1)
	seen := []string{}
	for _, listed := range t.getMetadata(t.any(), req).Topics {
		for _, tp := range of {
			if listed.Topic != nil && *listed.Topic == tp.name {
				seen = append(seen, tp.name)
			}
		}
	}
	return fmt.Sprint(seen)
}
