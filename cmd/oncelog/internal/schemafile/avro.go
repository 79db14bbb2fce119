package schemafile

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/schema"
	"github.com/oncelog/oncelog/internal/schema/ordered"
	"github.com/oncelog/oncelog/internal/schema/serde"
)

// undefinedTypes returns the full names of the Avro types that err reports as not defined.
func undefinedTypes(err error) []string {
	var undefined interface{ UndefinedTypes() []string }
	if errors.As(err, &undefined) {
		return undefined.UndefinedTypes()
	}
	return nil
}

// importType adds the file of s that defines the named Avro type, if there is one, to the imports of file.
func (s *Set) importType(file *serde.File, name string) {
	from := s.definitionOf(name)
	if from == nil {
		from = s.definitionOf(shortName(name)) // a type without a namespace is visible in all namespaces
	}
	if from != nil && !slices.Contains(file.Imports, from) {
		from.Path = cmp.Or(from.Path, name) // a union of definitions has no name of its own
		file.Imports = append(file.Imports, from)
	}
}

// definitionOf returns the last file that has the named type at its top, or else the last that defines it further inside, or nil.
func (s *Set) definitionOf(name string) *serde.File {
	for _, file := range slices.Backward(s.avro) {
		if topName(file.Text) == name {
			return file
		}
	}
	for _, file := range slices.Backward(s.avro) {
		if hasType(name, file) && !hasType(name, file.Imports...) {
			return file
		}
	}
	return nil
}

// hasType reports whether the files or their imports define the named Avro type.
func hasType(name string, files ...*serde.File) bool {
	_, err := schema.Parse(schema.Avro, strconv.Quote(name), withImports(files, map[*serde.File]bool{}))
	return err == nil
}

// withImports returns the texts of the files that are not in seen, each after its imports, and adds them to seen.
func withImports(files []*serde.File, seen map[*serde.File]bool) (texts []schema.Named) {
	for _, file := range files {
		if !seen[file] {
			seen[file] = true
			texts = append(texts, withImports(file.Imports, seen)...)
			texts = append(texts, schema.Named{Name: file.Path, Text: file.Text})
		}
	}
	return texts
}

// topName returns the full name of the Avro type that text defines at its top, or "" if it defines none there.
func topName(text string) string {
	top, err := ordered.Commented.Parse(text)
	if err != nil || !isDefinition(top) {
		return ""
	}
	name, space := top.At("name").Content, top.At("namespace")
	if strings.Contains(name, ".") || space.Kind != ordered.String || space.Content == "" {
		return name
	}
	return space.Content + "." + name
}

// looksLikeAvro reports whether text is the definition of a named Avro type, or a union with one.
func looksLikeAvro(text string) bool {
	top, err := ordered.Commented.Parse(text)
	return err == nil && (isDefinition(top) || slices.ContainsFunc(top.Items, isDefinition))
}

func isDefinition(value *ordered.Value) bool {
	return value.Get("name") != nil && slices.Contains([]string{"record", "error", "enum", "fixed"}, value.At("type").Content)
}

// shortName returns the name of an Avro type without its namespace.
func shortName(full string) string { return full[strings.LastIndex(full, ".")+1:] }
