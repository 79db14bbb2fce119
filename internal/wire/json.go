package wire

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/oncelog/oncelog/internal/apiname"
	"github.com/oncelog/oncelog/internal/lazy"
)

// removed replaces a secret in the output.
const removed = `"(removed)"`

// secretFields is the set of field names that hold secrets: SASL messages (KIP-152), SCRAM credentials (KIP-554),
// delegation tokens (KIP-48), and whole requests forwarded to a controller (KIP-590).
var secretFields = map[string]bool{
	"SASLAuthBytes": true, "SaltedPassword": true, "Salt": true, "HMAC": true, "RequestData": true, "ResponseData": true,
}

// secretConfig matches the names of configs whose values are secrets.
var secretConfig = lazy.Regexp(`(?i)password|secret|jaas|credential|\bkey\b|token`)

// A jsonWriter encodes a message as JSON, in the order of its fields.
type jsonWriter struct {
	out   []byte
	codes []string
}

func (t *jsonWriter) value(m any) { t.any("", reflect.ValueOf(m)) }

// any appends v as JSON. name is the name of the field that contains v.
func (t *jsonWriter) any(name string, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			t.out = append(t.out, "null"...)
			return
		}
		t.any(name, v.Elem())
	case reflect.Struct:
		t.fields(v)
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			t.bytes(name, v.Bytes(), v.IsNil())
			return
		}
		if v.IsNil() {
			t.out = append(t.out, "null"...)
			return
		}
		t.out = append(t.out, '[')
		for i := range v.Len() {
			if i > 0 {
				t.out = append(t.out, ',')
			}
			t.any(name, v.Index(i))
		}
		t.out = append(t.out, ']')
	case reflect.Array: // a topic id, as Kafka prints it
		id := make([]byte, v.Len())
		reflect.Copy(reflect.ValueOf(id), v)
		t.text(base64.RawURLEncoding.EncodeToString(id))
	case reflect.String:
		t.text(v.String())
	case reflect.Bool:
		t.out = strconv.AppendBool(t.out, v.Bool())
	case reflect.Float32, reflect.Float64:
		t.out = strconv.AppendFloat(t.out, v.Float(), 'g', -1, 64)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		t.out = strconv.AppendUint(t.out, v.Uint(), 10)
	default:
		t.out = strconv.AppendInt(t.out, v.Int(), 10)
	}
}

// fields appends the struct v as a JSON object, with secrets removed and with the name of each error code after the code.
func (t *jsonWriter) fields(v reflect.Value) {
	t.out = append(t.out, '{')
	first := true
	field := func(name string) {
		if !first {
			t.out = append(t.out, ',')
		}
		first = false
		t.text(name)
		t.out = append(t.out, ':')
	}
	secret := secretPair(v)
	for i := range v.NumField() {
		f := v.Type().Field(i)
		if !f.IsExported() || f.Name == "UnknownTags" || f.Name == "Version" && i == 0 {
			continue
		}
		field(f.Name)
		if secretFields[f.Name] || secret && f.Name == "Value" {
			t.out = append(t.out, removed...)
			continue
		}
		t.any(f.Name, v.Field(i))
		if which, ok := strings.CutSuffix(f.Name, "ErrorCode"); ok { // ShareFetch has an AcknowledgeErrorCode, too
			code := CodeName(int16(v.Field(i).Int()))
			t.codes = append(t.codes, code)
			field(which + "Error")
			t.text(code)
		}
	}
	t.out = append(t.out, '}')
}

// secretPair reports whether the struct v is a config entry whose Name suggests a secret value.
func secretPair(v reflect.Value) bool {
	name := v.FieldByName("Name")
	return name.IsValid() && name.Kind() == reflect.String && secretConfig().MatchString(name.String())
}

// bytes appends b, the value of the field name, as JSON: null if null is set, record batches as their headers, valid
// UTF-8 as a string, and anything else as hex of at most 1 KiB.
func (t *jsonWriter) bytes(name string, b []byte, null bool) {
	switch {
	case null:
		t.out = append(t.out, "null"...)
	case name == "Records" || name == "RecordBatches":
		t.any("", reflect.ValueOf(batches(b)))
	case utf8.Valid(b):
		t.text(string(b))
	default:
		t.text("0x" + hex.EncodeToString(b[:min(len(b), 1024)]))
	}
}

func (t *jsonWriter) text(s string) {
	quoted, err := json.Marshal(s)
	if err != nil { // marshaling a string cannot fail
		quoted = []byte(`""`)
	}
	t.out = append(t.out, quoted...)
}

// CodeName returns Kafka's name for an error code, or "NONE" for 0.
func CodeName(code int16) string {
	if code == 0 {
		return "NONE"
	}
	return apiname.OfError(code)
}
