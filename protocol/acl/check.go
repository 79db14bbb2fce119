package acl

import (
	"errors"
	"fmt"
	"strings"
)

// Check returns an error if the rule is not valid and must not be stored. Source: AclControlManager.validateNewAcl.
func (r Rule) Check() error {
	switch {
	case supported[r.Resource] == nil:
		return fmt.Errorf("an ACL cannot be for a resource of type %v", r.Resource)
	case r.Pattern != Literal && r.Pattern != Prefixed:
		return fmt.Errorf("the pattern type must be literal or prefixed, not %v", r.Pattern)
	case r.Operation < All || r.Operation > TwoPhaseCommit:
		return fmt.Errorf("an ACL cannot be for the operation %v", r.Operation)
	case r.Permission != Allow && r.Permission != Deny:
		return fmt.Errorf("an ACL must allow or deny something, not %v", r.Permission)
	case r.Resource == Cluster && r.Name != ClusterName:
		return fmt.Errorf("the only name of a cluster resource is %s", ClusterName)
	case r.Name == "":
		return errors.New("the name of the resource is empty")
	case !strings.Contains(r.Principal, ":"):
		return fmt.Errorf("a principal must be User:NAME, not %q", r.Principal)
	}
	return nil
}

// Check returns an error if the filter has an invalid resource type, pattern, operation or permission.
func (f Filter) Check() error {
	switch {
	case f.Resource != Any && supported[f.Resource] == nil:
		return fmt.Errorf("a filter cannot have the resource type %v", f.Resource)
	case f.Pattern < AnyPattern || f.Pattern > Prefixed:
		return fmt.Errorf("a filter cannot have the pattern type %v", f.Pattern)
	case f.Operation < AnyOperation || f.Operation > TwoPhaseCommit:
		return fmt.Errorf("a filter cannot have the operation %v", f.Operation)
	case f.Permission < AnyPermission || f.Permission > Allow:
		return fmt.Errorf("a filter cannot have the permission %v", f.Permission)
	}
	return nil
}
