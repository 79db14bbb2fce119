package serve

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/schemafile"
	"github.com/oncelog/oncelog/internal/schema/serde"
	"github.com/oncelog/oncelog/internal/transient"
)

// A subjectSchema is a schema of --schema, with the subject to register it under.
type subjectSchema struct {
	subject string
	file    *schemafile.File
}

// readSchemas reads and validates the files that the values of --schema name, so that a mistake is found before the
// brokers start.
func readSchemas(values []string) ([]subjectSchema, error) {
	var schemas []subjectSchema
	var files schemafile.Set
	for _, value := range values {
		subject, name, _ := strings.Cut(value, "=")
		if subject = strings.TrimSpace(subject); subject == "" || name == "" {
			return nil, cli.Usage("--schema must be SUBJECT=FILE, such as orders-value=order.avsc, not %q", value)
		}
		file, err := schemafile.Read(name, "")
		if err == nil {
			err = files.Add(subject, file)
		}
		if err != nil {
			return nil, cli.Usage("--schema: %w", err)
		}
		schemas = append(schemas, subjectSchema{subject, file})
	}
	return schemas, nil
}

// baseSchemas implements fixture.Schemas for the files of --schema.
type baseSchemas struct {
	files    []subjectSchema
	registry *serde.Client // calls the cluster's registry with the brokers' own login; nil until that is open
}

// Try implements fixture.Schemas.
func (s *baseSchemas) Try(ctx context.Context, registry http.Handler) error {
	return s.registerWith(ctx, serde.Within(registry, "", ""))
}

// Register implements fixture.Schemas.
func (s *baseSchemas) Register(ctx context.Context) error { return s.registerWith(ctx, s.registry) }

// Latest implements fixture.Schemas.
func (s *baseSchemas) Latest(ctx context.Context, subject string) (id int, err error) {
	err = transient.RetryIf(ctx, isRegistryUnavailable, func() error {
		id, err = s.registry.Latest(ctx, subject)
		return err
	})
	return id, err
}

// registerSchemas registers the schemas of --schema, if there are any. The registry must then be open.
func (s *localBrokers) registerSchemas(ctx context.Context) error {
	if s.cluster.Base.Schemas == nil {
		return nil
	}
	return s.cluster.Base.Schemas.Register(ctx)
}

// registerWith registers the schemas in the order of their flags.
func (s *baseSchemas) registerWith(ctx context.Context, registry *serde.Client) error {
	for _, one := range s.files {
		err := transient.RetryIf(ctx, isRegistryUnavailable, func() error {
			_, err := one.file.Register(ctx, registry, one.subject) // a repeated schema gets no new version
			return err
		})
		if err != nil {
			return fmt.Errorf("--schema %s=%s: %w", one.subject, one.file.Name, err)
		}
	}
	return nil
}

// isRegistryUnavailable reports whether the registry has failed because it could not read or write its topic.
func isRegistryUnavailable(err error) bool {
	refusal, ok := errors.AsType[serde.Refusal](err)
	return ok && refusal.Status == http.StatusInternalServerError
}
