package jsonschema

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// maxParsed limits how many bytes of regular expressions are searched for mistakes in a new schema.
const maxParsed = 128 << 10

// A compiler turns schemas into rules. This file has the keywords for values of any type.
type compiler struct {
	position
	index    *index
	rules    map[*ordered.Value]*rule
	patterns *patterns // nil if the rules are not used, so that expressions are only parsed
	parsed   int       // counts towards maxParsed
	entered  map[*resource]bool
}

// compile returns the validation rule for the top-level JSON Schema of x, or the first error in it. If expressions is
// nil, regular expressions are only checked for syntax.
func compile(x *index, expressions *patterns) (*rule, error) {
	c := &compiler{index: x, rules: map[*ordered.Value]*rule{}, patterns: expressions, entered: map[*resource]bool{}}
	top := c.rule(x.top.root)
	return top, c.err
}

// at compiles a subschema into a validation rule, with the segment step added to the path for error messages. It
// returns nil if schema is nil.
func (c *compiler) at(step string, schema *ordered.Value) *rule {
	if schema == nil {
		return nil
	}
	c.path = append(c.path, step)
	compiled := c.rule(schema)
	c.path = c.path[:len(c.path)-1]
	return compiled
}

// list compiles the array of subschemas under keyword, and returns a validation rule for each.
func (c *compiler) list(schema *ordered.Value, keyword string) (rules []*rule) {
	for i, item := range c.get(schema, keyword, ordered.Array).Items {
		rules = append(rules, c.at(keyword+"/"+strconv.Itoa(i), item))
	}
	return rules
}

func (c *compiler) rule(schema *ordered.Value) *rule {
	if known := c.rules[schema]; known != nil {
		return known
	}
	r := &rule{in: c.index.within[schema]}
	c.rules[schema] = r
	c.depth++
	switch {
	case c.depth > maxDepth:
		c.fail("more than %d schemas refer to each other", maxDepth)
	case schema.Kind == ordered.Bool && schema.Content == "false":
		r.checks = []check{func(*validation, *ordered.Value, evaluated) *violation { return violated("is not allowed") }}
	case schema.Kind == ordered.Object:
		c.keywords(r, schema, c.index.resourceOf(schema).draft)
	case schema.Kind != ordered.Bool:
		c.fail("a schema must be an object, true or false")
	}
	c.enter(r.in)
	c.depth--
	return r
}

// enter compiles the subschemas with dynamic anchors in the JSON Schema resource in, once, because a reference from any
// other resource can resolve to them.
func (c *compiler) enter(in *resource) {
	if in == nil || c.entered[in] {
		return
	}
	c.entered[in] = true
	for _, anchored := range in.dynamic {
		c.rule(anchored)
	}
}

// keywords adds to r a check for each keyword of the schema that the draft supports. The checks that depend on what
// others have evaluated come last.
func (c *compiler) keywords(r *rule, schema *ordered.Value, draft int) {
	if draft < 2019 && schema.Get("$ref") != nil {
		r.checks = []check{c.reference(schema, "$ref")}
		return
	}
	for _, member := range schema.Members {
		if !hasKeyword(draft, member.Key) {
			continue
		}
		r.checks = append(r.checks,
			c.forAnyType(schema, member.Key), c.forScalars(schema, member.Key, draft), c.forContainers(schema, member.Key, draft))
	}
	r.checks = append(r.checks, c.properties(schema), c.items(schema, draft))
	if draft >= 2019 {
		last := []check{c.unevaluatedProperties(schema), c.unevaluatedItems(schema)}
		r.collect = last[0] != nil || last[1] != nil
		r.checks = append(r.checks, last...)
	}
	r.checks = slices.Clone(slices.DeleteFunc(r.checks, func(one check) bool { return one == nil }))
}

// hasKeyword reports whether a draft supports a keyword. It returns false only for keywords known to belong to other drafts.
func hasKeyword(draft int, keyword string) bool {
	switch keyword {
	case "const", "contains", "propertyNames":
		return draft >= 6
	case "if":
		return draft >= 7
	case "dependencies":
		return draft < 2019
	case "dependentRequired", "dependentSchemas", "$dynamicRef", "$recursiveRef":
		return draft >= 2019
	}
	return true
}

func (c *compiler) forAnyType(schema *ordered.Value, keyword string) check {
	switch keyword {
	case "$ref", "$dynamicRef", "$recursiveRef":
		return c.reference(schema, keyword)
	case "type":
		return typeCheck(schema.Get(keyword))
	case "enum":
		return oneOfValues(c.get(schema, keyword, ordered.Array).Items, "must be one of "+quoted(schema.Get(keyword)))
	case "const":
		return oneOfValues([]*ordered.Value{schema.Get(keyword)}, "must be "+quoted(schema.Get(keyword)))
	case "allOf":
		return allOf(c.list(schema, keyword))
	case "anyOf", "oneOf":
		return branches(c.list(schema, keyword), keyword)
	case "not":
		not := c.at(keyword, schema.Get(keyword))
		return func(v *validation, value *ordered.Value, _ evaluated) *violation {
			return unless(v.apply(not, value, nil) != nil, `must not fit the schema of "not"`)
		}
	case "if":
		return condition(c.at(keyword, schema.Get(keyword)), c.at("then", schema.Get("then")), c.at("else", schema.Get("else")))
	}
	return nil
}

// unless returns nil if valid is true, and otherwise a violation with the message.
func unless(valid bool, message string) *violation {
	if valid {
		return nil
	}
	return violated(message)
}

// quoted returns the JSON text of a value for a message, truncated to 200 bytes.
func quoted(value *ordered.Value) string {
	text := value.JSON()
	if len(text) > 200 {
		return strings.ToValidUTF8(text[:200], "") + "..."
	}
	return text
}

// reference compiles $ref, $dynamicRef or $recursiveRef into a check that applies the referenced schema. A dynamic
// reference prefers the outermost schema with the same dynamic anchor.
func (c *compiler) reference(schema *ordered.Value, keyword string) check {
	text := c.get(schema, keyword, ordered.String).Content
	target := c.index.target(schema, text)
	if target == nil {
		c.fail("%s %w", keyword, unresolvedError(text))
		return nil
	}
	_, anchor, _ := strings.Cut(text, "#")
	static, rules := c.rule(target), c.rules
	if keyword == "$ref" || c.index.resourceOf(target).dynamic[anchor] != target {
		return allOf([]*rule{static})
	}
	return func(v *validation, value *ordered.Value, seen evaluated) *violation {
		v.spend(len(v.scope) / 8)
		for _, in := range v.scope {
			if in != nil && in.dynamic[anchor] != nil {
				return v.apply(rules[in.dynamic[anchor]], value, seen)
			}
		}
		return v.apply(static, value, seen)
	}
}

func typeCheck(given *ordered.Value) check {
	names := []string{given.Content}
	for _, item := range given.Items {
		if !slices.Contains(names, item.Content) && len(names) < 8 {
			names = append(names, item.Content)
		}
	}
	message := "must have the type " + quoted(given)
	return func(v *validation, value *ordered.Value, _ evaluated) *violation {
		integer := value.Kind == ordered.Number && slices.Contains(names, "integer") && v.number(value).isInteger()
		return unless(integer || slices.Contains(names, typeOf(value)), message)
	}
}

func typeOf(value *ordered.Value) string {
	switch value.Kind {
	case ordered.Bool:
		return "boolean"
	case ordered.Number:
		return "number"
	case ordered.String:
		return "string"
	case ordered.Array:
		return "array"
	case ordered.Object:
		return "object"
	}
	return "null"
}

func oneOfValues(values []*ordered.Value, message string) check {
	allowed := map[string]bool{}
	for _, one := range values {
		allowed[identity(one)] = true
	}
	return func(v *validation, value *ordered.Value, _ evaluated) *violation {
		return unless(allowed[v.identity(value)], message)
	}
}

func allOf(rules []*rule) check {
	return func(v *validation, value *ordered.Value, seen evaluated) *violation {
		for _, one := range rules {
			if found := v.apply(one, value, seen); found != nil {
				return found
			}
		}
		return nil
	}
}

// branches returns the check for anyOf or oneOf. If no branch fits, the check returns the violation that lies deepest in the value.
func branches(rules []*rule, keyword string) check {
	return func(v *validation, value *ordered.Value, seen evaluated) *violation {
		var deepest *violation
		fitting := 0
		for _, one := range rules {
			found := v.apply(one, value, seen)
			if found == nil {
				fitting++
			} else if deepest == nil || len(found.path) > len(deepest.path) {
				deepest = found
			}
			if v.err != nil || fitting > 0 && keyword == "anyOf" && seen == nil {
				break
			}
		}
		switch {
		case fitting > 1 && keyword == "oneOf":
			return violated(fmt.Sprintf("fits %d branches of oneOf, but must fit only one", fitting))
		case fitting > 0:
			return nil
		case deepest == nil:
			return violated("fits no branch of " + keyword)
		case !strings.HasSuffix(deepest.message, otherBranch):
			deepest.message += otherBranch
		}
		return deepest
	}
}

const otherBranch = ", unless another branch of the schema fits"

func condition(when, then, otherwise *rule) check {
	return func(v *validation, value *ordered.Value, seen evaluated) *violation {
		next := then
		if v.apply(when, value, seen) != nil {
			next = otherwise
		}
		if next == nil {
			return nil
		}
		return v.apply(next, value, seen)
	}
}
