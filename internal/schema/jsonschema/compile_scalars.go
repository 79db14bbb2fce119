package jsonschema

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// forScalars compiles a keyword for numbers or strings. It returns nil for other keywords.
func (c *compiler) forScalars(schema *ordered.Value, keyword string, draft int) check {
	switch keyword {
	case "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum":
		return only(ordered.Number, c.bound(schema, keyword, draft))
	case "multipleOf":
		return only(ordered.Number, c.multipleOf(schema))
	case "minLength", "maxLength":
		return only(ordered.String, c.size(schema, keyword, "characters"))
	case "pattern":
		p := c.pattern(c.get(schema, keyword, ordered.String).Content)
		message := "must match the pattern " + quoted(schema.Get(keyword))
		return only(ordered.String, func(v *validation, value *ordered.Value, _ evaluated) *violation {
			return unless(v.matches(p, value.Content), message)
		})
	case "format":
		name := c.get(schema, keyword, ordered.String).Content
		valid := formatCheck(name, draft)
		if valid == nil {
			return nil
		}
		return only(ordered.String, func(v *validation, value *ordered.Value, _ evaluated) *violation {
			return unless(v.spend(len(value.Content)) && valid(value.Content), "must have the format "+name)
		})
	}
	return nil
}

// only returns a check that applies limited to values of the given kind and accepts all others. It returns nil if limited is nil.
func only(kind ordered.Kind, limited check) check {
	if limited == nil {
		return nil
	}
	return func(v *validation, value *ordered.Value, seen evaluated) *violation {
		if value.Kind != kind {
			return nil
		}
		return limited(v, value, seen)
	}
}

// pattern compiles a regular expression. If c.patterns is nil, it only checks the syntax and returns nil.
func (c *compiler) pattern(text string) *pattern {
	if c.patterns != nil {
		return c.patterns.compile(text)
	}
	c.parsed += len(text)
	if c.parsed > maxParsed {
		return nil
	}
	if err := mistakeIn(text); err != nil {
		c.fail("%w", err)
	}
	return nil
}

// number returns the value of a keyword, or zero if it is missing. It records an error if the value is not a number.
func (c *compiler) number(schema *ordered.Value, keyword string) decimal {
	given := c.get(schema, keyword, ordered.Number)
	if given.Kind != ordered.Number {
		return decimal{}
	}
	return parseDecimal(given.Content)
}

func (v *validation) number(value *ordered.Value) decimal {
	if !v.spend(len(value.Content) / 16) {
		return decimal{}
	}
	return parseDecimal(value.Content)
}

// bound compiles a minimum or maximum keyword. In draft 4, exclusiveMinimum and exclusiveMaximum are booleans that
// modify minimum and maximum, and compile to nil.
func (c *compiler) bound(schema *ordered.Value, keyword string, draft int) check {
	exclusive := strings.HasPrefix(keyword, "exclusive")
	if draft == 4 && exclusive {
		c.get(schema, keyword, ordered.Bool)
		return nil
	}
	if draft == 4 {
		exclusive = schema.At("exclusiveM"+keyword[1:]).Content == "true"
	}
	side, words := 1, [...]string{"at least", "more than"}
	if strings.HasSuffix(keyword, "aximum") {
		side, words = -1, [...]string{"at most", "less than"}
	}
	if exclusive {
		words[0] = words[1]
	}
	limit, message := c.number(schema, keyword), "must be "+words[0]+" "+quoted(schema.Get(keyword))
	return func(v *validation, value *ordered.Value, _ evaluated) *violation {
		order := v.number(value).compare(limit)
		return unless(order == side || order == 0 && !exclusive, message)
	}
}

func (c *compiler) multipleOf(schema *ordered.Value) check {
	divisor, message := c.number(schema, "multipleOf"), "must be a multiple of "+quoted(schema.Get("multipleOf"))
	return func(v *validation, value *ordered.Value, _ evaluated) *violation {
		dividend := v.number(value)
		digits := max(len(dividend.digits), len(divisor.digits))
		if digits > maxDigits {
			v.stop(fmt.Errorf("multipleOf takes numbers of at most %d digits", maxDigits))
		}
		return unless(v.spend(digits) && dividend.isMultipleOf(divisor), message)
	}
}

// count returns the integer value of a keyword, or the fallback value otherwise if it is missing. It records an error
// if the value is not an integer.
func (c *compiler) count(schema *ordered.Value, keyword string, otherwise int) int {
	if schema.Get(keyword) == nil {
		return otherwise
	}
	if !c.number(schema, keyword).isInteger() {
		c.fail("%s must be an integer", keyword)
	}
	count, _ := strconv.ParseFloat(schema.Get(keyword).Content, 64) // out of range, it returns an infinity
	return int(min(max(count, -1), math.MaxInt32))
}

// size compiles a keyword such as maxLength or minItems into a check of the length of a string, an array or an object.
// unit names what is counted, for the violation's message.
func (c *compiler) size(schema *ordered.Value, keyword, unit string) check {
	limit, isMax := c.count(schema, keyword, 0), strings.HasPrefix(keyword, "max")
	return func(v *validation, value *ordered.Value, _ evaluated) *violation {
		v.spend(len(value.Content) / 64)
		size := utf8.RuneCountInString(value.Content) + len(value.Items) + len(value.Members)
		if isMax && size > limit || !isMax && size < limit {
			return violated(fmt.Sprintf("has %d %s, but %s is %d", size, unit, keyword, limit))
		}
		return nil
	}
}
