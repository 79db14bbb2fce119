package changes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/testkit/console"
)

const maxHeaders = 1000

// A NewRecord is a record to send to an existing topic.
type NewRecord struct {
	Topic     string     `json:"topic"`
	Partition *int32     `json:"partition,omitempty"` // if nil, chosen by the key, as Java's producer does
	Key       *Content   `json:"key,omitempty"`
	Value     *Content   `json:"value,omitempty"` // nil for a tombstone
	Headers   NewHeaders `json:"headers,omitempty"`
	// FindKey sends nothing. The response is the place of the newest record with this key, or status 204 if there is none.
	FindKey bool `json:"find_key,omitempty"`
}

// NewHeaders are the headers of a NewRecord.
type NewHeaders []NewHeader

// UnmarshalJSONFrom decodes a JSON array of headers. It fails beyond maxHeaders, because a decoded header needs much more
// memory than its shortest text.
func (h *NewHeaders) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	switch first, err := decoder.ReadToken(); {
	case err != nil || first.Kind() == jsontext.KindNull:
		return err
	case first.Kind() != jsontext.KindBeginArray:
		return errors.New("headers must be an array")
	}
	for decoder.PeekKind() != jsontext.KindEndArray {
		if len(*h) == maxHeaders {
			return fmt.Errorf("a record can have at most %d headers here", maxHeaders)
		}
		var one NewHeader
		if err := json.UnmarshalDecode(decoder, &one); err != nil {
			return err
		}
		*h = append(*h, one)
	}
	_, err := decoder.ReadToken()
	return err
}

// A NewHeader is a header of a NewRecord.
type NewHeader struct {
	Key       string   `json:"key"`
	KeyBase64 []byte   `json:"key_base64,omitempty"` // in place of Key, for a name that is not UTF-8
	Value     *Content `json:"value,omitempty"`
}

// Content is a key or a value: either Text or Base64. With Subject or Like, Text is JSON, which is encoded with a schema.
type Content struct {
	Text    *string `json:"text,omitempty"`
	Base64  []byte  `json:"base64,omitempty"`
	Subject string  `json:"subject,omitempty"` // its newest schema is used
	Message string  `json:"message,omitempty"` // of that subject's Protobuf file; empty for the first one
	Like    []byte  `json:"like,omitempty"`    // a stored key or value, whose schema and Protobuf message are used
	// LikeHeader is the value of the header that names the schema of Like. The result then has no schema id.
	LikeHeader []byte `json:"like_header,omitempty"`
}

// A Stored is the position of a stored record.
type Stored struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// An Encoder encodes the text of a key or value of a topic with the schema that the content names.
type Encoder func(ctx context.Context, topic string, key bool, content *Content) ([]byte, error)

func (s *server) send(ctx context.Context, r *http.Request) (any, error) {
	var req NewRecord
	if err := decode(r, maxBody, &req, `{"topic": "orders", "value": {"text": "order-1"}}`); err != nil {
		return nil, err
	}
	record, err := s.recordOf(ctx, &req)
	if err != nil {
		return nil, err
	}
	if req.FindKey {
		return s.findKey(ctx, req.Topic, record.Key)
	}
	if err := cmp.Or(req.Key.checkSchemaHeader("key", record.Headers), req.Value.checkSchemaHeader("value", record.Headers)); err != nil {
		return nil, err
	}
	partitioner := kgo.StickyKeyPartitioner(nil)
	if req.Partition != nil {
		partitioner, record.Partition = kgo.ManualPartitioner(), *req.Partition
	}
	// The topic's max.message.bytes decides, not the client's default.
	client, err := s.newClient(kgo.RecordPartitioner(partitioner), kgo.ProducerBatchMaxBytes(2*maxBody), kgo.ProducerLinger(0))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	topic, err := userTopic(ctx, kadm.NewClient(client), req.Topic)
	if err != nil {
		return nil, err
	}
	if _, exists := topic.Partitions[record.Partition]; !exists {
		return nil, badRequest("topic %s has no partition %d", req.Topic, record.Partition)
	}
	if err := produce(ctx, client, record); err != nil {
		return nil, err
	}
	return Stored{record.Topic, record.Partition, record.Offset}, nil
}

// produce sends one record and waits for its result. It returns a 504 error when ctx is done, although an idempotent
// producer keeps retrying until it is closed.
func produce(ctx context.Context, client *kgo.Client, record *kgo.Record) error {
	done := make(chan error, 1)
	client.Produce(context.WithoutCancel(ctx), record, func(_ *kgo.Record, err error) { done <- err })
	select {
	case err := <-done:
		if errors.Is(err, kerr.InvalidRecord) && record.Key == nil {
			return fmt.Errorf("a compacted topic accepts only records with a key: %w", err)
		}
		if errors.Is(err, kerr.MessageTooLarge) {
			return fmt.Errorf("%s: %s", kerr.MessageTooLarge.Message, console.SizeLimit(ctx, client, record.Topic))
		}
		return topicError("send to", record.Topic, err, "")
	case <-ctx.Done():
		return statusError{http.StatusGatewayTimeout, errors.New("the broker did not respond in time; it may have stored the record")}
	}
}

func (s *server) recordOf(ctx context.Context, req *NewRecord) (record *kgo.Record, err error) {
	record = &kgo.Record{Topic: req.Topic}
	if record.Key, err = s.bytesOf(ctx, req.Topic, true, req.Key); err != nil {
		return nil, badRequest("the key: %w", err)
	}
	if record.Value, err = s.bytesOf(ctx, req.Topic, false, req.Value); err != nil {
		return nil, badRequest("the value: %w", err)
	}
	for _, h := range req.Headers {
		if h.Value != nil && h.Value.hasSchema() {
			return nil, badRequest("header %q cannot have a schema", h.Key)
		}
		value, err := s.bytesOf(ctx, req.Topic, false, h.Value)
		if err != nil {
			return nil, badRequest("header %q: %w", h.Key, err)
		}
		name := cmp.Or(string(h.KeyBase64), h.Key)
		if name == "__key_schema_id" && req.Key.getsSchemaID() || name == "__value_schema_id" && req.Value.getsSchemaID() {
			continue // with this header, a deserializer takes the id for a part of the payload
		}
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: name, Value: value})
	}
	return record, nil
}

func (c *Content) hasSchema() bool { return c.Subject != "" || c.Message != "" || c.Like != nil }

// getsSchemaID reports whether the encoded content begins with the id of its schema. c may be nil.
func (c *Content) getsSchemaID() bool { return c != nil && c.hasSchema() && c.LikeHeader == nil }

// checkSchemaHeader returns an error if c is encoded without a schema id, and the headers do not name its schema. part is "key" or
// "value". c may be nil.
func (c *Content) checkSchemaHeader(part string, headers []kgo.RecordHeader) error {
	if c == nil || c.LikeHeader == nil {
		return nil
	}
	name := "__" + part + "_schema_id"
	var named []byte
	for _, h := range headers {
		if h.Key == name {
			named = h.Value // a deserializer reads the last one
		}
	}
	if !bytes.Equal(named, c.LikeHeader) {
		return badRequest("no consumer could read the %s, because the header %s is missing or names another schema: "+
			"keep the original header, or choose a subject", part, name)
	}
	return nil
}

// bytesOf returns the bytes of a record's key (if key is true) or value, encoded with a schema if c names one. It
// returns nil for a nil c, and a non-nil empty slice for empty text.
func (s *server) bytesOf(ctx context.Context, topic string, key bool, c *Content) ([]byte, error) {
	switch {
	case c == nil:
		return nil, nil
	case (c.Text == nil) == (c.Base64 == nil):
		return nil, errors.New("give either text or base64")
	case c.LikeHeader != nil && c.Like == nil:
		return nil, errors.New("like_header requires like")
	case !c.hasSchema() && c.Text == nil:
		return c.Base64, nil
	case !c.hasSchema():
		return append([]byte{}, *c.Text...), nil
	case c.Text == nil:
		return nil, errors.New("a schema needs JSON in text, not base64")
	case (c.Subject == "") == (c.Like == nil), c.Like != nil && c.Message != "":
		return nil, errors.New("name the schema either by subject and message, or by like")
	case s.encode == nil:
		return nil, errors.New("there is no schema registry here")
	}
	return s.encodeText(ctx, topic, key, *c)
}

// encodeText encodes c.Text with its schema. A string needs no quotes, unless it could be mistyped JSON.
func (s *server) encodeText(ctx context.Context, topic string, key bool, c Content) ([]byte, error) {
	encoded, refusal := s.encode(ctx, topic, key, &c)
	if text := strings.TrimSpace(*c.Text); refusal == nil || text == "" || text == "null" || strings.ContainsAny(text[:1], `{["`) {
		return encoded, refusal
	}
	quoted, err := json.Marshal(*c.Text)
	if err != nil {
		return nil, err
	}
	c.Text = new(string(quoted))
	if encoded, err = s.encode(ctx, topic, key, &c); err != nil {
		return nil, refusal // it describes the text as it was typed
	}
	return encoded, nil
}
