package protobuf

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

const proto3 = `syntax = "proto3"; `

type references = map[string]string

func mustParse(t *testing.T, text string, others references) *Schema {
	t.Helper()
	s, err := Parse(text, others)
	if err != nil {
		t.Fatalf("%.2000s: %v", text, err)
	}
	return s
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want %q in it", err, want)
	}
}

func wantRoundTrip(t *testing.T, s *Schema, value string) {
	t.Helper()
	payload, err := s.Encode([]byte(value))
	if err != nil {
		t.Fatalf("%s: %v", s.Canonical(), err)
	}
	if got, err := s.Decode(payload); err != nil || string(got) != value {
		t.Errorf("got %s, %v; want %s", got, err, value)
	}
}

func descriptorOf(t *testing.T, s *Schema) *descriptorpb.FileDescriptorProto {
	t.Helper()
	posted, err := decodeDescriptor(s.Formatted("serialized"))
	if posted == nil {
		t.Fatalf("%s has no descriptor: %v", s.Canonical(), err)
	}
	return posted.file
}

func inBase64(t *testing.T, file *descriptorpb.FileDescriptorProto) string {
	t.Helper()
	data, err := proto.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	return base64.StdEncoding.EncodeToString(data)
}

func TestBuiltInFiles(t *testing.T) {
	for path, name := range map[string]string{
		"postal_address": "PostalAddress", "phone_number": "PhoneNumber", "calendar_period": "CalendarPeriod",
		"expr": "Expr", "fraction": "Fraction", "quaternion": "Quaternion",
	} {
		text := fmt.Sprintf(`import "google/type/%s.proto"; message M { repeated google.type.%s a = 1; }`, path, name)
		wantRoundTrip(t, mustParse(t, proto3+text, nil), `{"a":[]}`)
	}
	err := fs.WalkDir(builtIn, "imports", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			_, err = mustParse(t, fmt.Sprintf("import %q;", strings.TrimPrefix(path, "imports/")), nil).linked()
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

func TestTypesAreFoundWithoutTheirImport(t *testing.T) {
	money := references{"money.proto": proto3 + "package shop; message Money { int32 cents = 1; }"}
	for name, text := range map[string]string{
		"another path": `import "shop/money.proto"; message M { shop.Money a = 1; }`,
		"no import":    `message M { shop.Money a = 1; }`,
		"weak import":  `import weak "money.proto"; message M { shop.Money a = 1; }`,
	} {
		t.Run(name, func(t *testing.T) {
			stored := mustParse(t, mustParse(t, proto3+text, money).Canonical(), money)
			wantRoundTrip(t, stored, `{"a":{"cents":5}}`)
			if got := descriptorOf(t, stored).Dependency; len(got) != 1 || got[0] != "money.proto" {
				t.Errorf("the descriptor imports %q", got)
			}
			if _, err := Parse(proto3+text, nil); !errors.Is(err, ErrUnknownType) {
				t.Errorf("without the reference: %v", err)
			}
		})
	}
	wantRoundTrip(t, mustParse(t, proto3+"message M { google.protobuf.Duration a = 1; }", nil), `{"a":"2s"}`)
	wantRoundTrip(t, mustParse(t, proto3+`import public "money.proto";`, money), `{"cents":5}`)
}

// Protobuf files that no compiler accepts can be parsed as stored schemas, compared and serialized, but decoding their
// records fails. Parse rejects only some of them as new schemas.
func TestFilesThatDoNotCompile(t *testing.T) {
	tests := []struct {
		text, cause string
		onlyStored  bool
	}{
		{proto3 + "message M { A a = 1; } enum A { UNKNOWN = 0; } enum B { UNKNOWN = 0; }", `"UNKNOWN" already defined`, false},
		{proto3 + "message M { int32 a = 1; int32 a = 2; }", `"M.a" already defined`, false},
		{proto3 + "message M { E a = 1; } enum E {}", "at least one value", false},
		{proto3 + "message M { E a = 1; } enum E { X = 1; }", "first value", false},
		{proto3 + "message M { reserved 1; int32 a = 1; }", "reserved range", false},
		{proto3 + "message M { int32 a = 1; int32 b = 1; }", "same tag", true},
		{proto3 + "message M { required int32 a = 1; }", "'required' is not allowed", true},
		{"message M { int32 a = 1; }", "no label", true},
		{proto3 + "message M { Lost a = 1; }", "default.proto:1:32: unknown type Lost", true},
		{`edition = "2023"; message M { string a = 1; }`, "editions are not supported", true},
		{`syntax = "editions"; message M { optional string a = 1; }`, "editions are not supported", true},
	}
	for _, test := range tests {
		t.Run(test.cause, func(t *testing.T) {
			if _, err := Parse(test.text, nil); test.onlyStored {
				wantError(t, err, test.cause)
			} else if err != nil {
				t.Error(err)
			}
			s, err := ParseStored(test.text, nil)
			if err != nil {
				t.Fatal(err)
			}
			for _, text := range []string{s.Canonical(), s.Normalized(), s.Formatted("serialized")} {
				if again, err := ParseStored(text, nil); err != nil || len(again.Backward(s)) > 0 {
					t.Errorf("%s is another schema: %v", text, err)
				}
			}
			if len(mustParse(t, proto3+"message M { double a = 1; double b = 2; }", nil).Backward(s)) == 0 {
				t.Error("a field can change its type")
			}
			if _, err = s.Decode([]byte{0}); err == nil {
				t.Error("a record was decoded")
			} else if test.cause != "no label" {
				wantError(t, err, test.cause)
			}
		})
	}
}

func TestTextsThatAreNeverAccepted(t *testing.T) {
	for text, want := range map[string]string{
		`syntax = "proto4";`: "syntax value",
		strings.Repeat("message M {", 40) + strings.Repeat("}", 40): "nesting depth",
		proto3 + "message M { int32 a = 4294967297; }":              "higher than max",
		proto3 + "enum E { A = 4294967296; }":                       "out of range",
		proto3 + "package a; package b;":                            "one package",
		proto3 + "message M { reserved a; }":                        "must use string literals",
		"message " + strings.Repeat("M", maxName) + " {}":           "more than 1000 characters",
		proto3 + strings.Repeat("enum E {} ", maxMistakes+1):        "at least one value",
	} {
		_, err := ParseStored(text, nil)
		wantError(t, err, want)
	}
}

func TestWrongDescriptors(t *testing.T) {
	s := mustParse(t, proto3+"message M { oneof o { int32 a = 1; } }", nil)
	for _, index := range []int32{-1, 1} {
		file := descriptorOf(t, s)
		file.MessageType[0].Field[0].OneofIndex = &index
		_, err := Parse(inBase64(t, file), nil)
		wantError(t, err, "which the descriptor does not have")
	}
	file := descriptorOf(t, s)
	file.Syntax = new("editions")
	_, err := Parse(inBase64(t, file), nil)
	wantError(t, err, "editions are not supported")
}

const rules = `syntax = "proto2"; package rules; import "google/protobuf/descriptor.proto";
	message Range { optional double min = 1; optional sint64 max = 2; optional Range inner = 3; optional bytes raw = 4; }
	enum Level { LOW = 1; HIGH = 2; }
	extend google.protobuf.FieldOptions { optional Range range = 50001; repeated Level levels = 50002; }
	extend google.protobuf.OneofOptions { optional bool needed = 50001; }`

func TestCustomOptionsSurviveDescriptors(t *testing.T) {
	others := references{"rules.proto": rules}
	s := mustParse(t, proto3+`package rules.shop; import "confluent/meta.proto"; import "rules.proto";
		import "google/protobuf/descriptor.proto";
		extend google.protobuf.MessageOptions { string owner = 50003; }
		message M {
			option (owner) = "me";
			string email = 1 [(confluent.field_meta) = {tags: "PII", doc: "private"}];
			int32 age = 2 [(levels) = LOW, (range).max = -0x10, (range).inner.min = 1.50, (range).inner.raw = "\0\xff", (levels) = HIGH];
			oneof by {
				option (needed) = true;
				bytes sum = 3 [(confluent.field_meta) = {params: [{key: "scale", value: "2"}, {key: "a", value: "b"}]}];
			}
		}`, others)
	posted := mustParse(t, s.Formatted("serialized"), others)
	if posted.Normalized() != s.Normalized() {
		t.Errorf("the descriptor is normalized to %s, and the text to %s", posted.Normalized(), s.Normalized())
	}
	got := strings.Join(strings.Fields(posted.Canonical()), " ")
	for _, want := range []string{
		`option (rules.shop.owner) = "me";`,
		`email = 1 [(confluent.field_meta) = { doc: "private", tags: [ "PII" ] }];`,
		`(rules.range) = { max: -16, inner: { min: 1.5, raw: "\000\377" } }, (rules.levels) = LOW, (rules.levels) = HIGH`,
		`option (rules.needed) = true;`,
		`params: [ { value: "2", key: "scale" }, { key: "a", value: "b" } ]`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%s lacks %s", got, want)
		}
	}
	if again := mustParse(t, s.Normalized(), others); again.Normalized() != s.Normalized() {
		t.Errorf("normalized twice: got %s, want %s", again.Normalized(), s.Normalized())
	}
	if legacy := posted.LegacyText(false); strings.Contains(legacy, "(") {
		t.Errorf("the legacy text has no custom options, but got %s", legacy)
	}
}

func TestDescriptorHasOnlyWrittenJSONNames(t *testing.T) {
	s := mustParse(t, proto3+`message M { int32 a_b = 1; string c = 2 [json_name = "d"]; }`, nil)
	if got := mustParse(t, s.Formatted("serialized"), nil).Canonical(); got != s.Canonical() {
		t.Errorf("got %s, want %s", got, s.Canonical())
	}
}

// Parsing and normalizing a Protobuf message with 6,000 map fields takes less than five times as long as with 6,000
// message fields. Printing once searched all entries for each map, in quadratic time.
func TestManyMaps(t *testing.T) {
	duration := func(format string) time.Duration {
		var text strings.Builder
		for i := 1; i <= 6000; i++ {
			fmt.Fprintf(&text, format, i)
		}
		began := time.Now()
		if got := strings.Count(mustParse(t, proto3+"message M {\n"+text.String()+"}", nil).Normalized(), " m"); got < 6000 {
			t.Errorf("got %d fields", got)
		}
		return time.Since(began)
	}
	for range 3 { // other processes can delay one attempt
		if duration("map<string, M> m%d = %[1]d;\n") < 5*duration("message E%d { string k = 1; M v = 2; } M m%[1]d = %[1]d;\n") {
			return
		}
	}
	t.Error("maps take much longer than messages")
}
