package schemafile

import (
	"errors"
	"fmt"
	"strings"

	"github.com/oncelog/oncelog/internal/schema"
	"github.com/oncelog/oncelog/internal/schema/serde"
)

// A Set holds the files of one command line, so that an Avro file can use the types of earlier ones. The zero value is empty.
type Set struct{ avro []*serde.File }

// Add adds a file that the caller will register under subject. An Avro file gets references to earlier files, but only for the
// types that it does not define itself. The error names the file if oncelog's registry would refuse the schema as invalid.
func (s *Set) Add(subject string, f *File) error {
	file := f.content
	for _, name := range undefinedTypes(f.validate()) {
		s.importType(file, name)
	}
	if err := f.validate(); err != nil {
		return fmt.Errorf("%s: %w%s", f.Name, err, f.advice(err, "pass the file that defines it in an earlier --schema"))
	}
	if file.Kind == schema.Avro {
		file.Subject, file.Path = subject, topName(file.Text)
		s.avro = append(s.avro, file)
	}
	return nil
}

// validate returns the error of parsing the schema with its references.
func (f *File) validate() error {
	if f.content.Kind == schema.Protobuf {
		return nil // Read has parsed it
	}
	_, err := schema.Parse(f.content.Kind, f.content.Text, withImports(f.content.Imports, map[*serde.File]bool{}))
	return err
}

// advice returns a text to append to err, which is a result of validate, or "". define is how the command can get a missing type.
func (f *File) advice(err error, define string) string {
	var unresolved interface{ UnresolvedReference() string }
	switch {
	case err == nil:
	case undefinedTypes(err) != nil:
		return "; correct the name, or " + define
	case f.content.Kind == schema.JSON && looksLikeAvro(f.content.Text):
		return "; a .json file is read as JSON Schema, so rename this Avro file to end in .avsc"
	case errors.As(err, &unresolved) && !strings.HasPrefix(unresolved.UnresolvedReference(), "#"):
		return `; a JSON Schema must be complete in one file, so copy that schema into "definitions", and refer to "#/definitions/NAME"`
	case len(f.content.Imports) > 0:
		var subjects []string
		for _, imported := range f.content.Imports {
			subjects = append(subjects, imported.Subject)
		}
		return "; it was read together with the schemas of " + strings.Join(subjects, ", ")
	}
	return ""
}
