//go:build !js

package local

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/changes"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/internal/schema"
	"github.com/oncelog/oncelog/internal/schema/serde"
)

// encoderOf returns an encoder that serializes the JSON of records sent from the console page with the registry's
// schemas. It converts one at a time, which bounds its memory.
func encoderOf(registry http.Handler, own auth.Client) changes.Encoder {
	converting := iomutex.New()
	return func(ctx context.Context, topic string, key bool, content *changes.Content) ([]byte, error) {
		converting.Lock()
		defer converting.Unlock()
		client := serde.Within(registry, own.User, own.Password) // a new one, because a reset can change what an id means
		if content.LikeHeader != nil {
			return encodeForHeader(ctx, client, serde.Place{Topic: topic, Key: key}, content)
		}
		chosen, id, err := schemaOf(ctx, client, serde.Place{Topic: topic, Key: key}, content)
		if err != nil {
			return nil, err
		}
		return serde.Encode(chosen, id, []byte(*content.Text))
	}
}

// encodeForHeader encodes content with the schema that the header content.LikeHeader names. The result has neither the
// schema's id nor Protobuf's message indexes, because both are in the header.
func encodeForHeader(ctx context.Context, client *serde.Client, at serde.Place, content *changes.Content) ([]byte, error) {
	found, stored, err := client.Resolve(ctx, at, content.LikeHeader, content.Like)
	if err == nil {
		found, err = like(found, stored)
	}
	if err != nil {
		return nil, err
	}
	payload, err := found.Encode([]byte(*content.Text))
	if err != nil || found.Kind != schema.Protobuf {
		return payload, err
	}
	count, size := binary.Varint(payload)
	for payload = payload[size:]; count > 0; count-- {
		_, size = binary.Varint(payload)
		payload = payload[size:]
	}
	return payload, nil
}

// schemaOf returns the registry schema for encoding content, and its id: the schema whose id is in the sample bytes
// content.Like or, without those, the latest one of content.Subject.
func schemaOf(ctx context.Context, client *serde.Client, at serde.Place, content *changes.Content) (*schema.Schema, int, error) {
	if content.Like == nil {
		id, err := client.Latest(ctx, content.Subject)
		if err != nil {
			return nil, 0, err
		}
		found, err := client.Schema(ctx, at, id)
		if err == nil {
			found, err = found.WithMessage(content.Message)
		}
		return found, id, err
	}
	const header = 5 // a zero byte and the schema id
	if len(content.Like) < header || content.Like[0] != 0 {
		return nil, 0, errors.New("like must begin with a byte 0 and the id of a schema")
	}
	id := int(int32(binary.BigEndian.Uint32(content.Like[1:])))
	found, err := client.Schema(ctx, at, id)
	if err == nil {
		found, err = like(found, content.Like[header:])
	}
	return found, id, err
}

// like returns the schema that encodes an edit of a stored payload. It fails if the payload has a field that its JSON cannot have.
func like(found *schema.Schema, payload []byte) (*schema.Schema, error) {
	if field := found.UnknownField(payload); field != "" {
		return nil, fmt.Errorf("an edit would lose %s, which its schema does not have: "+
			"edit its bytes in hex, or choose the schema of a subject to send it without that field", field)
	}
	return found.WithMessageOf(payload)
}
