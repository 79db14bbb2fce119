package conformance

import "github.com/twmb/franz-go/pkg/kmsg"

// expectProduce produces a record to p as user u, and checks that the error code is want. what labels the check and is
// the record's value.
func (t *T) expectProduce(what string, u *user, p partition, want int16) {
	t.as(u.identity, func() {
		t.code("Produce "+what, t.produce(p, call{}, plain(what)).ErrorCode, want)
	})
}

var aclRuleCases = []Case{{
	ID:          "acl/rule/1",
	Title:       "a Deny ACL overrides an Allow ACL, also if it matches by prefix or by User:*",
	Requirement: "KIP-11; StandardAuthorizerData.authorize",
	Needs:       guarded(),
	Run: func(t *T) {
		t.enforceACLs()
		u, p := t.newUser(), t.oneLog()
		all := grant{user: "*", deny: true, operation: kmsg.ACLOperationWrite, on: p.topic.resource()}
		denied := u.mayNot(kmsg.ACLOperationWrite, resource{kind: kmsg.ACLResourceTypeTopic, name: t.prefix + "-", prefix: true})
		t.grant(u.may(kmsg.ACLOperationAll, p.topic.resource()))
		t.expectProduce("when allowed", u, p, codeNone)
		t.grant(denied)
		t.expectProduce("when denied for a prefix of the name", u, p, codeTopicAuthorization)
		t.revoke(denied)
		t.expectProduce("when no longer denied", u, p, codeNone)
		t.grant(all)
		t.expectProduce("when denied for everybody", u, p, codeTopicAuthorization)
	},
}, {
	ID:          "acl/rule/2",
	Title:       "a prefixed ACL applies to exactly the topics whose names begin with the prefix, including those created later",
	Requirement: "KIP-290; PatternType.PREFIXED",
	Needs:       guarded(),
	Run: func(t *T) {
		t.enforceACLs()
		u, name := t.newUser(), t.name("prefix")
		t.grant(u.may(kmsg.ACLOperationWrite, resource{kind: kmsg.ACLResourceTypeTopic, name: name, prefix: true}))
		same, longer, other := &topic{name: name}, &topic{name: name + "-orders"}, t.newTopic(1)
		t.makeTopic(same, 1)
		t.makeTopic(longer, 1)
		t.expectProduce("to the topic named like the prefix", u, same.at(0), codeNone)
		t.expectProduce("to one whose name begins so", u, longer.at(0), codeNone)
		t.expectProduce("to another one", u, other.at(0), codeTopicAuthorization)
	},
}, {
	ID:          "acl/rule/3",
	Title:       "an ACL for User:* applies to every user",
	Requirement: "KIP-11; StandardAuthorizerData.WILDCARD_PRINCIPAL",
	Needs:       guarded(),
	Run: func(t *T) {
		t.enforceACLs()
		u, p := t.newUser(), t.oneLog()
		t.expectProduce("without a permission", u, p, codeTopicAuthorization)
		t.grant(grant{user: "*", operation: kmsg.ACLOperationWrite, on: p.topic.resource()})
		t.expectProduce("with one for everybody", u, p, codeNone)
	},
}, {
	ID:          "acl/rule/4",
	Title:       "a Read, Write, Delete or Alter ACL on a topic implies Describe; a Create or DescribeConfigs ACL does not",
	Requirement: "KIP-11; StandardAuthorizerData.IMPLIES_DESCRIBE",
	Needs:       guarded(),
	Run: func(t *T) {
		t.enforceACLs()
		u, tp := t.newUser(), t.newTopic(1)
		for _, one := range []struct {
			operation kmsg.ACLOperation
			want      int16
		}{
			{kmsg.ACLOperationRead, codeNone},
			{kmsg.ACLOperationWrite, codeNone},
			{kmsg.ACLOperationDelete, codeNone},
			{kmsg.ACLOperationAlter, codeNone},
			{kmsg.ACLOperationCreate, codeTopicAuthorization},
			{kmsg.ACLOperationDescribeConfigs, codeTopicAuthorization},
		} {
			g := u.may(one.operation, tp.resource())
			t.grant(g)
			t.as(u.identity, func() {
				t.code("Metadata with the permission "+one.operation.String(), t.metadata(t.any(), tp.name).ErrorCode, one.want)
			})
			t.revoke(g)
		}
	},
}, {
	ID:          "acl/rule/5",
	Title:       "DescribeAcls and CreateAcls without an ACL on the cluster return CLUSTER_AUTHORIZATION_FAILED",
	Requirement: "AclApis.handleDescribeAcls, handleCreateAcls",
	Needs:       guarded(),
	Run: func(t *T) {
		u, tp := t.newUser(), t.newTopic(1)
		t.as(u.identity, func() {
			list := newest(t, kmsg.NewPtrDescribeACLsRequest(), -1)
			list.ResourceType, list.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
			list.Operation, list.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
			t.code("DescribeAcls", rpc[*kmsg.DescribeACLsResponse](t, t.any(), list).ErrorCode, codeClusterAuthorization)
			for _, code := range t.createACLs(u.may(kmsg.ACLOperationAll, tp.resource())) {
				t.code("CreateAcls", code, codeClusterAuthorization)
			}
		})
		t.equal("permissions of the user", t.matching(t.any(), u.may(kmsg.ACLOperationAll, tp.resource())), 0)
	},
}}
