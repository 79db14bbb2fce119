package conformance

import "github.com/twmb/franz-go/pkg/kmsg"

// newGroup returns a new group name for this case. The group is deleted after the case.
func (t *T) newGroup() string {
	g := t.name("group")
	t.groups = append(t.groups, g)
	return g
}

// existingGroup is like newGroup, and creates the group by committing an offset of unused. So the case does not depend
// on how the broker responds for an unknown group.
func (t *T) existingGroup(unused partition) string {
	defer t.fixture()()
	group := t.newGroup()
	t.quietly(func() {
		t.mustCode("OffsetCommit that creates the group", t.commitOffset(group, unused, commitCall{}), codeNone)
	})
	return group
}

// deleteGroup sends DeleteGroups for a group, whose members must have left, and returns the error code.
func (t *T) deleteGroup(group string) int16 {
	req := newest(t, kmsg.NewPtrDeleteGroupsRequest(), 2)
	req.Groups = []string{group}
	return t.coordinate(groupCoordinator, group, func(node int32) int16 {
		resp := rpc[*kmsg.DeleteGroupsResponse](t, node, req)
		return single(t, resp.Groups).ErrorCode
	})
}
