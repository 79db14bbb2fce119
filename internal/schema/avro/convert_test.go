package avro

import (
	"encoding/hex"
	"strings"
	"testing"
)

func parsed(t *testing.T, text string) *Schema {
	t.Helper()
	s, err := Parse(text, nil, true)
	if err != nil {
		t.Fatalf("%.2000s: %v", text, err)
	}
	return s
}

func encoded(t *testing.T, s *Schema, value string) []byte {
	t.Helper()
	payload, err := s.Encode([]byte(value))
	if err != nil {
		t.Fatalf("%.2000s: %.2000s: %v", s.Canonical(), value, err)
	}
	return payload
}

func record(name, fields string) string {
	return `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`
}

func union(branches ...string) string {
	return "[" + strings.Join(branches, ",") + "]"
}

const (
	id        = `{"name":"id","type":"long"}`
	date      = `{"type":"int","logicalType":"date"}`
	timestamp = `{"type":"long","logicalType":"timestamp-millis"}`
	enum      = `{"type":"enum","name":"E","symbols":["A","B"]}`
	textMap   = `{"type":"map","values":"string"}`
	decimal   = `{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}`
	anyAmount = `{"type":"bytes","logicalType":"big-decimal"}`
)

var (
	events = union(record("Created", id), record("Deleted", id+`,{"name":"why","type":"string"}`))
	twins  = union(record("a.Created", id), record("a.Deleted", id))
)

// A conversion holds a value as JSON input, as bytes in hexadecimal, and as JSON output.
type conversion struct {
	schema, typed, payload, shown string
}

func checkConversions(t *testing.T, tests []conversion) {
	t.Helper()
	for _, test := range tests {
		s := parsed(t, test.schema)
		for _, value := range []string{test.typed, test.shown} {
			if got, err := s.Encode([]byte(value)); err != nil || hex.EncodeToString(got) != test.payload {
				t.Errorf("%s: %s is written as %x, %v; want %s", test.schema, value, got, err, test.payload)
			}
		}
		if got, err := s.Decode(unhex(t, test.payload)); err != nil || string(got) != test.shown {
			t.Errorf("%s: %s is shown as %s, %v; want %s", test.schema, test.payload, got, err, test.shown)
		}
	}
}

func unhex(t *testing.T, text string) []byte {
	t.Helper()
	data, err := hex.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestUnionsKeepTheirBranch(t *testing.T) {
	checkConversions(t, []conversion{
		{events, `{"Deleted":{"id":1,"why":"x"}}`, "02020278", `{"id":1,"why":"x"}`},
		{events, `{"Created":{"id":1}}`, "0002", `{"id":1}`},
		{twins, `{"Deleted":{"id":1}}`, "0202", `{"a.Deleted":{"id":1}}`},
		{`["null",{"type":"int","logicalType":"time-millis"},"long"]`, `{"int":5}`, "020a", `{"int":5}`},
		{union(`"null"`, date, timestamp), `{"long":1700000000123}`, "04f6a1abfef962", `1700000000123`},
		{union(`"null"`, date, timestamp), `{"long.timestamp-millis":5}`, "040a", `{"long":5}`},
		{union(`"null"`, `"string"`, timestamp), `{"long":1700000000123}`, "04f6a1abfef962", `1700000000123`},
		{union(`"null"`, enum, `"string"`), `{"E":"A"}`, "0200", `{"E":"A"}`},
		{union(`"null"`, enum, `"string"`), `{"string":"C"}`, "040243", `"C"`},
		{union(`"null"`, textMap, `"string"`), `{"map":{"string":"x"}}`, "02020c737472696e67027800", `{"map":{"string":"x"}}`},
		{union(`"null"`, textMap, `"string"`), `{"string":"x"}`, "040278", `"x"`},
		{`["null","string"]`, `{"string":"x"}`, "020278", `"x"`},
		{`["null","string"]`, `{"null":null}`, "00", `null`},
		{union(`"null"`, textMap), `{"map":"x"}`, "0202066d6170027800", `{"map":"x"}`},
		{union(`"null"`, record("id", id)), `{"id":{"id":1}}`, "0202", `{"id":1}`},
		{record("R", `{"name":"v","type":["int","null"]}`), `{}`, "02", `{"v":null}`},
		{`["int","long"]`, `{"int":5}`, "000a", `5`},
		{`["int","long"]`, `{"long":5}`, "020a", `{"long":5}`},
		{`["double","long"]`, `9007199254740993`, "028280808080808020", `9007199254740993`},
		{`["float","double"]`, `0.12345678901234567891`, "025ff64637dd9abf3f", `0.12345678901234568`},
		{`["string","bytes"]`, `{"string":"a"}`, "000261", `"a"`},
		{`["string","bytes"]`, `{"bytes":"a"}`, "020261", `{"bytes":"a"}`},
		{`["string","float"]`, `NaN`, "020000c07f", `{"float":"NaN"}`},
	})
}

func TestDecimalsAreNumbers(t *testing.T) {
	const wide = `{"type":"fixed","name":"F","size":16,"logicalType":"decimal","precision":38,"scale":10}`
	checkConversions(t, []conversion{
		{decimal, `12.34`, "0404d2", `12.34`},
		{decimal, `"12.34"`, "0404d2", `12.34`},
		{decimal, `"\u0004\u00d2"`, "0404d2", `12.34`},
		{decimal, `"12"`, "0404b0", `12.00`},
		{decimal, `1.2340e1`, "0404d2", `12.34`},
		{decimal, `-1.28`, "0280", `-1.28`},
		{decimal, `1.28`, "040080", `1.28`},
		{decimal, `-0.0`, "0200", `0.00`},
		{union(`"null"`, decimal), `{"bytes":"0.05"}`, "020205", `0.05`},
		{union(`"string"`, decimal), `"1"`, "000231", `"1"`},
		{wide, `-9999999999999999999999999999.9999999999`, "b4c4b357a5793b85f675ddc000000001", `-9999999999999999999999999999.9999999999`},
		{anyAmount, `1.50`, "0804009604", `1.50`},
		{anyAmount, `1e3`, "06020105", `1E+3`},
		{`{"type":"bytes","logicalType":"decimal","precision":2,"scale":3}`, `"12"`, "043132", `"12"`},
		{record("R", `{"name":"a","type":`+decimal+`,"default":"0"}`), `{}`, "0230", `{"a":0.48}`}, // a default contains bytes
	})
}

func TestOtherValues(t *testing.T) {
	checkConversions(t, []conversion{
		{`"long"`, `1.5e1`, "1e", `15`},
		{`"double"`, `-Infinity`, "000000000000f0ff", `"-Infinity"`},
		{`"double"`, `"NaN"`, "000000000000f87f", `"NaN"`},
		{`"float"`, `0.1`, "cdcccc3d", `0.1`},
		{`"bytes"`, `"é\n"`, "04e90a", `"\u00e9\n"`},
		{`"string"`, `"\ud83d\ude00\udce9"`, "0af09f9880e9", `"😀\udce9"`},
		{record("R", `{"name":"a","type":"int","aliases":["old"]}`), "\ufeff{\"old\": 1}\r\n", "02", `{"a":1}`},
		{record("R", `{"name":"a","type":["null","string","bytes"],"default":"x"}`), `{}`, "020278", `{"a":"x"}`},
		{record("R", `{"name":"a","type":`+twins+`,"default":{"id":1,"x":2}}`), `{}`, "0002", `{"a":{"a.Created":{"id":1}}}`},
	})
}

func TestRefusedValues(t *testing.T) {
	inner := union(record("A", `{"name":"x","type":`+union(enum, `"string"`)+`}`), record("B", `{"name":"x","type":"string"}`))
	tests := []struct{ schema, typed, want string }{
		{twins, `{"id":1}`, `ambiguous: it fits the branches a.Created and a.Deleted of the union; name one, as in {"a.Created": ...}`},
		{union(date, timestamp), `5`, "5 is ambiguous"},
		{union(`"string"`, enum), `"A"`, `"A" is ambiguous`},
		{union(decimal, `"string"`), `"1"`, `"1" is ambiguous`},
		{union(textMap, record("R", "")), `{}`, "is ambiguous"},
		{inner, `{"x":"A"}`, "the branches A and B"},
		{inner, `{"A":{"x":"A"}}`, `field x: "A" is ambiguous`},
		{events, `{"id":1,"wy":"x"}`, `as Deleted, the record Deleted has no field "wy"`},
		{events, `{"Deleted":{"id":1}}`, "field why: it is missing, and has no default"},
		{events, `null`, "null fits no branch of the union [Created, Deleted]"},
		{record("R", `{"name":"v","type":"double"}`), `{"v":null}`, "field v: null is not a value of the type double"},
		{record("R", `{"name":"v","type":{"type":"array","items":`+textMap+`}}`), `{"v":[{},{"k":1}]}`, "field v[1][k]: 1 is not a value"},
		{record("R", `{"name":"a","type":"int","aliases":["b"]}`), `{"a":1,"b":2}`, "field a: it is there twice"},
		{record("R", `{"name":"a","type":`+enum+`,"default":"C"}`), `{}`, `field a: it is missing, and its default is not valid: "C" is not`},
		{textMap, `{"a":"1","a":"2"}`, `the key "a" is there twice`},
		{`"float"`, `1e39`, "out of range"},
		{`"float"`, `"1.5"`, "not a value of the type float"},
		{`"int"`, `2147483648`, "a whole number of 32 bits"},
		{`"long"`, `1.5`, "a whole number of 64 bits"},
		{`"long"`, `1e999999999`, "a whole number of 64 bits"},
		{`"long"`, `NaN`, "a whole number of 64 bits"},
		{`"long"`, `1 2`, "goes on after the end"},
		{`"string"`, `NaN`, "not a value of the type string"},
		{`"string"`, `"\ud83d"`, "half of a surrogate pair"},
		{`"string"`, "\"\xe9\"", "not valid UTF-8"},
		{`"bytes"`, `"€"`, "is not a byte"},
		{`{"type":"fixed","name":"F","size":2}`, `"a"`, "the fixed F has 2"},
		{decimal, `12.345`, "more than 2 digits after the point"},
		{decimal, `1e16`, "more than 16 digits before the point"},
		{decimal, `"12,34"`, "is not a number"},
		{decimal, `"£12"`, "is not a number"},
		{decimal, `"09"`, "this text would be 123.45"},
		{decimal, `" 12"`, "is not a number"},
		{decimal, `""`, "is not a number"},
		{decimal, `Infinity`, "out of range"},
		{anyAmount, `"\u0001"`, "not those of a big-decimal"},
		{anyAmount, strings.Repeat("1", maxDigits+1), "limit of 10000 digits"},
	}
	for _, test := range tests {
		if got, err := parsed(t, test.schema).Encode([]byte(test.typed)); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %.80s: got %x, %v; want an error with %q", test.schema, test.typed, got, err, test.want)
		}
	}
}

func TestRefusedPayloads(t *testing.T) {
	tests := []struct{ schema, payload, want string }{
		{events, "0202", "field why: the record ends too early"},
		{events, "04", "the union has no index 2"},
		{enum, "01", "the enum has no index -1"},
		{`"boolean"`, "02", "not a boolean"},
		{`"int"`, "8080808010", "more than 32 bits"},
		{`"string"`, "01", "negative"},
		{textMap, "04026100026100" + "00", `the key "a" twice`},
		{`{"type":"bytes","logicalType":"decimal","precision":2}`, "0264", "the decimal 100 has more digits than its precision of 2"},
	}
	for _, test := range tests {
		if got, err := parsed(t, test.schema).Decode(unhex(t, test.payload)); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %s: got %s, %v; want an error with %q", test.schema, test.payload, got, err, test.want)
		}
	}
}
