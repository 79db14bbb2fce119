package avro

import (
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// A printer writes a schema as Apache Avro's own library does: with the attributes in a fixed order.
type printer struct {
	known      map[string]bool // the full names of types that were already written, or that a reference defines
	normalized bool            // also sorts unordered parts
	outline    bool            // omits docs and aliases, and writes only the names of other named types
}

// printed returns the JSON text of a schema. Types whose full names are in outside are written only by name.
func printed(root *node, outside []string, normalized bool) string {
	return tree(root, outside, normalized).Write(ordered.Double)
}

// outline returns a text that is equal for two definitions of a named type if Apache Avro considers them equal.
func outline(of *node) string {
	return printer{normalized: true, outline: true}.definition(of, "").Write(ordered.Double)
}

// tree returns the Avro schema root as a JSON value, in normalized form if normalized is set. Types whose full names
// are in outside are written only by name.
func tree(root *node, outside []string, normalized bool) *ordered.Value {
	p := printer{known: map[string]bool{}, normalized: normalized}
	for _, one := range outside {
		p.known[one] = true
	}
	return p.value(root, "")
}

// value returns the JSON value for a type that appears in the namespace space. A named type is defined at its first use
// and written by name afterward.
func (p printer) value(of *node, space string) *ordered.Value {
	object := &ordered.Value{Kind: ordered.Object}
	switch of.kind {
	case "union":
		union := &ordered.Value{Kind: ordered.Array}
		for _, branch := range of.branches {
			union.Items = append(union.Items, p.value(branch, space))
		}
		return union
	case "record", "enum", "fixed", "": // only an outline can contain a type that is not defined yet
		if p.outline || p.known[of.name.full()] {
			return ordered.Text(reference(of.name, space))
		}
		p.known[of.name.full()] = true
		return p.definition(of, space)
	case "array":
		object.Add("type", ordered.Text(of.kind))
		object.Add("items", p.value(of.item, space))
	case "map":
		object.Add("type", ordered.Text(of.kind))
		object.Add("values", p.value(of.item, space))
	default:
		object.Add("type", ordered.Text(of.kind))
	}
	p.rest(object, of.source, "type", "items", "values", "name", "namespace", "doc", "aliases", "fields", "symbols", "size")
	if len(object.Members) == 1 {
		return object.Members[0].Value
	}
	return object
}

// reference returns the name by which a type is referred to from the namespace space: its short name in its own
// namespace, unless that is a keyword, and otherwise its full name.
func reference(to name, space string) string {
	keyword := primitive(to.local) || slices.Contains([]string{"record", "enum", "array", "map", "union", "fixed"}, to.local)
	if to.space == space && !keyword {
		return to.local
	}
	return to.full()
}

// definition returns the JSON object that defines a record, enum or fixed within the namespace space.
func (p printer) definition(of *node, space string) *ordered.Value {
	object := &ordered.Value{Kind: ordered.Object}
	object.Add("type", of.source.At("type"))
	object.Add("name", ordered.Text(of.name.local))
	if of.name.space != space {
		object.Add("namespace", ordered.Text(of.name.space))
	}
	p.doc(object, of.source)
	if of.kind == "fixed" {
		copyTo(object, of.source, "size")
	}
	if of.kind == "record" {
		fields := &ordered.Value{Kind: ordered.Array}
		for _, one := range of.fields {
			fields.Items = append(fields.Items, p.field(one, of.name.space))
		}
		object.Add("fields", fields)
	}
	special := []string{"type", "name", "namespace", "doc", "size", "fields", "symbols", "aliases", "items", "values"}
	if of.kind == "enum" {
		copyTo(object, of.source, "symbols")
		if of.fallback != "" && !p.outline {
			object.Add("default", ordered.Text(of.fallback))
		}
		special = append(special, "default")
	}
	p.rest(object, of.source, special...)
	var aliases []string
	for _, alias := range of.aliases {
		aliases = append(aliases, reference(alias, of.name.space))
	}
	p.aliases(object, aliases)
	return object
}

func (p printer) field(one *field, space string) *ordered.Value {
	object := &ordered.Value{Kind: ordered.Object}
	object.Add("name", ordered.Text(one.name))
	object.Add("type", p.value(one.of, space))
	p.doc(object, one.source)
	if fallback := one.fallback; fallback != nil {
		if p.normalized && one.of.floating() && fallback.Kind == ordered.Number { // 1 becomes 1.0
			fallback = &ordered.Value{Kind: ordered.Number, Content: ordered.Float(fallback.Content)}
		}
		if p.normalized {
			fallback = fallback.Sorted()
		}
		object.Add("default", fallback)
	}
	if order := strings.ToLower(one.source.At("order").Content); order != "" && order != "ascending" {
		object.Add("order", ordered.Text(order))
	}
	p.aliases(object, one.aliases)
	p.rest(object, one.source, "name", "type", "doc", "default", "order", "aliases")
	return object
}

// doc copies the "doc" attribute from source to object, unless p.outline is set to omit docs. Like Apache Avro, it
// drops one that is not a string.
func (p printer) doc(object, source *ordered.Value) {
	if doc := source.At("doc"); doc.Kind == ordered.String && !p.outline {
		object.Add("doc", doc)
	}
}

func (p printer) aliases(object *ordered.Value, aliases []string) {
	if p.outline {
		return
	}
	if p.normalized {
		aliases = slices.Sorted(slices.Values(aliases))
	}
	list := &ordered.Value{Kind: ordered.Array}
	for _, one := range aliases {
		list.Items = append(list.Items, ordered.Text(one))
	}
	if len(aliases) > 0 {
		object.Add("aliases", list)
	}
}

// rest copies the custom properties of source, which are the attributes not listed in special, to object. In the
// normalized text, they are sorted, and the logical type comes first.
func (p printer) rest(object, source *ordered.Value, special ...string) {
	props := &ordered.Value{Kind: ordered.Object}
	for _, member := range source.Members {
		if !slices.Contains(special, member.Key) {
			props.Members = append(props.Members, member)
		}
	}
	if p.normalized {
		props = props.Sorted()
		first := []string{"scale", "precision", "logicalType"}
		slices.SortStableFunc(props.Members, func(a, b ordered.Member) int {
			return slices.Index(first, b.Key) - slices.Index(first, a.Key)
		})
	}
	object.Members = append(object.Members, props.Members...)
}

func copyTo(object, source *ordered.Value, key string) {
	if value := source.Get(key); value != nil {
		object.Add(key, value)
	}
}

// depthOf returns the nesting depth of a JSON value, which is 0 for a scalar.
func depthOf(value *ordered.Value) (depth int) {
	for _, item := range value.Items {
		depth = max(depth, 1+depthOf(item))
	}
	for _, member := range value.Members {
		depth = max(depth, 1+depthOf(member.Value))
	}
	return depth
}
