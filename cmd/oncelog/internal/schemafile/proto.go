package schemafile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/schema"
	"github.com/oncelog/oncelog/internal/schema/protobuf"
	"github.com/oncelog/oncelog/internal/schema/serde"
)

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
	if file.Text, err = ReadText(name); err != nil {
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
