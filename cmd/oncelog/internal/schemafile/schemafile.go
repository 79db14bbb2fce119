// Package schemafile reads the files with schemas that users pass to commands, and registers them.
package schemafile

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/oncelog/oncelog/internal/schema"
	"github.com/oncelog/oncelog/internal/schema/serde"
	"github.com/oncelog/oncelog/internal/textfile"
)

// kinds maps file extensions to schema types.
var kinds = map[string]schema.Kind{".avsc": schema.Avro, ".json": schema.JSON, ".proto": schema.Protobuf}

// maxSize is the maximum size of a schema file in bytes.
const maxSize = 1 << 20

// A File is a schema that was read from a file.
type File struct {
	Name string // as passed to Read

	content *serde.File
}

// KindOf returns the schema type that the extension of a file name stands for, and reports whether there is one.
func KindOf(name string) (schema.Kind, bool) {
	kind, known := kinds[strings.ToLower(filepath.Ext(name))]
	return kind, known
}

// Read reads the named schema file. For a Protobuf file, it also reads the imports, and checks that the named message
// can be encoded, or the first one if message is "". It does not parse other schemas; see [Set.Add].
func Read(name, message string) (*File, error) {
	kind, known := KindOf(name)
	if !known {
		return nil, fmt.Errorf("the name of a schema file must end in .avsc, .json or .proto, not %q", name)
	}
	f := &File{Name: name, content: &serde.File{}}
	var err error
	if kind == schema.Protobuf {
		f.content, err = readProto(name, message)
	} else {
		f.content.Text, err = ReadText(name)
	}
	if err != nil {
		return nil, err
	}
	f.content.Kind = kind
	return f, nil
}

// Register registers the schema under subject, unless it is already there, and returns its id.
func (f *File) Register(ctx context.Context, c *serde.Client, subject string) (id int, err error) {
	id, err = c.RegisterFile(ctx, subject, f.content)
	if refusal, ok := errors.AsType[serde.Refusal](err); ok && refusal.Status == http.StatusUnprocessableEntity {
		err = fmt.Errorf("%w%s", err, f.advice(f.validate(), "define the type in this file"))
	}
	return id, err
}

// ReadText returns the text of the named file in UTF-8, without a byte-order mark and with LF line ends. It fails if
// the file is larger than a schema may be.
func ReadText(name string) (string, error) {
	content, err := textfile.ReadFile(name, maxSize)
	if err != nil {
		return "", err
	}
	text, err := textfile.Clean(content)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return string(text), nil
}
