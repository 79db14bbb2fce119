package avro

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/broker/registry/schema/ordered"
)

func primitive(kind string) bool {
	return slices.Contains([]string{"null", "boolean", "int", "long", "float", "double", "bytes", "string"}, kind)
}

// A name is that of a record, enum or fixed.
type name struct {
	space string // the namespace, or ""
	local string
}

func (n name) full() string {
	return strings.TrimPrefix(n.space+"."+n.local, ".")
}

// newName reads a name. One with dots has its own namespace.
func newName(text, space string) name {
	if dot := strings.LastIndexByte(text, '.'); dot >= 0 {
		return name{space: text[:dot], local: text[dot+1:]}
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
}

func (n *node) named() bool {
	return n.kind == "record" || n.kind == "enum" || n.kind == "fixed"
}

type field struct {
	name    string
	of      *node
	aliases []string
	source  *ordered.Value
}

// A builder makes nodes from schemas that refer to each other. It finds the mistakes that no registry has ever accepted.
type builder struct {
	types map[string]*node // by their full names
	err   error
}

// unique notes a mistake if a name is there twice.
func (b *builder) unique(what string, names []string) {
	sorted := slices.Sorted(slices.Values(names))
	for i := 1; i < len(sorted); i++ {
		if sorted[i] == sorted[i-1] {
			b.err = fmt.Errorf("the %s %q is there twice", what, sorted[i])
		}
	}
}

func (b *builder) build(value *ordered.Value, space string) *node {
	switch value.Kind {
	case ordered.String:
		return b.find(value.Content, space)
	case ordered.Array:
		union := &node{kind: "union", source: value}
		var names []string
		for _, item := range value.Items {
			branch := b.build(item, space)
			union.branches = append(union.branches, branch)
			names = append(names, cmp.Or(branch.name.full(), branch.kind))
		}
		b.unique("type in a union", names)
		return union
	}
	kind := value.At("type").Content
	switch {
	case kind == "array":
		return &node{kind: kind, item: b.build(value.At("items"), space), source: value}
	case kind == "map":
		return &node{kind: kind, item: b.build(value.At("values"), space), source: value}
	case primitive(kind):
		return &node{kind: kind, source: value}
	case kind == "record" || kind == "error" || kind == "enum" || kind == "fixed":
		return b.define(kind, value, space)
	}
	return b.find(kind, space)
}

// find returns the type with a name. It can be defined later.
func (b *builder) find(text, space string) *node {
	if primitive(text) {
		return &node{kind: text, source: &ordered.Value{}}
	}
	full := newName(text, space).full()
	if known := b.types[full]; known != nil {
		return known
	}
	if defined := b.types[text]; defined != nil && defined.kind != "" { // one without a namespace
		return defined
	}
	b.types[full] = &node{name: newName(full, "")}
	return b.types[full]
}

// define reads a record, enum or fixed.
func (b *builder) define(kind string, value *ordered.Value, space string) *node {
	if own := value.Get("namespace"); own != nil {
		space = own.Content
	}
	of := newName(value.At("name").Content, space)
	one := b.find(of.full(), "")
	if one.kind != "" {
		if !reflect.DeepEqual(one.source.Sorted(), value.Sorted()) {
			b.err = fmt.Errorf("the type %q must have one definition", of.full())
		}
		return one
	}
	one.kind, one.name = strings.Replace(kind, "error", "record", 1), of
	one.source = value
	for _, alias := range texts(value.At("aliases")) {
		one.aliases = append(one.aliases, newName(alias, of.space))
	}
	one.symbols = texts(value.At("symbols"))
	one.size, _ = strconv.Atoi(value.At("size").Content) // only a fixed has a size
	if kind == "enum" {
		one.fallback = value.At("default").Content
	}
	var names []string
	for _, item := range value.At("fields").Items {
		names = append(names, item.At("name").Content)
		one.fields = append(one.fields, &field{
			name:    item.At("name").Content,
			of:      b.build(item.At("type"), of.space),
			aliases: texts(item.At("aliases")),
			source:  item,
		})
	}
	switch one.kind {
	case "record":
		b.unique("field", names)
	case "enum":
		b.unique("symbol", one.symbols)
	}
	return one
}

func texts(list *ordered.Value) (found []string) {
	for _, item := range list.Items {
		found = append(found, item.Content)
	}
	return found
}
