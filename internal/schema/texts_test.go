package schema

import (
	"strings"
	"testing"
)

// The canonical and normalized texts of parsed schemas equal those in the responses of Confluent's registry, and
// normalizing again changes nothing.
func TestTexts(t *testing.T) {
	const shop = `// An order.
syntax = 'proto3';
import "google/protobuf/timestamp.proto";
package shop;
option java_package = "shop.model";
enum State { OPEN = 0; PAID = 1 [deprecated = true]; }
message Order {
  reserved 4, 8 to 9;
  oneof by { string user = 3; int64 guest = 2; }
  map<string, Item> items = 5; // by name
  optional State state = 1;
  repeated google.protobuf.Timestamp paid = 6 [json_name = "paidAt", deprecated = true];
  message Item { uint32 count = 1; }
}
service Shop { rpc Buy(Order) returns (stream Order); }
`
	tests := []struct {
		name                  string
		kind                  Kind
		text                  string
		canonical, normalized string
	}{
		{"attributes of Avro", Avro, `{"fields": [
				{"doc": "in euros", "name": "price", "type": {"type": "double"}, "default": 10000000.0, "order": "ignore"},
				{"name": "paid", "type": {"logicalType": "date", "type": "int", "a": 1}},
				{"name": "before", "type": ["null", "shop.Order"], "default": null, "aliases": ["old", "last"]}
			], "name": "shop.Order", "type": "record", "owner": {"b": 1, "a": 2}}`,
			`{"type":"record","name":"Order","namespace":"shop","fields":[` +
				`{"name":"price","type":"double","doc":"in euros","default":1.0E7,"order":"ignore"},` +
				`{"name":"paid","type":{"type":"int","logicalType":"date","a":1}},` +
				`{"name":"before","type":["null","Order"],"default":null,"aliases":["old","last"]}],"owner":{"b":1,"a":2}}`,
			`{"type":"record","name":"Order","namespace":"shop","fields":[` +
				`{"name":"price","type":"double","doc":"in euros","default":1.0E7,"order":"ignore"},` +
				`{"name":"paid","type":{"type":"int","logicalType":"date","a":1}},` +
				`{"name":"before","type":["null","Order"],"default":null,"aliases":["last","old"]}],"owner":{"a":2,"b":1}}`},
		{"keys of JSON Schema", JSON, `{ "type": "object", "properties": { "b": {"maximum": 1.50}, "a": {"pattern": "^\u00e9/<\t$"} } }`,
			`{"type":"object","properties":{"b":{"maximum":1.50},"a":{"pattern":"^é/<\t$"}}}`,
			`{"properties":{"a":{"pattern":"^é/<\t$"},"b":{"maximum":1.50}},"type":"object"}`},
		{"statements of Protobuf", Protobuf, shop, `syntax = "proto3";
package shop;

import "google/protobuf/timestamp.proto";

option java_package = "shop.model";

message Order {
  reserved 4, 8 to 9;

  map<string, Item> items = 5;
  optional State state = 1;
  repeated google.protobuf.Timestamp paid = 6 [
    deprecated = true,
    json_name = "paidAt"
  ];

  oneof by {
    string user = 3;
    int64 guest = 2;
  }

  message Item {
    uint32 count = 1;
  }
}
enum State {
  OPEN = 0;
  PAID = 1 [deprecated = true];
}

service Shop {
  rpc Buy (Order) returns (stream Order);
}
`, `syntax = "proto3";
package shop;

import "google/protobuf/timestamp.proto";

option java_package = "shop.model";

message Order {
  reserved 4;
  reserved 8 to 9;

  optional .shop.State state = 1;
  map<string, .shop.Order.Item> items = 5;
  repeated .google.protobuf.Timestamp paid = 6 [
    deprecated = true,
    json_name = "paidAt"
  ];

  oneof by {
    int64 guest = 2;
    string user = 3;
  }

  message Item {
    uint32 count = 1;
  }
}
enum State {
  OPEN = 0;
  PAID = 1 [deprecated = true];
}

service Shop {
  rpc Buy (.shop.Order) returns (stream .shop.Order);
}
`},
		{"options without a definition", Protobuf, `syntax = "proto3"; import "google/protobuf/descriptor.proto"; import "rules.proto";
			message Order { google.protobuf.FieldDescriptorProto.Type type = 1 [(rules).text.min = 3, deprecated = true]; }`,
			`syntax = "proto3";

import "google/protobuf/descriptor.proto";
import "rules.proto";

message Order {
  google.protobuf.FieldDescriptorProto.Type type = 1 [
    (rules).text.min = 3,
    deprecated = true
  ];
}
`, `syntax = "proto3";

import "google/protobuf/descriptor.proto";
import "rules.proto";

message Order {
  .google.protobuf.FieldDescriptorProto.Type type = 1 [
    deprecated = true,
    (rules).text.min = 3
  ];
}
`},
		{"Protobuf of the second version", Protobuf, `message Order { required int32 id = 1 [default = 7]; extensions 100 to max;
			optional group Item = 2 { optional string name = 1; } } extend Order { optional string note = 100; }`, `
message Order {
  required int32 id = 1 [default = 7];

  optional group Item = 2 {
    optional string name = 1;
  }

  extensions 100 to max;
}

extend Order {
  optional string note = 100;
}
`, `
message Order {
  required int32 id = 1 [default = 7];

  optional group Item = 2 {
    optional string name = 1;
  }

  extensions 100 to max;
}

extend .Order {
  optional string note = 100;
}
`},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := parsed(t, test.kind, test.text)
			if got := s.Canonical(); got != test.canonical {
				t.Errorf("canonical: got %s, want %s", got, test.canonical)
			}
			if got := s.Normalized(); got != test.normalized {
				t.Errorf("normalized: got %s, want %s", got, test.normalized)
			}
			again := parsed(t, test.kind, s.Normalized())
			if got := again.Normalized(); got != test.normalized {
				t.Errorf("normalized twice: got %s, want %s", got, test.normalized)
			}
		})
	}
}

func TestErrors(t *testing.T) {
	deep := strings.Repeat(`{"items":`, 2000)
	tests := []struct {
		kind Kind
		text string
		want string // a part of the error
	}{
		{Avro, "{\"type\": \"record\",\n \"name\" \"Order\"}", "line 2, column"},
		{Avro, record(`{"name":"by","type":"User"}`), "User"},
		{Avro, record(`{"name":"id","type":"int","default":"x"}`), "id"},
		{Avro, deep, "nested more than 1000 deep"},
		{JSON, `{"properties":{"id":{"type":"text"}}}`, `#/properties/id: unknown type "text"`},
		{JSON, `{"properties":{"id":{"$ref":"#/$defs/id"}}}`, `#/properties/id: $ref "#/$defs/id"`},
		{JSON, `{"required":true}`, "#/: required must be an array"},
		{JSON, `{} {}`, "goes on after the end"},
		{JSON, deep, "nested more than 1000 deep"},
		{Protobuf, message("int32 id = 1; int32 name = 1;"), "default.proto:4"},
		{Protobuf, message("User by = 1;"), "User"},
		{Protobuf, message("int32 id = 1 [(x) = " + strings.Repeat("{a:", 200)), "nested more than 100 deep"},
		{"XML", "", "XML"},
	}
	for _, test := range tests {
		_, err := Parse(test.kind, test.text, nil)
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s %.80s: got error %v, want %q in it", test.kind, test.text, err, test.want)
		}
	}
	if _, err := ParseStored(Avro, record(`{"name":"id","type":"int","default":"x"}`), nil); err != nil {
		t.Errorf("a stored schema may have a default that does not fit: %v", err)
	}
}

func TestReferences(t *testing.T) {
	tests := []struct {
		kind       Kind
		text       string
		references []Named
		record     string
	}{
		{Avro, record(`{"name":"by","type":"shop.User"}`), []Named{
			{"shop.Name", `{"type":"fixed","name":"Name","namespace":"shop","size":2}`},
			{"shop.User", `{"type":"record","name":"User","namespace":"shop","fields":[{"name":"name","type":"Name"}]}`},
		}, `{"by":{"name":"ab"}}`},
		{JSON, `{"properties":{"by":{"$ref":"user.json"}}}`, []Named{
			{"name.json", `{"definitions":{"short":{"maxLength":2}}}`},
			{"user.json", `{"properties":{"name":{"$ref":"name.json#/definitions/short"}}}`},
		}, `{"by":{"name":"ab"}}`},
		{Protobuf, `syntax = "proto3"; import "user.proto"; message Order { shop.User by = 1; }`, []Named{
			{"name.proto", `syntax = "proto3"; package shop; message Name { string first = 1; }`},
			{"user.proto", `syntax = "proto3"; package shop; import "name.proto"; message User { Name name = 1; }`},
		}, `{"by":{"name":{"first":"ab"}}}`},
	}
	for _, test := range tests {
		s, err := Parse(test.kind, test.text, test.references)
		if err != nil {
			t.Errorf("%s: %v", test.kind, err)
			continue
		}
		payload, err := s.Encode([]byte(test.record))
		if err != nil {
			t.Errorf("%s: %v", test.kind, err)
		}
		if got, err := s.Decode(payload); err != nil || string(got) != test.record {
			t.Errorf("%s: got %s, %v; want %s", test.kind, got, err, test.record)
		}
		if _, err := s.Encode([]byte(strings.Replace(test.record, `"ab"`, `7`, 1))); (err == nil) != (test.kind == JSON) {
			t.Errorf("%s: got error %v for a number in place of a text", test.kind, err)
		}
		if _, err := Parse(test.kind, test.text, nil); err == nil {
			t.Errorf("%s: the references are not needed", test.kind)
		}
	}
}

// A Protobuf schema that is sent as a serialized descriptor, as by Confluent's Python client, can be formatted as text
// and decodes a record of a nested message.
func TestDescriptor(t *testing.T) {
	text := message("int32 id = 1;\n  Item item = 2;\n\n  message Item {\n    string name = 1;\n  }")
	descriptor := parsed(t, Protobuf, text).Formatted("serialized")
	if got := parsed(t, Protobuf, descriptor).Formatted(""); !strings.Contains(got, "string name = 1") {
		t.Errorf("got %s, want %s", got, text)
	}
	// The record's message indexes select the first nested message of the file's first message.
	got, err := parsed(t, Protobuf, descriptor).Decode([]byte("\x04\x00\x00\x0a\x02hi"))
	if want := `{"name":"hi"}`; err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
