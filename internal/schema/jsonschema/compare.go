package jsonschema

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/oncelog/oncelog/internal/schema/difference"
)

// maxSteps limits the work for schemas in which many parts can match many others.
const maxSteps = 1 << 19

// maxFound limits how many differences of a part are kept. A schema can reach the same part in many ways.
const maxFound = 100

// A change is a difference that makes schemas incompatible. Its path is relative to the schemas that were compared.
type change struct {
	kind string
	path string
}

type pair struct {
	old, next *node
}

// A comparison finds changes that stop a reader with the next schema from accepting what the old one allowed.
type comparison struct {
	found   map[pair][]change
	open    map[pair]bool     // pairs that are being compared; a schema can contain itself
	assumed map[pair][]change // what an earlier round found for pairs that contain themselves
	guessed bool              // a pair was assumed to be compatible before its result was known
	steps   int

	patterns     patterns
	backtracking time.Duration
}

// Backward returns the reasons why a reader with this schema does not accept everything that the writer's schema allows.
func (s *Schema) Backward(writer *Schema) (found []difference.Difference) {
	for _, one := range compare(writer.root, s.root) {
		found = append(found, difference.Difference{Type: one.kind, Path: "#/" + one.path, Text: message(one.kind)})
	}
	return found
}

// compare returns the incompatible changes from the JSON Schema old to next. For recursive schemas, it repeats the
// comparison until its assumptions about them hold. If it exceeds maxSteps, it returns TOO_COMPLEX.
func compare(old, next *node) []change {
	c := &comparison{}
	for {
		c.found, c.open = map[pair][]change{}, map[pair]bool{}
		c.guessed = false
		found := c.schemas(old, next)
		maps.DeleteFunc(c.found, func(_ pair, found []change) bool { return len(found) == 0 })
		switch {
		case c.steps >= maxSteps:
			return []change{{kind: "TOO_COMPLEX"}}
		case !c.guessed || len(c.found) == len(c.assumed):
			return found
		}
		c.assumed = c.found
	}
}

// schemas returns the incompatible changes from old to next, either of which may be nil. It follows references and
// caches the result for each pair.
func (c *comparison) schemas(old, next *node) []change {
	if next == nil || c.steps >= maxSteps {
		return nil
	}
	if old == nil {
		return []change{{kind: "SCHEMA_ADDED"}}
	}
	if old.kind == "ref" {
		old = old.parts[0]
	}
	if next.kind == "ref" {
		next = next.parts[0]
	}
	both := pair{old, next}
	if found, known := c.found[both]; known {
		return found
	}
	if c.open[both] {
		found, known := c.assumed[both]
		c.guessed = c.guessed || !known
		return found
	}
	c.open[both] = true
	if len(c.open) > maxDepth {
		c.steps = maxSteps
	}
	found := c.types(old, next)
	delete(c.open, both)
	c.found[both] = slices.Clone(found[:min(len(found), maxFound)])
	c.steps += 1 + len(found)
	return c.found[both]
}

// compatible reports whether next accepts everything that old allows.
func (c *comparison) compatible(old, next *node) bool {
	return len(c.schemas(old, next)) == 0
}

// under returns a copy of changes with the path segment step prepended to their paths. Long paths count toward the
// comparison's work limit, at which the copy is cut short.
func (c *comparison) under(step string, changes []change) []change {
	moved := make([]change, 0, len(changes))
	for _, one := range changes {
		c.steps += (len(step) + len(one.path)) / 64
		if c.steps >= maxSteps {
			break
		}
		moved = append(moved, change{one.kind, strings.TrimSuffix(step+"/"+one.path, "/")})
	}
	return moved
}

func (c *comparison) types(old, next *node) []change {
	if old.combined() != next.combined() && c.branch(old, next) {
		return nil
	}
	if old.kind != next.kind && !(old.combined() && next.combined()) {
		bytes := old.source.At("connect.type").Content == "bytes" && next.source.At("connect.type").Content == "bytes"
		if old.kind == "false" || next.free() || bytes {
			return nil
		}
		return []change{{kind: "TYPE_CHANGED"}}
	}
	switch old.kind {
	case "string", "number":
		return scalars(old, next)
	case "const", "enum":
		if within(old.values, next.values) {
			return nil
		}
		if old.kind == "enum" && within(next.values, old.values) {
			return []change{{"ENUM_ARRAY_NARROWED", "enum"}}
		}
		return []change{{"ENUM_ARRAY_CHANGED", old.kind}}
	case "not":
		if !c.compatible(next.parts[0], old.parts[0]) {
			return []change{{"NOT_TYPE_EXTENDED", "not"}}
		}
	case "allOf", "anyOf", "oneOf":
		return c.combinations(old, next)
	case "object":
		return append(c.objects(old, next), limits(old, next)...)
	case "array":
		return append(c.arrays(old, next), limits(old, next)...)
	}
	return nil
}

// branch reports whether old and next, exactly one of which is an allOf, anyOf or oneOf, are compatible through one of
// that schema's parts.
func (c *comparison) branch(old, next *node) bool {
	if next.combined() {
		any := len(next.parts) == 1 || next.kind != "allOf"
		return any && slices.ContainsFunc(next.parts, func(part *node) bool { return c.compatible(old, part) })
	}
	any := len(old.parts) == 1 || old.kind == "allOf"
	return any && slices.ContainsFunc(old.parts, func(part *node) bool { return c.compatible(part, next) })
}

// within reports whether values is a subset of all.
func within(values, all map[string]bool) bool {
	for one := range values {
		if !all[one] {
			return false
		}
	}
	return true
}

func scalars(old, next *node) []change {
	found := limits(old, next)
	before, after := old.source.At("pattern").Content, next.source.At("pattern").Content
	if before == "" && after != "" {
		found = append(found, change{"PATTERN_ADDED", "pattern"})
	} else if after != "" && before != after {
		found = append(found, change{"PATTERN_CHANGED", "pattern"})
	}
	if next.integer && !old.integer {
		found = append(found, change{kind: "TYPE_NARROWED"})
	}
	return found
}

// limits returns a change for each numeric constraint, such as maxLength or minimum, that next adds or makes stricter.
func limits(old, next *node) (found []change) {
	keywords := map[string]string{
		"string": "maxLength minLength",
		"number": "maximum minimum exclusiveMaximum exclusiveMinimum multipleOf",
		"object": "maxProperties minProperties",
		"array":  "maxItems minItems maxContains minContains",
	}
	for keyword := range strings.FieldsSeq(keywords[old.kind]) {
		before, after := old.limit(keyword), next.limit(keyword)
		how := ""
		if after != "" && before == "" {
			how = "_ADDED"
		} else if after != "" {
			how = stricter(keyword, before, after)
		}
		if how != "" {
			found = append(found, change{constant(keyword) + how, keyword})
		}
	}
	return found
}

// stricter returns the suffix of the change name, such as "_DECREASED", if the value after makes a numeric keyword
// stricter than before. Otherwise it returns "".
func stricter(keyword, before, after string) string {
	old, _ := strconv.ParseFloat(before, 64)
	next, _ := strconv.ParseFloat(after, 64)
	whole := func(quotient float64) bool { return math.Abs(quotient-math.Round(quotient)) < 1e-9 }
	isMax := strings.Contains(strings.ToLower(keyword), "max")
	switch {
	case keyword == "multipleOf" && whole(old/next):
		return ""
	case keyword == "multipleOf" && whole(next/old):
		return "_EXPANDED"
	case keyword == "multipleOf":
		return "_CHANGED"
	case isMax && next < old:
		return "_DECREASED"
	case !isMax && next > old:
		return "_INCREASED"
	}
	return ""
}

// constant converts a keyword to the form used in change names: maxLength becomes MAX_LENGTH.
func constant(keyword string) string {
	var name strings.Builder
	for _, char := range keyword {
		if unicode.IsUpper(char) {
			name.WriteByte('_')
		}
		name.WriteRune(unicode.ToUpper(char))
	}
	return name.String()
}
