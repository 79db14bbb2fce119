package jsonschema

import "fmt"

// combinations returns the incompatible changes between two allOf, anyOf or oneOf schemas. Each part must be matched
// with a distinct compatible part on the other side.
func (c *comparison) combinations(old, next *node) (found []change) {
	if old.kind != next.kind && next.kind != "anyOf" {
		single := len(old.parts) == 1 && (len(next.parts) == 1 || next.kind == "oneOf")
		if !single && (len(next.parts) != 1 || old.kind != "allOf") {
			return []change{{kind: "COMBINED_TYPE_CHANGED"}}
		}
	}
	before, after := c.distinct(old.parts), c.distinct(next.parts)
	if len(before) < len(after) && next.kind == "allOf" {
		found = append(found, change{kind: "PRODUCT_TYPE_EXTENDED"})
	}
	if len(before) > len(after) && old.kind != "allOf" {
		found = append(found, change{kind: "SUM_TYPE_NARROWED"})
	}
	if c.matches(before, after) < min(len(before), len(after)) {
		found = append(found, change{kind: "COMBINED_TYPE_SUBSCHEMAS_CHANGED"})
	}
	return found
}

// distinct returns the subschemas in parts without those that duplicate an earlier one's text. If the comparison's work
// limit is reached, it returns parts unchanged.
func (c *comparison) distinct(parts []*node) (found []*node) {
	seen := map[string]bool{}
	for _, part := range parts {
		if c.steps >= maxSteps {
			return parts
		}
		key := fmt.Sprint(part.kind, part.integer, part.source.Sorted().JSON())
		c.steps += len(key) / 100
		if !seen[key] {
			seen[key] = true
			found = append(found, part)
		}
	}
	return found
}

// matches returns the largest number of parts in before that can each be paired with a distinct compatible part in
// after (a maximum bipartite matching).
func (c *comparison) matches(before, after []*node) (count int) {
	taken := make([]int, len(after)) // for each part of after, the 1-based index of its partner in before; 0 if none
	for i := range before {
		c.steps += len(after) / 100
		if c.steps < maxSteps && c.match(before, after, taken, i, make([]bool, len(after))) {
			count++
		}
	}
	return count
}

// match tries to pair before[one] with a compatible part of after, moving earlier pairs to other parts if necessary (an
// augmenting path). It updates taken and reports whether it succeeded.
func (c *comparison) match(before, after []*node, taken []int, one int, tried []bool) bool {
	for i, candidate := range after {
		c.steps++
		if c.steps >= maxSteps || tried[i] || !c.compatible(before[one], candidate) {
			continue
		}
		tried[i] = true
		if taken[i] == 0 || c.match(before, after, taken, taken[i]-1, tried) {
			taken[i] = one + 1
			return true
		}
	}
	return false
}
