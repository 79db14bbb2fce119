package jsonschema

import (
	"fmt"
	"maps"
	"slices"
)

// objects returns the incompatible changes between two object schemas. For a property that one side does not list, the
// result depends on whether that side's content model is open, partially open or closed.
func (c *comparison) objects(old, next *node) (found []change) {
	names := maps.Clone(old.properties)
	maps.Copy(names, next.properties)
	c.steps += len(names)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		before, after := old.properties[name], next.properties[name]
		var changes []change
		switch {
		case after == nil:
			changes = c.removed(before, next, name, "PROPERTY")
		case before == nil:
			changes = append(c.added(old, after, name, "PROPERTY"), extended(old, next, name)...)
		default:
			changes = c.schemas(before, after)
			if next.required[name] && !old.required[name] && !after.hasDefault() {
				found = append(found, change{"REQUIRED_ATTRIBUTE_ADDED", "required/" + name})
			}
		}
		found = append(found, c.under("properties/"+name, changes)...)
	}
	found = append(found, c.dependencies(old, next)...)
	found = append(found, c.rest(old.additional, next.additional, "additionalProperties")...)
	return append(found, c.rest(old.unevaluated, next.unevaluated, "unevaluatedProperties")...)
}

// extended returns a change if adding the property name is incompatible: the old schema was open and allowed any value
// for it, or was not open and the property is required without a default.
func extended(old, next *node, name string) []change {
	after := next.properties[name]
	kind := "OPTIONAL_PROPERTY"
	if next.required[name] {
		kind = "REQUIRED_PROPERTY"
	}
	if next.required[name] && after.hasDefault() {
		kind = "REQUIRED_PROPERTY_WITH_DEFAULT"
	}
	switch {
	case old.open() && !after.free():
		return []change{{kind: kind + "_ADDED_TO_OPEN_CONTENT_MODEL"}}
	case !old.open() && kind == "REQUIRED_PROPERTY":
		return []change{{kind: kind + "_ADDED_TO_UNOPEN_CONTENT_MODEL"}}
	}
	return nil
}

// removed returns the changes that result if next no longer accepts a property or item that it has stopped listing.
// before is its old schema, and what is "PROPERTY" or "ITEM".
func (c *comparison) removed(before, next *node, name, what string) []change {
	covering := c.covering(next, name)
	if next.open() || covering == nil && before.kind == "false" {
		return nil
	}
	if covering == nil {
		return []change{{kind: what + "_REMOVED_FROM_CLOSED_CONTENT_MODEL"}}
	}
	return uncovered(c.schemas(before, covering), what+"_REMOVED")
}

// added returns the changes that result if a new property or item, with the schema after, rejects values that the old
// schema's partially open content model allowed in its place. what is "PROPERTY" or "ITEM".
func (c *comparison) added(old, after *node, name, what string) []change {
	covering := c.covering(old, name)
	if old.open() || covering == nil {
		return nil
	}
	return uncovered(c.schemas(covering, after), what+"_ADDED")
}

func uncovered(changes []change, how string) []change {
	if len(changes) == 0 {
		return nil
	}
	return append(slices.Clone(changes), change{kind: how + "_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"})
}

// covering returns the schema that constrains an unlisted property or item of the schema of: a matching pattern
// property, or the schema for additional ones. It returns nil if they are unconstrained or forbidden.
func (c *comparison) covering(of *node, property string) *node {
	for _, pattern := range slices.Sorted(maps.Keys(of.patterns)) {
		expression := c.patterns.compile(pattern)
		c.steps += 1 + expression.instructions*(1+len(property))/16
		if c.steps >= maxSteps {
			return nil
		}
		matches, err := expression.match(property, &c.backtracking)
		if err != nil {
			c.steps = maxSteps // there is no verdict
		}
		if matches {
			return of.patterns[pattern]
		}
	}
	return of.others()
}

// dependencies returns the incompatible changes in the property and schema dependencies of two object schemas.
func (c *comparison) dependencies(old, next *node) (found []change) {
	for _, name := range slices.Sorted(maps.Keys(next.needs)) {
		before, after := old.needs[name], next.needs[name]
		switch {
		case before == nil:
			found = append(found, change{"DEPENDENCY_ARRAY_ADDED", "dependencies/" + name})
		case within(after, before):
		case within(before, after):
			found = append(found, change{"DEPENDENCY_ARRAY_EXTENDED", "dependencies/" + name})
		default:
			found = append(found, change{"DEPENDENCY_ARRAY_CHANGED", "dependencies/" + name})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(next.implies)) {
		changes := []change{{kind: "DEPENDENCY_SCHEMA_ADDED"}}
		if before := old.implies[name]; before != nil {
			changes = c.schemas(before, next.implies[name])
		}
		found = append(found, c.under("dependencies/"+name, changes)...)
	}
	return found
}

// rest returns the incompatible changes between the schemas for unlisted items or properties under keyword. A nil
// schema allows anything.
func (c *comparison) rest(old, next *node, keyword string) []change {
	switch {
	case next == nil || old != nil && old.kind == "false":
		return nil
	case next.kind == "false":
		return []change{{constant(keyword) + "_REMOVED", keyword}}
	case old == nil || old.free() && !next.free():
		return []change{{constant(keyword) + "_NARROWED", keyword}}
	}
	return c.under(keyword, c.schemas(old, next))
}

// arrays returns the incompatible changes between the items of two array schemas, including a newly added uniqueItems.
func (c *comparison) arrays(old, next *node) []change {
	found := c.under("items", c.schemas(old.item, next.item))
	for i := range max(len(old.tuple), len(next.tuple)) {
		var changes []change
		switch {
		case i >= len(next.tuple):
			changes = c.removed(old.tuple[i], next, "", "ITEM")
		case i < len(old.tuple):
			changes = c.schemas(old.tuple[i], next.tuple[i])
		case old.open() && !next.tuple[i].free():
			changes = []change{{kind: "ITEM_ADDED_TO_OPEN_CONTENT_MODEL"}}
		default:
			changes = c.added(old, next.tuple[i], "", "ITEM")
		}
		found = append(found, c.under(fmt.Sprintf("items/%d", i), changes)...)
	}
	found = append(found, c.rest(old.additional, next.additional, "additionalItems")...)
	found = append(found, c.rest(old.unevaluated, next.unevaluated, "unevaluatedItems")...)
	if next.source.At("uniqueItems").Content == "true" && old.source.At("uniqueItems").Content != "true" {
		found = append(found, change{"UNIQUE_ITEMS_ADDED", "uniqueItems"})
	}
	return found
}
