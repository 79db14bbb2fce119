package search

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/protocol/record"
)

// Serialized is a key or value that seems to have a schema.
type Serialized struct {
	Topic   string
	TopicID [16]byte // distinguishes topics that have had the same name
	Key     bool     // false for a value
	Header  []byte   // the value of __key_schema_id or __value_schema_id; if it is nil, Data begins with a schema id
	Data    []byte
	Dates   bool // whether the caller uses Deserialized.WithDates
}

// Deserialized is a key or value as JSON. The zero value means that the bytes should be used as they are.
type Deserialized struct {
	JSON       []byte
	WithDates  []byte // the same with dates and times as text; nil if the schema has none
	DatesError error  // why WithDates is missing, such as a limit that only the longer text exceeds
	Format     string // "avro", "protobuf" or "json-schema"
}

// A Deserializer converts a key or value with a schema to JSON.
type Deserializer = func(context.Context, Serialized) (Deserialized, error)

var errNoRegistry = errors.New("no schema registry was found")

// schemaPrefix is the size of a byte 0 and the id of a schema.
const schemaPrefix = 5

// namesSchema reports whether a key or value begins with a byte 0 and the id of a schema.
func namesSchema(b []byte) bool {
	return len(b) >= schemaPrefix && b[0] == 0 && int32(binary.BigEndian.Uint32(b[1:])) > 0
}

// The headers in which the serializers of Confluent and of Apicurio can name a schema.
var (
	schemaHeaders   = map[string]string{keyName: "__key_schema_id", valueName: "__value_schema_id"}
	apicurioHeaders = map[string][]string{
		keyName:   {"apicurio.key.globalId", "apicurio.key.contentId"},
		valueName: {"apicurio.value.globalId", "apicurio.value.contentId"},
	}
)

// mayHaveSchemaHeader reports whether a header of a record might name a schema. It is a quick check of the record's
// encoded bytes, which end with the headers.
func mayHaveSchemaHeader(one *record.Record, encoded []byte) bool {
	rest := encoded[len(one.Key)+len(one.Value):]
	return len(rest) > len("__key_schema_id") && (bytes.Contains(rest, []byte("_schema_id")) || bytes.Contains(rest, []byte("apicurio.")))
}

// contentOf returns the content for the key or value b, decoded to JSON if a header or its first bytes name a schema. name
// is keyName or valueName, and dates is whether the caller uses withDates. A failure is stored in the content's err.
func (r *Run) contentOf(ctx context.Context, t *topic, name string, b []byte, headers []record.Header, dates bool) content {
	c := content{name: name, stored: b, text: b}
	if b == nil {
		return c
	}
	in := Serialized{Topic: t.name, TopicID: t.id, Key: name == keyName, Data: b, Dates: dates}
	for _, h := range headers {
		if h.Key == schemaHeaders[name] {
			in.Header = h.Value
		} else if slices.Contains(apicurioHeaders[name], h.Key) && !json.Valid(b) {
			c.err = fmt.Errorf("its schema is named in the header %s, which oncelog does not resolve", h.Key)
			return c
		}
	}
	if in.Header != nil {
		if err := r.decode(ctx, in, &c); err != nil && !json.Valid(b) {
			c.err = fmt.Errorf("the schema in the header %s: %w", schemaHeaders[name], err)
		}
		in.Header = nil // it may have been copied from another record
	}
	if c.format != "" || !namesSchema(b) || fromUTF16(b) != nil {
		return c
	}
	if err := r.decode(ctx, in, &c); err != nil || c.format != "" {
		c.schemaID, c.err = int32(binary.BigEndian.Uint32(b[1:])), cmp.Or(c.err, err)
	}
	return c
}

// decode stores the JSON of in in c, if it has a schema.
func (r *Run) decode(ctx context.Context, in Serialized, c *content) (err error) {
	var out Deserialized
	switch {
	case r.Deserialize != nil:
		out, err = r.Deserialize(ctx, in)
	case in.Header != nil || len(in.Data) != longSize: // in a topic with schemas, the records of other sizes cause the error
		err = errNoRegistry
	}
	if err == nil && out.JSON != nil {
		*c = content{name: c.name, stored: c.stored, text: out.JSON, withDates: out.WithDates, format: out.Format, schemaHeader: in.Header}
		c.err = out.DatesError
	}
	return err
}
