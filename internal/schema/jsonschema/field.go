package jsonschema

import (
	"slices"
	"strings"
)

// FieldAccepts reports whether the named property of the schema's object takes a string, and whether
// it takes null. A property without a type counts as a string.
func (s *Schema) FieldAccepts(name string) (text, null bool) {
	var properties []*node
	for _, n := range withParts(s.root) {
		if property := n.properties[name]; property != nil {
			properties = append(properties, property)
		}
	}
	isTyped := false
	for _, n := range withParts(properties...) {
		isTyped = isTyped || len(n.values) > 0 || slices.Contains([]string{"number", "boolean", "array", "object"}, n.kind)
		text, null = text || n.kind == "string", null || n.kind == "null" || n.values["null"]
		for value := range n.values {
			text = text || strings.HasPrefix(value, `"`)
		}
	}
	return text || !isTyped, null
}

// withParts returns the nodes and, each once, those that they combine or refer to.
func withParts(nodes ...*node) []*node {
	all, seen := slices.Clone(nodes), map[*node]bool{}
	for i := 0; i < len(all); i++ {
		if !all[i].combined() && all[i].kind != "ref" {
			continue
		}
		for _, part := range all[i].parts {
			if part != nil && !seen[part] {
				all, seen[part] = append(all, part), true
			}
		}
	}
	return all
}
