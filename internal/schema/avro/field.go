package avro

import (
	"slices"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// FieldAccepts reports whether the named field of the schema's record takes a JSON string, and whether
// it takes null. An unknown field counts as a string.
func (s *Schema) FieldAccepts(name string) (text, null bool) {
	position, found := s.root.positions[name]
	if s.root.kind != "record" || !found {
		return true, false
	}
	types := []*node{s.root.fields[position].of}
	if types[0].kind == "union" {
		types = types[0].branches
	}
	takes := func(kind ordered.Kind) bool {
		return slices.ContainsFunc(types, func(of *node) bool { return plainKind(of) == kind })
	}
	return takes(ordered.String), takes(ordered.Null)
}
