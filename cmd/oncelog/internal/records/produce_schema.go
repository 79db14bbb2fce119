package records

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/schemafile"
	"github.com/oncelog/oncelog/internal/schema"
	"github.com/oncelog/oncelog/internal/schema/protobuf"
	"github.com/oncelog/oncelog/internal/schema/serde"
)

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
	return EncoderOf(ctx, c, topic, with, message, false)
}

// EncoderOf returns a function that encodes JSON values for a topic with a schema of registry c. with is a schema file
// to register, a schema id, or "latest"; message optionally names a Protobuf message. areRows means that the values
// come from ReadCSVRecords, so their fields still need the types of the schema.
func EncoderOf(ctx context.Context, c *serde.Client, topic, with, message string, areRows bool) (func([]byte) ([]byte, error), error) {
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
		if areRows {
			typed, err := withTypes(known, value)
			if err != nil {
				return nil, err
			}
			value = typed
		}
		encoded, err := serde.Encode(known, id, value)
		if errors.Is(err, protobuf.ErrFirstMessage) {
			err = fmt.Errorf("%w; choose one with --schema-message NAME", err)
		}
		return encoded, err
	}, nil
}

// withTypes returns a value of ReadCSVRecords with the types that its columns have in known.
func withTypes(known *schema.Schema, value []byte) ([]byte, error) {
	var row map[string]string
	if err := json.Unmarshal(value, &row); err != nil {
		return nil, err
	}
	return known.FromRow(row)
}

// registerFile registers the schema in the named file under subject, and returns its id. It registers nothing if
// message does not name a usable Protobuf message.
func registerFile(ctx context.Context, c *serde.Client, subject, name, message string) (id int, err error) {
	kind, isFile := schemafile.KindOf(name)
	switch {
	case !isFile:
		return 0, cli.Usage("--schema must be a file that ends in .avsc, .json or .proto, the id of a schema, or latest, not %q", name)
	case kind != schema.Protobuf && message != "":
		return 0, cli.Usage("--schema-message needs a Protobuf schema, not %s", name)
	}
	file, err := schemafile.Read(name, message)
	if err != nil {
		return 0, cli.Usage("--schema: %w", err)
	}
	return file.Register(ctx, c, subject)
}
