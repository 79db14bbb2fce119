package serde

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/oncelog/oncelog/internal/schema"
)

// A File is a schema with the files that it imports. Imports must not form a cycle.
type File struct {
	Path    string // its import path in Protobuf, or the full name of its type in Avro
	Text    string
	Imports []*File
	Kind    schema.Kind // "" means Protobuf
	Subject string      // under which it is registered as an import; "" means Path
}

// RegisterFile registers a file under a subject, unless it is already there, and returns its schema id. It
// first registers each import, by default with its path as the subject, as Confluent's serializers do. Source:
// DefaultReferenceSubjectNameStrategy.
func (c *Client) RegisterFile(ctx context.Context, subject string, file *File) (id int, err error) {
	request, err := c.registerImports(ctx, file, map[*File]schema.Number{})
	if err != nil {
		return 0, err
	}
	return c.register(ctx, subject, request)
}

// registerImports recursively registers the file's imports that are not yet in versions, and records their version
// numbers there. It returns the request that registers the file itself.
func (c *Client) registerImports(ctx context.Context, file *File, versions map[*File]schema.Number) (stored, error) {
	request := stored{Kind: cmp.Or(file.Kind, schema.Protobuf), Text: file.Text}
	for _, imported := range file.Imports {
		subject := cmp.Or(imported.Subject, imported.Path)
		if versions[imported] == 0 {
			inner, err := c.registerImports(ctx, imported, versions)
			if err != nil {
				return request, err
			}
			var found struct{ Version schema.Number } // older registries respond to the registration with the id alone
			if _, err = c.register(ctx, subject, inner); err == nil {
				err = c.do(ctx, http.MethodPost, "/subjects/"+url.PathEscape(subject), inner, &found)
			}
			if err != nil {
				return request, fmt.Errorf("register the import %s: %w", imported.Path, err)
			}
			versions[imported] = found.Version
		}
		reference := schema.Reference{Name: imported.Path, Subject: subject, Version: versions[imported]}
		request.References = append(request.References, reference)
	}
	return request, nil
}
