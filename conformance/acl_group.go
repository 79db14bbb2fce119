package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var aclGroupCases = []Case{{
	ID:          "acl/group/1",
	Title:       "JoinGroup and OffsetCommit without the Read ACL on the group return GROUP_AUTHORIZATION_FAILED",
	Requirement: "KafkaApis.handleJoinGroupRequest, handleOffsetCommitRequest",
	Needs:       guarded(),
	Run: func(t *T) {
		t.enforceACLs()
		u, p, group := t.newUser(), t.oneLog(), t.newGroup()
		t.mustCode("first commit", t.commitOffset(group, p, commitCall{offset: 1}), codeNone)
		t.grant(u.may(kmsg.ACLOperationRead, p.topic.resource()), u.may(kmsg.ACLOperationDescribe, theGroup(group)))
		t.as(u.identity, func() {
			t.code("JoinGroup with the permission to describe the group", t.newMember(group, "").firstJoin(-1).ErrorCode, codeGroupAuthorization)
			t.code("OffsetCommit with it", t.commitOffset(group, p, commitCall{offset: 2}), codeGroupAuthorization)
		})
		t.equal("committed offset", t.fetchOffset(group, p, true).offset, 1)
		t.grant(u.may(kmsg.ACLOperationRead, theGroup(group)))
		t.as(u.identity, func() {
			t.code("JoinGroup with the permission to read it", t.newMember(group, "").firstJoin(-1).ErrorCode, codeMemberIDRequired)
			t.code("OffsetCommit with the permission to read it", t.commitOffset(group, p, commitCall{offset: 2}), codeNone)
		})
	},
}, {
	ID:          "acl/group/2",
	Title:       "ListGroups and DescribeGroups require the Describe ACL on a group, and OffsetFetch also on the topic",
	Requirement: "KafkaApis.handleListGroupsRequest, handleOffsetFetchRequest",
	Needs:       guarded(),
	Run: func(t *T) {
		t.enforceACLs()
		u, p, group, other := t.newUser(), t.oneLog(), t.newGroup(), t.newGroup()
		for _, g := range []string{group, other} {
			t.mustCode("OffsetCommit", t.commitOffset(g, p, commitCall{offset: 1}), codeNone)
		}
		coordinator, _ := t.findCoordinator(groupCoordinator, other)
		t.grant(u.may(kmsg.ACLOperationDescribe, theGroup(group)))
		t.as(u.identity, func() {
			t.equal("both groups in the list", fmt.Sprint(t.listed(group) != "", t.listed(other) != ""), "true false")
			describe := kmsg.NewPtrDescribeGroupsRequest()
			describe.Version, describe.Groups = t.newest(describe, -1), []string{other}
			for _, g := range rpc[*kmsg.DescribeGroupsResponse](t, coordinator, describe).Groups {
				t.code("DescribeGroups of the other", g.ErrorCode, codeGroupAuthorization)
			}
			t.code("offset for a topic that it may not describe", t.fetchOffset(group, p, true).code, codeTopicAuthorization)
		})
		t.grant(u.may(kmsg.ACLOperationDescribe, p.topic.resource()))
		t.as(u.identity, func() { t.equal("offset for one that it may", t.fetchOffset(group, p, true).offset, 1) })
	},
}}

var aclShareCases = []Case{{
	ID:          "acl/share/1",
	Title:       "ShareGroupHeartbeat requires the Read ACL on the group, and ShareFetch also on the topic",
	Requirement: "KIP-932; KafkaApis.handleShareGroupHeartbeat, handleShareFetchRequest",
	Needs:       append(guarded(), shareGroups()...),
	Run: func(t *T) {
		t.enforceACLs()
		u, p := t.newUser(), t.oneLog()
		group := t.shareGroup()
		t.store(p, 1)
		t.grant(u.may(kmsg.ACLOperationDescribe, p.topic.resource()), u.may(kmsg.ACLOperationDescribe, theGroup(group)))
		t.as(u.identity, func() {
			c := t.newShareConsumer(group, p.topic)
			t.code("join with the permission to describe the group", c.send(c.request(joinEpoch)), codeGroupAuthorization)
			t.code("ShareFetch with it", c.fetch(p, shareFetch{}).code, codeGroupAuthorization)
		})
		t.grant(u.may(kmsg.ACLOperationRead, theGroup(group)))
		t.as(u.identity, func() {
			c := t.shareConsumer(group, p.topic)
			t.code("ShareFetch with the permission to describe the topic", c.fetch(p, shareFetch{}).code, codeTopicAuthorization)
		})
		t.grant(u.may(kmsg.ACLOperationRead, p.topic.resource()))
		t.as(u.identity, func() {
			t.equal("records with both permissions to read", t.shareConsumer(group, p.topic).take(p, shareFetch{}), "0-0 (delivery 1)")
		})
	},
}}
