//go:build !js

package local

import (
	"context"
	"encoding/binary"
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
func DecoderOf(schemas *serde.Client) logread.Decoder {
	const (
		header     = 5 // a zero byte and the schema id
		longSize   = 8 // many numbers from Kafka's LongSerializer, such as timestamps, start like a schema id
		outageTime = 5 * time.Second
	)
	converting := iomutex.New()     // the memory limit of a conversion is for one record
	var last atomic.Pointer[outage] // without it, binary data would wait for a timeout at each record
	return func(ctx context.Context, topic string, topicID [16]byte, key bool, b []byte) ([]byte, string, error) {
		if down := last.Load(); down != nil && time.Now().Before(down.until) {
			return nil, "", down.err
		}
		found, err := schemas.Schema(ctx, serde.Place{Topic: topic, Key: key, Life: topicID}, int(binary.BigEndian.Uint32(b[1:])))
		if err != nil {
			if errors.Is(err, serde.ErrNoAnswer) && ctx.Err() == nil {
				last.Store(&outage{err, time.Now().Add(outageTime)})
			}
			if refusal, ok := errors.AsType[serde.Refusal](err); ok && refusal.Status == http.StatusNotFound && len(b) == longSize {
				err = nil
			}
			return nil, "", err
		}
		converting.Lock()
		defer converting.Unlock()
		json, err := found.Decode(b[header:])
		if err != nil {
			return nil, "", fmt.Errorf("%w: %w", serde.ErrMismatch, err)
		}
		return json, formats[found.Kind], nil
	}
}
