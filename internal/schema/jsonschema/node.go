package jsonschema

import (
	"cmp"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// A node is a schema in the form in which Confluent's registry compares it: each node checks one type of values.
// A schema with several types or keywords becomes an allOf or anyOf of such nodes.
type node struct {
	// kind is string, number, boolean, null, array, object, enum, const, not, if, allOf, anyOf, oneOf, ref,
	// true, false, or empty for a schema without keywords.
	kind   string
	source *ordered.Value // the schema as it is written, also with the keywords of other nodes
	modern bool           // the draft is 2019-09 or later

	parts     []*node // of allOf, anyOf and oneOf; the one schema of a not, or that a ref names
	synthetic bool    // an allOf that the schema does not have: it joins nodes for different types
	integer   bool
	values    map[string]bool // of enum and const, as JSON

	item  *node   // for all items of an array
	tuple []*node // for the first items

	properties map[string]*node
	patterns   map[string]*node // for properties whose name matches
	required   map[string]bool
	needs      map[string]map[string]bool // the properties that each property requires
	implies    map[string]*node           // the schemas that apply if a property is present

	additional  *node // for unlisted items or properties; nil if they are unconstrained
	unevaluated *node
}

func (n *node) combined() bool {
	return n.kind == "allOf" || n.kind == "anyOf" || n.kind == "oneOf"
}

// free reports whether the schema is true or has no keywords, and so accepts every value.
func (n *node) free() bool {
	return n.kind == "true" || n.kind == "empty"
}

// open reports whether an array or object schema leaves unlisted items or properties unconstrained.
func (n *node) open() bool {
	return n.additional == nil && len(n.patterns) == 0 && (n.unevaluated == nil || n.unevaluated.free())
}

// others returns the schema for unlisted properties or items, or nil if they are unconstrained or forbidden.
func (n *node) others() *node {
	found := cmp.Or(n.additional, n.unevaluated)
	if found == nil || found.kind == "false" || found == n.unevaluated && found.free() {
		return nil
	}
	return found
}

func (n *node) hasDefault() bool {
	given := n.source.Get("default")
	return given != nil && (given.Kind != ordered.Null || !n.modern)
}

// limit returns the value of a numeric keyword as text, or "" if it is absent or does not apply. minContains defaults to "1".
func (n *node) limit(keyword string) string {
	contains := keyword == "minContains" || keyword == "maxContains"
	given := n.source.At(keyword)
	switch {
	case contains && (!n.modern || n.source.Get("contains") == nil):
		return ""
	case given.Kind == ordered.Number:
		return given.Content
	case keyword == "minContains":
		return "1"
	}
	return ""
}
