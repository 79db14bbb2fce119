package acl

import "strings"

// A Filter selects rules. A nil string field, or a field set to its Any value, matches every rule.
type Filter struct {
	Resource   ResourceType `json:"resource"`
	Pattern    Pattern      `json:"pattern"`
	Name       *string      `json:"name"`
	Principal  *string      `json:"principal"`
	Host       *string      `json:"host"`
	Operation  Operation    `json:"operation"`
	Permission Permission   `json:"permission"`
}

// Selects reports whether the filter matches r. Source: AclBindingFilter.matches.
func (f Filter) Selects(r Rule) bool {
	return (f.Resource == Any || f.Resource == r.Resource) && f.selectsName(r) &&
		(f.Principal == nil || *f.Principal == r.Principal) && (f.Host == nil || *f.Host == r.Host) &&
		(f.Operation == AnyOperation || f.Operation == r.Operation) && (f.Permission == AnyPermission || f.Permission == r.Permission)
}

func (f Filter) selectsName(r Rule) bool {
	switch {
	case f.Pattern != AnyPattern && f.Pattern != Match && f.Pattern != r.Pattern:
		return false
	case f.Name == nil || *f.Name == r.Name:
		return true
	case f.Pattern != Match:
		return false
	case r.Pattern == Prefixed:
		return strings.HasPrefix(*f.Name, r.Name)
	}
	return r.Name == Wildcard
}
