package records

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/oncelog/oncelog/broker/registry/schema"
	"github.com/oncelog/oncelog/broker/registry/schema/protobuf"
	"github.com/oncelog/oncelog/broker/registry/serde"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/protocol/textfile"
)

// kinds maps file extensions to schema types.
var kinds = map[string]schema.Kind{".avsc": schema.Avro, ".json": schema.JSON, ".proto": schema.Protobuf}

// maxSchemaFile is the maximum size of a schema file in bytes.
const maxSchemaFile = 1 << 20

// SchemaMessageFlag adds --schema-message to flags.
func SchemaMessageFlag(flags *pflag.FlagSet, into *string) {
	flags.StringVar(into, "schema-message", "", "with a Protobuf --schema: the name of the message to write (default: the first one)")
}

// ErrMessageWithoutSchema reports that --schema-message was given alone.
var ErrMessageWithoutSchema = cli.Usage("--schema-message needs --schema")

// encoder returns a function that encodes JSON values for a topic with a schema from the registry. with is a schema
// file, which is registered for the topic, a schema id, or "latest" for the topic's newest schema. message names a
// message of a Protobuf schema, or is "".
func encoder(ctx context.Context, a *cli.App, f *cli.RegistryFlags, topic, with, message string) (func([]byte) ([]byte, error), error) {
	c, err := a.Schemas(f)
	if err != nil {
		return nil, err
	}
	if c == nil {
		return nil, cli.Usage("--schema needs a schema registry: start oncelog dev --schema-registry, or pass --schema-registry http://%s",
			cli.DefaultRegistry)
	}
	return EncoderOf(ctx, c, topic, with, message)
}

// EncoderOf returns a function that encodes JSON values for a topic with a schema of registry c. with is a schema file
// to register, a schema id, or "latest"; message optionally names a Protobuf message.
func EncoderOf(ctx context.Context, c *serde.Client, topic, with, message string) (func([]byte) ([]byte, error), error) {
	values := serde.Place{Topic: topic}
	id, err := strconv.Atoi(with)
	switch {
	case err == nil:
	case with == "latest":
		id, err = c.Latest(ctx, values.Subject())
	default:
		id, err = registerFile(ctx, c, values.Subject(), with, message)
	}
	if err != nil {
		return nil, err
	}
	known, err := c.Schema(ctx, values, id)
	if err != nil {
		return nil, err
	}
	if known, err = known.WithMessage(message); err != nil {
		return nil, cli.Usage("--schema %s: %w", with, err)
	}
	return func(value []byte) ([]byte, error) {
		if !json.Valid(value) {
			return nil, errors.New("with --schema, a value must be JSON")
		}
		encoded, err := serde.Encode(known, id, value)
		if errors.Is(err, protobuf.ErrFirstMessage) {
			err = fmt.Errorf("%w; choose one with --schema-message NAME", err)
		}
		return encoded, err
	}, nil
}

// registerFile registers the schema in the named file under subject, and returns its id. It registers nothing if
// message does not name a usable Protobuf message.
func registerFile(ctx context.Context, c *serde.Client, subject, name, message string) (id int, err error) {
	kind, isFile := kinds[strings.ToLower(filepath.Ext(name))]
	switch {
	case !isFile:
		return 0, cli.Usage("--schema must be a file that ends in .avsc, .json or .proto, the id of a schema, or latest, not %q", name)
	case kind == schema.Protobuf:
		file, err := readProto(name, message)
		if err != nil {
			return 0, cli.Usage("--schema: %w", err)
		}
		return c.RegisterFile(ctx, subject, file)
	case message != "":
		return 0, cli.Usage("--schema-message needs a Protobuf schema, not %s", name)
	}
	text, err := ReadSchema(name)
	if err != nil {
		return 0, cli.Usage("--schema: %w", err)
	}
	return c.Register(ctx, subject, kind, text)
}

// ReadSchema returns the text of the named schema file.
func ReadSchema(name string) (string, error) {
	info, err := os.Stat(name)
	if err != nil {
		return "", err
	}
	if info.Size() > maxSchemaFile {
		return "", fmt.Errorf("%s has %d bytes; at most %d are allowed", name, info.Size(), maxSchemaFile)
	}
	content, err := os.ReadFile(name)
	if err != nil {
		return "", err
	}
	text, err := textfile.Clean(content)
	return string(text), err
}

// A protoReader reads a .proto file and those that it imports.
type protoReader struct {
	files   map[string]*serde.File // by import path; nil if there is no such file
	texts   []schema.Named
	size    int
	missing []string
}

// readProto reads a .proto file with its imports, and checks that it parses and that the named message can be encoded.
func readProto(name, message string) (*serde.File, error) {
	r := &protoReader{files: map[string]*serde.File{}}
	file, err := r.read(name, nil)
	if err != nil {
		return nil, err
	}
	parsed, err := schema.Parse(schema.Protobuf, file.Text, r.texts)
	if err == nil {
		_, err = parsed.WithMessage(message)
	}
	switch {
	case err == nil:
		return file, nil
	case len(r.missing) > 0 && errors.Is(err, protobuf.ErrUnknownType):
		err = fmt.Errorf("%w; these imports are not in the file's directory or in one above it: %s", err, strings.Join(r.missing, ", "))
	}
	return nil, fmt.Errorf("%s: %w", name, err)
}

// read reads a .proto file and, recursively, its imports. importers holds the absolute paths of the files that import
// it, to detect cycles. A missing import is not an error, because it may only define options.
func (r *protoReader) read(name string, importers []string) (*serde.File, error) {
	path, err := filepath.Abs(name)
	if err != nil {
		return nil, err
	}
	if slices.Contains(importers, path) {
		return nil, fmt.Errorf("%s and %s import each other", importers[len(importers)-1], path)
	}
	file := &serde.File{}
	if file.Text, err = ReadSchema(name); err != nil {
		return nil, err
	}
	if r.size += len(file.Text); r.size > schema.MaxText {
		return nil, fmt.Errorf("the file and its imports have more than %d bytes", schema.MaxText)
	}
	imports, err := protobuf.Imports(name, file.Text)
	if err != nil {
		return nil, err
	}
	for _, one := range imports {
		imported, err := r.imported(one, append(slices.Clip(importers), path))
		if err != nil {
			return nil, err
		}
		if imported != nil && !slices.Contains(file.Imports, imported) {
			file.Imports = append(file.Imports, imported)
		}
	}
	return file, nil
}

// imported finds and reads the .proto file for an import path, and caches it. importers is the chain of importing
// files. It returns nil, and notes the path as missing, if there is no such file.
func (r *protoReader) imported(path string, importers []string) (*serde.File, error) {
	if file, known := r.files[path]; known {
		return file, nil
	}
	name := findImport(path, importers)
	if name == "" {
		r.files[path] = nil
		r.missing = append(r.missing, path)
		return nil, nil
	}
	file, err := r.read(name, importers)
	if err != nil {
		return nil, err
	}
	file.Path = path
	r.files[path] = file
	r.texts = append(r.texts, schema.Named{Name: path, Text: file.Text})
	return file, nil
}

// findImport returns the file for a Protobuf import path, or "". importers is the chain of importing files, outermost
// first. It tries the directory of the first and each one above it as the root of imports, and then the directory of
// the last, also with the last element of the path alone.
func findImport(path string, importers []string) string {
	path = filepath.FromSlash(path)
	if !filepath.IsLocal(path) { // like protoc, which rejects absolute paths and ".."
		return ""
	}
	var candidates []string
	for dir, last := filepath.Dir(importers[0]), ""; dir != last; dir, last = filepath.Dir(dir), dir {
		candidates = append(candidates, filepath.Join(dir, path))
	}
	beside := filepath.Dir(importers[len(importers)-1])
	candidates = append(candidates, filepath.Join(beside, path))
	if flat := filepath.Join(beside, filepath.Base(path)); !slices.Contains(importers, flat) {
		candidates = append(candidates, flat)
	}
	for _, name := range candidates {
		if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
			return name
		}
	}
	return ""
}
