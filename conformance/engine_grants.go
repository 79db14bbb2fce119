package conformance

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A resource is the target of an ACL: one name, or all names with that prefix.
type resource struct {
	kind   kmsg.ACLResourceType
	name   string
	prefix bool
}

func (tp *topic) resource() resource { return resource{kind: kmsg.ACLResourceTypeTopic, name: tp.name} }

func theGroup(name string) resource { return resource{kind: kmsg.ACLResourceTypeGroup, name: name} }

func theTransactionalID(name string) resource {
	return resource{kind: kmsg.ACLResourceTypeTransactionalId, name: name}
}

func (r resource) pattern() kmsg.ACLResourcePatternType {
	if r.prefix {
		return kmsg.ACLResourcePatternTypePrefixed
	}
	return kmsg.ACLResourcePatternTypeLiteral
}

// A grant is one ACL that allows or denies an operation.
type grant struct {
	user      string // "*" for all users
	deny      bool
	operation kmsg.ACLOperation
	on        resource
}

func (u *user) may(operation kmsg.ACLOperation, on resource) grant {
	return grant{user: u.name, operation: operation, on: on}
}

func (u *user) mayNot(operation kmsg.ACLOperation, on resource) grant {
	return grant{user: u.name, deny: true, operation: operation, on: on}
}

func (g grant) permission() kmsg.ACLPermissionType {
	if g.deny {
		return kmsg.ACLPermissionTypeDeny
	}
	return kmsg.ACLPermissionTypeAllow
}

func (g grant) String() string {
	may, names := "may", ""
	if g.deny {
		may = "may not"
	}
	if g.on.prefix {
		names = "names beginning with "
	}
	return strings.ToLower(fmt.Sprintf("%s %s %s %s %s%q", g.user, may, g.operation, g.on.kind, names, g.on.name))
}

func (g grant) principal() string { return "User:" + g.user }

// enforceACLs adds a dummy ACL for all topics, groups and transactional ids of the case, so that access to them
// requires a permission. Brokers with allow.everyone.if.no.acl.found allow all access to a resource without any ACL.
func (t *T) enforceACLs() {
	for _, kind := range []kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeTransactionalId} {
		t.grant(grant{user: t.name("nobody"), operation: kmsg.ACLOperationDescribe, on: resource{kind: kind, name: t.prefix + "-", prefix: true}})
	}
}

// grant creates ACLs, which are deleted after the case, and waits until every broker lists them.
func (t *T) grant(all ...grant) {
	defer t.step()()
	for i, code := range t.createACLs(all...) {
		if code == codeClusterAuthorization {
			t.skipf("needs a login that may change permissions")
		}
		t.mustCode("granted: "+all[i].String(), code, codeNone)
	}
	t.undo = append(t.undo, func(w *T) { w.delete(all) })
	t.awaitACLCount(all, 1)
}

// createACLs sends one CreateAcls request and returns the error code for each grant.
func (t *T) createACLs(all ...grant) (codes []int16) {
	req := newest(t, kmsg.NewPtrCreateACLsRequest(), -1)
	for _, g := range all {
		one := kmsg.NewCreateACLsRequestCreation()
		one.ResourceType = g.on.kind
		one.ResourceName = g.on.name
		one.ResourcePatternType = g.on.pattern()
		one.Principal = g.principal()
		one.Host = "*"
		one.Operation = g.operation
		one.PermissionType = g.permission()
		req.Creations = append(req.Creations, one)
	}
	results := rpc[*kmsg.CreateACLsResponse](t, t.any(), req).Results
	if len(results) != len(all) {
		t.fatalf("CreateAcls", fmt.Sprintf("%d answers", len(all)), "%d", len(results))
	}
	for _, result := range results {
		codes = append(codes, result.ErrorCode)
	}
	return codes
}

// revoke deletes ACLs and waits until no broker lists them.
func (t *T) revoke(all ...grant) {
	t.delete(all)
	t.awaitACLCount(all, 0)
}

func (t *T) delete(all []grant) {
	req := newest(t, kmsg.NewPtrDeleteACLsRequest(), -1)
	for _, g := range all {
		one, name, host := kmsg.NewDeleteACLsRequestFilter(), g.principal(), "*"
		one.ResourceType = g.on.kind
		one.ResourceName = &g.on.name
		one.ResourcePatternType = g.on.pattern()
		one.Principal = &name
		one.Host = &host
		one.Operation = g.operation
		one.PermissionType = g.permission()
		req.Filters = append(req.Filters, one)
	}
	results := rpc[*kmsg.DeleteACLsResponse](t, t.any(), req).Results
	if len(results) != len(all) {
		t.fatalf("DeleteAcls", fmt.Sprintf("%d answers", len(all)), "%d", len(results))
	}
	for i, result := range results {
		t.code("removed: "+all[i].String(), result.ErrorCode, codeNone)
	}
}

// awaitACLCount waits until every broker lists exactly count ACLs for each of the grants.
func (t *T) awaitACLCount(all []grant, count int) {
	for _, node := range t.cluster.nodes() {
		for _, g := range all {
			t.untilEqual(fmt.Sprintf("how often node %d lists the permission", node), count, func() any { return t.matching(node, g) })
		}
	}
}

// matching returns the number of ACLs on the given node that match g exactly.
func (t *T) matching(node int32, g grant) (found int) {
	req := newest(t, kmsg.NewPtrDescribeACLsRequest(), -1)
	name, host := g.principal(), "*"
	req.ResourceType = g.on.kind
	req.ResourceName = &g.on.name
	req.ResourcePatternType = g.on.pattern()
	req.Principal = &name
	req.Host = &host
	req.Operation = g.operation
	req.PermissionType = g.permission()
	resp := rpc[*kmsg.DescribeACLsResponse](t, node, req)
	if resp.ErrorCode != codeNone {
		t.fatalf("DescribeAcls", "NONE", "%s", codeName(resp.ErrorCode))
	}
	for _, r := range resp.Resources {
		found += len(r.ACLs)
	}
	return found
}
