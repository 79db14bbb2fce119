package jsonschema

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// maxURLBytes limits the total size of the URLs that ids and references resolve to. Each of them repeats the id of the
// enclosing schema.
const maxURLBytes = 32 << 20

// An index finds the schema that a reference names. It contains only the schema and its registered references:
// nothing is ever read from the network or from a file.
type index struct {
	top     *resource
	byName  map[string]*ordered.Value // documents and parts of them, under their names, ids and anchors
	within  map[*ordered.Value]*resource
	members map[*ordered.Value]map[string]*ordered.Value // of the objects that pointers have passed through
	bytes   int                                          // counts towards maxURLBytes
}

// A resource is a document, or a part of one that has an id of its own.
type resource struct {
	root     *ordered.Value
	document *ordered.Value
	base     string // the URL, or ""
	draft    int    // 4, 6, 7, 2019 or 2020
	anchors  map[string]*ordered.Value
	dynamic  map[string]*ordered.Value // by $dynamicAnchor; "" is the name of a $recursiveAnchor
}

func newIndex(root *ordered.Value, references map[string]*ordered.Value) *index {
	x := &index{
		byName: map[string]*ordered.Value{}, within: map[*ordered.Value]*resource{},
		members: map[*ordered.Value]map[string]*ordered.Value{},
	}
	x.top = x.addDocument(root, "", 7)
	for _, name := range slices.Sorted(maps.Keys(references)) {
		address := x.resolve(x.top.base, name)
		x.byName[name] = references[name]
		x.byName[address] = references[name]
		x.addDocument(references[name], address, x.top.draft)
	}
	return x
}

func (x *index) addDocument(root *ordered.Value, base string, draft int) *resource {
	x.add(root, &resource{root: root, document: root, base: base, draft: cmp.Or(draftOf(root.At("$schema").Content), draft)})
	return x.within[root]
}

// add recursively indexes the ids and anchors in the JSON Schema value, and records the schema resource that each
// subschema belongs to, starting with in.
func (x *index) add(value *ordered.Value, in *resource) {
	for _, item := range value.Items {
		x.add(item, in)
	}
	if len(value.Members) == 0 && value != in.root {
		return
	}
	in = x.identify(value, in)
	x.within[value] = in
	for _, member := range value.Members {
		switch member.Key {
		case "enum", "const", "default", "examples":
		case "properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas":
			for _, named := range member.Value.Members {
				x.add(named.Value, in)
			}
		default:
			x.add(member.Value, in)
		}
	}
}

// identify registers the ids and anchors of one schema, and returns its resource, which is new if the schema changes
// the base URL. As in the registry, every draft accepts both "id" and "$id", but only its own keyword changes the base
// URL.
func (x *index) identify(value *ordered.Value, in *resource) *resource {
	outer := in
	for _, keyword := range []string{"id", "$id"} {
		id := value.At(keyword)
		if id.Kind != ordered.String {
			continue
		}
		name, anchor, _ := strings.Cut(id.Content, "#")
		if name != "" {
			address := x.resolve(outer.base, name)
			x.byName[address] = cmp.Or(x.byName[address], value)
			ignored := outer.draft < 2019 && value != outer.document && value.Get("$ref") != nil
			if (keyword == "id") == (outer.draft == 4) && !ignored {
				in = &resource{root: value, document: outer.document, base: address, draft: outer.draft}
			}
		}
		if anchor != "" {
			put(&in.anchors, anchor, value)
		}
	}
	if anchor := value.At("$anchor"); anchor.Kind == ordered.String {
		put(&in.anchors, anchor.Content, value)
	}
	anchor := value.At("$dynamicAnchor")
	if anchor.Kind == ordered.String || value == in.root && value.At("$recursiveAnchor").Content == "true" {
		put(&in.anchors, anchor.Content, value)
		put(&in.dynamic, anchor.Content, value)
	}
	return in
}

// put stores value under name in *names, allocating the map if it is nil.
func put(names *map[string]*ordered.Value, name string, value *ordered.Value) {
	if *names == nil {
		*names = map[string]*ordered.Value{}
	}
	(*names)[name] = value
}

// resourceOf returns the JSON Schema resource, a document or a part with its own id, that the subschema value belongs
// to. The default is the top-level one.
func (x *index) resourceOf(value *ordered.Value) *resource {
	return cmp.Or(x.within[value], x.top)
}

// target resolves a reference that appears in the schema from, and returns the referenced schema, or nil.
func (x *index) target(from *ordered.Value, reference string) *ordered.Value {
	in := x.resourceOf(from)
	name, fragment, _ := strings.Cut(reference, "#")
	if name == "" { // many schemas have ids in their parts, and yet point from the root of the document
		return cmp.Or(x.part(in.root, fragment), x.part(in.document, fragment), x.top.anchors[fragment])
	}
	root := cmp.Or(x.byName[x.resolve(in.base, name)], x.byName[name], x.byName[strings.TrimPrefix(name, "./")])
	if root == nil {
		root = x.byName[x.resolve(x.top.base, name)]
	}
	if root == nil && (draftOf(name) != 0 || strings.HasPrefix(name, "https://json-schema.org/draft/")) {
		return ordered.Boolean(true) // the schemas that describe JSON Schema itself allow everything here
	}
	if root == nil {
		return nil
	}
	return x.part(root, fragment)
}

// part returns the subschema of value that fragment, an anchor or a JSON pointer, identifies, or nil. As in the
// registry, "$defs" also finds "definitions".
func (x *index) part(value *ordered.Value, fragment string) *ordered.Value {
	if fragment == "" {
		return value
	}
	if anchored := x.resourceOf(value).anchors[fragment]; anchored != nil {
		return anchored
	}
	if unescaped, err := url.PathUnescape(fragment); err == nil {
		fragment = unescaped
	}
	pointer, ok := strings.CutPrefix(fragment, "/")
	if !ok {
		return nil
	}
	for step := range strings.SplitSeq(pointer, "/") {
		step = strings.ReplaceAll(strings.ReplaceAll(step, "~1", "/"), "~0", "~")
		next := x.member(value, step)
		if next == nil && step == "$defs" {
			next = x.member(value, "definitions")
		}
		if place, err := strconv.Atoi(step); err == nil && place >= 0 && place < len(value.Items) {
			next = value.Items[place]
		}
		if next == nil {
			return nil
		}
		value = next
	}
	return value
}

// member returns the value of a key in object, or nil. It indexes large objects, so that lookups take constant time.
func (x *index) member(object *ordered.Value, key string) *ordered.Value {
	if len(object.Members) < 16 {
		return object.Get(key)
	}
	if x.members[object] == nil {
		x.members[object] = membersOf(object)
	}
	return x.members[object][key]
}

func membersOf(object *ordered.Value) map[string]*ordered.Value {
	members := make(map[string]*ordered.Value, len(object.Members))
	for _, member := range object.Members {
		members[member.Key] = member.Value
	}
	return members
}

// resolve resolves a relative URL against base. It returns relative unchanged if base is empty, a URL is invalid, or
// maxURLBytes is exceeded.
func (x *index) resolve(base, relative string) string {
	x.bytes += len(base)
	if base == "" || x.bytes > maxURLBytes {
		return relative
	}
	from, err := url.Parse(base)
	if err != nil {
		return relative
	}
	to, err := from.Parse(relative)
	if err != nil {
		return relative
	}
	return to.String()
}

// draftOf returns the draft of JSON Schema that a URL names, or 0.
func draftOf(text string) int {
	_, text, _ = strings.Cut(strings.TrimSuffix(text, "#"), "://json-schema.org/")
	return map[string]int{
		"schema": 4, "draft-04/schema": 4, "draft-06/schema": 6, "draft-07/schema": 7,
		"draft/2019-09/schema": 2019, "draft/2020-12/schema": 2020,
	}[text]
}
