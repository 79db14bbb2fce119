package schema

import (
	"slices"
	"strings"
	"testing"
)

// record returns an Avro record schema with the given fields.
func record(fields string) string {
	return `{"type":"record","name":"order","fields":[` + fields + `]}`
}

// message returns a Protobuf file with one message that has the given fields.
func message(fields string) string {
	return "syntax = \"proto3\";\n\nmessage Order {\n  " + fields + "\n}\n"
}

func parsed(t *testing.T, kind Kind, text string) *Schema {
	t.Helper()
	s, err := Parse(kind, text, nil)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return s
}

func TestBackward(t *testing.T) {
	tests := []struct {
		name      string
		kind      Kind
		old, next string
		backward  string // the types of the differences for a reader with the next schema
		forward   string // the same for a reader with the old one
	}{
		{"avro: a new field has a default", Avro, record(``), record(`{"name":"id","type":"int","default":0}`), "", ""},
		{"avro: a new field has none", Avro, record(``), record(`{"name":"id","type":"int"}`), "READER_FIELD_MISSING_DEFAULT_VALUE", ""},
		{"avro: a type gets wider", Avro, `"int"`, `"double"`, "", "TYPE_MISMATCH"},
		{"avro: a field can be empty now", Avro, `"string"`, `["null","string"]`, "", "TYPE_MISMATCH"},
		{"json: an open object gets a property", JSON, `{"type":"object"}`, `{"properties":{"id":{"type":"string"}}}`,
			"OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL", ""},
		{"json: a text may be longer", JSON, `{"maxLength":5}`, `{"maxLength":6}`, "", "MAX_LENGTH_DECREASED"},
		{"json: a property refers to its own schema", JSON, `{"properties":{"next":{"$ref":"#"}}}`,
			`{"properties":{"next":{"$ref":"#"}},"minProperties":1}`, "MIN_PROPERTIES_ADDED MIN_PROPERTIES_ADDED", ""},
		{"protobuf: a field has another kind of number", Protobuf, message("int32 id = 1;"), message("sint32 id = 1;"),
			"FIELD_SCALAR_KIND_CHANGED", "FIELD_SCALAR_KIND_CHANGED"},
		{"protobuf: a oneof gets a field", Protobuf, message("oneof by { int32 id = 1; }"),
			message("oneof by { int32 id = 1; string name = 2; }"), "", "ONEOF_FIELD_REMOVED"},
		{"protobuf: a field leaves its oneof", Protobuf, message("oneof o { int32 a = 1; int32 b = 2; }"),
			message("int32 a = 1; oneof o { int32 b = 2; }"), "ONEOF_FIELD_REMOVED", "FIELD_MOVED_TO_EXISTING_ONEOF"},
		{"protobuf: a field moves to a new oneof", Protobuf, message("oneof o { int32 a = 1; int32 b = 2; }"),
			message("oneof p { int32 a = 1; } oneof o { int32 b = 2; }"), "ONEOF_FIELD_REMOVED", "FIELD_MOVED_TO_EXISTING_ONEOF"},
		{"protobuf: a oneof is dissolved", Protobuf, message("oneof o { int32 a = 1; int32 b = 2; }"),
			message("int32 a = 1; int32 b = 2;"), "", "MULTIPLE_FIELDS_MOVED_TO_ONEOF"},
		{"protobuf: a oneof is renamed", Protobuf, message("oneof o { int32 a = 1; }"), message("oneof p { int32 a = 1; }"), "", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			old, next := parsed(t, test.kind, test.old), parsed(t, test.kind, test.next)
			if got := typesOf(Backward(next, old)); got != test.backward {
				t.Errorf("backward: got %q, want %q", got, test.backward)
			}
			if got := typesOf(Backward(old, next)); got != test.forward {
				t.Errorf("forward: got %q, want %q", got, test.forward)
			}
		})
	}
}

func typesOf(found []Incompatibility) string {
	var types []string
	for _, one := range found {
		types = append(types, one.Type)
	}
	return strings.Join(types, " ")
}

func TestCheck(t *testing.T) {
	first, second := parsed(t, Avro, `"int"`), parsed(t, Avro, `"long"`)
	earlier := []Version{{1, first}, {2, second}}
	tests := []struct {
		level   Level
		next    *Schema
		version string // the version with which the next schema is incompatible
	}{
		{None, parsed(t, Avro, `"string"`), ""},
		{BackwardLatest, first, "{oldSchemaVersion: 2}"},
		{BackwardTransitive, parsed(t, Avro, `"double"`), ""},
		{ForwardLatest, second, ""},
		{ForwardTransitive, second, "{oldSchemaVersion: 1}"},
		{FullLatest, second, ""},
		{FullTransitive, parsed(t, JSON, `{}`), "Incompatible because of different schema type"},
	}
	for _, test := range tests {
		got := Check(test.level, test.next, earlier)
		if len(got) == 0 != (test.version == "") || test.version != "" && !slices.Contains(got, test.version) {
			t.Errorf("%s: got %q, want %q", test.level, got, test.version)
		}
	}
}

func TestConvert(t *testing.T) {
	tests := []struct {
		kind           Kind
		schema, record string
	}{
		{Avro, record(`{"name":"id","type":"long"},{"name":"note","type":["null","string"]}`), `{"id":7,"note":"hi"}`},
		{JSON, `{"required":["id"]}`, `{"id":7}`},
		{Protobuf, message("int64 id = 1; map<string, Item> items = 2; message Item { string name = 1; }"),
			`{"id":"7","items":{"a":{"name":"b"}}}`},
	}
	for _, test := range tests {
		s := parsed(t, test.kind, test.schema)
		payload, err := s.Encode([]byte(test.record))
		if err != nil {
			t.Errorf("%s: %v", test.kind, err)
			continue
		}
		got, err := s.Decode(payload)
		if err != nil || string(got) != test.record {
			t.Errorf("%s: got %s, %v; want %s", test.kind, got, err, test.record)
		}
	}
}

// The canonical text of a serialized Protobuf descriptor, as clients for Python and Node register, keeps defaults,
// parses to the same schema, and encodes records that the descriptor decodes.
func TestTextOfADescriptor(t *testing.T) {
	const text = `syntax = "proto2"; import "google/protobuf/api.proto";
		message Part { optional string a = 1 [default = "x"]; map<string, Part> m = 2; optional google.protobuf.Api api = 3; }`
	sent := parsed(t, Protobuf, parsed(t, Protobuf, text).Formatted("serialized"))
	stored := parsed(t, Protobuf, sent.Canonical())
	if !strings.Contains(sent.Canonical(), `default = "x"`) {
		t.Errorf("the default is missing in %s", sent.Canonical())
	}
	if stored.Canonical() != sent.Canonical() || stored.Normalized() != sent.Normalized() {
		t.Errorf("got %s%s\nwant %s%s", stored.Canonical(), stored.Normalized(), sent.Canonical(), sent.Normalized())
	}
	payload, err := stored.Encode([]byte(`{"m":{"k":{"a":"z"}}}`))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := sent.Decode(payload); err != nil || !strings.Contains(string(got), `{"k":{"a":"z"`) {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestUnknownFieldsAreRefused(t *testing.T) {
	for kind, text := range map[Kind]string{Avro: record(`{"name":"id","type":"int"}`), Protobuf: message("int32 id = 1;")} {
		if _, err := parsed(t, kind, text).Encode([]byte(`{"id":1,"nme":"x"}`)); err == nil {
			t.Errorf("%s accepts a field that the schema does not have", kind)
		}
	}
}

// ParseStored rejects an Avro schema with a duplicate field, enum symbol or union branch, although it tolerates a
// default that does not match its type. This is the behavior with validateNewSchemas=false.
func TestAvroNamesThatRepeatAreAlwaysRefused(t *testing.T) {
	for text, want := range map[string]string{
		record(`{"name":"id","type":"int"},{"name":"id","type":"long"}`): `the field "id" is there twice`,
		`{"type":"enum","name":"size","symbols":["S","M","S"]}`:          `the symbol "S" is there twice`,
		`["null","int",{"type":"int","logicalType":"date"}]`:             `the type in a union "int" is there twice`,
	} {
		if _, err := ParseStored(Avro, text, nil); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
	for what, text := range map[string]string{
		"a default that does not fit": record(`{"name":"id","type":"int","default":null}`),
		"symbols that are no enum's":  `{"type":"record","name":"order","fields":[],"symbols":["A","A"]}`,
		"one name in two namespaces": record(`{"name":"f","type":"X"},{"name":"g","type":{"type":"record","name":"a.S","fields":[
			{"name":"u","type":["X",{"type":"fixed","name":"X","namespace":"","size":1}]},
			{"name":"v","type":{"type":"fixed","name":"X","size":2}}]}}`),
	} {
		if _, err := ParseStored(Avro, text, nil); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestCheckStored(t *testing.T) {
	for kind, text := range map[Kind]string{Avro: record(``), JSON: `{"type":"object"}`, Protobuf: message("int32 id = 1;")} {
		s := parsed(t, kind, text)
		if err := s.CheckStored(s.Normalized()); err != nil {
			t.Errorf("%s: %v", kind, err)
		}
		if cut := s.Canonical()[:len(s.Canonical())-3]; s.CheckStored(cut) == nil {
			t.Errorf("%s: %s can be stored", kind, cut)
		}
	}
}
