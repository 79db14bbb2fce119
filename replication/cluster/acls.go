package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/acl"
)

// setACL is the command that adds or removes one ACL rule.
type setACL struct {
	Rule   acl.Rule `json:"rule"`
	Remove bool     `json:"remove,omitempty"`
}

// aclChanges is a request to add rules, or to remove those that match filters.
type aclChanges struct {
	Add    []acl.Rule   `json:"add,omitempty"`
	Remove []acl.Filter `json:"remove,omitempty"`
}

// ACLs returns all ACL rules in a deterministic order, and a version that changes whenever the rules do.
func (i *Image) ACLs() (rules []acl.Rule, version int64) {
	return slices.SortedFunc(maps.Keys(i.acls), compareRules), i.aclsSince
}

// ACLVersion returns the version that ACLs would return. It changes whenever the rules do.
func (i *Image) ACLVersion() int64 { return i.aclsSince }

func compareRules(a, b acl.Rule) int {
	return cmp.Or(
		cmp.Compare(a.Resource, b.Resource),
		strings.Compare(a.Name, b.Name),
		cmp.Compare(a.Pattern, b.Pattern),
		strings.Compare(a.Principal, b.Principal),
		strings.Compare(a.Host, b.Host),
		cmp.Compare(a.Operation, b.Operation),
		cmp.Compare(a.Permission, b.Permission),
	)
}

func (i *Image) setACL(c setACL, offset int64, dirty map[part]struct{}) {
	if c.Remove {
		delete(i.acls, c.Rule)
	} else {
		i.acls[c.Rule] = struct{}{}
	}
	i.aclsSince = offset
	dirty[part{aclParts, aclKey(c.Rule)}] = struct{}{}
}

func aclKey(r acl.Rule) string { return string(mustJSON(r)) }

// AddACLs adds ACL rules, which the caller must have validated, to the metadata. Rules that already exist are ignored.
//
// Errors: NOT_CONTROLLER.
func (m *Metadata) AddACLs(ctx context.Context, rules []acl.Rule) error {
	_, err := m.change(ctx, change{ACLs: &aclChanges{Add: rules}})
	return err
}

// RemoveACLs removes the rules that match any of the filters, and returns one list of removed rules per filter. A rule
// that matches several filters appears in each of their lists.
//
// Errors: NOT_CONTROLLER, POLICY_VIOLATION.
func (m *Metadata) RemoveACLs(ctx context.Context, filters []acl.Filter) ([][]acl.Rule, error) {
	out, err := m.change(ctx, change{ACLs: &aclChanges{Remove: filters}})
	return out.ACLs, err
}

// maxRepeatedACLs limits how often the filters of one request may match a rule that an earlier filter has already matched.
const maxRepeatedACLs = 10_000

// decideACLs returns the commands that add the missing rules of c and remove the matching ones. removed lists the rules
// that each filter matches, and is not nil on success.
//
// Errors: POLICY_VIOLATION.
func decideACLs(img *Image, c aclChanges) (commands []command, removed [][]acl.Rule, err error) {
	removed = [][]acl.Rule{}
	seen := map[acl.Rule]bool{}
	for _, r := range c.Add {
		if _, has := img.acls[r]; !has && !seen[r] {
			seen[r] = true
			commands = append(commands, command{SetACL: &setACL{Rule: r}})
		}
	}
	all, _ := img.ACLs()
	repeated := 0
	for _, f := range c.Remove {
		selected := []acl.Rule{}
		for _, r := range all {
			if !f.Selects(r) {
				continue
			}
			if selected = append(selected, r); !seen[r] {
				seen[r] = true
				commands = append(commands, command{SetACL: &setACL{Rule: r, Remove: true}})
			} else if repeated++; repeated > maxRepeatedACLs {
				return nil, nil, refusal(kerr.PolicyViolation, "The filters of a request may overlap in at most %d ACLs.", maxRepeatedACLs)
			}
		}
		removed = append(removed, selected)
	}
	return commands, removed, nil
}
