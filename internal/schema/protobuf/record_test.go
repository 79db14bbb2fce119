package protobuf

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

const shop = proto3 + `package shop;
	message Customer { string name = 1; message Id { int32 n = 1; } }
	message Order { map<string, int32> m = 1; int32 cents = 2; message Id { int32 n = 1; } message Line { int32 n = 1; } }`

func TestWithMessage(t *testing.T) {
	s := mustParse(t, shop, nil)
	// A compiler puts the entry of the map before the other messages.
	file := descriptorOf(t, s)
	order := file.MessageType[1]
	order.NestedType = append(order.NestedType[2:], order.NestedType[:2]...)
	fromCompiler := mustParse(t, mustParse(t, inBase64(t, file), nil).Canonical(), nil)
	tests := []struct {
		schema               *Schema
		name, value, payload string
	}{
		{s, "", `{"name":"a"}`, "\x00\x0a\x01a"},
		{s, ".shop.Customer", `{"name":"a"}`, "\x00\x0a\x01a"},
		{s, "Order", `{"m":{},"cents":5}`, "\x02\x02\x10\x05"},
		{s, "Customer.Id", `{"n":5}`, "\x04\x00\x00\x08\x05"},
		{s, "shop.Order.Line", `{"n":5}`, "\x04\x02\x02\x08\x05"},
		{mustParse(t, s.Formatted("serialized"), nil), "Line", `{"n":5}`, "\x04\x02\x02\x08\x05"},
		{fromCompiler, "Line", `{"n":5}`, "\x04\x02\x04\x08\x05"},
	}
	for _, test := range tests {
		chosen, err := test.schema.WithMessage(test.name)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := chosen.Encode([]byte(test.value)); err != nil || string(got) != test.payload {
			t.Errorf("%s: got %q, %v; want %q", test.name, got, err, test.payload)
		}
		wantRoundTrip(t, chosen, test.value)
	}
	for name, want := range map[string]string{
		"Id":     "give the full name: shop.Customer.Id, shop.Order.Id",
		"rder":   "has no message rder; it has shop.Customer, shop.Customer.Id, shop.Order, shop.Order.Id, shop.Order.Line",
		"MEntry": "has no message MEntry",
	} {
		_, err := s.WithMessage(name)
		wantError(t, err, want)
	}
	if _, err := s.Encode([]byte(`{"cents":5}`)); !errors.Is(err, ErrFirstMessage) || !strings.Contains(err.Error(), "shop.Order") {
		t.Errorf("got %v", err)
	}
	_, err := mustParse(t, proto3+"message M { map<int32, M> m = 1; }", nil).Encode([]byte(`{"cents":5}`))
	if err == nil || errors.Is(err, ErrFirstMessage) {
		t.Errorf("with only one message: got %v", err)
	}
}

func TestFieldsWithTheSameJSONName(t *testing.T) {
	wantRoundTrip(t, mustParse(t, "message M { optional int32 a_b = 1; optional int32 aB = 2; }", nil), `{"a_b":1,"aB":2}`)
}

func TestNormalizedEnumWithNegativeValue(t *testing.T) {
	normalized := mustParse(t, proto3+"message M { E e = 1; } enum E { ZERO = 0; LESS = -1; }", nil).Normalized()
	for _, value := range []string{`{"e":"ZERO"}`, `{"e":"LESS"}`} {
		wantRoundTrip(t, mustParse(t, normalized, nil), value)
	}
}

func TestExtensionStaysAGroup(t *testing.T) {
	s := mustParse(t, "extend M { optional group G = 1 { optional int32 n = 1; } } message M { extensions 1; }", nil)
	for _, text := range []string{s.Canonical(), s.Normalized(), s.Formatted("serialized")} {
		if got, err := mustParse(t, text, nil).Encode([]byte(`{"[g]":{"n":5}}`)); err != nil || string(got) != "\x00\x0b\x08\x05\x0c" {
			t.Errorf("%s: got %q, %v", text, got, err)
		}
	}
}

// A compiler puts the message of a group at the place of its field, and a serializer for descriptors counts it there.
func TestAMessageAfterAGroupKeepsItsIndex(t *testing.T) {
	const (
		group    = "optional group Line = 1 { optional int32 n = 1; }"
		messages = "message Refund { optional int32 cents = 1; } message Payment { optional int32 euros = 1; }"
		option   = `import "confluent/meta.proto"; option (confluent.file_meta).doc = "a";`
	)
	for text, indexes := range map[string]string{
		"message Order {" + group + messages + "}":                                    "\x04\x00\x02",
		option + "message Order {" + group + messages + "}":                           "\x04\x00\x02",
		"message Order { oneof o { group Line = 1 {} }" + messages + "}":              "\x04\x00\x02",
		"extend Order {" + group + "}" + messages + "message Order { extensions 1; }": "\x02\x02",
	} {
		file := descriptorOf(t, mustParse(t, text, nil))
		scope := file.MessageType
		if len(scope) == 1 {
			scope = scope[0].NestedType
		}
		copy(scope, slices.Concat(scope[len(scope)-1:], scope[:len(scope)-1])) // the group was last
		posted := mustParse(t, inBase64(t, file), nil)
		for _, stored := range []string{posted.Canonical(), posted.Normalized(), posted.LegacyText(false)} {
			if got, err := mustParse(t, stored, nil).Decode([]byte(indexes + "\x08\x05")); err != nil || string(got) != `{"cents":5}` {
				t.Errorf("got %s, %v with %s", got, err, stored)
			}
		}
	}
}

func TestAGroupAfterAllMessagesStaysAGroup(t *testing.T) {
	s := mustParse(t, "message M { message N {} optional group G = 1 { optional int32 n = 1; } map<int32, int32> m = 2; }", nil)
	stored := mustParse(t, s.Formatted("serialized"), nil).Canonical()
	if got, err := mustParse(t, stored, nil).Decode([]byte("\x00\x0b\x08\x05\x0c")); err != nil || string(got) != `{"m":{},"g":{"n":5}}` {
		t.Errorf("got %s, %v with %s", got, err, stored)
	}
}

func TestAnyOfAnIndirectImport(t *testing.T) {
	s := mustParse(t, proto3+`import "a.proto"; import "google/protobuf/any.proto"; message M { google.protobuf.Any any = 1; }`,
		references{"a.proto": `import "b.proto";`, "b.proto": proto3 + "message B { int32 n = 1; }"})
	wantRoundTrip(t, s, `{"any":{"@type":"type.googleapis.com/B","n":1}}`)
}

func withLength(number protowire.Number, value string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), value))
}

func TestConversionIsBounded(t *testing.T) {
	long := strings.Repeat("x", 20_000)
	var wide strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&wide, "int32 field%d = %d;", i, i+10)
	}
	nest := func(levels int, wrap func(string) string) (value string) {
		for range levels {
			value = wrap(value)
		}
		return value
	}
	// The type and the value of this Any come in two occurrences of its field, which a decoder merges.
	inAny := func(value string) string {
		return withLength(1, withLength(1, "/M")) + withLength(1, withLength(2, value))
	}
	tests := []struct {
		name, fields, payload string
		want                  error
	}{
		{"wide messages", "repeated M m = 1;" + wide.String(), strings.Repeat(withLength(1, ""), 100_000), errTooLarge},
		{"a long field name", "repeated M m = 1; int32 " + long + " = 2;", strings.Repeat(withLength(1, ""), 100_000), errTooLarge},
		{"a long enum name", "repeated E e = 1; enum E { " + long + " = 0; }", withLength(1, strings.Repeat("\x00", 100_000)), errTooLarge},
		{"messages", "M m = 1;", nest(maxDepth, func(v string) string { return withLength(1, v) }), errTooDeep},
		{"fewer messages", "M m = 1;", nest(maxDepth-1, func(v string) string { return withLength(1, v) }), nil},
		{"Any in Any", "google.protobuf.Any a = 1;", nest(2000, inAny), errTooDeep},
		{"less Any in Any", "google.protobuf.Any a = 1;", nest(20, inAny), nil},
		{"a megabyte", "repeated M m = 1; string s = 2;", strings.Repeat(withLength(1, withLength(2, long[:96])), 10_000), nil},
	}
	for _, test := range tests {
		s := mustParse(t, proto3+"message M {"+test.fields+"}", nil)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := s.Decode([]byte("\x00" + test.payload))
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, test.want) || used > maxCost/4 {
			t.Errorf("%s: got %v after allocating %d bytes, want %v", test.name, err, used, test.want)
		}
	}
	s := mustParse(t, proto3+"message M { repeated M m = 1; string s = 2; }", nil)
	if _, err := s.Encode([]byte(`{"m":[` + strings.Repeat("{},", 400_000) + `{}]}`)); !errors.Is(err, errTooLarge) {
		t.Errorf("many messages in JSON: got %v", err)
	}
	_, err := s.Encode([]byte(nest(2*maxDepth, func(v string) string { return `{"m":[` + v + `]}` })))
	wantError(t, err, "recursion depth")
	wantRoundTrip(t, s, `{"m":[],"s":"\"`+strings.Repeat(",", 1<<20)+`"}`)
}
