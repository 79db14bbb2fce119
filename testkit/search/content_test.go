package search

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"context"
	"encoding/binary"
	"io"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/oncelog/oncelog/protocol/record"
)

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func compressed[W io.WriteCloser](t *testing.T, newWriter func(io.Writer) W, text string) string {
	var b bytes.Buffer
	w := newWriter(&b)
	if _, err := io.WriteString(w, text); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestEncodedKeysAndValuesAreSearched(t *testing.T) {
	const text = `{"id":"order-4711","to":"Köln 😀"}`
	for name, data := range map[string]string{
		"UTF-16LE": inUTF16(binary.LittleEndian, text), "UTF-16LE with a mark": inUTF16(binary.LittleEndian, "\uFEFF"+text),
		"UTF-16BE": inUTF16(binary.BigEndian, text), "UTF-16BE with a mark": inUTF16(binary.BigEndian, "\uFEFF"+text),
		"gzip": compressed(t, gzip.NewWriter, text), "zlib": compressed(t, zlib.NewWriter, text),
		"UTF-16 in gzip": compressed(t, gzip.NewWriter, inUTF16(binary.LittleEndian, text)),
	} {
		for query, want := range map[string]bool{"ORDER-4711": true, "id=order-4711": true, "köln 😀": true, "id=order": false, "4712": false} {
			for _, one := range []*record.Record{{Key: []byte(data)}, {Value: []byte(data)}} {
				r := &Run{matcher: newMatcher(query, nil)}
				if got := r.selects(t, one); got != want || r.omitted {
					t.Errorf("%q in %s: %v, %q", query, name, got, r.warnings.list())
				}
			}
		}
	}
}

func TestWhatCannotBeUnpackedIsReported(t *testing.T) {
	nested := "needle"
	for range 5 {
		nested = compressed(t, gzip.NewWriter, nested)
	}
	for _, c := range []struct{ value, header, warning string }{
		{"\x08av-1", "__value_schema_id", "header __value_schema_id"},
		{"\x08av-1", "apicurio.value.globalId", "header apicurio.value.globalId"},
		{`{"id":1}`, "__value_schema_id", ""},
		{"\x08av-1", "other_schema_id", ""},
		{"\x28\xb5\x2f\xfd....", "", "zstd"},
		{"\x1f\x8b\x08....", "", "cannot be decompressed"},
		{"\x78\x9c\xff\xff\xff", "", ""},
		{compressed(t, gzip.NewWriter, strings.Repeat("x", maxUnpacked+1)+"id=av-1"), "", "larger than 4 MiB"},
		{compressed(t, gzip.NewWriter, "\x00\x00\x00\x00\x07packed"), "", "no schema registry"},
		{nested, "", "too many times"},
	} {
		r := &Run{matcher: newMatcher("id=av-1", nil)}
		found := r.selects(t, &record.Record{Value: []byte(c.value), Headers: []record.Header{{Key: c.header, Value: []byte{1}}}})
		if warned := strings.Join(r.warnings.list(), "\n"); found || r.omitted != (c.warning != "") || !strings.Contains(warned, c.warning) {
			t.Errorf("%.20q with the header %q: %v, %q", c.value, c.header, found, warned)
		}
	}
}

func TestWhatMatchesInDecodedValues(t *testing.T) {
	for _, c := range []struct{ format, payload, json, yes, not string }{
		{"protobuf", "", `{"orderId":"pb-3","lineItems":[{"unitPrice":5}],"tags":{"a_b":"c"},"big":12345678}`,
			"order_id=pb-3|orderId=pb-3|line_items.unit_price=5.0|tags.a_b=c|big=1.2345678E7", "order=pb-3|unit_price=50|big=1.2345679E7"},
		{"protobuf", "\x1a\x0e" + `{"to":"Osaka"}` + "\xde\xad\xbe\xef", `{"blob":"eyJ0byI6Ik9zYWthIn0=","id":"3q2+7w=="}`,
			"osaka|blob.to=osaka|deadbeef|id=deadbeef", "id.to=osaka|blob=deadbeef"},
		{"avro", "\x0eGrüße", `{"blob":"Gr\u00c3\u00bc\u00c3\u009fe","price":{"double":1.2345678e+07},"n":9007199254740993,"a_b":1}`,
			"grüße|blob=Grüße|price=12345678|price=12345678.0|n=9007199254740993.0", "price=12345679|n=9007199254740992|ab=1"},
		{"avro", "", `5`, "value=5.0", "value=50"},
		{"json-schema", `{"order_id":"1234"}`, `{"order_id":"1234"}`, "order_id=1234", "orderId=1234|31323334"},
	} {
		for want, queries := range map[bool]string{true: c.yes, false: c.not} {
			for query := range strings.SplitSeq(queries, "|") {
				r := &Run{matcher: newMatcher(query, nil)}
				r.Deserialize = func(context.Context, Serialized) (Deserialized, error) {
					return Deserialized{JSON: []byte(c.json), Format: c.format}, nil
				}
				if got := r.selects(t, &record.Record{Value: []byte("\x00\x00\x00\x00\x01" + c.payload)}); got != want {
					t.Errorf("%q in %s: %v", query, c.json, got)
				}
			}
		}
	}
}
