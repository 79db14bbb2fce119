package jsonschema

import (
	"fmt"
	"math"
	"strconv"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// forContainers compiles a keyword for arrays or objects that needs no other keyword's result. It returns nil for other keywords.
func (c *compiler) forContainers(schema *ordered.Value, keyword string, draft int) check {
	switch keyword {
	case "minItems", "maxItems":
		return only(ordered.Array, c.size(schema, keyword, "items"))
	case "uniqueItems":
		if c.get(schema, keyword, ordered.Bool).Content == "true" {
			return only(ordered.Array, uniqueItems)
		}
	case "contains":
		return only(ordered.Array, c.contains(schema, draft))
	case "minProperties", "maxProperties":
		return only(ordered.Object, c.size(schema, keyword, "properties"))
	case "required":
		return only(ordered.Object, c.required(c.get(schema, keyword, ordered.Array)))
	case "dependencies", "dependentRequired", "dependentSchemas":
		return c.dependencies(schema, keyword)
	case "propertyNames":
		return propertyNames(c.at(keyword, schema.Get(keyword)))
	}
	return nil
}

func uniqueItems(v *validation, value *ordered.Value, _ evaluated) *violation {
	found := map[string]bool{}
	for i, item := range value.Items {
		text := v.identity(item)
		if found[text] {
			return violated("repeats an earlier item").below(strconv.Itoa(i))
		}
		found[text] = true
	}
	return nil
}

func (c *compiler) contains(schema *ordered.Value, draft int) check {
	wanted := c.at("contains", schema.Get("contains"))
	minCount, maxCount := 1, math.MaxInt32
	if draft >= 2019 {
		minCount, maxCount = c.count(schema, "minContains", minCount), c.count(schema, "maxContains", maxCount)
	}
	return func(v *validation, value *ordered.Value, seen evaluated) *violation {
		count := 0
		for i, item := range value.Items {
			if v.apply(wanted, item, nil) == nil {
				count++
				seen.mark(i)
			}
		}
		if count > maxCount {
			return violated(fmt.Sprintf(`has %d items that fit "contains", but may have at most %d`, count, maxCount))
		}
		if count < minCount {
			return violated(fmt.Sprintf(`has %d items that fit "contains", but must have at least %d`, count, minCount))
		}
		return nil
	}
}

// items returns the validation check for the JSON Schema keywords items, prefixItems and additionalItems, or nil if
// they constrain nothing.
func (c *compiler) items(schema *ordered.Value, draft int) check {
	var first []*rule
	others := "items"
	if schema.At("items").Kind == ordered.Array {
		first, others = c.list(schema, "items"), "additionalItems"
	} else if draft >= 2019 {
		first = c.list(schema, "prefixItems")
	}
	rest := c.at(others, schema.Get(others))
	if first == nil && rest == nil {
		return nil
	}
	return func(v *validation, value *ordered.Value, seen evaluated) *violation {
		for i, item := range value.Items {
			next := rest
			if i < len(first) {
				next = first[i]
			}
			if next == nil {
				break
			}
			if found := v.apply(next, item, nil); found != nil {
				return found.below(strconv.Itoa(i))
			}
			seen.mark(i)
		}
		return nil
	}
}

func (c *compiler) unevaluatedItems(schema *ordered.Value) check {
	rest := c.at("unevaluatedItems", schema.Get("unevaluatedItems"))
	if rest == nil {
		return nil
	}
	return func(v *validation, value *ordered.Value, seen evaluated) *violation {
		for i, item := range value.Items {
			if seen[i] {
				continue
			}
			if found := v.apply(rest, item, nil); found != nil {
				return found.below(strconv.Itoa(i))
			}
			seen.mark(i)
		}
		return nil
	}
}

func (c *compiler) required(names *ordered.Value) check {
	for _, name := range names.Items {
		if name.Kind != ordered.String {
			c.fail("the name of a required property must be a string")
		}
	}
	return func(v *validation, value *ordered.Value, _ evaluated) *violation {
		if !v.spend(len(value.Members) + len(names.Items)) {
			return nil
		}
		members := membersOf(value)
		for _, name := range names.Items {
			if members[name.Content] == nil {
				return violated(fmt.Sprintf("must have the property %.200q", name.Content))
			}
		}
		return nil
	}
}

// dependencies compiles dependencies, dependentRequired or dependentSchemas: the constraints that apply if an object
// has a given property.
func (c *compiler) dependencies(schema *ordered.Value, keyword string) check {
	implied := map[string]check{}
	for _, member := range c.get(schema, keyword, ordered.Object).Members {
		if member.Value.Kind == ordered.Array {
			implied[member.Key] = c.required(member.Value)
		} else {
			implied[member.Key] = allOf([]*rule{c.at(keyword+"/"+member.Key, member.Value)})
		}
	}
	return func(v *validation, value *ordered.Value, seen evaluated) *violation {
		v.spend(len(value.Members))
		for _, member := range value.Members {
			if implied[member.Key] == nil {
				continue
			}
			if found := implied[member.Key](v, value, seen); found != nil {
				return found
			}
		}
		return nil
	}
}

func propertyNames(names *rule) check {
	return func(v *validation, value *ordered.Value, _ evaluated) *violation {
		for _, member := range value.Members {
			if found := v.apply(names, ordered.Text(member.Key), nil); found != nil {
				return violated(fmt.Sprintf("has the property %.200q, whose name %s", member.Key, found.message))
			}
		}
		return nil
	}
}

// properties are the rules for the properties of an object.
type properties struct {
	named    map[string]*rule
	patterns []*pattern
	matching []*rule // for each of the patterns
	others   *rule   // nil if other properties are unconstrained
}

// properties returns the validation check for the JSON Schema keywords properties, patternProperties and
// additionalProperties, or nil if they constrain nothing.
func (c *compiler) properties(schema *ordered.Value) check {
	named, matched := c.get(schema, "properties", ordered.Object).Members, c.get(schema, "patternProperties", ordered.Object).Members
	others := c.at("additionalProperties", schema.Get("additionalProperties"))
	if len(named) == 0 && len(matched) == 0 && others == nil {
		return nil
	}
	p := &properties{named: map[string]*rule{}, others: others}
	for _, member := range named {
		p.named[member.Key] = c.at("properties/"+member.Key, member.Value)
	}
	for _, member := range matched {
		p.patterns = append(p.patterns, c.pattern(member.Key))
		p.matching = append(p.matching, c.at("patternProperties/"+member.Key, member.Value))
	}
	return p.check
}

func (p *properties) check(v *validation, value *ordered.Value, seen evaluated) *violation {
	for i, member := range value.Members {
		if !v.spend(1) {
			break
		}
		var rules []*rule
		if named := p.named[member.Key]; named != nil {
			rules = append(rules, named)
		}
		for j, pattern := range p.patterns {
			if v.matches(pattern, member.Key) {
				rules = append(rules, p.matching[j])
			}
		}
		if rules == nil && p.others != nil {
			rules = append(rules, p.others)
		}
		for _, one := range rules {
			if found := v.apply(one, member.Value, nil); found != nil {
				return found.below(member.Key)
			}
			seen.mark(i)
		}
	}
	return nil
}

func (c *compiler) unevaluatedProperties(schema *ordered.Value) check {
	rest := c.at("unevaluatedProperties", schema.Get("unevaluatedProperties"))
	if rest == nil {
		return nil
	}
	return func(v *validation, value *ordered.Value, seen evaluated) *violation {
		for i, member := range value.Members {
			if seen[i] {
				continue
			}
			if found := v.apply(rest, member.Value, nil); found != nil {
				return found.below(member.Key)
			}
			seen.mark(i)
		}
		return nil
	}
}
