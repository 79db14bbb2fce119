package avro

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

func primitive(kind string) bool {
	return slices.Contains([]string{"null", "boolean", "int", "long", "float", "double", "bytes", "string"}, kind)
}

// A name is the name of a record, enum or fixed.
type name struct {
	space string // the namespace, or ""
	local string
}

func (n name) full() string {
	return strings.TrimPrefix(n.space+"."+n.local, ".")
}

// newName parses a type name. A name with dots carries its own namespace; any other is in the namespace space.
func newName(text, space string) name {
	if own, local, ok := strings.CutLast(text, "."); ok {
		return name{space: own, local: local}
	}
	return name{space: space, local: text}
}

// A node is a type. All places that use a named type share its node.
type node struct {
	kind     string // a primitive, record, enum, fixed, array, map, union, or "" before the named type is defined
	name     name
	aliases  []name
	fields   []*field
	symbols  []string
	fallback string // the default of an enum
	size     int    // of a fixed
	item     *node  // of an array or a map
	branches []*node
	source   *ordered.Value // the type as it is written

	// index sets the rest.
	weight           int                    // see weigh
	logical          string                 // the logical type, if it is valid
	precision, scale int                    // of a decimal
	positions        map[string]int         // of the fields, symbols or branches, by each name that input may use
	byKind           map[ordered.Kind][]int // the branches that accept a kind of JSON value
}

func (n *node) floating() bool {
	return n.kind == "float" || n.kind == "double"
}

// label returns the name that identifies the Avro type as a branch of a union: its full name, or its kind if it has no name.
func (n *node) label() string {
	return cmp.Or(n.name.full(), n.kind)
}

func (n *node) named() bool {
	return n.kind == "record" || n.kind == "enum" || n.kind == "fixed"
}

type field struct {
	name     string
	of       *node
	aliases  []string
	fallback *ordered.Value // the default, or nil
	source   *ordered.Value
}

// A builder builds nodes from schemas that refer to each other. It detects the mistakes that no registry has ever accepted.
type builder struct {
	types     map[string]*node // by their full names
	nodes     []*node          // all but the primitives without attributes
	outlines  map[*node]string // of the types that are defined more than once
	nameBytes int              // the total length of the full names that were used
	err       error
}

// add appends the Avro type n to b.nodes and returns it.
func (b *builder) add(n *node) *node {
	b.nodes = append(b.nodes, n)
	return n
}

// unique sets b.err if names contains a duplicate. what describes the names in the error.
func (b *builder) unique(what string, names []string) {
	sorted := slices.Sorted(slices.Values(names))
	for i := 1; i < len(sorted); i++ {
		if sorted[i] == sorted[i-1] {
			b.err = fmt.Errorf("the %s %q is there twice", what, sorted[i])
		}
	}
}

func (b *builder) build(value *ordered.Value, space string) *node {
	if b.err != nil {
		return &node{kind: "null", source: value}
	}
	switch value.Kind {
	case ordered.String:
		return b.find(value.Content, space)
	case ordered.Array:
		union := b.add(&node{kind: "union", source: value})
		var names []string
		for _, item := range value.Items {
			branch := b.build(item, space)
			union.branches = append(union.branches, branch)
			names = append(names, branch.label())
		}
		b.unique("type in a union", names)
		return union
	}
	kind := value.At("type").Content
	switch {
	case value.At("type").Kind != ordered.String:
		b.err = fmt.Errorf(`a type must be a name, an array, or an object with a string as its "type", not %s`, excerpt(value))
		return &node{kind: "null", source: value}
	case kind == "array":
		return b.add(&node{kind: kind, item: b.build(value.At("items"), space), source: value})
	case kind == "map":
		return b.add(&node{kind: kind, item: b.build(value.At("values"), space), source: value})
	case primitive(kind):
		return b.add(&node{kind: kind, source: value})
	case kind == "record" || kind == "error" || kind == "enum" || kind == "fixed":
		return b.define(kind, value, space)
	}
	return b.find(kind, space)
}

// find returns the node for a type name, resolved in the namespace space. For a type that is not yet defined, it
// creates a placeholder.
func (b *builder) find(text, space string) *node {
	if primitive(text) {
		return &node{kind: text, source: &ordered.Value{}}
	}
	full := newName(text, space).full()
	b.countName(len(full))
	if known := b.types[full]; known != nil {
		return known
	}
	if defined := b.types[text]; defined != nil && defined.kind != "" { // one without a namespace
		return defined
	}
	b.types[full] = &node{name: newName(full, "")}
	return b.types[full]
}

// undefined returns the sorted full names of the types that are still placeholders.
func (b *builder) undefined() (names []string) {
	for full, one := range b.types {
		if one.kind == "" {
			names = append(names, full)
		}
	}
	slices.Sort(names)
	return names
}

// countName adds the length of a full name to the total, and sets b.err if that exceeds maxNameBytes. Each use of a
// name repeats its namespace, which can be long.
func (b *builder) countName(length int) {
	if b.nameBytes = min(b.nameBytes+length, maxNameBytes+1); b.nameBytes > maxNameBytes && b.err == nil {
		b.err = fmt.Errorf("with their namespaces, the names in the schema exceed the limit of %d MiB", maxNameBytes>>20)
	}
}

// define builds and returns the node for the definition of a record, enum or fixed. A type may be defined again if only
// docs and aliases differ.
func (b *builder) define(kind string, value *ordered.Value, space string) *node {
	if own := value.At("namespace"); own.Kind == ordered.String {
		space = own.Content
	}
	of := newName(value.At("name").Content, space)
	one := b.find(of.full(), "")
	switch {
	case one.kind == "":
		b.outlines[one] = "unfinished" // so that a definition inside this one differs from it
		b.fill(b.add(one), kind, of, value)
		delete(b.outlines, one)
	case primitive(one.kind):
		b.err = fmt.Errorf("the name %q is reserved for a primitive type", one.kind)
	default:
		again := &node{}
		b.fill(again, kind, of, value)
		if b.outlines[one] == "" {
			b.outlines[one] = outline(one)
		}
		if b.err == nil && outline(again) != b.outlines[one] {
			b.err = fmt.Errorf("the type %q must have one definition", of.full())
		}
	}
	return one
}

// fill sets the attributes of a named type from its definition.
func (b *builder) fill(one *node, kind string, of name, value *ordered.Value) {
	one.kind, one.name = strings.Replace(kind, "error", "record", 1), of
	one.source = value
	for _, alias := range texts(value.At("aliases")) {
		one.aliases = append(one.aliases, newName(alias, of.space))
		b.countName(len(of.space) + len(alias))
	}
	if b.err != nil {
		return
	}
	one.aliases = distinct(one.aliases)
	switch one.kind {
	case "fixed":
		one.size, _ = strconv.Atoi(value.At("size").Content) // checkNode reports a size that is not a number
	case "enum":
		one.symbols = texts(value.At("symbols"))
		b.unique("symbol", one.symbols)
		if fallback := value.At("default"); fallback.Kind == ordered.String {
			one.fallback = fallback.Content
		}
	case "record":
		var names []string
		for _, item := range value.At("fields").Items {
			names = append(names, item.At("name").Content)
			one.fields = append(one.fields, b.field(item, of.space))
		}
		b.unique("field", names)
	}
}

func (b *builder) field(value *ordered.Value, space string) *field {
	one := &field{
		name:     value.At("name").Content,
		aliases:  distinct(texts(value.At("aliases"))),
		fallback: value.Get("default"),
		source:   value,
	}
	if b.err == nil && value.Get("type") == nil {
		b.err = fmt.Errorf("the field %q has no type", one.name)
	}
	one.of = b.build(value.At("type"), space)
	if one.of.floating() && one.fallback != nil && one.fallback.Kind == ordered.String {
		one.fallback = floatDefault(one.fallback)
	}
	return one
}

// distinct removes duplicates from items in place, keeping the first occurrences in order.
func distinct[T comparable](items []T) []T {
	seen := map[T]bool{}
	return slices.DeleteFunc(items, func(item T) bool {
		repeated := seen[item]
		seen[item] = true
		return repeated
	})
}

func texts(list *ordered.Value) (found []string) {
	for _, item := range list.Items {
		found = append(found, item.Content)
	}
	return found
}
