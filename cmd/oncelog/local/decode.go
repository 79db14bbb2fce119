//go:build !js

package local

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/broker/logread"
	"github.com/oncelog/oncelog/broker/registry/schema"
	"github.com/oncelog/oncelog/broker/registry/serde"
	"github.com/oncelog/oncelog/protocol/iomutex"
)

var formats = map[schema.Kind]string{schema.Avro: "avro", schema.Protobuf: "protobuf", schema.JSON: "json-schema"}

// An outage is a registry's failure to respond, and the time until which it is not queried again.
type outage struct {
	err   error
	until time.Time
}

// DecoderOf returns a decoder that converts keys and values to JSON with the registry's schemas, for searches. Unlike
// serde.Client.Decode, it waits for a slow registry, because a record that is not decoded makes a search incomplete.
func DecoderOf(schemas *serde.Client) logread.Deserializer {
	const (
		longSize   = 8 // many numbers from Kafka's LongSerializer, such as timestamps, start like a schema id
		outageTime = 5 * time.Second
	)
	converting := iomutex.New()     // the memory limit of a conversion is for one record
	var last atomic.Pointer[outage] // without it, binary data would wait for a timeout at each record
	return func(ctx context.Context, in logread.Serialized) (out logread.Deserialized, err error) {
		if down := last.Load(); down != nil && time.Now().Before(down.until) {
			return out, down.err
		}
		found, payload, err := schemas.Resolve(ctx, serde.Place{Topic: in.Topic, Key: in.Key, Life: in.TopicID}, in.Header, in.Data)
		if err != nil || found == nil {
			if errors.Is(err, serde.ErrNoAnswer) && ctx.Err() == nil {
				last.Store(&outage{err, time.Now().Add(outageTime)})
			}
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
