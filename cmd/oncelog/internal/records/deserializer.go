package records

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/schema/serde"
)

// A deserializer converts keys and values to JSON. When it cannot, it prints a note, once for each cause.
type deserializer struct {
	ctx      context.Context // ends the requests to the registry
	schemas  *serde.Client   // nil if there is no schema registry
	off      bool            // the user asked for raw bytes
	notes    io.Writer
	reported map[cause]bool
}

// A cause identifies a kind of decoding failure. It has no schema id, because in binary data each record can appear to
// have a different one.
type cause struct {
	at     serde.Place // zero if the cause is the same for all topics
	kind   error
	status int // HTTP status of a rejected request
}

func newDeserializer(ctx context.Context, a *cli.App, f *cli.RegistryFlags) (*deserializer, error) {
	schemas, err := a.Schemas(f)
	return &deserializer{ctx, schemas, cmp.Or(f.URL, os.Getenv(cli.RegistryVariable)) == "none", a.Err, map[cause]bool{}}, err
}

// longSize is the size in bytes of a number from Kafka's LongSerializer. Many such numbers, such as timestamps, start
// like a schema id.
const longSize = 8

// json decodes b, which is the "key" or "value" (part) of record r, to JSON with its registered schema. It returns nil
// if it cannot, and prints a note once for each cause.
func (d *deserializer) json(r *kgo.Record, part string, b []byte) json.RawMessage {
	why := cause{at: serde.Place{Topic: r.Topic, Key: part == "key"}}
	var named []byte
	for _, h := range r.Headers {
		if h.Key == "__"+part+"_schema_id" {
			named = h.Value
		}
	}
	text, err := d.schemas.DecodeContext(d.ctx, why.at, named, b)
	var refusal serde.Refusal
	switch {
	case err == nil || d.off || r.Attrs.IsControl() || json.Valid(b):
		return text
	case errors.Is(err, serde.ErrMismatch):
		why.kind = serde.ErrMismatch
	case len(b) == longSize && named == nil:
		return nil
	case errors.Is(err, serde.ErrNoRegistry):
		why = cause{kind: serde.ErrNoRegistry}
		err = fmt.Errorf("%w; pass --schema-registry URL, or --schema-registry none if the records have no schemas", err)
	case errors.Is(err, serde.ErrNoAnswer):
		why = cause{kind: serde.ErrNoAnswer}
	case errors.As(err, &refusal):
		why.status = refusal.Status
	}
	if !d.reported[why] {
		d.reported[why] = true
		fmt.Fprintf(d.notes, "the %s at %s-%d offset %d is shown as bytes: %s\n", part, r.Topic, r.Partition, r.Offset,
			phrase.Printable(err.Error()))
	}
	return nil
}
