package avro

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// check validates a new schema as Apache Avro's parser does with strict names and with validation of defaults.
func check(nodes []*node) error {
	counts := map[*node]int{}
	for _, one := range nodes {
		if countFields(one, counts) > maxFields {
			return fmt.Errorf("with its nested records written out, the record %q exceeds the limit of %d fields", one.label(), maxFields)
		}
		if err := checkNode(one); err != nil {
			return fmt.Errorf("the type %q: %w", one.label(), err)
		}
	}
	d := &defaults{known: map[attempt]bool{}}
	for _, record := range nodes {
		for _, one := range record.fields {
			valid := one.fallback == nil || d.valid(one.of, one.fallback) || one.of.floating() && !finite(one.fallback)
			if d.steps > maxDefaultSteps {
				return fmt.Errorf("validating the defaults exceeds the limit of %d steps", maxDefaultSteps)
			}
			if !valid {
				return fmt.Errorf("the default of the field %q of %q: %w", one.name, record.label(), wrongType(one.of, one.fallback))
			}
		}
	}
	return nil
}

// countFields returns the number of fields in a record and in the records that it always contains, or a number above maxFields.
// Unions, arrays and maps count as one field, because their content takes bytes in a record, which limits it.
//
// So the content of an optional field does not count. Real schemas share types through such fields.
func countFields(of *node, counts map[*node]int) int {
	count, known := counts[of]
	if known || of.kind != "record" {
		return count
	}
	counts[of] = 0 // for a record that contains itself
	for _, one := range of.fields {
		count = min(count+1+countFields(one.of, counts), maxFields+1)
	}
	counts[of] = count
	return count
}

func checkNode(of *node) error {
	switch {
	case slices.ContainsFunc(of.branches, func(branch *node) bool { return branch.kind == "union" }):
		return errors.New("a union cannot be a branch of a union")
	case !of.named():
		return nil
	case of.source.At("name").Kind != ordered.String:
		return errors.New(`"name" must be a string`)
	case of.kind == "record" && of.source.At("fields").Kind != ordered.Array:
		return errors.New(`"fields" must be an array`)
	case of.kind == "enum" && !isTexts(of.source.At("symbols")):
		return errors.New(`"symbols" must be an array of strings`)
	case of.kind == "enum" && of.source.At("default").Kind == ordered.String && !slices.Contains(of.symbols, of.fallback):
		return fmt.Errorf("the default %q is not one of the symbols", of.fallback)
	case of.kind == "fixed" && natural(of.source.At("size")) < 0:
		return errors.New(`"size" must be a whole number that is not negative`)
	}
	names := append(strings.Split(of.name.full(), "."), of.symbols...)
	for _, alias := range of.aliases {
		names = append(names, alias.local)
	}
	for _, one := range of.fields {
		if err := checkField(one); err != nil {
			return fmt.Errorf("the field %q: %w", one.name, err)
		}
		names = append(names, one.name)
	}
	if at := slices.IndexFunc(names, invalidName); at >= 0 {
		return fmt.Errorf("the name %q must begin with A-Z, a-z or _, and contain only these and digits", names[at])
	}
	return checkAliases(of.source)
}

func checkField(one *field) error {
	if one.source.At("name").Kind != ordered.String {
		return errors.New(`"name" must be a string`)
	}
	order := one.source.Get("order")
	if order != nil && !slices.Contains([]string{"ascending", "descending", "ignore"}, strings.ToLower(order.Content)) {
		return errors.New(`"order" must be ascending, descending or ignore`)
	}
	return checkAliases(one.source)
}

func checkAliases(source *ordered.Value) error {
	if aliases := source.Get("aliases"); aliases != nil && !isTexts(aliases) {
		return errors.New(`"aliases" must be an array of strings`)
	}
	return nil
}

// isTexts reports whether a value is an array of strings.
func isTexts(list *ordered.Value) bool {
	other := func(item *ordered.Value) bool { return item.Kind != ordered.String }
	return list.Kind == ordered.Array && !slices.ContainsFunc(list.Items, other)
}

func invalidName(name string) bool {
	const digits = "0123456789"
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_"
	return strings.IndexAny(name, letters) != 0 || strings.Trim(name, letters+digits) != ""
}

// An attempt is a value that is tried with a type.
type attempt struct {
	of    *node
	value *ordered.Value
}

// defaults validates defaults. Like Apache Avro, it accepts any string for an enum or a fixed.
type defaults struct {
	known map[attempt]bool // for records
	steps int
}

func (d *defaults) valid(of *node, value *ordered.Value) bool {
	d.steps++
	switch {
	case d.steps > maxDefaultSteps:
		return false
	case of.kind == "union":
		return slices.ContainsFunc(of.branches, func(branch *node) bool { return d.valid(branch, value) })
	case value.Kind != plainKind(of):
		return false
	case of.kind == "int" || of.kind == "long":
		_, err := strconv.ParseInt(value.Content, 10, of.bits())
		return err == nil
	case of.kind == "record":
		return d.record(of, value)
	}
	return !slices.ContainsFunc(value.Items, func(item *ordered.Value) bool { return !d.valid(of.item, item) }) &&
		!slices.ContainsFunc(value.Members, func(member ordered.Member) bool { return !d.valid(of.item, member.Value) })
}

func (d *defaults) record(of *node, value *ordered.Value) bool {
	key := attempt{of, value}
	if valid, known := d.known[key]; known {
		return valid
	}
	d.known[key] = false // a default that contains itself has no end
	d.steps += len(value.Members)
	given := map[string]*ordered.Value{}
	for _, member := range value.Members {
		given[member.Key] = member.Value
	}
	for _, one := range of.fields {
		part, found := given[one.name]
		if !found && one.fallback != nil && one.of.floating() {
			d.steps++
			continue // it can be NaN, and is validated with its own field
		}
		if !found {
			part = one.fallback
		}
		if part == nil || !d.valid(one.of, part) {
			return false
		}
	}
	d.known[key] = true
	return true
}

// finite reports whether the default of a float or double is anything but one of the strings "NaN", "Infinity" and "-Infinity".
func finite(value *ordered.Value) bool {
	return value.Kind != ordered.String || !slices.Contains([]string{"NaN", "Infinity", "-Infinity"}, value.Content)
}

// floatDefault converts a string that is the default of a float or double to a number, as Java's Double.parseDouble does.
// NaN, the infinities and non-numeric text remain strings.
func floatDefault(value *ordered.Value) *ordered.Value {
	text := strings.TrimFunc(value.Content, func(char rune) bool { return char <= ' ' })
	unsigned := strings.TrimPrefix(strings.TrimPrefix(text, "+"), "-")
	if unsigned == "NaN" {
		return ordered.Text(unsigned)
	}
	if unsigned != "Infinity" && (strings.IndexAny(unsigned, ".0123456789") != 0 || strings.Contains(text, "_")) {
		return value
	}
	if last := len(text) - 1; strings.Contains("fFdD", text[last:]) {
		text = text[:last]
	}
	number, err := strconv.ParseFloat(text, 64)
	switch {
	case math.IsInf(number, 1):
		return ordered.Text("Infinity")
	case math.IsInf(number, -1):
		return ordered.Text("-Infinity")
	case err != nil:
		return value
	}
	return &ordered.Value{Kind: ordered.Number, Content: ordered.Float(text)}
}
