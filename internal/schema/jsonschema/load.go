package jsonschema

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// maxDepth limits the length of a chain of schemas that contain or refer to each other.
const maxDepth = 10_000

// A position tracks the current path in a schema that is being read, and the first error found.
type position struct {
	path  []string
	depth int
	err   error
}

// A loader turns the text of a schema into nodes.
type loader struct {
	position
	index  *index
	draft  int                      // 4, 6, 7, 2019 or 2020
	about  map[string]string        // the value type that each keyword of the draft constrains
	loaded map[*ordered.Value]*node // a schema that refers to itself has one node
}

// keywords lists the keywords that constrain one value type, with the first and last draft that has them.
var keywords = [...]struct {
	kind        string
	first, last int
	names       string
}{
	{"string", 4, 2020, "minLength maxLength pattern"},
	{"string", 4, 7, "format"},
	{"number", 4, 2020, "minimum maximum exclusiveMinimum exclusiveMaximum multipleOf"},
	{"array", 4, 2020, "items minItems maxItems uniqueItems"},
	{"array", 6, 2020, "contains"},
	{"array", 4, 7, "additionalItems"},
	{"array", 2019, 2020, "prefixItems unevaluatedItems"},
	{"object", 4, 2020, "properties patternProperties additionalProperties required minProperties maxProperties"},
	{"object", 6, 2020, "propertyNames"},
	{"object", 4, 7, "dependencies"},
	{"object", 2019, 2020, "dependentRequired dependentSchemas unevaluatedProperties"},
	{"if", 7, 2020, "if then else"},
}

func newLoader(x *index) *loader {
	l := &loader{index: x, draft: x.top.draft, about: map[string]string{}, loaded: map[*ordered.Value]*node{}}
	for _, group := range keywords {
		for name := range strings.FieldsSeq(group.names) {
			if l.draft >= group.first && l.draft <= group.last {
				l.about[name] = group.kind
			}
		}
	}
	return l
}

// modern reports whether the draft is 2019-09 or later, which has more keywords and allows them beside $ref.
func (l *loader) modern() bool {
	return l.draft >= 2019
}

func (p *position) fail(format string, values ...any) {
	if p.err == nil {
		p.err = fmt.Errorf("#/%s: %w", strings.Join(p.path, "/"), fmt.Errorf(format, values...))
	}
}

// get returns the value of a keyword, or a JSON null if it is missing. It records an error if the value is not of the given kind.
func (p *position) get(value *ordered.Value, keyword string, kind ordered.Kind) *ordered.Value {
	given := value.Get(keyword)
	if given != nil && given.Kind != kind {
		p.fail("%s must be %s", keyword, kind)
	}
	return value.At(keyword)
}

// at loads a subschema into a node, with the segment step added to the path for error messages. It returns nil if value is nil.
func (l *loader) at(step string, value *ordered.Value) *node {
	if value == nil {
		return nil
	}
	l.path = append(l.path, step)
	loaded := l.load(value)
	l.path = l.path[:len(l.path)-1]
	return loaded
}

func (l *loader) node(kind string, source *ordered.Value, parts ...*node) *node {
	return &node{kind: kind, source: source, modern: l.modern(), parts: parts}
}

func (l *loader) load(value *ordered.Value) *node {
	if known := l.loaded[value]; known != nil {
		return known
	}
	loaded := l.node("empty", value)
	l.loaded[value] = loaded
	l.depth++
	switch {
	case l.depth > maxDepth:
		l.fail("more than %d schemas refer to each other", maxDepth)
	case value.Kind == ordered.Bool:
		loaded.kind = value.Content
	case value.Kind == ordered.Object:
		parts := l.parts(value)
		if len(parts) == 1 {
			*loaded = *parts[0]
		} else if len(parts) > 1 {
			*loaded = *l.node("allOf", value, parts...)
			loaded.synthetic = true
		}
	default:
		l.fail("a schema must be an object, true or false")
	}
	l.depth--
	return loaded
}

// parts returns one node for each independent constraint of a schema object: its $ref, enum, combinators, not, const,
// and each value type.
func (l *loader) parts(value *ordered.Value) (parts []*node) {
	if value.Get("$ref") != nil {
		parts = append(parts, l.node("ref", value, l.reference(value)))
		if !l.modern() {
			return parts
		}
	}
	if value.Get("enum") != nil {
		enum := l.node("enum", value)
		enum.values = set(l.get(value, "enum", ordered.Array).Items)
		parts = append(parts, enum)
	}
	for _, kind := range []string{"oneOf", "allOf", "anyOf"} {
		if value.Get(kind) != nil {
			parts = append(parts, l.node(kind, value, l.combine(kind, l.get(value, kind, ordered.Array).Items)...))
		}
	}
	if not := l.at("not", value.Get("not")); not != nil {
		parts = append(parts, l.node("not", value, not))
	}
	if constant := value.Get("const"); constant != nil && l.draft > 4 {
		only := l.node("const", value)
		only.values = set([]*ordered.Value{constant})
		parts = append(parts, only)
	}
	return append(parts, l.types(value)...)
}

// An unresolvedError is the text of a reference that has no target.
type unresolvedError string

func (e unresolvedError) Error() string {
	return fmt.Sprintf("%q is in neither the schema nor its references", string(e))
}

// UnresolvedReference returns the text of the reference, for the advice of a command.
func (e unresolvedError) UnresolvedReference() string { return string(e) }

// reference loads the schema that the $ref of value refers to. It records an error if there is none.
func (l *loader) reference(value *ordered.Value) *node {
	text := l.get(value, "$ref", ordered.String).Content
	found := l.index.target(value, text)
	if found == nil {
		l.fail("$ref %w", unresolvedError(text))
		found = &ordered.Value{Kind: ordered.Object}
	}
	return l.load(found)
}

// combine loads the branches of an allOf, anyOf or oneOf.
func (l *loader) combine(kind string, list []*ordered.Value) (parts []*node) {
	for i, one := range list {
		part := l.at(fmt.Sprintf("%s/%d", kind, i), one)
		if l.modern() && part.synthetic {
			parts = append(parts, part.parts...) // for these drafts, the registry does not keep them together
			continue
		}
		parts = append(parts, part)
	}
	return parts
}

// types returns nodes for the types listed under "type", followed by nodes for types that are only implied by their keywords.
func (l *loader) types(value *ordered.Value) (parts []*node) {
	implied := map[string]bool{}
	for _, member := range value.Members {
		empty := len(member.Value.Members) == 0 && (member.Key == "properties" || member.Key == "patternProperties")
		if !empty || !l.modern() {
			implied[l.about[member.Key]] = true
		}
	}
	var names []*ordered.Value
	given := value.Get("type")
	if given != nil && given.Kind != ordered.Array {
		names = []*ordered.Value{given}
	} else if given != nil {
		names = given.Items
	}
	byName := map[string]*node{} // a name can repeat
	for _, name := range names {
		if !slices.Contains([]string{"string", "number", "integer", "boolean", "null", "array", "object"}, name.Content) {
			l.fail("unknown type %q", name.Content)
			return nil
		}
		kind := strings.Replace(name.Content, "integer", "number", 1)
		if byName[name.Content] == nil {
			byName[name.Content] = l.typed(kind, value)
			byName[name.Content].integer = name.Content == "integer"
		}
		parts = append(parts, byName[name.Content])
		implied[kind] = false
	}
	if given != nil && given.Kind == ordered.Array {
		parts = []*node{l.node("anyOf", value, parts...)}
	}
	for _, kind := range []string{"array", "object", "number", "string", "if"} {
		if implied[kind] {
			parts = append(parts, l.typed(kind, value))
		}
	}
	return parts
}

// typed returns a node of the given type, with the keywords of value that apply to that type.
func (l *loader) typed(kind string, value *ordered.Value) *node {
	one := l.node(kind, value)
	switch kind {
	case "string":
		l.get(value, "pattern", ordered.String)
	case "array":
		l.array(one, value)
	case "object":
		l.object(one, value)
	}
	return one
}

func (l *loader) array(one *node, value *ordered.Value) {
	items, others := value.Get("items"), value.Get("additionalItems")
	var first []*ordered.Value
	if items != nil && items.Kind == ordered.Array {
		first, items = items.Items, nil
	} else if l.modern() {
		first = l.get(value, "prefixItems", ordered.Array).Items
		if len(first) > 0 || items != nil && items.Kind == ordered.Bool {
			items, others = nil, items
		}
	}
	for i, item := range first {
		one.tuple = append(one.tuple, l.at(fmt.Sprintf("items/%d", i), item))
	}
	one.item = l.at("items", items)
	l.others(one, others, "Items")
}

// others loads the subschemas for additional and unevaluated items or properties into the node one. what is "Items" or
// "Properties".
func (l *loader) others(one *node, additional *ordered.Value, what string) {
	one.additional = l.at("additional"+what, additional)
	if one.additional != nil && one.additional.kind == "true" {
		one.additional = nil
	}
	if l.modern() {
		one.unevaluated = l.at("unevaluated"+what, one.source.Get("unevaluated"+what))
	}
}

func (l *loader) object(one *node, value *ordered.Value) {
	one.properties, one.patterns = l.schemas(value, "properties"), l.schemas(value, "patternProperties")
	one.required = map[string]bool{}
	for _, name := range l.get(value, "required", ordered.Array).Items {
		one.required[name.Content] = true
	}
	l.others(one, value.Get("additionalProperties"), "Properties")
	one.needs, one.implies = map[string]map[string]bool{}, map[string]*node{}
	for _, keyword := range []string{"dependencies", "dependentRequired", "dependentSchemas"} {
		for _, member := range value.At(keyword).Members {
			if l.about[keyword] != "" && member.Value.Kind == ordered.Array {
				one.needs[member.Key] = set(member.Value.Items)
			} else if l.about[keyword] != "" {
				one.implies[member.Key] = l.at(keyword+"/"+member.Key, member.Value)
			}
		}
	}
}

// schemas loads the object under keyword, whose values are schemas, and returns their nodes by key.
func (l *loader) schemas(value *ordered.Value, keyword string) map[string]*node {
	found := map[string]*node{}
	for _, member := range l.get(value, keyword, ordered.Object).Members {
		found[member.Key] = l.at(keyword+"/"+member.Key, member.Value)
	}
	return found
}

// set returns the set of the values' JSON texts, with object keys sorted so that their order does not matter.
func set(values []*ordered.Value) map[string]bool {
	found := map[string]bool{}
	for _, one := range values {
		found[one.Sorted().JSON()] = true
	}
	return found
}
