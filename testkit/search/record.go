package search

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/record"
)

// The form Brief has this many bytes of each text, and this many headers.
const briefText, briefHeaders = 400, 16

// The form Whole has this many bytes of a text that was not decoded, and this many headers. Its base64 is never cut.
const wholeText, wholeHeaders = 4 << 20, 10_000

// wholeReadable is how many bytes of a Readable the form Whole has.
const wholeReadable = 1 << 20

// A Record is a record as the HTTP API returns it.
type Record struct {
	Topic         string `json:"topic"`
	Partition     int32  `json:"partition"`
	Offset        int64  `json:"offset"`
	Timestamp     int64  `json:"timestamp"`       // in milliseconds
	State         string `json:"state,omitempty"` // committed, aborted or open; empty outside transactions
	ProducerID    int64  `json:"producer_id"`     // this and the next two are -1 without idempotence
	ProducerEpoch int16  `json:"producer_epoch"`
	Sequence      int32  `json:"sequence"`

	Key         *Part    `json:"key"`
	Value       *Part    `json:"value"` // nil: a tombstone
	Headers     []Header `json:"headers"`
	MoreHeaders int      `json:"more_headers,omitempty"` // how many are omitted
	Digest      string   `json:"digest"`                 // a hash of the stored key and value

	Stored *kgo.Record `json:"-"` // the form Stored has this instead of the five fields above
}

// A Header is one header of a Record.
type Header struct {
	Key       string `json:"key"`
	KeyBase64 []byte `json:"key_base64,omitempty"` // in the form Whole, if the key is not UTF-8
	Value     *Part  `json:"value"`
}

// A Part is a key, a value or the value of a header.
type Part struct {
	Format   string  `json:"format"` // text, json, avro, protobuf, json-schema or bytes
	Text     string  `json:"text"`   // hexadecimal for bytes
	Size     int     `json:"size"`   // as stored
	Cut      bool    `json:"cut,omitempty"`
	From     int     `json:"from,omitempty"` // how many bytes were cut from the start
	SchemaID int32   `json:"schema_id,omitempty"`
	Error    string  `json:"error,omitempty"`  // why it could not be decoded
	Base64   *string `json:"base64,omitempty"` // the stored bytes, in the form Whole

	SchemaHeader string    `json:"schema_header,omitempty"` // the value of the header that names its schema, in base64
	Readable     *Readable `json:"readable,omitempty"`      // nil if people read Text
}

// A Readable is a Part as people read it. Unlike the Part's text, it cannot be converted back to the stored bytes.
type Readable struct {
	Steps  []string `json:"steps"` // the conversions: gzip, zlib, UTF-16, Latin-1, int32, int64, escapes or dates
	Format string   `json:"format"`
	Text   string   `json:"text"`
	Cut    bool     `json:"cut,omitempty"`
	From   int      `json:"from,omitempty"`
}

// recordOf converts a record of a batch to a search result, with as much detail as the query's Form asks for. The
// result shares no memory with the batch.
func (r *Run) recordOf(ctx context.Context, p *partition, b record.Batch, one *record.Record) *Record {
	out := &Record{
		Topic: p.topic.name, Partition: p.number, Offset: one.Offset, Timestamp: one.Timestamp,
		ProducerID: b.ProducerID(), ProducerEpoch: b.ProducerEpoch(), Sequence: -1,
	}
	if b.BaseSequence() >= 0 {
		out.Sequence = record.AddSequence(b.BaseSequence(), int32(one.Offset-b.BaseOffset()))
	}
	if r.query.Form == Stored {
		out.Stored = storedOf(out, one)
		return out
	}
	out.Key = r.partOf(ctx, p.topic, r.contentOf(ctx, p.topic, keyName, one.Key, one.Headers, true))
	out.Value = r.partOf(ctx, p.topic, r.contentOf(ctx, p.topic, valueName, one.Value, one.Headers, true))
	out.Digest, out.Headers = digestOf(one.Key, one.Value), []Header{}
	matched := r.matcher.terms == nil
	limit := briefHeaders
	if r.query.Form == Whole {
		limit = wholeHeaders
	}
	for _, h := range one.Headers {
		if len(out.Headers) >= limit {
			if matched || r.matcher.termsIn(headerContent(h)) == 0 {
				out.MoreHeaders++
				continue
			}
			matched = true
		}
		out.Headers = append(out.Headers, r.headerOf(ctx, p.topic, h))
	}
	return out
}

func storedOf(r *Record, one *record.Record) *kgo.Record {
	stored := &kgo.Record{
		Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: time.UnixMilli(r.Timestamp),
		Key: bytes.Clone(one.Key), Value: bytes.Clone(one.Value), ProducerID: r.ProducerID, ProducerEpoch: r.ProducerEpoch,
	}
	for _, h := range one.Headers {
		stored.Headers = append(stored.Headers, kgo.RecordHeader{Key: h.Key, Value: bytes.Clone(h.Value)})
	}
	return stored
}

func (r *Run) headerOf(ctx context.Context, t *topic, h record.Header) Header {
	out := Header{Key: h.Key, Value: r.partOf(ctx, t, *headerContent(h))}
	if r.query.Form == Brief && len(h.Key) > briefText {
		out.Key = strings.ToValidUTF8(h.Key[:briefText], "") + "…"
	} else if r.query.Form == Whole && !utf8.ValidString(h.Key) {
		out.KeyBase64 = []byte(h.Key)
	}
	return out
}

func digestOf(parts ...[]byte) string {
	hash := sha256.New()
	for _, b := range parts {
		size := int64(len(b))
		if b == nil {
			size = -1
		}
		hash.Write(binary.AppendVarint(nil, size))
		hash.Write(b)
	}
	return hex.EncodeToString(hash.Sum(nil)[:12])
}

func (r *Run) partOf(ctx context.Context, t *topic, c content) *Part {
	if c.stored == nil {
		return nil
	}
	limit, readableLimit := briefText, briefText
	if r.query.Form == Whole {
		limit, readableLimit = wholeText, wholeReadable
		if c.format != "" {
			limit = len(c.text)
		}
	}
	own := r.textOf(&c, limit)
	part := &Part{
		Format: own.Format, Text: own.Text, Cut: own.Cut, From: own.From,
		Size: len(c.stored), SchemaID: c.schemaID, SchemaHeader: base64.StdEncoding.EncodeToString(c.schemaHeader),
	}
	if form := r.readable(ctx, t, &c); len(form.steps) > 0 {
		part.Readable = new(r.textOf(&form, readableLimit))
	}
	if c.err != nil {
		part.Error = c.err.Error()
	}
	if r.query.Form == Whole {
		part.Base64 = base64Of(c.stored)
	}
	return part
}

// textOf returns the format of c and at most limit bytes of its text, around the match.
func (r *Run) textOf(c *content, limit int) Readable {
	out := Readable{Steps: c.steps, Format: c.format}
	switch {
	case c.format != "":
	case !isText(c.text):
		out.Format, limit = "bytes", limit/2
	case startsLikeJSON(c.text) && json.Valid(c.text):
		out.Format = "json"
	default:
		out.Format = "text"
	}
	text := c.text
	if len(text) > limit {
		out.From, text = excerpt(text, r.matcher.locate(c), limit, out.Format != "bytes")
		out.Cut = true
	}
	if out.Format == "bytes" {
		out.Text = hex.EncodeToString(text)
	} else {
		out.Text = string(text)
	}
	return out
}

// MakeReadable replaces the key and the value of a record that the run has reported in the form Stored by what people read.
// Binary data gets a label, as in "int64 4711".
func (r *Run) MakeReadable(ctx context.Context, stored *kgo.Record) {
	t := findTopic(r.topics, stored.Topic)
	var headers []record.Header
	for _, h := range stored.Headers {
		headers = append(headers, record.Header(h))
	}
	convert := func(name string, b []byte) []byte {
		c := r.contentOf(ctx, t, name, b, headers, true)
		form := r.readable(ctx, t, &c)
		if len(form.steps) == 0 || isText(c.text) {
			return form.text
		}
		return append([]byte(form.steps[0]+" "), form.text...)
	}
	stored.Key, stored.Value = convert(keyName, stored.Key), convert(valueName, stored.Value)
}

// base64Of encodes b without the second copy that EncodeToString makes.
func base64Of(b []byte) *string {
	var text strings.Builder
	text.Grow(base64.StdEncoding.EncodedLen(len(b)))
	var buffer [4 << 10]byte
	for part := range slices.Chunk(b, len(buffer)/4*3) {
		text.Write(base64.StdEncoding.AppendEncode(buffer[:0], part))
	}
	return new(text.String())
}

// excerpt returns at most size bytes of text that include the bytes just before the index end, and the index at which
// they start. If isUTF8 is set, it does not split characters.
func excerpt(text []byte, end, size int, isUTF8 bool) (from int, part []byte) {
	if end > size*3/4 {
		from = end - size/2
	}
	to := min(from+size, len(text))
	for isUTF8 && from < to && !utf8.RuneStart(text[from]) {
		from++
	}
	for isUTF8 && to > from && to < len(text) && !utf8.RuneStart(text[to]) {
		to--
	}
	return from, text[from:to]
}
