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

// setACL adds a rule, or removes it.
type setACL struct {
	Rule   acl.Rule `json:"rule"`
	Remove bool     `json:"remove,omitempty"`
}

// aclChanges adds rules, or removes those that filters select.
type aclChanges struct {
	Add    []acl.Rule   `json:"add,omitempty"`
	Remove []acl.Filter `json:"remove,omitempty"`
}

// ACLs are all rules, in one order. As long as version is the same, so are they.
func (i *Image) ACLs() (rules []acl.Rule, version int64) {
	return slices.SortedFunc(maps.Keys(i.acls), compareRules), i.aclsSince
}

// ACLVersion is that of ACLs.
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

// AddACLs adds rules that were checked. One that is there already stays.
//
// Errors: NOT_CONTROLLER.
func (m *Metadata) AddACLs(ctx context.Context, rules []acl.Rule) error {
	out, err := m.change(ctx, change{ACLs: &aclChanges{Add: rules}})
	if err == nil && out.ACLs == nil {
		err = errNoACLs
	}
	return err
}

// RemoveACLs removes the rules that each filter selects, and returns them in the filters'
// order. A rule is removed and returned by all filters that select it.
//
// Errors: NOT_CONTROLLER, POLICY_VIOLATION.
func (m *Metadata) RemoveACLs(ctx context.Context, filters []acl.Filter) ([][]acl.Rule, error) {
	out, err := m.change(ctx, change{ACLs: &aclChanges{Remove: filters}})
	if err == nil && len(out.ACLs) != len(filters) {
		err = errNoACLs
	}
	return out.ACLs, err
}

// errNoACLs is for a controller that takes the change for a question.
var errNoACLs = kafkaError(kerr.UnsupportedVersion, "the controller runs a version without ACLs; upgrade it")

// maxRepeatedACLs is how often the filters of one request may select a rule that an earlier filter has selected.
const maxRepeatedACLs = 10_000

// decideACLs returns what changes, and the rules that each filter removes, which is not null.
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
