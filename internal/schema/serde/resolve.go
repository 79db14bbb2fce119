package serde

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"uuid"

	"github.com/oncelog/oncelog/internal/schema"
)

const (
	// guidPrefix is the size of a byte 1 and the GUID of a schema.
	guidPrefix = 17
	// longSize is the size of a number from Kafka's LongSerializer. Those from 2^24 on begin like a schema id.
	longSize = 8
)

// Resolve returns the schema of the key or value b, and the payload for the schema's Decode. named is the value of the
// record's header __key_schema_id or __value_schema_id; if it is nil, b begins with the schema's id. The schema is nil if
// b has none. That includes eight bytes that are more likely an integer. c may be nil if there is no registry.
//
// Errors: ErrNoRegistry, ErrNoAnswer, a Refusal, or an error from parsing the header or the schema.
func (c *Client) Resolve(ctx context.Context, at Place, named, b []byte) (found *schema.Schema, payload []byte, err error) {
	id, hasID := idOf(b)
	switch {
	case b == nil || named == nil && !hasID:
		return nil, nil, nil
	case c == nil:
		return nil, nil, ErrNoRegistry
	case named != nil:
		return c.resolveHeader(ctx, at, named, b)
	}
	found, err = c.Schema(ctx, at, id)
	if err == nil && len(b) == longSize {
		if integer, err := c.isInteger(ctx, at, id, found, b[header:]); integer || err != nil {
			return nil, nil, err
		}
	}
	return found, b[header:], err
}

// resolveHeader is Resolve for a header. It has a byte 1 and a GUID, or a byte 0 and an id, and then Protobuf's message
// indexes. Source: SchemaId in Confluent's clients.
func (c *Client) resolveHeader(ctx context.Context, at Place, named, b []byte) (*schema.Schema, []byte, error) {
	if id, ok := idOf(named); ok {
		found, err := c.Schema(ctx, at, id)
		return found, slices.Concat(named[header:], b), err
	}
	if len(named) < guidPrefix || named[0] != 1 {
		return nil, nil, errors.New("the header has neither the GUID nor the id of a schema")
	}
	guid := [16]byte(named[1:])
	entry := c.cached(ctx, cacheKey{at: at, guid: guid}, func(entry *cacheEntry) {
		entry.schema, entry.err = c.fetchByGUID(ctx, guid)
	})
	return entry.schema, slices.Concat(named[guidPrefix:], b), entry.err
}

func (c *Client) fetchByGUID(ctx context.Context, guid [16]byte) (*schema.Schema, error) {
	path := "/schemas/guids/" + uuid.UUID(guid).String()
	var one stored
	if err := c.Get(ctx, path, &one); err != nil {
		return nil, err
	}
	if len(one.References) > 0 { // they are in the schema's context, which the response omits
		var ids []struct{ Context string }
		if err := c.Get(ctx, path+"/ids", &ids); err != nil {
			return nil, err
		}
		if len(ids) > 0 && ids[0].Context != "." {
			one.Subject = ":" + ids[0].Context + ":"
		}
	}
	return c.parse(ctx, &one)
}

// isInteger reports whether eight bytes begin with the id of a schema only by chance. A schema of another topic counts
// if the bytes fit it, as those of a dead letter do, unless it is only for values and these are a key, or the reverse.
func (c *Client) isInteger(ctx context.Context, at Place, id int, found *schema.Schema, payload []byte) (bool, error) {
	entry := c.cached(ctx, cacheKey{at: at, id: id, subjects: true}, func(entry *cacheEntry) {
		path := fmt.Sprintf("/schemas/ids/%d/subjects?deleted=true&subject=%s", id, url.QueryEscape(at.Subject()))
		entry.err = c.do(ctx, http.MethodGet, path, nil, &entry.subjects)
	})
	if entry.err != nil && !isPermanent(entry.err) {
		return false, entry.err
	}
	own := func(subject string) bool { return strings.HasSuffix(":"+subject, ":"+at.Subject()) }
	if entry.err != nil || len(entry.subjects) == 0 || slices.ContainsFunc(entry.subjects, own) {
		return false, nil // without the subjects, nothing speaks against the schema
	}
	otherPart := Place{Key: !at.Key}.Subject()
	if !slices.ContainsFunc(entry.subjects, func(subject string) bool { return !strings.HasSuffix(subject, otherPart) }) {
		return true, nil
	}
	_, err := found.Decode(payload)
	return err != nil, nil
}

// isPermanent reports whether err means that the registry does not support a request, or does not allow it.
func isPermanent(err error) bool {
	refusal, ok := errors.AsType[Refusal](err)
	if !ok || refusal.Status == http.StatusRequestTimeout || refusal.Status == http.StatusTooManyRequests {
		return false
	}
	return refusal.Status < http.StatusInternalServerError || refusal.Status == http.StatusNotImplemented
}
