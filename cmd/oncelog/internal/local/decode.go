//go:build !js

package local

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/internal/schema"
	"github.com/oncelog/oncelog/internal/schema/serde"
	"github.com/oncelog/oncelog/testkit/search"
)

var formats = map[schema.Kind]string{schema.Avro: "avro", schema.Protobuf: "protobuf", schema.JSON: "json-schema"}

// DecoderOf returns a decoder that converts keys and values to JSON with the registry's schemas, for searches.
func DecoderOf(schemas *serde.Client) search.Deserializer {
	const longSize = 8          // many numbers from Kafka's LongSerializer, such as timestamps, start like a schema id
	converting := iomutex.New() // the memory limit of a conversion is for one record
	return func(ctx context.Context, in search.Serialized) (out search.Deserialized, err error) {
		found, payload, err := schemas.Resolve(ctx, serde.Place{Topic: in.Topic, Key: in.Key, Life: in.TopicID}, in.Header, in.Data)
		if err != nil || found == nil {
			refusal, _ := errors.AsType[serde.Refusal](err)
			if refusal.Status == http.StatusNotFound && in.Header == nil && len(in.Data) == longSize {
				err = nil
			}
			return out, err
		}
		converting.Lock()
		defer converting.Unlock()
		if out.JSON, err = found.Decode(payload); err != nil {
			return out, fmt.Errorf("%w: %w", serde.ErrMismatch, err)
		}
		if out.Format = formats[found.Kind]; in.Dates {
			out.WithDates, out.DatesError = found.DecodeWithDates(payload)
		}
		return out, nil
	}
}
