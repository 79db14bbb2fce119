package avro

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/schema/difference"
)

// A pair is a type of the reader, and the type of the writer that it must be able to read.
type pair struct {
	reader, writer *node
}

// A comparison finds what stops a reader from reading what a writer wrote. The rules are those of
// Apache Avro's schema resolution, which the registry uses.
type comparison struct {
	found    map[pair][]difference.Difference // the differences of each compared pair; empty while it is being compared
	steps    int                              // the fields, symbols, branches and aliases that were visited
	listed   int                              // the size of all lists that compare has returned
	depth    int
	exceeded string // the limit that ended the comparison
}

// Backward returns the reasons why a reader with this schema cannot read data written with the schema writer. A very
// long list is truncated.
func (s *Schema) Backward(writer *Schema) []difference.Difference {
	c := &comparison{found: map[pair][]difference.Difference{}}
	found := c.compare(s.root, writer.root, "")
	if c.exceeded != "" {
		return differ("TOO_COMPLEX", "", c.exceeded)
	}
	size := 0
	for i, one := range found {
		if size += sizeOf(one); size > maxListBytes {
			return found[:i+1]
		}
	}
	return found
}

func sizeOf(one difference.Difference) int {
	return len(one.Text) + len(one.Path) + len(one.Detail)
}

func (c *comparison) compare(reader, writer *node, path string) []difference.Difference {
	both := pair{reader, writer}
	found, known := c.found[both]
	c.steps++
	if !known && c.admit(both, path) {
		c.found[both] = nil // a type that contains itself is compatible if nothing else differs
		c.depth++
		found = c.types(reader, writer, path)
		c.depth--
		c.found[both] = c.shorten(found)
	}
	if c.depth == 0 {
		return found
	}
	return c.shorten(found)
}

// shorten adds the size of found to c.listed and returns found, or only its first difference once too many have been
// listed. That is enough for the verdict. Each use of a type repeats its differences, so without this limit the lists
// could double with each level.
func (c *comparison) shorten(found []difference.Difference) []difference.Difference {
	if c.listed > 32*maxListBytes {
		return slices.Clone(found[:min(len(found), 1)])
	}
	for _, one := range found {
		c.listed += sizeOf(one)
	}
	return found
}

// admit counts the work for comparing a new pair of reader and writer types, and reports whether the comparison is
// still within its limits. If not, c.exceeded names the limit.
func (c *comparison) admit(both pair, path string) bool {
	if c.exceeded != "" {
		return false
	}
	c.steps += len(path) / 16
	if both.reader.kind == both.writer.kind {
		c.steps += both.reader.weight + both.writer.weight
	}
	switch {
	case len(c.found) >= maxPairs:
		c.exceeded = fmt.Sprintf("more than %d pairs of types", maxPairs)
	case c.steps > maxCompareSteps:
		c.exceeded = fmt.Sprintf("more than %d steps", maxCompareSteps)
	case c.depth > maxDepth:
		c.exceeded = fmt.Sprintf("types that are nested more than %d deep", maxDepth)
	}
	return c.exceeded == ""
}

// weigh returns the estimated number of steps to compare a type with another, excluding its nested types.
func weigh(of *node) int {
	steps := len(of.branches) + len(of.aliases) + len(of.name.full())/16
	for _, symbol := range of.symbols {
		steps += 1 + len(symbol)/16
	}
	for _, one := range of.fields {
		steps += 1 + len(one.name)/16 + len(one.aliases)
	}
	return steps
}

func (c *comparison) types(reader, writer *node, path string) (found []difference.Difference) {
	switch {
	case writer.kind == "union":
		for i, branch := range writer.branches {
			at := path + "/" + strconv.Itoa(i)
			if reader.kind != "union" {
				found = append(found, c.compare(reader, branch, at)...)
			} else if len(c.compare(reader, branch, "")) > 0 {
				found = append(found, missing(branch, at)...)
			}
		}
		return found
	case reader.kind == "union":
		if slices.ContainsFunc(reader.branches, func(branch *node) bool { return len(c.compare(branch, writer, "")) == 0 }) {
			return nil
		}
		return missing(writer, path)
	case reader.kind != writer.kind:
		return promotion(reader, writer, path)
	case reader.kind == "record":
		return append(names(reader, writer, path), c.fields(reader, writer, path)...)
	case reader.kind == "array":
		return c.compare(reader.item, writer.item, path+"/items")
	case reader.kind == "map":
		return c.compare(reader.item, writer.item, path+"/values")
	case reader.kind == "enum":
		return append(names(reader, writer, path), symbols(reader, writer, path)...)
	case reader.kind == "fixed" && reader.size != writer.size:
		detail := fmt.Sprintf("expected: %d, found: %d", writer.size, reader.size)
		return append(names(reader, writer, path), differ("FIXED_SIZE_MISMATCH", path+"/size", detail)...)
	case reader.kind == "fixed":
		return names(reader, writer, path)
	}
	return nil
}

// missing returns the difference for a writer's type that has no matching branch in the reader's union.
func missing(writer *node, path string) []difference.Difference {
	return differ("MISSING_UNION_BRANCH", path, "reader union lacking writer type: "+strings.ToUpper(writer.kind))
}

// promotion returns nil if the writer's primitive type can be promoted to the reader's, such as int to long, and a
// TYPE_MISMATCH otherwise.
func promotion(reader, writer *node, path string) []difference.Difference {
	wider := map[string]string{"long": "int", "float": "int long", "double": "int long float", "bytes": "string", "string": "bytes"}
	if slices.Contains(strings.Fields(wider[reader.kind]), writer.kind) {
		return nil
	}
	return differ("TYPE_MISMATCH", path, fmt.Sprintf("reader type: %s not compatible with writer type: %s",
		strings.ToUpper(reader.kind), strings.ToUpper(writer.kind)))
}

// fields compares the fields of two records and returns their differences. Each field of the reader must have a
// compatible field in the writer, or a default.
func (c *comparison) fields(reader, writer *node, path string) (found []difference.Difference) {
	written := map[string]*field{}
	for _, one := range writer.fields {
		written[one.name] = one
	}
	for i, one := range reader.fields {
		at := path + "/fields/" + strconv.Itoa(i)
		same := map[*field]bool{}
		for _, name := range append([]string{one.name}, one.aliases...) {
			if written[name] != nil {
				same[written[name]] = true
			}
		}
		switch {
		case len(same) > 1:
			found = append(found, differ("NAME_MISMATCH", at, "several fields of the writer have a name or alias of this one")...)
		case len(same) == 1:
			for match := range same {
				found = append(found, c.compare(one.of, match.of, at+"/type")...)
			}
		case one.fallback != nil:
		case one.of.kind == "enum" && one.of.fallback != "":
			// Apache Avro compares the enum with the whole record here, which always fails.
			found = append(found, c.compare(one.of, writer, at+"/type")...)
		default:
			found = append(found, differ("READER_FIELD_MISSING_DEFAULT_VALUE", at, one.name)...)
		}
	}
	return found
}

// names returns a NAME_MISMATCH unless the two types have the same name, ignoring namespaces, or the reader has the
// writer's full name as an alias.
func names(reader, writer *node, path string) []difference.Difference {
	if reader.name.local == writer.name.local || slices.Contains(reader.aliases, writer.name) {
		return nil
	}
	return differ("NAME_MISMATCH", path+"/name", "expected: "+writer.name.full())
}

// symbols returns a MISSING_ENUM_SYMBOLS unless the reader's enum has all symbols of the writer's, or has a default.
func symbols(reader, writer *node, path string) []difference.Difference {
	others := map[string]bool{}
	for _, symbol := range writer.symbols {
		others[symbol] = true
	}
	for _, symbol := range reader.symbols {
		delete(others, symbol)
	}
	if len(others) == 0 || reader.fallback != "" {
		return nil
	}
	return differ("MISSING_ENUM_SYMBOLS", path+"/symbols", "["+strings.Join(slices.Sorted(maps.Keys(others)), ", ")+"]")
}

// messages maps each type of difference to the registry's message.
var messages = [...][2]string{
	{"TOO_COMPLEX", "The {reader} schema and the {writer} schema have too many types to compare them"},
	{"NAME_MISMATCH", "The name of the schema has changed (path '{path}')"},
	{"TYPE_MISMATCH", "The type (path '{path}') of a field in the {reader} schema does not match with the {writer} schema"},
	{"MISSING_ENUM_SYMBOLS", "The {reader} schema is missing enum symbols '{detail}' at path '{path}' in the {writer} schema"},
	{"MISSING_UNION_BRANCH",
		"The {reader} schema is missing a type inside a union field at path '{path}' in the {writer} schema"},
	{"FIXED_SIZE_MISMATCH",
		"The size of FIXED type field at path '{path}' in the {reader} schema does not match with the {writer} schema"},
	{"READER_FIELD_MISSING_DEFAULT_VALUE",
		"The field '{detail}' at path '{path}' in the {reader} schema has no default value and is missing in the {writer} schema"},
}

// differ returns a list with one difference of the given kind, with the registry's message for it.
func differ(kind, path, detail string) []difference.Difference {
	at := slices.IndexFunc(messages[:], func(one [2]string) bool { return one[0] == kind })
	text := "{errorType:'{type}', description:'" + messages[at][1] + "', additionalInfo:'{detail}'}"
	return []difference.Difference{{Type: kind, Path: cmp.Or(path, "/"), Detail: detail, Text: text}}
}
